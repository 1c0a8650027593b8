package health

import "testing"

func TestRestartWithoutBinaryLog(t *testing.T) {
	status := func(lsn, written string) redoRange {
		return parseRedoRange(map[string]string{"Innodb_lsn_current": lsn, "Innodb_os_log_written": written})
	}
	for name, tt := range map[string]struct {
		lsn, growth uint64
		restarted   redoRange
		want        string
	}{
		"same directory":         {59000, 1000, status("60016", "0"), "a"},
		"writes after the probe": {59000, 1000, status("62000", "100"), "a"},
		"empty":                  {59000, 1000, status("45000", "0"), ""},
		"older copy":             {59000, 1000, status("59900", "0"), ""},
		"older copy with writes": {59000, 1000, status("60100", "200"), ""},
		"loaded from a dump":     {59000, 1000, status("90000", "0"), ""},
		"nearly empty before":    {45000, 100, status("45150", "0"), ""},
		"other storage engine":   {60000, 0, status("60016", "0"), ""},
		"unknown start":          {59000, 1000, status("60016", ""), ""},
	} {
		t.Run(name, func(t *testing.T) {
			before, after := mysqlStanding(Primary, 0, 100, 1), mysqlStanding(Primary, 0, 0, 2)
			before.redo = redoRange{45000, tt.lsn}
			after.redo = tt.restarted
			n := newTestService(t, before, readOnly()).start(PrimaryRecord{})
			n.expect("a")
			before.transactions += 100
			before.redo.end += tt.growth
			n.expect("a")
			n.servers["a"] = nil
			n.expect("")
			n.servers["a"] = after
			n.expect(tt.want)
		})
	}
}

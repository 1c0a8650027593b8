package health

import (
	"cmp"
	"testing"
)

func TestStoppedReplicaReplacesNoWorkingPrimary(t *testing.T) {
	mysql := func(role Role, transactions uint64) *standing {
		return &standing{role: role, evidence: evidence{transactions: transactions}}
	}
	start := func(t *testing.T) *testNode {
		n := newTestService(t, mysql(Primary, 100), replicaOf(2, 1, Primary)).start(PrimaryRecord{})
		n.expect("a")
		return n
	}
	t.Run("the primary is read-only", func(t *testing.T) {
		for _, order := range [][]string{{"a", "b"}, {"b", "a"}} {
			for transactions, want := range map[uint64]string{99: "", 100: "b"} {
				n := start(t)
				next := map[string]*standing{"a": mysql(Replica, 100), "b": mysql(Primary, transactions)}
				for _, name := range order {
					n.servers[name] = next[name]
					n.settle()
				}
				n.expect(want)
			}
		}
	})
	t.Run("the primary pauses", func(t *testing.T) {
		for missed, transactions := range map[int]uint64{1: 0, DefaultFall: 100} {
			n := start(t)
			n.blind = "a"
			for range missed {
				n.probe("a")
			}
			n.servers["b"], n.blind = mysql(Primary, transactions), ""
			n.expect("a")
		}
	})
}

func TestReplicaStopsDuringAnOutage(t *testing.T) {
	for name, tt := range map[string]struct {
		before                    Role
		written, applied, session uint64
		reset, long               bool
		want                      string
	}{
		"brief":          {before: Primary, written: 100, applied: 100},
		"without GTIDs":  {before: Primary},
		"lost session":   {before: Primary, written: 100, applied: 100, session: 1},
		"long, stale":    {before: Primary, written: 100, applied: 99, long: true},
		"long":           {before: Primary, written: 100, applied: 100, long: true, want: "b"},
		"source removed": {before: Primary, written: 100, applied: 99, reset: true, want: "b"},
		"made writable":  {before: Replica, written: 100, applied: 99, want: "b"},
	} {
		t.Run(name, func(t *testing.T) {
			primary, stopped := writable(), writable()
			primary.transactions = tt.written
			stopped.transactions = tt.applied
			stopped.session = tt.session
			stopped.hasSource = !tt.reset
			n := newTestService(t, primary, replicaOf(2, 1, tt.before)).start(PrimaryRecord{})
			n.expect("a")
			n.blind = "a"
			n.expect("")
			n.servers["b"] = stopped
			if tt.long {
				n.now = n.now.Add(briefOutage)
			}
			n.expect(tt.want)
			n.blind = ""
			n.expect(cmp.Or(tt.want, "a"))
		})
	}
}

func TestLocalTransactionsHideNoMissingOnes(t *testing.T) {
	mariaDB := func(id, current, applied string) gtidOrigins {
		return mariaDBOrigins(map[string]string{"server_id": id, "gtid_current_pos": current, "gtid_slave_pos": applied})
	}
	for _, tt := range []struct {
		primary, replica gtidOrigins
		want             string
	}{
		{mariaDB("1", "0-1-25", ""), mariaDB("2", "0-2-30", "0-1-5"), ""},
		{mariaDB("1", "0-1-25", ""), mariaDB("2", "0-2-30", "0-1-25"), "b"},
		{mariaDB("1", "0-2-25", "0-2-25"), mariaDB("2", "0-2-30", ""), "b"},
		{mysqlOrigins("a:1-25", "a"), mysqlOrigins("b:1-25,\na:1-5", "b"), ""},
		{mysqlOrigins("a:1-25", "a"), mysqlOrigins("b:1-5,\na:1-25", "b"), "b"},
	} {
		primary := &standing{role: Primary, gtids: tt.primary, evidence: evidence{transactions: 25}}
		n := newTestService(t, primary, replicaOf(2, 1, Primary)).start(PrimaryRecord{})
		n.expect("a")
		n.servers["b"] = &standing{role: Primary, gtids: tt.replica, evidence: evidence{transactions: 30}}
		n.expect("a")
		primary.role = Replica
		n.expect(tt.want)
	}
}

func TestBrokenRingMemberDoesNotTakeOver(t *testing.T) {
	for name, tt := range map[string]struct {
		halted, disconnected bool
		applied              uint64
		want                 string
	}{
		"working":         {applied: 99, want: "b"},
		"halted":          {halted: true, applied: 99},
		"without GTIDs":   {halted: true},
		"halted, current": {halted: true, applied: 100, want: "b"},
		"disconnected":    {disconnected: true, applied: 99},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := replicaOf(1, 2, Primary), replicaOf(2, 1, Replica)
			a.transactions = 100
			n := newTestService(t, a, b).start(PrimaryRecord{})
			n.expect("a")
			b.role = Primary
			b.halted = tt.halted
			b.transactions = tt.applied
			if tt.disconnected {
				b.link = linkUnknown
			}
			n.now = n.now.Add(farOlder)
			n.expect("a")
			n.blind = "a"
			b.link = linkUnknown
			n.expect(tt.want)
			n.blind = ""
			n.expect(cmp.Or(tt.want, "a"))
		})
	}
}

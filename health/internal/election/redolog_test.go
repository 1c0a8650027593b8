package election

import (
	"encoding/json"
	"testing"

	"github.com/weirlb/weir/health/internal/failure"
)

func TestRestartWithoutBinaryLog(t *testing.T) {
	status := func(lsn, written string) RedoRange {
		return ParseRedoRange(map[string]string{"Innodb_lsn_current": lsn, "Innodb_os_log_written": written})
	}
	for name, tt := range map[string]struct {
		lsn, growth uint64
		restarted   RedoRange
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
		for event, happen := range map[string]func(*testNode) *testNode{
			"weir runs":                   (*testNode).losePrimary,
			"weir crashes in the outage":  func(n *testNode) *testNode { return n.losePrimary().restart() },
			"weir stops in the outage":    func(n *testNode) *testNode { return n.losePrimary().stop().restart() },
			"weir stops before the fault": func(n *testNode) *testNode { return n.stop().restart() },
			"weir restarts twice":         func(n *testNode) *testNode { return n.stop().restart().losePrimary().stop().restart() },
		} {
			t.Run(name+"/"+event, func(t *testing.T) {
				n := happen(startWithRedo(t, tt.lsn, tt.growth))
				n.servers["a"] = withoutGTIDs(tt.restarted, 2)
				n.expect(tt.want)
			})
		}
	}
}

func TestOutdatedRestartPoint(t *testing.T) {
	t.Run("the primary has written more", func(t *testing.T) {
		n := startWithRedo(t, 59000, 1000)
		other := n.restart()
		other.peers.Adopt(n.stop().peers.Primary())
		n.servers["a"].Redo.End += 500
		other.expect("a")
		n = n.restart()
		n.peers.Adopt(other.peers.Primary())
		n.servers["a"] = withoutGTIDs(RedoRange{60016, 60016}, 2)
		n.expect("")
	})
	t.Run("an older copy reaches it", func(t *testing.T) {
		n := startWithRedo(t, 59000, 1000).losePrimary()
		n.servers["a"] = withoutGTIDs(RedoRange{50000, 50000}, 2)
		n.expect("")
		n.servers["a"] = withoutGTIDs(RedoRange{60016, 60016}, 3)
		n.expect("")
		n.stop().restart().expect("")
	})
	t.Run("another server has the address", func(t *testing.T) {
		n := startWithRedo(t, 59000, 1000).stop().restart()
		n.servers["a"] = withoutGTIDs(RedoRange{60016, 60016}, 2)
		n.servers["a"].ID++
		n.expect("")
	})
}

func TestRestartPointIsRecordedOnlyWhenThePrimaryIsLost(t *testing.T) {
	a := serverAddr("a")
	for name, happen := range map[string]func(*testNode){
		"a reload replaces the checker": func(n *testNode) {
			n.peers.Keep(a)
			n.peers.Leave(a, n.peers.followers[a])
		},
		"records of other nodes may be missing": func(n *testNode) {
			n.peers.SetMembers(Members{Incomplete: true})
			n.stop()
		},
		"another node has heard from the primary since": func(n *testNode) {
			r := n.losePrimary().peers.Primary()
			r.Directory.Restart = RestartPoint{}
			r.Revision++
			n.peers.Adopt(r)
			n.stop()
		},
		"a replica fails": func(n *testNode) {
			replica := *n.servers["a"]
			replica.Role, replica.Replicates, replica.Link = failure.Replica, true, LinkUp
			n.servers["b"] = &replica
			n.expect("a")
			n.servers["b"] = nil
			n.peers.Leave(serverAddr("b"), n.peers.followers[serverAddr("b")])
		},
	} {
		n := startWithRedo(t, 59000, 1000)
		happen(n)
		if point := n.peers.Primary().Directory.Restart; point != (RestartPoint{}) {
			t.Errorf("%s: the record has the point %+v", name, point)
		}
	}
}

func TestLostDataDoesNotKeepChangingTheRecord(t *testing.T) {
	n := startWithRedo(t, 59000, 1000).losePrimary()
	n.servers["a"] = withoutGTIDs(RedoRange{50000, 50000}, 2)
	n.expect("")
	before := n.peers.Primary()
	n.expect("")
	if after := n.peers.Primary(); !after.Equal(before) {
		t.Errorf("the record has changed from %+v to %+v", before, after)
	}
}

// startWithRedo returns a node that has seen the LSN of the primary grow.
func startWithRedo(t *testing.T, lsn, growth uint64) *testNode {
	primary := mysqlStanding(failure.Primary, 0, 100, 1)
	primary.Redo = RedoRange{45000, lsn}
	n := newTestService(t, primary, readOnly()).start(PrimaryRecord{})
	n.expect("a")
	primary.Transactions += 100
	primary.Redo.End += growth
	n.expect("a")
	return n
}

func withoutGTIDs(redo RedoRange, session uint64) *Standing {
	st := mysqlStanding(failure.Primary, 0, 0, session)
	st.Redo = redo
	return st
}

func (n *testNode) losePrimary() *testNode {
	n.servers["a"] = nil
	n.expect("")
	return n
}

// stop ends the checks, as in a shutdown.
func (n *testNode) stop() *testNode {
	for addr, f := range n.peers.followers {
		n.peers.Leave(addr, f)
	}
	return n
}

// restart returns a node that starts with the stored form of the record.
func (n *testNode) restart() *testNode {
	var stored PrimaryRecord
	text, _ := json.Marshal(n.peers.Primary())
	if err := json.Unmarshal(text, &stored); err != nil {
		n.t.Fatalf("%v", err)
	}
	return n.start(stored)
}

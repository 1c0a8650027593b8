package health

import "testing"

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

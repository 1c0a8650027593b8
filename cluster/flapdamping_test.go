package cluster

import "testing"

func TestNetworkFaultsDoNotDampBackends(t *testing.T) {
	names := []string{"a", "b", "c"}
	h := newTestEvaluator(names...)
	latest := make(map[Key]DecisionChange)
	for fault := range 6 {
		for _, ok := range []bool{true, false, false, false, false, true} {
			for _, name := range names {
				h.probe(name, ok)
			}
			_, result := h.evaluate("a", "A")
			for _, r := range result.Rulings {
				latest[r.Key] = r
			}
			h.advance(DefaultInterval)
		}
		for _, name := range names {
			if got := latest[h.keys[name]].Verdict; got.State != Up {
				t.Fatalf("%s after fault %d: got %+v, want up", name, fault+1, got)
			}
		}
	}
}

func TestBurstResetsDamping(t *testing.T) {
	c := DecisionInput{Last: Decision{State: Up, Since: start, Falls: 7}, Own: ownProof(), Burst: true}
	if got := Decide(c, Options{}, start).Until.Sub(start); got != DefaultHold {
		t.Errorf("the backend stays down for %v, want %v", got, DefaultHold)
	}
}

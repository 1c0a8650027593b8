package election

import (
	"errors"
	"testing"

	"github.com/weirlb/weir/health/internal/failure"
)

func TestOnlyAnotherIdentityDiscardsProbes(t *testing.T) {
	n := newTestService(t, writable()).start(PrimaryRecord{})
	for _, tt := range []struct {
		name     string
		data     DataIdentity
		discards bool
	}{
		{"the first identity", DataIdentity{ID: 1, Since: 1}, false},
		{"the same identity", DataIdentity{ID: 1, Since: 1}, false},
		{"another identity", DataIdentity{ID: 2, Term: 2, Since: 2}, true},
	} {
		n.expect("a")
		running := Observation{Start: n.tick(), Standing: *writable()}
		n.peers.Adopt(PrimaryRecord{Data: tt.data})
		running.End = n.tick()
		err := n.peers.Observe(serverAddr("a"), running, n.check)
		if errors.Is(err, failure.ErrUndecided) != tt.discards {
			t.Errorf("%s arrives during a probe: got %v, want the probe discarded: %t", tt.name, err, tt.discards)
		}
	}
}

func TestInterruptedProbeOfDeposedServer(t *testing.T) {
	for _, tt := range []struct {
		name    string
		want    failure.Role
		elected []string // by another node
		fails   bool
	}{
		{"replaced", failure.Primary, []string{"b"}, true},
		{"elected again", failure.Primary, []string{"b", "a"}, false},
		{"service of replicas", failure.Replica, []string{"b"}, false},
	} {
		n := newTestService(t, writable(), readOnly()).start(PrimaryRecord{})
		n.expect("a")
		interrupted := false
		n.peers.Begin(serverAddr("a"), func() { interrupted = true })
		for _, name := range tt.elected {
			n.peers.Adopt(n.peers.Primary().Choose(serverAddr(name), n.tick()))
		}
		err := n.peers.Observe(serverAddr("a"), Observation{Err: errSick}, Requirement{Want: tt.want})
		if !interrupted || err == nil || errors.Is(err, failure.ErrUndecided) == tt.fails {
			t.Errorf("%s: interrupted: %t, with %v; want a failure: %t", tt.name, interrupted, err, tt.fails)
		}
	}
}

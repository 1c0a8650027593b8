package election

import (
	"net/netip"
	"testing"

	"github.com/weirlb/weir/health/internal/failure"
)

// lockedOut stands for a server that rejects the login, and with which no session is open.
var lockedOut = new(Standing)

func linkedReplica() *Standing { return &Standing{Role: failure.Replica, Link: LinkUp} }

func TestPrimaryReturnsAndRejectsTheLogin(t *testing.T) {
	connecting := &Standing{Role: failure.Replica, Replicates: true, Connecting: true}
	for name, tt := range map[string]struct {
		others  []*Standing
		rotated bool
		want    string
	}{
		"only server":             {nil, false, "a"},
		"replica follows":         {[]*Standing{linkedReplica()}, false, "a"},
		"one replica is down":     {[]*Standing{linkedReplica(), nil}, false, "a"},
		"replica waits to retry":  {[]*Standing{connecting}, true, "a"},
		"account lost with data":  {[]*Standing{connecting}, false, ""},
		"replica does not follow": {[]*Standing{readOnly(), linkedReplica()}, true, ""},
		"no replica is up":        {[]*Standing{nil}, true, ""},
		"another role is unknown": {[]*Standing{linkedReplica(), lockedOut}, true, ""},
		"replica was promoted":    {[]*Standing{writable(), linkedReplica()}, true, "b"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestService(t, []*Standing{writable(), linkedReplica(), linkedReplica()}[:1+len(tt.others)]...)
			s.rotated = tt.rotated
			n := s.start(PrimaryRecord{})
			n.expect("a")
			s.servers["a"] = nil
			n.expect("")
			s.servers["a"] = lockedOut
			for i, st := range tt.others {
				s.servers[string(rune('b'+i))] = st
			}
			n.expect(tt.want)
		})
	}
}

func TestAppointServerThatRejectsTheLogin(t *testing.T) {
	s := newTestService(t, writable(), lockedOut)
	n := s.start(PrimaryRecord{})
	n.expect("a")
	check(t, n.peers.Appoint(serverAddr("b")), "works as the primary")
	s.servers["a"] = lockedOut
	other := s.start(n.peers.Primary())
	n.expect("")
	other.expect("")
	for _, name := range []string{"a", "b"} {
		check(t, n.peers.Appoint(serverAddr(name)), "")
		n.expect(name)
		other.peers.Adopt(n.peers.Primary())
		other.expect(name)
	}
	s.servers["a"] = writable()
	n.expect("b")

	// The choice does not outlast a failure, during which another server may have been promoted.
	s.servers["a"], s.servers["b"] = lockedOut, nil
	n.expect("")
	s.servers["b"] = lockedOut
	n.expect("")
}

func TestSentinelsNameServerThatRejectsTheLogin(t *testing.T) {
	n := newTestService(t, lockedOut, lockedOut).start(PrimaryRecord{})
	n.peers.core.sentinel.Servers = []string{"sentinel"}
	n.expect("")
	n.peers.core.named = map[string]Appointment{"sentinel": {Addrs: []netip.AddrPort{serverAddr("b")}}}
	n.expect("b")
	check(t, n.results["a"], "Sentinel has named")
}

func TestAcceptGaleraServerThatRejectsTheLogin(t *testing.T) {
	n := newTestService(t, lockedOut, lockedOut).start(PrimaryRecord{})
	n.peers.AssumeMultiWriter()
	n.expect("")
	_, err := n.peers.AcceptData(serverAddr("b"))
	check(t, err, "")
	n.expect("b")
}

package health

import (
	"net/netip"
	"testing"
)

// lockedOut stands for a server that rejects the login, and with which no session is open.
var lockedOut = new(standing)

func linkedReplica() *standing { return &standing{role: Replica, link: linkUp} }

func TestPrimaryReturnsAndRejectsTheLogin(t *testing.T) {
	connecting := &standing{role: Replica, replicates: true, connecting: true}
	for name, tt := range map[string]struct {
		others  []*standing
		rotated bool
		want    string
	}{
		"only server":             {nil, false, "a"},
		"replica follows":         {[]*standing{linkedReplica()}, false, "a"},
		"one replica is down":     {[]*standing{linkedReplica(), nil}, false, "a"},
		"replica waits to retry":  {[]*standing{connecting}, true, "a"},
		"account lost with data":  {[]*standing{connecting}, false, ""},
		"replica does not follow": {[]*standing{readOnly(), linkedReplica()}, true, ""},
		"no replica is up":        {[]*standing{nil}, true, ""},
		"another role is unknown": {[]*standing{linkedReplica(), lockedOut}, true, ""},
		"replica was promoted":    {[]*standing{writable(), linkedReplica()}, true, "b"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestService(t, []*standing{writable(), linkedReplica(), linkedReplica()}[:1+len(tt.others)]...)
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
	check(t, n.peers.appoint(serverAddr("b"), s.tick()), "works as the primary")
	s.servers["a"] = lockedOut
	other := s.start(n.peers.Primary())
	n.expect("")
	other.expect("")
	for _, name := range []string{"a", "b"} {
		check(t, n.peers.appoint(serverAddr(name), s.tick()), "")
		n.expect(name)
		other.peers.adopt(n.peers.Primary(), s.tick())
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
	n.peers.sentinel.Servers = []string{"sentinel"}
	n.expect("")
	n.peers.named = map[string]appointment{"sentinel": {addrs: []netip.AddrPort{serverAddr("b")}}}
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

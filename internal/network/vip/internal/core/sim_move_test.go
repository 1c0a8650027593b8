//go:build !race

package core

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
)

// requestMove enters an operator's command on a node.
func (s *sim) requestMove(on *simNode, ip netip.Addr, to string) {
	s.t.Helper()
	if err := on.Move(ip, to, s.now); err != nil {
		s.t.Fatal(err)
	}
	s.apply(on)
}

// A new process does not know which requests the previous process has carried out.
func TestUpgradeDoesNotRepeatMove(t *testing.T) {
	for seed := range seeds(t, 8) {
		for _, requester := range []string{"lb-2", "lb-3"} {
			s := newSim(t, seed, 3, Address{IP: ip1, Prefer: []string{"lb-1"}})
			s.run(4*time.Second, nil)
			first := s.node("lb-1")
			s.requestMove(s.node(requester), ip1, "lb-2")
			s.run(700*time.Millisecond, nil)
			s.requestMove(first, ip1, first.name)
			s.run(700*time.Millisecond, nil)
			s.upgrade(first, 50*time.Millisecond, true)
			s.run(3*time.Second, nil)
			if got := s.settled()[0]; got != first.name {
				t.Errorf("seed %d, request on %s: %s has the address, want %s", seed, requester, got, first.name)
			}
		}
	}
}

// The owner misses the first heartbeats, and would preempt an address that is not pinned.
func TestConcurrentMoves(t *testing.T) {
	for _, count := range []int{2, 40} {
		var addrs []Address
		for ip := ip6; len(addrs) < count; ip = ip.Next() {
			addrs = append(addrs, Address{IP: ip, Prefer: []string{"lb-1"}, Preempt: true})
		}
		for _, requester := range []string{"lb-1", "lb-2", "lb-3"} {
			s := newSim(t, 1, 3, addrs...)
			s.lossOneIn = 1 << 30
			s.run(5*time.Second, nil)
			s.cut[[2]string{requester, "lb-1"}] = true
			for _, a := range addrs {
				s.requestMove(s.node(requester), a.IP, "lb-2")
			}
			clear(s.cut)
			s.run(preemptDelay+5*time.Second, nil)
			if got := strings.Join(s.settled(), " "); strings.Count(got, "lb-2") != count {
				t.Errorf("requests on %s: the owners are %s, want only lb-2", requester, got)
			}
		}
	}
}

func TestConflictingMovesHaveOneSuccessor(t *testing.T) {
	for seed := range seeds(t, 8) {
		s := newSim(t, seed, 3, Address{IP: ip1, Prefer: []string{"lb-1"}})
		s.run(4*time.Second, nil)
		s.events = nil
		s.requestMove(s.node("lb-1"), ip1, "lb-2")
		s.requestMove(s.node("lb-1"), ip1, "lb-3")
		none, _ := s.outage(ip1, 3*time.Second)
		if got := s.settled()[0]; got == "lb-1" || none > 0 {
			t.Errorf("seed %d: %s has the address, which had no owner for %s", seed, got, none)
		}
		for _, e := range s.events {
			if e.Kind != Moving && e.Reason != "" {
				t.Errorf("seed %d: the moves have ended in a conflict: %+v", seed, e)
			}
		}
	}
}

func TestLateMoveRequestPinsAddress(t *testing.T) {
	s := newSim(t, 1, 3, Address{IP: ip1, Prefer: []string{"lb-1"}, Preempt: true})
	s.run(4*time.Second, nil)
	s.cut[[2]string{"lb-3", "lb-2"}] = true
	s.requestMove(s.node("lb-3"), ip1, "lb-2")
	s.run(HeartbeatInterval, nil)
	clear(s.cut)
	s.run(preemptDelay+5*time.Second, nil)
	if got := s.settled()[0]; got != "lb-2" {
		t.Errorf("%s has the address, want lb-2", got)
	}
}

// The first owner misses that its successor has taken the address, which that node then wants to hand over.
func TestMoveWaitsForPreviousMove(t *testing.T) {
	for seed := range seeds(t, 4) {
		s := newSim(t, seed, 3, Address{IP: ip1, Prefer: []string{"lb-1"}})
		s.lossOneIn = 1 << 30
		s.run(4*time.Second, nil)
		s.events = nil
		s.cut[[2]string{"lb-2", "lb-1"}] = true
		s.requestMove(s.node("lb-1"), ip1, "lb-2")
		s.run(2*simStep, nil)
		s.requestMove(s.node("lb-2"), ip1, "lb-3")
		clear(s.cut)
		s.run(successorTimeout/2, nil)
		if got := s.owners(ip1); got != "lb-3" {
			t.Errorf("seed %d: %q have the address, want lb-3; events %+v", seed, got, s.events)
		}
	}
}

// With an even seed, the nodes cannot drain connections.
func TestAssignmentReportsOverlap(t *testing.T) {
	s := newSim(t, 2, 3, Address{IP: ip1, Prefer: []string{"lb-2"}})
	s.lossOneIn = 1 << 30
	s.run(4*time.Second, nil)
	s.requestMove(s.node("lb-1"), ip1, "lb-1")
	completed := make(map[string]bool)
	s.run(time.Second, func() {
		for _, n := range s.nodes {
			got := n.Assignments(s.now)[0]
			completed[n.name] = got.Node == "lb-1" && !got.Moving
			if completed[n.name] && s.owners(ip1) != "lb-1" {
				t.Fatalf("%s reports a complete move while %q answer", n.name, s.owners(ip1))
			}
		}
	})
	for name, done := range completed {
		if !done {
			t.Errorf("%s does not report a complete move", name)
		}
	}
}

func TestLeavingOwnerReportsMove(t *testing.T) {
	s := newSim(t, 1, 2, Address{IP: ip1, Prefer: []string{"lb-1"}})
	s.run(4*time.Second, nil)
	owner := s.node("lb-1")
	s.requestMove(owner, ip1, "lb-2")
	if got := owner.Assignments(s.now)[0]; !got.Moving {
		t.Errorf("got %+v, want a move in progress", got)
	}
}

// The new process has no state from after the request.
func TestUpgradedTargetPinsAddress(t *testing.T) {
	s := newSim(t, 1, 2, Address{IP: ip1, Prefer: []string{"lb-1"}, Preempt: true})
	s.run(4*time.Second, nil)
	target := s.node("lb-2")
	s.requestMove(target, ip1, target.name)
	s.run(2*HeartbeatInterval, nil)
	s.upgrade(target, 50*time.Millisecond, false)
	s.run(preemptDelay+5*time.Second, nil)
	if got := s.settled()[0]; got != target.name {
		t.Errorf("%s has the address, want %s", got, target.name)
	}
}

func TestMoveToOwnerPinsAddress(t *testing.T) {
	for _, requester := range []string{"lb-1", "lb-2"} {
		s := newSim(t, 1, 2, Address{IP: ip1, Prefer: []string{"lb-1"}, Preempt: true})
		s.node("lb-1").fit.Ready = false
		s.run(4*time.Second, nil)
		s.node("lb-1").fit.Ready = true
		s.requestMove(s.node(requester), ip1, "lb-2")
		s.run(preemptDelay+5*time.Second, nil)
		if got := s.settled()[0]; got != "lb-2" {
			t.Errorf("request on %s: %s has the address, want lb-2", requester, got)
		}
	}
}

func TestUpgradePausesRequestsAndPreemption(t *testing.T) {
	for _, upgraded := range []string{"lb-1", "lb-2"} {
		s := newSim(t, 1, 3, Address{IP: ip1, Prefer: []string{"lb-1", "lb-2"}, Preempt: true})
		s.node("lb-1").fit.Ready = false
		s.run(4*time.Second, nil)
		s.node("lb-1").fit.Ready = true
		s.node(upgraded).fit.PausesMoves = true
		s.run(time.Second, nil)
		requester := s.node("lb-3")
		s.requestMove(requester, ip1, "lb-1")
		s.run(preemptDelay+5*time.Second, nil)
		if got := s.settled()[0]; got != "lb-2" || !requester.awaitsUpgrade(requester.find(ip1), "lb-1", s.now) {
			t.Errorf("during the upgrade of %s: %s has the address, want lb-2 and a waiting requester", upgraded, got)
		}
		s.node(upgraded).fit.PausesMoves = false
		s.run(2*pauseAfterUpgrade, nil)
		if got := s.settled()[0]; got != "lb-1" {
			t.Errorf("after the upgrade of %s: %s has the address, want lb-1", upgraded, got)
		}
	}
}

// The third node misses the first owner's list, and maybe also the heartbeats that report its drain.
func TestSuccessorWaitsForListOfEarlierOwner(t *testing.T) {
	for _, heard := range []time.Duration{0, HeartbeatInterval} {
		s := newSim(t, 1, 3, Address{IP: ip1, Prefer: []string{"lb-2"}})
		s.lossOneIn = 1 << 30
		s.run(4*time.Second, nil)
		first, second, third := s.node("lb-2"), s.node("lb-1"), s.node("lb-3")
		first.sessions = true
		s.requestMove(first, ip1, second.name)
		s.run(heard, nil)
		s.cut[[2]string{first.name, third.name}] = true
		s.run(HeartbeatInterval, nil)
		clear(third.find(ip1).Lists)
		s.requestMove(second, ip1, third.name)
		s.run(time.Second, func() {
			if first.find(ip1).successorMayWait(s.now) {
				clear(s.cut)
			}
			if third.Has(ip1) && !slices.Contains(third.forwards[ip1].Targets(ip1), first.at) {
				t.Fatalf("cut after %s: the successor does not forward to the first owner", heard)
			}
		})
		if got := s.settled()[0]; got != third.name {
			t.Errorf("cut after %s: %s has the address, want %s", heard, got, third.name)
		}
	}
}

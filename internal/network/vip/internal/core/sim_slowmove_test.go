//go:build !race

package core

import (
	"slices"
	"testing"
	"time"
)

// newMoveSim returns a cluster without loss, in which lb-1 has the address and sessions.
func newMoveSim(t *testing.T, nodes int) *sim {
	s := newSim(t, 1, nodes, Address{IP: ip1, Prefer: []string{"lb-1"}})
	s.lossOneIn = 1 << 30
	s.run(4*time.Second, nil)
	s.node("lb-1").sessions = true
	s.events = nil
	return s
}

// unstall lets a host add the address that it is taking.
func (s *sim) unstall(n *simNode) {
	n.stalled = false
	n.touch(n.find(ip1))
	s.apply(n)
}

func (s *sim) wantState(name string, want AddressPhase) {
	s.t.Helper()
	if got := s.node(name).find(ip1).Ownership.State; got != want {
		s.t.Fatalf("%s is in the state %s, want %s; events %+v", name, got, want, s.events)
	}
}

func (s *sim) wantHandover(to string) {
	s.t.Helper()
	conflict := slices.ContainsFunc(s.events, func(e Event) bool { return e.Cause == CauseTwoOwners })
	if got := s.settled()[0]; got != to || conflict {
		s.t.Errorf("%s has the address, want %s without a conflict; events %+v", got, to, s.events)
	}
}

func TestMoveWaitsForSlowHost(t *testing.T) {
	s := newMoveSim(t, 2)
	next := s.node("lb-2")
	next.stalled = true
	s.requestMove(next, ip1, next.name)
	s.run(acquirePatience/2, nil)
	s.wantState("lb-1", AddressLeaving)
	s.unstall(next)
	s.run(time.Second, nil)
	s.wantHandover(next.name)
}

func TestMoveGivesUpOnStalledHost(t *testing.T) {
	s := newMoveSim(t, 2)
	s.node("lb-2").stalled = true
	s.requestMove(s.node("lb-1"), ip1, "lb-2")
	s.run(acquirePatience+2*successorTimeout, nil)
	s.wantState("lb-1", AddressOwned)
}

// The owner runs before it reads the successor's heartbeats, as a new process does.
func TestMoveOutlastsPauseOfOwner(t *testing.T) {
	s := newMoveSim(t, 2)
	first := s.node("lb-1")
	s.requestMove(first, ip1, "lb-2")
	first.paused = true
	s.run(successorTimeout+TickInterval, nil)
	first.paused = false
	s.tick(first)
	s.run(time.Second, nil)
	s.wantHandover("lb-2")
}

func TestNextMoveWaitsForSlowHostAndList(t *testing.T) {
	s := newMoveSim(t, 3)
	first, next := s.node("lb-1"), s.node("lb-2")
	next.stalled = true
	s.requestMove(first, ip1, next.name)
	s.run(HeartbeatInterval, nil)
	s.requestMove(next, ip1, "lb-3")
	s.run(2*replicationWait, nil)
	s.wantState(next.name, AddressAcquiring)
	first.listed = s.now.Add(listWait / 2) // delays its list
	s.unstall(next)
	s.run(listWait/2, nil)
	s.wantState(next.name, AddressOwned)
	s.run(time.Second, nil)
	s.wantHandover("lb-3")
}

func TestFailedConditionWaitsForSuccessor(t *testing.T) {
	failed := Conditions{Failure: "no uplink"}
	t.Run("after a pause of the owner", func(t *testing.T) {
		s := newMoveSim(t, 2)
		first := s.node("lb-1")
		first.paused = true
		s.run(time.Second, nil)
		first.paused = false
		first.SetConditions(ip1, failed)
		s.tick(first)
		s.wantState(first.name, AddressUnconfirmed)
		s.run(time.Second, nil)
		s.wantHandover("lb-2")
	})
	t.Run("briefly during an upgrade of the peer", func(t *testing.T) {
		s := newMoveSim(t, 2)
		first, next := s.node("lb-1"), s.node("lb-2")
		for _, b := range next.Messages(true, s.now) {
			s.send(next, b)
		}
		next.dead = true
		s.run(time.Second, nil)
		first.SetConditions(ip1, failed)
		s.run(2*TickInterval, nil)
		s.wantState(first.name, AddressOwned)
		if !first.NeedsHandover(s.now) {
			t.Error("a stop would not wait for the peer")
		}
		s.run(replicationWait, nil)
		s.wantState(first.name, AddressUnavailable)
	})
}

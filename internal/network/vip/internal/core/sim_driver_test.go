//go:build !race

package core

import (
	"errors"
	"slices"
	"testing"
	"time"
)

// simCloud delivers ip1 to the node whose call has taken effect last. A call takes effect even if its node aborts it.
type simCloud struct {
	target   string
	latency  time.Duration
	denied   map[string]bool // by node
	calls    []*simCall
	released []string
}

type simCall struct {
	caller *Elector
	kind   ActionKind
	due    time.Time
}

func newCloudSim(t *testing.T, seed uint64, nodes int) *sim {
	prefer := []string{"lb-1", "lb-2", "lb-3"}
	s := newSim(t, 2*seed, nodes, Address{IP: ip1, Prefer: prefer, Driver: &Driver{Interval: time.Hour}})
	s.cloud = simCloud{latency: 300 * time.Millisecond, denied: make(map[string]bool)}
	s.run(70*time.Second, nil) // the next repetition is a minute away
	s.wantServedBy("lb-1")
	return s
}

func (s *sim) startCall(n *simNode, kind ActionKind) {
	running := slices.ContainsFunc(s.cloud.calls, func(c *simCall) bool { return c.caller == n.Elector })
	if running != (kind == AbortDriver) {
		s.t.Fatalf("%s: action %d while a call runs: %t", n.name, kind, running)
	}
	if !running {
		s.cloud.calls = append(s.cloud.calls, &simCall{n.Elector, kind, s.now.Add(s.cloud.latency)})
	}
}

func (s *sim) finishCalls() {
	s.cloud.calls = slices.DeleteFunc(s.cloud.calls, func(c *simCall) bool {
		var err error
		switch name := c.caller.self; {
		case c.due.After(s.now):
			return false
		case s.cloud.denied[name]:
			err = errors.New("denied")
		case c.kind == CallAcquire:
			s.cloud.target = name
		default:
			s.cloud.released = append(s.cloud.released, name)
		}
		c.caller.DriverDone(ip1, err, s.now)
		return true
	})
}

// mustServe fails the test unless the cloud delivers to a node that has the address.
func (s *sim) mustServe() {
	if !s.node(s.cloud.target).leases[ip1].After(s.now) {
		s.t.Fatalf("the cloud delivers to %s, but %q have the address", s.cloud.target, s.owners(ip1))
	}
}

func (s *sim) wantShown(owner string) {
	s.t.Helper()
	for _, n := range s.nodes {
		if got := n.Assignments(s.now)[0].Node; !n.gone && got != owner {
			s.t.Fatalf("%s shows the owner %q, want %q", n.name, got, owner)
		}
	}
}

func (s *sim) wantServedBy(owner string) {
	s.t.Helper()
	if got := s.settled()[0]; got != owner || s.cloud.target != owner {
		s.t.Fatalf("%s has the address and the cloud delivers to %q, want %s", got, s.cloud.target, owner)
	}
	s.wantShown(owner)
}

func TestOwnerOnlyAfterTheDriver(t *testing.T) {
	s := newCloudSim(t, 1, 3)
	s.node("lb-1").gone, s.cloud.denied["lb-2"] = true, true
	s.run(4*time.Second, nil)
	s.wantShown("")
	clear(s.cloud.denied)
	s.run(4*time.Second, nil)
	s.wantServedBy("lb-2")
	s.cloud.target = "lb-1" // a request of the dead node takes effect
	s.run(8*time.Second, nil)
	s.wantServedBy("lb-2")
}

func TestFailingDriverGivesWay(t *testing.T) {
	s := newCloudSim(t, 1, 4)
	s.node("lb-1").gone, s.cloud.denied["lb-2"], s.cloud.denied["lb-3"] = true, true, true
	s.run(time.Minute, nil)
	s.wantServedBy("lb-4")
}

func TestMoveWaitsForTheDriver(t *testing.T) {
	s := newCloudSim(t, 1, 2)
	s.cloud.latency = 6 * time.Second
	if err := s.nodes[0].Move(ip1, "lb-2", s.now); err != nil {
		t.Fatal(err)
	}
	s.run(5*time.Second, s.mustServe)
	s.wantShown("lb-1")
	s.run(15*time.Second, s.mustServe)
	s.wantServedBy("lb-2")
	if !slices.Equal(s.cloud.released, []string{"lb-1"}) {
		t.Errorf("released by %v", s.cloud.released)
	}
}

func TestMoveDuringAnOutageOfTheAPI(t *testing.T) {
	s := newCloudSim(t, 1, 3)
	s.cloud.denied = map[string]bool{"lb-1": true, "lb-2": true, "lb-3": true}
	if err := s.nodes[0].Move(ip1, "lb-2", s.now); err != nil {
		t.Fatal(err)
	}
	s.run(3*time.Minute, s.mustServe)
}

func TestDriverRunsAgainAfterAPartition(t *testing.T) {
	s := newCloudSim(t, 1, 3)
	s.split("lb-3")
	s.run(4*time.Second, s.mustServe)
	if s.cloud.target != "lb-3" {
		t.Fatalf("the cloud delivers to %s during the partition", s.cloud.target)
	}
	clear(s.cut)
	s.run(4*time.Second, s.mustServe)
	s.wantServedBy("lb-1")
	if !s.nodes[0].verified {
		t.Error("lb-1 has not verified the sessions whose clients lb-3 may have reset")
	}
}

func TestRemovedAddressIsReleased(t *testing.T) {
	s := newCloudSim(t, 1, 1)
	s.cloud.denied["lb-1"] = true
	s.nodes[0].Set(nil, s.now)
	s.run(time.Second, nil)
	clear(s.cloud.denied)
	s.run(10*time.Second, nil)
	if len(s.cloud.released) != 1 || len(s.nodes[0].calls) > 0 {
		t.Errorf("released by %v, remaining calls %v", s.cloud.released, s.nodes[0].calls)
	}
}

func TestDriversConverge(t *testing.T) {
	for seed := range seeds(t, 8) {
		checkDriversConverge(t, seed)
	}
}

// With this seed, three nodes hold the address while the target of a requested move cannot take it.
func TestHoldersDoNotEchoFailedMove(t *testing.T) {
	checkDriversConverge(t, 1758327230)
}

// With these seeds, a node resumes from a pause and receives a deaf peer's heartbeat before its next Tick. The pause
// must not use up that peer's grace period.
func TestHeartbeatAfterPauseKeepsGrace(t *testing.T) {
	checkDriversConverge(t, 5905)
	checkDriversConverge(t, 6186)
}

// checkDriversConverge injects random faults and moves, and expects one owner once the faults have ended.
func checkDriversConverge(t *testing.T, seed uint64) {
	s := newCloudSim(t, seed, 2+int(seed%3))
	for range 20 {
		switch n := s.nodes[s.rng.IntN(len(s.nodes))]; s.rng.IntN(7) {
		case 0:
			s.start(n)
		case 1:
			s.split(n.name)
		case 2:
			clear(s.cut)
		case 3:
			s.cloud.denied[n.name] = !s.cloud.denied[n.name]
		case 4:
			s.cloud.latency = time.Duration(s.rng.IntN(4000)) * time.Millisecond
		case 5:
			_ = n.Move(ip1, n.name, s.now) // a node may always ask for itself
		case 6:
			n.paused = !n.paused
		}
		s.run(time.Duration(s.rng.IntN(4000))*time.Millisecond, nil)
	}
	clear(s.cut)
	clear(s.cloud.denied)
	for _, n := range s.nodes {
		n.paused = false
	}
	s.run(30*time.Second, nil)
	s.wantServedBy(s.cloud.target)
}

func TestConditions(t *testing.T) {
	s := newSim(t, 1, 2, Address{IP: ip1, Prefer: []string{"lb-1"}})
	met, unknown, failed := Conditions{}, Conditions{Unknown: true}, Conditions{Failure: "no uplink"}
	for i, step := range []struct {
		first, second Conditions
		owner         string
		seamless      bool
	}{
		{met, met, "lb-1", false},
		{unknown, met, "lb-1", true},
		{failed, met, "lb-2", true},
		{failed, failed, "", false},
		{unknown, failed, "", false},
		{met, failed, "lb-1", false},
	} {
		s.nodes[0].SetConditions(ip1, step.first)
		s.nodes[1].SetConditions(ip1, step.second)
		if none, _ := s.outage(ip1, 3*time.Second); s.owners(ip1) != step.owner || (step.seamless && none > 0) {
			t.Errorf("step %d: owner %q after an outage of %v, want %q", i, s.owners(ip1), none, step.owner)
		}
	}
}

func TestPenalties(t *testing.T) {
	for preempt, owners := range map[bool]string{false: "222112", true: "211112"} {
		s := newSim(t, 1, 2, Address{IP: ip1, Prefer: []string{"lb-1"}, Preempt: preempt})
		s.run(3*time.Second, nil)
		for i, penalties := range [][2]uint16{{20, 0}, {20, 20}, {0, 0}, {0, 5}, {5, 20}, {25, 20}} {
			s.nodes[0].SetConditions(ip1, Conditions{Penalty: penalties[0]})
			s.nodes[1].SetConditions(ip1, Conditions{Penalty: penalties[1]})
			want := "lb-" + owners[i:i+1]
			if none, _ := s.outage(ip1, 2*preemptDelay); s.owners(ip1) != want || none > 0 {
				t.Errorf("preempt %t, %v: got %q after an outage of %v, want %s", preempt, penalties, s.owners(ip1), none, want)
			}
		}
		if err := s.nodes[0].Move(ip1, "lb-1", s.now); err == nil {
			t.Error("move to the node with the higher penalty: got no error")
		}
	}
}

// A node that ignores penalties leaves a free address to the preferred node, which therefore has to take it.
func TestPenaltiesWithEarlierRelease(t *testing.T) {
	s := newSim(t, 1, 2, Address{IP: ip1, Prefer: []string{"lb-1"}, Preempt: true})
	s.nodes[1].ignoresPenalties = true
	s.start(s.nodes[0])
	s.nodes[0].SetConditions(ip1, Conditions{Penalty: 20})
	s.run(2*preemptDelay, nil)
	if got := s.owners(ip1); got != "lb-1" {
		t.Errorf("got the owner %q, want lb-1", got)
	}
}

// After a lost carrier, the nodes have to resolve each other before their heartbeats arrive.
func TestReturningStandbyListensBeforeCallingItsDriver(t *testing.T) {
	s := newCloudSim(t, 1, 2)
	standby, moves := s.node("lb-2"), s.moves
	simFaults["lost carrier"](standby, true)
	s.run(3*time.Second, nil)
	simFaults["lost carrier"](standby, false)
	s.firewalled = true
	s.run(2*claimDelay, nil)
	s.firewalled = false
	s.run(5*time.Second, nil)
	s.wantServedBy("lb-1")
	if s.moves != moves {
		t.Errorf("the address was taken %d times, want never", s.moves-moves)
	}
}

// The previous process has taken the address after it exported its state.
func TestAdoptedAddressWithDriverAllowsResets(t *testing.T) {
	s := newCloudSim(t, 1, 2)
	owner := s.node("lb-1")
	a := owner.find(ip1)
	owner.setOwnership(a, AddressStandby, CauseStopped, s.now)
	owner.Adopt(AddressState{IP: ip1, Term: a.Term}, KernelOwned, s.now)
	s.run(2*sessionGrace, nil)
	s.wantServedBy("lb-1")
	if owner.withholds[ip1] {
		t.Error("the owner still withholds resets")
	}
}

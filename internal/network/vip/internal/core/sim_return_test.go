//go:build !race

package core

import (
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/guarantee"
)

// replaceDeafOwner returns three nodes, of which the owner receives nothing, and another node has taken its address.
func replaceDeafOwner(t *testing.T, seed uint64) (s *sim, owner, next *simNode) {
	s = newSim(t, seed, 3, Address{IP: ip1})
	s.run(4*time.Second, nil)
	owner = s.node(s.settled()[0])
	owner.deaf = true
	s.run(guarantee.BriefFault, nil)
	others := s.others(owner)
	i := slices.IndexFunc(others, func(n *simNode) bool { return n.Has(ip1) })
	if i < 0 {
		t.Fatalf("seed %d: no node has replaced the owner", seed)
	}
	return s, owner, others[i]
}

func TestOwnerThatHearsAThirdNodeFirstDisplacesNoOwner(t *testing.T) {
	for seed := range seeds(t, 4) {
		s, owner, next := replaceDeafOwner(t, seed)
		owner.deaf = false
		s.cut[[2]string{next.name, owner.name}] = true
		s.run(2*HeartbeatInterval, nil)
		if !next.find(ip1).owns() {
			t.Errorf("seed %d: %s has yielded before %s could receive its heartbeat", seed, next.name, owner.name)
		}
	}
}

// An owner can keep its address throughout, while another owner resets its clients.
func TestOwnerThatMissesATakeoverVerifiesItsSessions(t *testing.T) {
	for seed := range seeds(t, 4) {
		s, owner, next := replaceDeafOwner(t, seed)
		next.usable = false
		for _, n := range s.others(owner) {
			n.fit.Ready = false
		}
		s.run(HeartbeatInterval, nil)
		owner.deaf = false
		s.run(time.Second, nil)
		if got := s.owners(ip1); got != owner.name || !owner.verified {
			t.Errorf("seed %d: owners %q, verified %t; want %s, true", seed, got, owner.verified, owner.name)
		}
	}
}

func TestWinnerOfABriefSplitVerifiesItsSessions(t *testing.T) {
	for seed := range seeds(t, 4) {
		s := newSim(t, seed, 2, Address{IP: ip1})
		s.run(4*time.Second, nil)
		owner := s.node(s.settled()[0])
		owner.sessions = true
		s.split(owner.name)
		s.run(guarantee.BriefFault, nil)
		clear(s.cut)
		s.run(2*time.Second, nil)
		if got := s.owners(ip1); got != owner.name || !owner.verified {
			t.Errorf("seed %d: owners %q, verified %t; want %s, true", seed, got, owner.verified, owner.name)
		}
	}
}

// A brief fault can end before the owner has noticed it. The owner then attracts the clients of its successor.
func TestOwnerWithholdsResetsWhileAPeerIsSilent(t *testing.T) {
	for seed := range seeds(t, 4) {
		s, owner := newServingSim(t, seed, 2)
		standby := s.others(owner)[0]
		s.lossOneIn = 1 << 30 // lost heartbeats are a silence too
		s.run(time.Second, nil)
		s.run(4*time.Second, func() {
			if owner.withholds[ip1] {
				t.Fatalf("seed %d: the owner withholds resets without a fault", seed)
			}
		})
		owner.deaf, owner.mute = true, true
		s.run(owner.Timers.Earliest, nil)
		withholds := owner.withholds[ip1]
		s.run(time.Second, nil)
		if !withholds || !standby.Has(ip1) {
			t.Errorf("seed %d: withholds resets %t, is replaced %t; want true, true", seed, withholds, standby.Has(ip1))
		}
	}
}

func TestOwnerAllowsResetsOnceItsStandbyIsGone(t *testing.T) {
	s, owner := newServingSim(t, 0, 2)
	standby := s.others(owner)[0]
	standby.deaf, standby.mute = true, true
	s.run(owner.Timers.Grace+time.Second, nil)
	if !owner.Has(ip1) || owner.withholds[ip1] {
		t.Errorf("owner %t, withholds resets %t; want true, false", owner.Has(ip1), owner.withholds[ip1])
	}
}

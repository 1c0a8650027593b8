package vip

import (
	"slices"
	"time"
)

const isolatedReason = "this node can reach neither another node nor a witness"

// WitnessState is what a node knows about the configured witnesses.
type WitnessState struct {
	Silent    bool      // witnesses are configured, and none replies
	LastReply time.Time // zero if none has replied to this process
}

// isolation decides whether the silence of the witnesses means that this node is cut off.
type isolation struct {
	WitnessState
	ignored bool // the witnesses have failed, and not this node's network
}

// trackIsolation ignores witnesses that all nodes have lost, until one replies.
func (e *Elector) trackIsolation(now time.Time) {
	s, live := &e.isolation, e.live(now)
	switch {
	case !s.Silent:
		s.ignored = false
	case len(live) > 0:
		// A stopping peer does not count, because it will be silent without a fault of the network.
		s.ignored = !slices.ContainsFunc(live, func(p *peer) bool {
			return p.Ready && e.reportOf(p).listsSessions() && !e.reportOf(p).WitnessSilent
		})
	case s.LastReply.IsZero():
		s.ignored = s.ignored || e.owned > 0 || e.view(now)&viewHears != 0
	case s.LastReply.Sub(e.lastHeartbeat) > e.timers.grace: // no other node was left
		s.ignored = true
	case e.owned > 0 && e.wasLastCandidate():
		s.ignored = true
	}
}

// wasLastCandidate reports whether the peers were already silent or stopping when the witnesses failed.
func (e *Elector) wasLastCandidate() bool {
	for _, p := range e.peers {
		if p.Ready && e.isolation.LastReply.Sub(p.lastSeen) <= heartbeatMargin {
			return false
		}
	}
	return true
}

// isolated reports whether this node has lost both its peers and the witnesses.
func (e *Elector) isolated(now time.Time) bool {
	return e.isolation.Silent && !e.isolation.ignored && len(e.live(now)) == 0
}

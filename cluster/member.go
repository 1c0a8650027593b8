package cluster

import (
	"maps"
	"slices"
	"time"
)

const (
	// MaxMembers is how many nodes one cluster may have. Further nodes are refused.
	MaxMembers = MaxObservers
	// MaxSilence is how long the records of a member count without a heartbeat that confirms them.
	MaxSilence = 5 * time.Second
)

// Member is a live node of the cluster. All times are by this node's clock, so the clocks of the nodes may differ by
// any amount.
type Member struct {
	Boot      uint64    // of its current run; records of earlier boots have no effect
	Beat      uint64    // of its last heartbeat
	Heard     time.Time // when that heartbeat came; zero: never
	Confirmed time.Time // when a heartbeat last matched this node's store; zero: never since the member started
	Doubt     SelfDoubt // why the member's own reports should not count
}

// confirmed reports whether records of a boot count: it is the current one, and a heartbeat has confirmed them within
// MaxSilence.
func (m Member) confirmed(boot uint64, now time.Time) bool {
	return boot == m.Boot && !m.Confirmed.IsZero() && now.Sub(m.Confirmed) <= MaxSilence
}

// Members is the live nodes by name, this one included. Nodes that left or failed are not in it, so their records have
// no effect.
type Members map[string]Member

// Names returns the names, sorted.
func (m Members) Names() []string { return slices.Sorted(maps.Keys(m)) }

// Join adds a member that announces a boot (0 = unknown), or records its new boot. It returns false if the name is
// invalid or the cluster is full.
func (m Members) Join(name string, boot uint64) bool {
	old, ok := m[name]
	if (!ok && len(m) >= MaxMembers) || name == "" || len(name) > MaxName {
		return false
	}
	if !ok || boot > old.Boot {
		m[name] = Member{Boot: boot}
	}
	return true
}

// ReceiveHeartbeat applies a heartbeat. have is what this node's store holds of the sender. fresh is false for
// heartbeats of unknown members, earlier boots and beats received before, which change nothing. lacks reports whether
// the store is behind.
func (m Members) ReceiveHeartbeat(b Heartbeat, have Summary, now time.Time) (fresh, lacks bool) {
	member, ok := m[b.Observer]
	if !ok || b.Boot < member.Boot || (b.Boot == member.Boot && b.Beat <= member.Beat) {
		return false, false
	}
	if b.Boot > member.Boot {
		member = Member{Boot: b.Boot}
	}
	member.Beat, member.Heard, member.Doubt = b.Beat, now, b.Doubt
	if have == b.Summary {
		member.Confirmed = now
	}
	m[b.Observer] = member
	return true, have.lacks(b.Summary)
}

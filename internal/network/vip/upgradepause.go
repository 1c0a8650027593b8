package vip

import (
	"net/netip"
	"slices"
	"time"
)

// Operators' moves and preemptions wait while the owner or the target is being upgraded. The new process would not know
// a move that begins after the export of the state, nor the flows that were listed for it.

// pauseAfterUpgrade is how long a new process needs to rejoin the cluster and to receive the lists of sessions. It also
// outlasts the validity of a list of flows that only the old process has received.
const pauseAfterUpgrade = startupDelay

// pauseMoves begins or extends this node's pause.
func (e *Elector) pauseMoves(now time.Time) {
	e.changed = e.changed || !e.pausesMoves()
	e.pausedUntil = now.Add(pauseAfterUpgrade)
}

func (e *Elector) pausesMoves() bool { return e.ticked.Before(e.pausedUntil) }

// awaitsUpgrade reports whether this node, the owner of an address or the target of its move pauses moves.
func (e *Elector) awaitsUpgrade(a *address, to string, now time.Time) bool {
	pauses := func(p *peer) bool {
		r := e.reportOf(p)
		return e.upgrading(p, now) || (r != nil && r.PausesMoves && p.fresh(now))
	}
	target := e.peers[to]
	return e.pausesMoves() || (target != nil && pauses(target)) || slices.ContainsFunc(a.holders, pauses)
}

// AwaitsUpgrade reports whether a move has to wait for an upgrade. It is true if the Manager has stopped.
func (m *Manager) AwaitsUpgrade(ip netip.Addr, to string) bool {
	waits := true
	m.deliver(func(now time.Time) {
		a := m.elector.find(ip)
		waits = a != nil && m.elector.awaitsUpgrade(a, to, now)
	})
	return waits
}

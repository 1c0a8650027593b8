package vip

import (
	"net/netip"
	"slices"
	"time"
)

// Keeper moves connections to the owner of their address. Its methods must be safe for concurrent use.
type Keeper interface {
	// Keeps reports whether connections move with an address. It must not block.
	Keeps(netip.Addr) bool
	// Observe receives the state of such an address, repeatedly. It must not block.
	Observe(netip.Addr, Tenure)
	// Await waits, for a limited time, until this node has the connections of the addresses that it is taking.
	Await()
	// Offloaded lists the TCP connections that may have no socket, whether they move or not. It may block.
	Offloaded() []Flow
}

// Tenure says which node gets the packets for an address.
type Tenure struct {
	Role   Role
	Taking bool      // this node is the owner, but does not answer yet
	Other  string    // the owner, if this node is a standby and knows one
	Term   uint64    // of Other, or else of this node
	Claims int       // increases when this node attracts packets that may have gone to another node
	Until  time.Time // when the other nodes take over if this node falls silent now

	lists []*sessionList
}

// Draining reports whether a former owner has listed a TCP connection.
func (t Tenure) Draining(remote, local netip.AddrPort) bool {
	return slices.ContainsFunc(t.lists, func(l *sessionList) bool {
		return l.ip == local.Addr() && containsFlow(l.tcp, Flow{remote, local})
	})
}

func (m *Manager) keeps(ip netip.Addr) bool {
	return m.options.Keeper != nil && m.options.Keeper.Keeps(ip)
}

// publishTenure passes the state of an address, which may be nil, to the Keeper.
func (m *Manager) publishTenure(a *address, taking bool, now time.Time) {
	if a == nil || !m.keeps(a.IP) {
		return
	}
	t := Tenure{
		Role: a.role, Taking: taking, Term: a.term, Claims: a.claims, Until: now.Add(m.elector.timers.earliest),
		lists: a.former.loaded.lists,
	}
	if owner, claim := m.elector.owner(a, now); owner != nil && a.role == Standby {
		t.Other = owner.name
		t.Term = claim.Term
	}
	m.options.Keeper.Observe(a.IP, t)
}

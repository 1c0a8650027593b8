package vip

import (
	"net/netip"
	"slices"
	"time"
)

// startDrain leaves an address to the node that has announced it, and keeps serving open connections.
func (e *Elector) startDrain(a *address, to string, now time.Time) {
	a.role, a.since, a.wantedSince, a.successor, a.drainStart, a.previous = Standby, now, time.Time{}, to, now, ""
	a.forwarded, a.forwardChecked = false, time.Time{}
	e.emit(Drain, a)
	e.changed = true
	e.events = append(e.events, Event{a.IP, Released, to, ""})
}

// maintainDrain renews or ends a drain, and checks that forwarded packets arrive.
func (e *Elector) maintainDrain(a *address, now time.Time) {
	owner, _ := e.owner(a, now)
	if owner != nil && a.successor == unknownNode {
		a.successor = owner.name
	}
	// A silent successor may be upgrading. If it has failed, another node takes the address.
	switch {
	case (owner != nil && owner.name != a.successor) || !a.usable || now.Sub(a.drainStart) > drainTimeout ||
		now.Sub(a.renewed) > lateRenewal || e.forwardingEnded(a, now):
		e.endDrain(a)
		return
	case a.renewed.Before(e.renewals):
		e.emit(Renew, a)
	}
	if owner == nil {
		return
	}
	// The new owner includes its MAC address in heartbeats once it has forwarded packets.
	if from := owner.drainMAC(a.IP); from == (macAddr{}) || a.forwarded {
		return
	} else if a.forwardChecked.IsZero() {
		a.forwardChecked = now
	} else if now.Sub(a.forwardChecked) >= forwardCheckInterval {
		e.actions = append(e.actions, Action{CheckForwarding, a.Address, from})
	}
}

// forwardingEnded reports whether the successor has stopped forwarding packets, as it does when it loses this node's
// heartbeats. It then resets the clients, and their servers must not wait for the end of the drain.
func (e *Elector) forwardingEnded(a *address, now time.Time) bool {
	p := e.peers[a.successor]
	if p == nil {
		return false
	}
	if found := p.entry(a.IP); found != nil && found.exclusive && p.lastSeen.Sub(a.drainStart) > staleNeighborTime {
		return true
	}
	if r := e.reports[p.name]; r.received.Sub(a.drainStart) > staleNeighborTime && r.isExclusive(a.IP) {
		return true
	}
	return now.Sub(p.lastSeen) > silentSuccessorTime && !e.upgrading(p, now)
}

// drains reports whether this node serves the open connections of an address that another node owns.
func (e *Elector) drains(ip netip.Addr) bool {
	a := e.find(ip)
	return a != nil && a.role == Standby && !a.drainStart.IsZero()
}

// EndDrains ends all drains and resets their connections.
func (e *Elector) EndDrains() {
	for _, a := range e.addrs {
		e.endDrain(a)
	}
}

func (e *Elector) endDrain(a *address) {
	if !a.drainStart.IsZero() {
		a.drainStart, e.changed = time.Time{}, true
		e.emit(Release, a)
	}
}

// maintainForwarding checks or stops the forwarding of packets to the previous owner.
func (e *Elector) maintainForwarding(a *address, now time.Time) {
	if a.previous == unknownNode {
		live := e.live(now)
		draining := func(p *peer) bool { return e.drainMACOf(a, p.name, now) != macAddr{} }
		if i := slices.IndexFunc(live, draining); i >= 0 {
			a.previous = live[i].name
		} else if now.Sub(a.forwardChecked) < findPreviousTimeout {
			return
		}
	}
	at := e.drainMACOf(a, a.previous, now)
	interval := max(forwardCheckInterval, time.Duration(len(e.addrs))*forwardCheckGap)
	switch {
	case at == (macAddr{}):
		a.previous = ""
		e.emit(StopForwarding, a)
	case !a.forwarded && now.Sub(a.forwardChecked) >= interval:
		a.forwardChecked = now
		e.actions = append(e.actions, Action{CheckForwarding, a.Address, at})
	}
}

// drainMACOf returns the MAC address at which a peer drains an address, or zero.
func (e *Elector) drainMACOf(a *address, name string, now time.Time) macAddr {
	if p := e.peers[name]; p != nil && (p.fresh(now) || e.upgrading(p, now)) {
		if c, _ := p.claim(a.IP); c.Role != Owner {
			return p.drainMAC(a.IP)
		}
	}
	return macAddr{}
}

// upgrading reports whether a node is silent because its process is being replaced.
func (e *Elector) upgrading(p *peer, now time.Time) bool {
	r := e.reportOf(p)
	return r != nil && (r.Upgrading || r.Epoch > p.Epoch) && now.Sub(p.lastSeen) < replacementLease
}

// ForwardingChecked receives the result of CheckForwarding.
func (e *Elector) ForwardingChecked(ip netip.Addr, seen bool, now time.Time) {
	a := e.find(ip)
	switch {
	case a == nil:
	case seen:
		a.forwarded = true
	case !a.drainStart.IsZero():
		e.events = append(e.events, Event{a.IP, Blocked, a.successor, ""})
		e.endDrain(a)
	}
}

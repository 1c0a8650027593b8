package vip

import (
	"net/netip"
	"slices"
	"time"
)

// retire leaves an address to another node that has announced it.
func (e *Elector) retire(a *address, to string, now time.Time) {
	a.role, a.since, a.free, a.successor, a.retired, a.former = Standby, now, time.Time{}, to, now, ""
	a.strays, a.looked = false, time.Time{}
	e.do(Retire, a)
	e.news = true
	e.events = append(e.events, Event{a.IP, Released, to, ""})
}

// serveFormer looks after the connections through an address that the successor has.
func (e *Elector) serveFormer(a *address, now time.Time) {
	owner, _ := e.owner(a, now)
	if owner != nil && a.successor == unknownNode {
		a.successor = owner.name
	}
	// A silent successor may be upgrading. If it has failed, another node takes the address.
	switch {
	case owner != nil && owner.name != a.successor || !a.usable || now.Sub(a.retired) > servesFormer || now.Sub(a.renewed) > lateRenewal:
		e.endService(a)
		return
	case now.Sub(a.renewed) >= renewInterval:
		e.do(Renew, a)
	}
	if owner == nil {
		return
	}
	// The next node says by this that it has sent packets on.
	if from := owner.keeps(a.IP); from == (hardware{}) || a.strays {
		return
	} else if a.looked.IsZero() {
		a.looked = now
	} else if now.Sub(a.looked) >= lookForStrays {
		e.actions = append(e.actions, Action{CheckStrays, a.Address, from})
	}
}

// EndService ends the connections through addresses that other nodes have.
func (e *Elector) EndService() {
	for _, a := range e.addrs {
		e.endService(a)
	}
}

// endService ends the connections through an address that another node has.
func (e *Elector) endService(a *address) {
	if !a.retired.IsZero() {
		a.retired, e.news = time.Time{}, true
		e.do(Release, a)
	}
}

// sendOn looks after packets for the former node.
func (e *Elector) sendOn(a *address, now time.Time) {
	if a.former == unknownNode {
		live := e.live(now)
		if i := slices.IndexFunc(live, func(p *peer) bool { return e.keptBy(a, p.name, now) != hardware{} }); i >= 0 {
			a.former = live[i].name
		} else if now.Sub(a.looked) < findFormer {
			return
		}
	}
	at := e.keptBy(a, a.former, now)
	switch {
	case at == (hardware{}):
		a.former = ""
		e.do(Settle, a)
	case !a.strays && now.Sub(a.looked) >= lookForStrays:
		a.looked = now
		e.actions = append(e.actions, Action{CheckStrays, a.Address, at})
	}
}

// keptBy returns where packets of connections go that a node serves although this one has the address, zero if it does not.
func (e *Elector) keptBy(a *address, name string, now time.Time) hardware {
	if p := e.peers[name]; p != nil && (p.fresh(now) || e.upgrading(p, now)) {
		if c, _ := p.claim(a.IP); c.Role != Owner {
			return p.keeps(a.IP)
		}
	}
	return hardware{}
}

// upgrading reports whether a node is silent because its process is being replaced.
func (e *Elector) upgrading(p *peer, now time.Time) bool {
	r := e.reportOf(p)
	return r != nil && (r.Upgrading || r.Run > p.Run) && now.Sub(p.heard) < replacementLease
}

// Strays is the result of CheckStrays.
func (e *Elector) Strays(ip netip.Addr, seen bool, now time.Time) {
	a := e.find(ip)
	switch {
	case a == nil:
	case seen:
		a.strays = true
	case !a.retired.IsZero():
		e.events = append(e.events, Event{a.IP, Blocked, a.successor, ""})
		e.endService(a)
	}
}

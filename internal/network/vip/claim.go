package vip

import (
	"net/netip"
	"slices"
	"time"
)

// claim takes the addresses that are free and fall to this node.
func (e *Elector) claim(now time.Time) {
	var loads map[string]int
	for _, a := range e.addrs {
		if a.role != Standby {
			continue
		}
		owner, c := e.owner(a, now)
		if owner != nil && c.Role == Leaving && c.Node == e.id && e.fit.Ready && a.able(now) {
			e.own(a, now) // the owner goes on until it hears of this
			continue
		}
		if owner != nil || !e.fit.Ready || now.Sub(e.listening) < listenFirst || e.heldByUnheard(a, now) {
			a.free = time.Time{}
			continue
		}
		if loads == nil {
			loads = e.loads(now)
		}
		to := e.choose(a, loads, now, "")
		loads[to]++
		if to != e.self {
			a.free = time.Time{}
			continue
		}
		if a.free.IsZero() {
			a.free, a.nextAsk = now, now
		}
		if !a.asking && !now.Before(a.nextAsk) {
			a.asking = true
			ask := Action{Do: Ask, Address: a.Address}
			if a.coverage.Confirmed {
				ask.Other = newMark(bidMark, 0, 0)
			}
			e.actions = append(e.actions, ask)
		}
	}
}

// isFree reports whether no node has the address.
func (e *Elector) isFree(a *address, now time.Time) bool {
	owner, _ := e.owner(a, now)
	return owner == nil && !e.heldByUnheard(a, now)
}

// Answered is the result of Ask. Without known, the network could not be asked.
func (e *Elector) Answered(ip netip.Addr, answered, known bool, now time.Time) {
	a := e.find(ip)
	if a == nil || !a.asking {
		return
	}
	a.asking = false
	a.nextAsk = now.Add(askAgain)
	if a.free.IsZero() {
		return // another node has it, or will
	}
	if now.Sub(a.free) > askPatience {
		a.nextAsk = now.Add(askRarely)
		if answered && !a.inUse {
			a.inUse = true
			e.events = append(e.events, Event{a.IP, InUse, "", "another host answers for it"})
		}
	}
	// If the network cannot be asked, the lease of whoever had the address has ended after this time.
	if answered || !known && now.Sub(a.free) <= Lease {
		return
	}
	if !a.free.IsZero() && a.role == Standby && e.isFree(a, now) {
		e.own(a, now)
	}
}

// own makes this node the owner.
func (e *Elector) own(a *address, now time.Time) {
	why, from := "nobody has it", ""
	if p, c := e.owner(a, now); p != nil && c.Role == Leaving {
		why, from = "", p.name
	}
	former := e.keptBy(a, from, now)
	a.strays, a.looked = false, now
	if a.retired, a.former = (time.Time{}), ""; former != (hardware{}) {
		a.former = from
	}
	a.role, a.since, a.renewed, a.free, a.asking, a.inUse = Owner, now, now, time.Time{}, false, false
	a.placed, a.contested = e.wished(a, now), false
	a.leads, a.conflict, a.bid = nil, conflict{}, dispute{}
	a.term++
	a.announced, a.announce = 0, now
	e.actions = append(e.actions, Action{Take, a.Address, former})
	e.news = true
	e.events = append(e.events, Event{a.IP, Taken, from, why})
	e.keep(a, now) // announces it
}

// wished reports whether an operator has just ordered that this node gets the address.
func (e *Elector) wished(a *address, now time.Time) bool {
	return e.wish.IP == a.IP && e.wish.To == e.id && now.Before(e.wishUntil) ||
		slices.ContainsFunc(e.live(now), func(p *peer) bool { return p.Wish.ID != 0 && p.Wish.IP == a.IP && p.Wish.To == e.id })
}

// Failed says that this node cannot have an address for now: it could not be added to the interface, or the rights are missing.
func (e *Elector) Failed(ip netip.Addr, now time.Time) {
	a := e.find(ip)
	if a == nil {
		return
	}
	a.failed, a.free, a.asking = now, time.Time{}, false
	if a.role != Standby {
		e.release(a, "", "the interface does not take it", now)
	}
}

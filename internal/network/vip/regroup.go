package vip

import (
	"net/netip"
	"slices"
	"time"
)

// regrouping holds the previous state of the IP addresses that a reload moves to a group with another first address.
// They stay on their host, with their sessions.
type regrouping map[netip.Addr]address

func newRegrouping(before map[netip.Addr]*address, all []Address) regrouping {
	r := make(regrouping)
	for _, c := range all {
		for _, ip := range c.ips() {
			if old := before[ip]; old != nil && old.IP != c.IP && old.canRegroup() && c.canRegroup() {
				r[ip] = *old
			}
		}
	}
	return r
}

func (a *Address) canRegroup() bool { return a.Driver == nil && !a.Unassigned }

func (r regrouping) has(ip netip.Addr) bool {
	_, found := r[ip]
	return found
}

// inherit gives a new group the role of its first IP address that was configured before.
func (r regrouping) inherit(a *address) {
	ips := a.ips()
	i := slices.IndexFunc(ips, r.has)
	if i < 0 {
		return
	}
	old := r[ips[i]]
	a.usable = old.usable
	a.mac = old.mac
	a.term = max(a.term, old.term)
	a.answeredBy = old.answeredBy
	a.ownerMAC = old.ownerMAC
	if old.role != Standby {
		a.role = Owner
		a.since = old.since
		a.lease = old.lease
		a.pinned = old.pinned
	}
}

// releaseDropped releases those IP addresses that are no longer in any group that could keep them.
func (r regrouping) releaseDropped(e *Elector, ips, kept []netip.Addr) {
	for _, ip := range ips {
		if !slices.Contains(kept, ip) && !r.has(ip) {
			e.actions = append(e.actions, Action{Kind: Release, Address: Address{IP: ip}})
		}
	}
}

// settle applies the role of a group to the IP addresses that have joined it.
func (r regrouping) settle(e *Elector, a *address, now time.Time) {
	ips := a.ips()
	served := slices.ContainsFunc(ips, func(ip netip.Addr) bool {
		old := r[ip]
		return old.role >= Owner || old.drain.active()
	})
	switch {
	case !slices.ContainsFunc(ips, r.has):
		return
	case a.role != Standby:
		a.former.withholdUntil = now.Add(e.timers.grace) // other nodes list their sessions after their own reloads
		a.former.withholds = a.mac != macAddr{}
		a.former.outdated = true
		e.emit(Renew, a)
		a.restartAnnouncements(now)
	case served && a.mac == macAddr{}:
		e.emit(Release, a)
	case served:
		a.beginDrain(now)
		e.serveDrain(a, now)
	}
	if a.former.withholds { // the previous group has allowed resets
		e.emit(WithholdResets, a)
	}
}

// noticeRegrouping protects the sessions of an owner that no longer lists an address. It may have moved the address to
// another group, and drain it there. Call it before learn.
func (e *Elector) noticeRegrouping(a *address, p *peer, now time.Time) {
	if a.canRegroup() && slices.Contains(a.holders, p) && a.unknownTo(p) {
		a.former.withholdUntil = now.Add(e.timers.grace)
	}
}

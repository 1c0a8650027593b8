package core

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/vip/internal/wire"
)

// regrouping holds the previous state of the IP addresses that a reload moves to a group with another first address.
// They stay on their host, with their sessions.
type regrouping map[netip.Addr]address

func newRegrouping(before map[netip.Addr]*address, all []Address) regrouping {
	r := make(regrouping)
	for _, c := range all {
		for _, ip := range c.IPs() {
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
func (r regrouping) inherit(e *Elector, a *address, now time.Time) {
	ips := a.IPs()
	i := slices.IndexFunc(ips, r.has)
	if i < 0 {
		return
	}
	old := r[ips[i]]
	a.network, a.usable, a.mac = old.network, old.usable, old.mac
	a.Link = old.Link
	a.Term = max(a.Term, old.Term)
	a.AnsweredBy = old.AnsweredBy
	a.OwnerMAC = old.OwnerMAC
	if old.holds() {
		e.setOwnership(a, AddressOwned, CauseReload, now)
		a.Placed = true
		a.Since = old.Since
		a.Lease = old.Lease
		a.Pinned = old.Pinned
		if !old.Former.Loaded.Empty() || !old.Former.Adopted.IsZero() {
			a.Former.Adopted = now // only the rules have the former owners, until these list the new group
		}
	}
}

// settle applies the role of a group to the IP addresses that have joined it.
func (r regrouping) settle(e *Elector, a *address, now time.Time) {
	ips := a.IPs()
	served := slices.ContainsFunc(ips, func(ip netip.Addr) bool {
		old, found := r[ip]
		return found && (old.holds() || old.Drain.active())
	})
	switch {
	case !slices.ContainsFunc(ips, r.has):
	case a.holds():
		e.expectUnlisted(a, CauseReload, now.Add(e.Timers.Grace)) // other nodes list their sessions after their reloads
		a.Former.Outdated = true
		e.renewNow(a)
		a.restartAnnouncements(now)
	case served && a.mac != wire.MAC{}:
		e.beginDrain(a, SessionsDraining, r.flowFilter(a, now), CauseReload, now)
		e.loadDrain(a, now)
		a.Unverified = true // the owner may have reloaded first, without knowing these sessions
	}
}

// flowFilter returns the filter for the drain of a new group. It excludes the flows that were known to be foreign.
func (r regrouping) flowFilter(a *address, now time.Time) flowFilter {
	f := newFlowFilter(a, now)
	f.Foreign = append(f.Foreign, a.Drain.Flows.Foreign...)
	for _, ip := range a.IPs() {
		old := r[ip]
		f.Foreign = slices.Concat(f.Foreign, old.Drain.Flows.Foreign, udpFlowsOf(old.Former.Loaded.Lists))
	}
	return f
}

// awaitsRegrouping reports whether a reload has made an address the first of a group, and a peer has yet to follow.
func (e *Elector) awaitsRegrouping(a *address, now time.Time) bool {
	return a.Unlisted.Cause == CauseReload && now.Before(a.Unlisted.Until) && slices.ContainsFunc(e.live(), a.unknownTo)
}

// noticeRegrouping protects the sessions of an owner that no longer lists an address. It may have moved the address to
// another group, and drain it there. Call it before learn.
func (e *Elector) noticeRegrouping(a *address, p *peer, now time.Time) {
	if a.canRegroup() && slices.Contains(a.holders, p) && a.unknownTo(p) {
		e.expectUnlisted(a, CauseReload, now.Add(e.Timers.Grace))
	}
}

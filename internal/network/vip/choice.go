package vip

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"net/netip"
	"slices"
	"time"
)

// preemptTarget returns the node that should preempt this owner, or the empty string.
func (e *Elector) preemptTarget(a *address, now time.Time) string {
	recent := 0
	for _, t := range a.preemptions {
		if now.Sub(t) <= preemptWindow {
			recent++
		}
	}
	if !a.Preempt || a.pinned || recent >= maxPreemptions || now.Sub(a.since) < preemptDelay ||
		slices.ContainsFunc(e.addrs, func(b *address) bool { return b.role == Leaving }) {
		return ""
	}
	loads := e.loads(now)
	loads[e.self]--
	to := e.choose(a, loads, now, "")
	p := e.peers[to]
	if p == nil || p.readySince.IsZero() || now.Sub(p.readySince) < preemptDelay || now.Sub(a.comparisons[to].worse) < preemptDelay {
		return ""
	}
	if a.shortfall == servesNothing && len(a.coverage.Missing) > 0 {
		return "" // an outage on all nodes could hide a fault of the target
	}
	if rank(a, to) < rank(a, e.self) || rank(a, to) == rank(a, e.self) && loads[to] < loads[e.self] {
		return to
	}
	return ""
}

// choose returns the best owner for an address, or the empty string. Nodes with the same information agree.
func (e *Elector) choose(a *address, loads map[string]int, now time.Time, except string) string {
	best := ""
	consider := func(name string) {
		if name != except && (best == "" || e.compare(a, loads, name, best, now) < 0) {
			best = name
		}
	}
	if e.ineligible(now) == "" && a.available(now) {
		consider(e.self)
	}
	for _, p := range e.live(now) {
		if p.canTake(a) && (e.reportOf(p) != nil || !e.legacyUnfit(p.Health, now)) {
			consider(p.name)
		}
	}
	return best
}

// compare orders two nodes as owners of an address, the better one first.
func (e *Elector) compare(a *address, loads map[string]int, x, y string, now time.Time) int {
	return cmp.Or(
		cmp.Compare(e.penalty(a, x, now), e.penalty(a, y, now)),
		cmp.Compare(rank(a, x), rank(a, y)),
		cmp.Compare(loads[x], loads[y]),
		cmp.Compare(tieBreak(a.IP, x), tieBreak(a.IP, y)),
		cmp.Compare(x, y),
	)
}

// penalty returns how badly a node would serve an address. The legacy rule applies while a legacy node is present, or two nodes could each leave a free address to the other.
func (e *Elector) penalty(a *address, name string, now time.Time) int {
	r, health := a.report(), e.legacyHealth(now)
	if p := e.peers[name]; p != nil {
		r, _ = e.reportOn(p, a)
		health = p.Health
	}
	switch {
	case !e.hasLegacyPeer(now):
		return r.penalty()
	case e.legacyUnfit(health, now):
		return 1
	}
	return 0
}

// rank returns a node's position in the preference list.
func rank(a *address, name string) int {
	if i := slices.Index(a.Prefer, name); i >= 0 {
		return i
	}
	return len(a.Prefer)
}

func tieBreak(ip netip.Addr, name string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(binary.BigEndian.AppendUint32(ip.AsSlice(), uint32(idOf(name))))
	return h.Sum64()
}

// loads returns how many addresses each node owns.
func (e *Elector) loads(now time.Time) map[string]int {
	loads := make(map[string]int)
	for _, a := range e.addrs {
		if a.role != Standby {
			loads[e.self]++
		} else if p, _ := e.owner(a, now); p != nil {
			loads[p.name]++
		}
	}
	return loads
}

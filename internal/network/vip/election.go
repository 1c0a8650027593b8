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
	delay := cmp.Or(a.PreemptDelay, preemptDelay)
	flaps := a.PreemptDelay == 0 && recent >= maxPreemptions
	if !a.Preempt || a.pinned || flaps || now.Sub(a.since) < min(delay, preemptDelay) ||
		slices.ContainsFunc(e.inline, func(b *address) bool { return b.role == Leaving }) {
		return ""
	}
	loads := e.loads(now)
	if slices.Contains(e.common, a) {
		loads[e.self]--
	}
	to := e.choose(a, loads, now, "")
	p := e.peers[to]
	if p == nil || p.readySince.IsZero() || now.Sub(p.readySince) < delay ||
		now.Sub(a.comparisons[to].worse) < delay || e.awaitsUpgrade(a, to, now) {
		return ""
	}
	if a.shortfall == servesNothing && len(a.coverage.Missing) > 0 {
		return "" // an outage on all nodes could hide a fault of the target
	}
	if cmp.Or(cmp.Compare(rank(a, to), rank(a, e.self)), compareShares(a, loads, to, e.self)) < 0 {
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
		if p.canTake(a) && p.counts(a, now) && (e.reportOf(p) != nil || !e.legacyUnfit(p.Health, now)) {
			consider(p.name)
		}
	}
	return best
}

// compare orders two nodes as owners of an address, the better one first.
func (e *Elector) compare(a *address, loads map[string]int, x, y string, now time.Time) int {
	order := cmp.Or(
		cmp.Compare(e.penalty(a, x, now), e.penalty(a, y, now)),
		e.compareTracks(a, x, y, now),
		cmp.Compare(rank(a, x), rank(a, y)),
		compareShares(a, loads, x, y),
	)
	if order != 0 {
		return order
	}
	return cmp.Or(cmp.Compare(tieBreak(a.IP, x), tieBreak(a.IP, y)), cmp.Compare(x, y))
}

// compareShares orders two nodes so that the addresses are spread. A few addresses need exact counts. Many are spread
// by rendezvous hashing, on which nodes agree even while their lists differ and other addresses are moving.
func compareShares(a *address, loads map[string]int, x, y string) int {
	if a.counted {
		return cmp.Compare(loads[x], loads[y])
	}
	score := func(name string) uint64 { return mix(uint64(a.id)<<32 | uint64(idOf(name))) }
	return cmp.Compare(score(x), score(y))
}

// penalty returns how badly a node would serve an address. The legacy rule applies while a legacy node is present, or
// two nodes could each leave a free address to the other.
func (e *Elector) penalty(a *address, name string, now time.Time) int {
	p := e.peers[name]
	if !a.counted || !e.hasLegacyPeer(now) {
		r := a.report()
		if p != nil {
			r, _ = e.reportOn(p, a)
		}
		return r.penalty()
	}
	health := e.legacyHealth(now)
	if p != nil {
		health = p.Health
	}
	if e.legacyUnfit(health, now) {
		return 1
	}
	return 0
}

// compareTracks orders two nodes by the penalties of their failed conditions. Penalties count only if all nodes know
// them, or two nodes could each leave a free address to the other.
func (e *Elector) compareTracks(a *address, x, y string, now time.Time) int {
	penalty := func(name string) uint16 {
		if p := e.peers[name]; p != nil {
			r, _ := e.reportOn(p, a)
			return r.TrackPenalty
		}
		return a.conditions.Penalty
	}
	unaware := func(p *peer) bool { return e.reportOf(p) == nil || !e.reportOf(p).KnowsPenalties }
	order := cmp.Compare(penalty(x), penalty(y))
	if order != 0 && slices.ContainsFunc(e.live(now), unaware) {
		return 0
	}
	return order
}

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

// loads returns how many of the common addresses each node owns. If nodes with different lists counted all their
// addresses, each could leave a free address to the other.
func (e *Elector) loads(now time.Time) map[string]int {
	loads := make(map[string]int)
	for _, a := range e.common {
		if a.role != Standby {
			loads[e.self]++
		} else if p, _ := e.owner(a, now); p != nil {
			loads[p.name]++
		}
	}
	return loads
}

// claim takes the free addresses for which this node is the best owner.
func (e *Elector) claim(now time.Time) {
	var loads map[string]int
	for _, a := range e.addrs {
		if a.role != Standby {
			continue
		}
		owner, c := e.owner(a, now)
		a.term = max(a.term, c.Term)
		if owner == nil && a.advertised.Node != 0 {
			e.changed = true // peers take the address only when no node sees an owner
		}
		if owner != nil {
			a.vacancy.until = time.Time{}
		}
		a.offered = trueSince(a.offered, c.Role == Leaving, now)
		if c.Role == Leaving && c.Node == e.id && e.status.Ready && a.available(now) && !e.defersTakeover(a, now) {
			e.takeOver(a, now) // the previous owner keeps serving until it sees this
			continue
		}
		if owner != nil || !e.status.Ready || e.listening(a, now) || e.ownerUnreachable(a, now) || e.ownerUpgrading(a, now) {
			a.freeSince = time.Time{}
			e.want(a, false, now)
			continue
		}
		if loads == nil {
			loads = e.loads(now)
		}
		to := e.choose(a, loads, now, "")
		if a.counted {
			loads[to]++
		}
		open := !e.awaitsPeers(a, now) && e.ineligible(now) == "" && a.available(now)
		a.freeSince = trueSince(a.freeSince, open && to != e.self, now)
		e.want(a, open && (to == e.self || a.reclaims() || heldFor(a.freeSince, e.patience(now), now)), now)
	}
}

// listening reports whether this node has to wait for heartbeats before it considers an address free.
func (e *Elector) listening(a *address, now time.Time) bool {
	return !a.reclaims() && (now.Sub(e.listenStart) < startupDelay || now.Sub(a.absent) < startupDelay || a.awaitsReclaim(now))
}

// awaitsReclaim reports whether the owner is about to take an address back, after a fault that has also cut off this node.
// With hundreds of addresses, that takes longer than startupDelay, and every node would compete for all of them.
func (a *address) awaitsReclaim(now time.Time) bool {
	unable := func(p *peer) bool { return !p.counts(a, now) || !p.canTake(a) }
	return now.Sub(a.absent) < startupDelay+busySuccessorTimeout && a.Driver == nil && len(a.holders) == 0 &&
		len(a.drainers) > 0 && !slices.ContainsFunc(a.drainers, unable)
}

// reclaims reports whether this node takes an address back as soon as no other host answers for it.
func (a *address) reclaims() bool { return a.drain.suspended && a.Driver == nil }

// patience returns how long this node leaves a free address to a better owner. Nodes whose configurations differ can
// each leave it to the other, so they then take turns in the order of their names.
func (e *Elector) patience(now time.Time) time.Duration {
	turn, _ := slices.BinarySearchFunc(e.live(now), e.self, func(p *peer, name string) int { return cmp.Compare(p.name, name) })
	delay := claimPatience + time.Duration(turn)*claimTurn
	if e.hasTable() {
		delay += busySuccessorTimeout
	}
	return delay
}

// want begins, continues or ends the attempt to take a free address.
func (e *Elector) want(a *address, wanted bool, now time.Time) {
	imminent := wanted || a.vacancy.hears || now.Before(a.vacancy.until)
	e.withholdResets(a, a.getsStrayPackets() || (imminent && forwarder{e, a, now}.waits())) // while the query runs
	if !wanted {
		a.wantedSince = time.Time{}
		return
	}
	if a.wantedSince.IsZero() {
		a.wantedSince, a.nextQuery = now, now
	}
	if a.Driver != nil {
		e.claimWithDriver(a, now)
	} else if now.Before(a.vacancy.until) {
		e.takeOver(a, now)
	} else if !a.querying && !now.Before(a.nextQuery) {
		a.querying = true
		ask := Action{Kind: Query, Address: a.Address, holder: a.foreignHolder(e.timers, now), pings: switchMayAnswer(e, a, now)}
		if a.coverage.Confirmed {
			ask.MAC = newMark(bidMark, 0, 0)
		}
		e.actions = append(e.actions, ask)
	}
}

// awaitsPeers reports whether an address that never had an owner waits for a peer that is starting, or does not have
// the address yet. Otherwise the first node to start or to reload would take all addresses, and keep them.
func (e *Elector) awaitsPeers(a *address, now time.Time) bool {
	behind := func(p *peer) bool { return !p.Ready || a.unknownTo(p) }
	switch {
	case a.term > 0:
		return false
	case now.Sub(a.since) < newAddressDelay: // a peer without addresses sends no heartbeats
		return true
	case !e.hasTable() || !slices.ContainsFunc(e.live(now), behind):
		return false
	}
	a.awaited = trueSince(a.awaited, true, now)
	return !heldFor(a.awaited, spreadDelay, now)
}

func (e *Elector) isFree(a *address, now time.Time) bool {
	owner, _ := e.owner(a, now)
	return owner == nil && !e.ownerUnreachable(a, now)
}

// QueryDone receives the result of Query. known is false if the query could not be sent.
func (e *Elector) QueryDone(ip netip.Addr, answered, known bool, now time.Time) {
	a := e.find(ip)
	if a == nil || !a.querying {
		return
	}
	a.querying = false
	if known && !answered {
		noticeSwitch(e, a, now)
	}
	detector{e, now}.queryDone(a, known && !answered)
	a.nextQuery = now.Add(max(queryInterval, time.Duration(e.wanted)*requeryGap))
	if a.wantedSince.IsZero() {
		return // another node owns the address, or will
	}
	if now.Sub(a.wantedSince) > slowQueryAfter {
		a.nextQuery = now.Add(slowQueryInterval)
		if answered && !a.inUse {
			a.inUse = true
			e.events = append(e.events, Event{a.IP, InUse, "", "another host uses it"})
		}
	}
	if answered {
		a.freeSince = time.Time{} // the better owner is waiting too
	}
	// Without a result, wait until the previous owner's lease has expired.
	if (answered && !e.oustedByPeer(a, now)) || (!known && now.Sub(a.wantedSince) <= e.timers.lease) {
		return
	}
	if !a.wantedSince.IsZero() && a.role == Standby && e.isFree(a, now) {
		e.takeOver(a, now)
	}
}

func (e *Elector) takeOver(a *address, now time.Time) {
	reason, from := "it had no owner", ""
	if p, c := e.owner(a, now); p != nil && c.Role == Leaving {
		reason, from = "", p.name
	}
	if a.Unassigned && a.drain.active() { // packets may arrive before the rules are loaded
		a.former.withholdUntil = now.Add(listSettleTime)
	}
	e.displaceForeignHost(a, now)
	a.standIn.begin(a, from != "", e.timers.grace, now)
	if a.reclaims() {
		a.former.recent = recentFilter{a.drain.flows, a.drain.began}
	}
	a.drain = drain{}
	a.offered = time.Time{}
	a.vacancy = vacancy{}
	a.answeredBy = macAddr{}
	a.ownerMAC = macAddr{}
	a.freeSince = time.Time{}
	forwarder{e, a, now}.begin(from)
	a.role, a.since, a.wantedSince, a.querying, a.inUse = Owner, now, time.Time{}, false, false
	a.lease = lease{renewed: now}
	a.pinned = now.Before(a.pinUntil)
	a.pinUntil = time.Time{}
	a.contested = false
	a.comparisons, a.conflict, a.bid = nil, conflict{}, dispute{}
	a.rivalSince = time.Time{}
	a.term++
	a.restartAnnouncements(now)
	e.actions = append(e.actions, Action{Kind: Take, Address: a.Address, forwarding: a.former.loaded})
	e.changed = true
	a.acquisition = (acquisition{})
	if a.Driver != nil {
		e.reacquire(a, now)
	} else {
		e.events = append(e.events, Event{a.IP, Taken, from, reason})
	}
	e.maintain(a, now) // announces the address
}

// Failed records that this node cannot own an address for now: adding it has failed, or capabilities are missing.
func (e *Elector) Failed(ip netip.Addr, cause error, now time.Time) {
	a := e.find(ip)
	if a == nil {
		return
	}
	a.vacancy = vacancy{}
	a.failure = "weir cannot configure the address: " + cause.Error()
	a.failedAt, a.wantedSince, a.querying = now, time.Time{}, false
	if a.role != Standby {
		e.release(a, "", "it cannot be added to the interface", now)
	}
}

package vip

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"
)

const (
	// forgetAfter is how long a silent peer is remembered.
	forgetAfter = time.Hour
	// backlogTime is how long the heartbeats that a peer's kernel has queued during a fault take to arrive.
	backlogTime = 2 * tickInterval
)

type peer struct {
	*Heartbeat
	table       *replica // nil if the heartbeat lists all addresses
	name        string
	id          nodeID
	lastSeen    time.Time
	freshUntil  time.Time // lastSeen plus the node timeout
	lastWorking time.Time // its last heartbeat that does not report it as deaf, or its last drainMark
	lastDeaf    time.Time // its last heartbeat that reports it as deaf
	host        stoppedHost
	upSince     time.Time // start of its uninterrupted heartbeats
	epochSince  time.Time // first heartbeat of its current process
	readySince  time.Time // zero if it is not ready
	suspicion   suspicion
}

func (p *peer) fresh(now time.Time) bool { return !now.After(p.freshUntil) }

// counts reports whether the peer takes part in the election for an address. A deaf node serves no client, and a query
// shows whether it still answers for the address.
func (p *peer) counts(a *address, now time.Time) bool {
	return p.fresh(now) && (!p.deaf() || a.Driver != nil)
}

// outdated reports whether a claim may have been queued during a fault, in which another node has replaced the peer.
// Such a claim still shows the view from before the fault, so only the next heartbeat proves that the claim holds.
func (p *peer) outdated(a *address, c Claim) bool {
	return c.Term < a.term && p.lastSeen.Sub(p.upSince) < backlogTime
}

// hasListened reports whether the peer has had the time to receive a heartbeat from every node, since its last fault or
// upgrade. Only a driver lets a peer count while it is still deaf.
func (p *peer) hasListened(now time.Time) bool {
	recovering := !p.deaf() && now.Sub(p.lastDeaf) <= oneWayTimeout
	return !recovering && now.Sub(p.upSince) > oneWayTimeout && now.Sub(p.epochSince) > oneWayTimeout
}

// owns reports whether the peer's last heartbeat has the role Owner.
func (p *peer) owns(ip netip.Addr) bool {
	c, _ := p.claim(ip)
	return c.Role == Owner
}

func (p *peer) canTake(a *address) bool {
	c, ok := p.claim(a.IP)
	return ok && c.Role != Unavailable && p.Ready
}

// entry returns the row for an address in the peer's table, or nil.
func (p *peer) entry(ip netip.Addr) *entry {
	if p.table == nil {
		return nil
	}
	return p.table.entries[ip]
}

// claim returns the peer's claim for an address, or false if the address is not in its configuration.
func (p *peer) claim(ip netip.Addr) (Claim, bool) {
	if found := p.entry(ip); found != nil {
		return found.Claim, true
	}
	for _, c := range p.Claims {
		if c.IP == ip {
			return c, true
		}
	}
	return Claim{}, false
}

// ownerSince returns when the peer has taken the address of a claim.
func (p *peer) ownerSince(c Claim, now time.Time) time.Time {
	if p.table != nil {
		return p.table.created.Add(-c.Age)
	}
	return now.Add(-c.Age)
}

// isPending reports whether the peer has been elected for an address, but has not acquired it yet.
func (p *peer) isPending(ip netip.Addr) bool {
	if found := p.entry(ip); found != nil {
		return found.pending
	}
	i := slices.IndexFunc(p.Claims, func(c Claim) bool { return c.IP == ip })
	return i >= 0 && p.Pending>>i&1 != 0
}

// isExclusive reports whether the peer owns an address, and does nothing for its former owners. r may be nil.
func (p *peer) isExclusive(ip netip.Addr, r *Report) bool {
	if found := p.entry(ip); found != nil {
		return found.exclusive
	}
	return r != nil && r.isExclusive(ip)
}

// drainMAC returns the MAC address in the DrainInfo for an address, or zero.
func (p *peer) drainMAC(ip netip.Addr) macAddr {
	if found := p.entry(ip); found != nil {
		return found.drain
	}
	for _, k := range p.Drains {
		if k.IP == ip {
			return k.MAC
		}
	}
	return macAddr{}
}

func byName(a, b *peer) int { return cmp.Compare(a.name, b.name) }

// Receive handles a heartbeat from another node. It reports whether there is news, for which Tick should run soon.
func (e *Elector) Receive(from string, hb *Heartbeat, now time.Time) (news bool) {
	p := e.peers[from]
	late := p != nil && p.fresh(now) && (hb.Epoch < p.Epoch || (hb.Epoch == p.Epoch && hb.Seq <= p.Seq))
	if from == e.self || late {
		return false
	}
	var table *replica
	if hb.Digest != 0 {
		table = e.replicaOf(from, hb.Epoch, now)
		if table == nil {
			return false
		}
		if table.digest != hb.Digest {
			table.await(hb, now)
			return false
		}
		news = table.commit(hb)
	}
	if p == nil {
		p = &peer{name: from, id: idOf(from)}
		e.peers[from] = p
	}
	hb.resolveDrains(e.reports[from].Report)
	news = news || !p.fresh(now) || p.table != table || !slices.EqualFunc(p.Claims, hb.Claims, sameClaim) ||
		!slices.Equal(p.Drains, hb.Drains)
	returned := !p.lastSeen.IsZero() && now.Sub(p.lastSeen) > sessionGrace
	p.table = table
	e.accept(p, hb, now)
	if news {
		for _, a := range e.addrs {
			e.noticeRegrouping(a, p, now)
			a.learn(p)
			a.noticeMissedOwner(p, e.peers, now)
			if returned && p.owns(a.IP) {
				e.supersede(a, now)
			}
		}
	}
	return news
}

// supersede handles an owner that has been out of reach for so long that it may have reset this node's clients.
func (e *Elector) supersede(a *address, now time.Time) {
	if a.role != Standby || a.drain.active() {
		a.superseded = now
		a.drain.flows = flowFilter{OnlyOwn: a.drain.active()}
		e.emit(Verify, a)
	}
}

func sameClaim(a, b Claim) bool {
	a.Age = b.Age
	return a == b
}

func (a *address) unknownTo(p *peer) bool {
	_, known := p.claim(a.IP)
	return !known
}

// learn updates the holders, the drainers and the term from a peer's claim.
func (a *address) learn(p *peer) {
	c, _ := p.claim(a.IP)
	if a.role == Standby {
		a.term = max(a.term, c.Term)
	}
	a.holders = setMember(a.holders, p, c.Role >= Owner)
	a.drainers = setMember(a.drainers, p, c.Role < Owner && p.drainMAC(a.IP) != macAddr{})
}

// noticeMissedOwner attracts the clients again if a standby's term shows that another node has had the address. That node
// may also have reset some of the clients.
func (a *address) noticeMissedOwner(standby *peer, peers map[string]*peer, now time.Time) {
	c, _ := standby.claim(a.IP)
	if a.role != Owner || len(a.holders) > 0 || c.Term <= a.term {
		return
	}
	a.unverified = true
	for _, p := range peers {
		if last, known := p.claim(a.IP); known && last.Term < c.Term && (standby.sees(p.id) || standby.peersFull()) {
			a.restartAnnouncements(now.Add(startupDelay)) // that peer may still be the owner, so its heartbeat must arrive first
			return
		}
	}
	a.term = c.Term
	a.restartAnnouncements(now)
}

// setMember adds a peer to a list that is sorted by name, or removes it.
func setMember(sorted []*peer, p *peer, member bool) []*peer {
	switch i, found := slices.BinarySearchFunc(sorted, p, byName); {
	case member && !found:
		return slices.Insert(sorted, i, p)
	case !member && found:
		return slices.Delete(sorted, i, i+1)
	}
	return sorted
}

// accept makes a heartbeat the current one of a peer.
func (e *Elector) accept(p *peer, hb *Heartbeat, now time.Time) {
	if !p.fresh(now) {
		p.upSince, p.readySince = now, time.Time{}
		for _, c := range e.calls { // it may have acquired addresses while it was unreachable
			c.restart(now)
		}
	}
	if p.Heartbeat == nil || p.Epoch != hb.Epoch {
		p.epochSince = now
	}
	if p.upSince.Equal(now) || p.epochSince.Equal(now) {
		e.arrivals++
	}
	p.suspicion.refute(p.epochSince.Equal(now), now)
	p.Heartbeat, p.lastSeen = hb, now
	p.host = stoppedHost{}
	p.freshUntil = now.Add(e.timers.timeout)
	if hb.deaf() {
		p.lastDeaf = now
	} else {
		p.lastWorking = now
	}
	e.lastHeartbeat = now
	e.census.at = time.Time{}
	switch {
	case !hb.Ready:
		p.readySince = time.Time{}
	case p.readySince.IsZero():
		p.readySince = now
	}
	e.receiveMove(p, now)
}

// forgetPeers drops the state of the nodes that have been silent for forgetAfter.
func (e *Elector) forgetPeers(now time.Time) {
	silent := func(p *peer) bool { return now.Sub(p.lastSeen) > forgetAfter }
	for name, p := range e.peers {
		if silent(p) {
			delete(e.peers, name)
			for _, a := range e.addrs {
				a.holders = slices.DeleteFunc(a.holders, silent)
				a.drainers = slices.DeleteFunc(a.drainers, silent)
				delete(a.lastMoves, p.id)
			}
		}
	}
	maps.DeleteFunc(e.replicas, func(_ string, r *replica) bool { return now.Sub(r.heard) > forgetAfter })
}

// census caches facts about all peers, which the election needs for each address.
type census struct {
	at     time.Time
	live   []*peer
	ids    map[nodeID]bool // of live
	stable int             // nodes that have been up for stableAfter, including this one
	lost   bool            // a peer is silent
	legacy bool            // a live peer sends no reports
}

func (e *Elector) censusAt(now time.Time) *census {
	c := &e.census
	if now.Equal(c.at) {
		return c
	}
	clear(c.ids)
	*c = census{at: now, live: c.live[:0], ids: c.ids, stable: 1}
	for _, p := range e.peers {
		if !p.fresh(now) {
			c.lost = true
			continue
		}
		c.live = append(c.live, p)
		c.ids[p.id] = true
		c.legacy = c.legacy || e.reportOf(p) == nil
		if now.Sub(p.upSince) >= stableAfter {
			c.stable++
		}
	}
	slices.SortFunc(c.live, byName)
	return c
}

// live returns the peers with a recent heartbeat, sorted by name.
func (e *Elector) live(now time.Time) []*peer { return e.censusAt(now).live }

// HasLostPeers reports whether any peer has fallen silent within forgetAfter.
func (e *Elector) HasLostPeers(now time.Time) bool { return e.censusAt(now).lost }

// owner returns the peer that owns or is leaving the address, or nil.
func (e *Elector) owner(a *address, now time.Time) (*peer, Claim) {
	for _, p := range a.holders {
		if c, ok := p.claim(a.IP); ok && p.counts(a, now) {
			return p, c
		}
	}
	return nil, Claim{}
}

// rival returns a peer that owns the address by a current claim and is not leaving it, or nil.
func (e *Elector) rival(a *address, now time.Time) (*peer, Claim) {
	for _, p := range a.holders {
		if c, _ := p.claim(a.IP); c.Role == Owner && p.counts(a, now) && !p.outdated(a, c) {
			return p, c
		}
	}
	return nil, Claim{}
}

// ownerUnreachable reports whether a peer sees an owner whose heartbeats do not reach this node.
func (e *Elector) ownerUnreachable(a *address, now time.Time) bool {
	peers := e.censusAt(now)
	return slices.ContainsFunc(peers.live, func(p *peer) bool {
		c, ok := p.claim(a.IP)
		return ok && c.Role <= Standby && c.Node != 0 && c.Node != e.id && !peers.ids[c.Node]
	})
}

// hasOtherOwner reports whether a peer also answers for the address, even if it is leaving.
func (e *Elector) hasOtherOwner(a *address, now time.Time) bool {
	p, _ := e.owner(a, now)
	return p != nil
}

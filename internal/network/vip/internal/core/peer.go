package core

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/vip/internal/wire"
)

const (
	// forgetAfter is how long a silent peer is remembered.
	forgetAfter = time.Hour
	// backlogTime is how long the heartbeats that a peer's kernel has queued during a fault take to arrive.
	backlogTime = 2 * TickInterval
)

type peer struct {
	*wire.Heartbeat
	Liveness
	Table      *replica // nil if the heartbeat lists all addresses
	Name       string
	ID         wire.NodeID
	LastSeen   time.Time
	LastDeaf   time.Time // its last heartbeat that reports it as deaf
	UpSince    time.Time // start of its uninterrupted heartbeats
	EpochSince time.Time // first heartbeat of its current process
	ReadySince time.Time // zero if it is not ready
	Suspicion  suspicion
	Host       stoppedHost
}

func (p *peer) String() string { return p.Name }

// outdated reports whether a claim may have been queued during a fault, in which another node has replaced the peer.
// Such a claim still shows the view from before the fault, so only the next heartbeat proves that the claim holds.
func (p *peer) outdated(a *address, c wire.Claim) bool {
	return c.Term < a.Term && p.LastSeen.Sub(p.UpSince) < backlogTime
}

// hasListened reports whether the peer has had the time to receive a heartbeat from every node, since its last fault or
// upgrade. Only a driver lets a peer count while it is still deaf.
func (p *peer) hasListened(now time.Time) bool {
	recovering := !p.Deaf() && now.Sub(p.LastDeaf) <= oneWayTimeout
	return !recovering && now.Sub(p.UpSince) > oneWayTimeout && now.Sub(p.EpochSince) > oneWayTimeout
}

// owns reports whether the peer's last heartbeat has the role Owner.
func (p *peer) owns(ip netip.Addr) bool {
	c, _ := p.claim(ip)
	return c.Role == wire.Owner
}

func (p *peer) canTake(a *address) bool {
	c, ok := p.claim(a.IP)
	return ok && c.Role != wire.Unavailable && p.Ready
}

// entry returns the row for an address in the peer's table, or nil.
func (p *peer) entry(ip netip.Addr) *wire.Entry {
	if p.Table == nil {
		return nil
	}
	return p.Table.Entries[ip]
}

// claim returns the peer's claim for an address, or false if the address is not in its configuration.
func (p *peer) claim(ip netip.Addr) (wire.Claim, bool) {
	if found := p.entry(ip); found != nil {
		return found.Claim, true
	}
	for _, c := range p.Claims {
		if c.IP == ip {
			return c, true
		}
	}
	return wire.Claim{}, false
}

// ownerSince returns when the peer has taken the address of a claim.
func (p *peer) ownerSince(c wire.Claim, now time.Time) time.Time {
	if p.Table != nil {
		return p.Table.Created.Add(-c.Age)
	}
	return now.Add(-c.Age)
}

// isPending reports whether the peer has been elected for an address, but has not acquired it yet.
func (p *peer) isPending(ip netip.Addr) bool {
	if found := p.entry(ip); found != nil {
		return found.Pending
	}
	i := slices.IndexFunc(p.Claims, func(c wire.Claim) bool { return c.IP == ip })
	return i >= 0 && p.Pending>>i&1 != 0
}

// isExclusive reports whether the peer owns an address, and does nothing for its former owners. r may be nil.
func (p *peer) isExclusive(ip netip.Addr, r *wire.Report) bool {
	if found := p.entry(ip); found != nil {
		return found.Exclusive
	}
	return r != nil && r.IsExclusive(ip)
}

// drainMAC returns the MAC address in the DrainInfo for an address, or zero.
func (p *peer) drainMAC(ip netip.Addr) wire.MAC {
	if found := p.entry(ip); found != nil {
		return found.Drain
	}
	for _, k := range p.Drains {
		if k.IP == ip {
			return k.MAC
		}
	}
	return wire.MAC{}
}

func byName(a, b *peer) int { return cmp.Compare(a.Name, b.Name) }

// Receive handles a heartbeat from another node. It reports whether there is news, for which Tick should run soon.
func (e *Elector) Receive(from string, hb *wire.Heartbeat, now time.Time) (news bool) {
	p := e.Peers[from]
	late := p != nil && !now.After(p.HeardUntil) && (hb.Epoch < p.Epoch || (hb.Epoch == p.Epoch && hb.Seq <= p.Seq))
	if from == e.self || late {
		return false
	}
	var table *replica
	if hb.Digest != 0 {
		table = e.replicaOf(from, hb.Epoch, now)
		if table == nil {
			return false
		}
		if table.Digest != hb.Digest {
			table.await(hb, now)
			return false
		}
		news = table.commit(hb)
	}
	if p == nil {
		p = &peer{Name: from, ID: wire.IDOf(from)}
		p.State = PeerUnknown
		e.Peers[from] = p
	}
	hb.ResolveDrains(e.Reports[from].Report)
	news = news || now.After(p.HeardUntil) || p.Table != table || !slices.EqualFunc(p.Claims, hb.Claims, sameClaim) ||
		!slices.Equal(p.Drains, hb.Drains)
	silence := now.Sub(cmp.Or(p.LastSeen, now))
	p.Table = table
	e.accept(p, hb, now)
	if news {
		for _, a := range e.addrs {
			e.noticeRegrouping(a, p, now)
			held := slices.Contains(a.holders, p)
			a.learn(p)
			if held && silence <= e.Timers.Timeout && a.owns() && !slices.Contains(a.holders, p) {
				a.Contested = true // a deaf owner can yield before any Tick has counted it
			}
			a.Lists.prune(a, e.Peers) // an offer must not find the list of an earlier drain
			e.noticeMissedOwner(a, p, now)
			if silence > ownerGrace && p.owns(a.IP) {
				e.supersede(a, silence, now)
			}
		}
	}
	return news
}

// supersede handles an owner that has been out of reach for so long that it may have reset this node's clients.
func (e *Elector) supersede(a *address, silence time.Duration, now time.Time) {
	if !a.holds() && !a.Drain.active() {
		return
	}
	e.emit(Verify, a)
	if silence > sessionGrace { // its UDP flows have restarted there
		a.Superseded = now
		a.Drain.Flows = flowFilter{OnlyOwn: a.Drain.active()}
	}
}

func sameClaim(a, b wire.Claim) bool {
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
	if !a.holds() {
		a.Term = max(a.Term, c.Term)
	}
	a.holders = setMember(a.holders, p, c.Role >= wire.Owner)
	a.drainers = setMember(a.drainers, p, c.Role < wire.Owner && p.drainMAC(a.IP) != wire.MAC{})
}

// noticeMissedOwner handles a standby whose term shows that another node has had this node's address. That node may
// still have it, and may have reset some of this node's clients.
func (e *Elector) noticeMissedOwner(a *address, standby *peer, now time.Time) {
	c, _ := standby.claim(a.IP)
	if !a.owns() || len(a.holders) > 0 || c.Term <= a.Term {
		return
	}
	a.Unverified = true
	if slices.Contains(a.drainers, standby) { // its list may be from before that term
		e.expectUnlisted(a, CauseMissedOwner, now.Add(ListSettleTime))
	}
	unaccounted := len(standby.Peers) // the nodes that the standby hears, unless their claims are current
	for _, id := range standby.Peers {
		if id == e.id || slices.ContainsFunc(e.sorted, func(p *peer) bool { return p.ID == id && p.knowsTerm(a, c.Term) }) {
			unaccounted--
		}
	}
	if unaccounted > 0 {
		e.doubt(a, CauseMissedOwner, now)
		e.expectUnlisted(a, CauseMissedOwner, a.ConfirmAt)
		return
	}
	a.Term = c.Term
	e.confirm(a, now)
}

// knowsTerm reports whether the peer's claim is from a term or later, or the peer does not have the address.
func (p *peer) knowsTerm(a *address, term uint64) bool {
	c, known := p.claim(a.IP)
	return !known || c.Term >= term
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
func (e *Elector) accept(p *peer, hb *wire.Heartbeat, now time.Time) {
	if now.After(p.HeardUntil) {
		p.UpSince, p.ReadySince = now, time.Time{}
		for _, c := range e.calls { // it may have acquired addresses while it was unreachable
			c.restart(now)
		}
	}
	if p.Heartbeat == nil || p.Epoch != hb.Epoch {
		p.EpochSince = now
	}
	if p.UpSince.Equal(now) || p.EpochSince.Equal(now) {
		e.Arrivals++
	}
	p.Suspicion.refute(p.EpochSince.Equal(now), now)
	p.Heartbeat, p.LastSeen = hb, now
	p.Host = stoppedHost{}
	p.HeardUntil = now.Add(e.Timers.Timeout)
	if hb.Deaf() {
		p.LastDeaf = now
	} else {
		p.LastWorking = now
	}
	e.LastHeartbeat = now
	if e.wasAbsent(now) { // heartbeats that were queued during a pause can precede the next Tick
		e.excusePeers(now)
	}
	e.updatePeer(p, CauseHeartbeat, now)
	switch {
	case !hb.Ready:
		p.ReadySince = time.Time{}
	case p.ReadySince.IsZero():
		p.ReadySince = now
	}
	e.receiveMove(p, now)
}

// forgetPeers drops the state of the nodes that have been silent for forgetAfter.
func (e *Elector) forgetPeers(now time.Time) {
	silent := func(p *peer) bool { return now.Sub(p.LastSeen) > forgetAfter }
	for name, p := range e.Peers {
		if silent(p) {
			delete(e.Peers, name)
			e.takeCensus()
			for _, a := range e.addrs {
				a.holders = slices.DeleteFunc(a.holders, silent)
				a.drainers = slices.DeleteFunc(a.drainers, silent)
				delete(a.LastMoves, p.ID)
			}
		}
	}
	maps.DeleteFunc(e.Replicas, func(_ string, r *replica) bool { return now.Sub(r.Heard) > forgetAfter })
}

// owner returns the peer that owns or is leaving the address, or nil.
func (e *Elector) owner(a *address) (*peer, wire.Claim) {
	for _, p := range a.holders {
		if c, ok := p.claim(a.IP); ok && p.counts(a) {
			return p, c
		}
	}
	return nil, wire.Claim{}
}

// rival returns a peer that owns the address by a current claim and is not leaving it, or nil.
func (e *Elector) rival(a *address) (*peer, wire.Claim) {
	for _, p := range a.holders {
		if c, _ := p.claim(a.IP); c.Role == wire.Owner && p.counts(a) && !p.outdated(a, c) {
			return p, c
		}
	}
	return nil, wire.Claim{}
}

// ownerUnreachable reports whether a peer sees an owner whose heartbeats do not reach this node.
func (e *Elector) ownerUnreachable(a *address) bool {
	return slices.ContainsFunc(e.live(), func(p *peer) bool {
		c, ok := p.claim(a.IP)
		return ok && c.Role <= wire.Standby && c.Node != 0 && c.Node != e.id && !e.ids[c.Node]
	})
}

// hasOtherOwner reports whether a peer also answers for the address, even if it is leaving.
func (e *Elector) hasOtherOwner(a *address) bool {
	p, _ := e.owner(a)
	return p != nil
}

// Handle applies a message. It returns the same result as Receive.
func (e *Elector) Handle(m wire.Message, now time.Time) (news bool) {
	switch {
	case m.Heartbeat != nil:
		return e.Receive(m.From, m.Heartbeat, now)
	case m.Update != nil:
		return e.receiveUpdate(m.From, m.Update, now)
	case m.Chunk != nil:
		a := e.find(m.Chunk.IP)
		return a != nil && e.Peers[m.From] != nil && a.Lists.receive(m.From, m.Chunk, now)
	case m.Report != nil:
		e.ReceiveReport(m.From, m.Report, now)
	}
	return false
}

package vip

import (
	"cmp"
	"slices"
	"time"
)

type peer struct {
	*Heartbeat
	name       string
	id         nodeID
	lastSeen   time.Time
	upSince    time.Time // start of its uninterrupted heartbeats
	epochSince time.Time // first heartbeat of its current process
	readySince time.Time // zero if it is not ready
	lastMove   uint32    // ID of its last move request
}

func (p *peer) fresh(now time.Time) bool { return now.Sub(p.lastSeen) <= peerTimeout }

func (p *peer) canTake(a *address) bool {
	c, ok := p.claim(a.IP)
	return ok && c.Role != Unavailable && p.Ready
}

// Receive handles a heartbeat from another node.
func (e *Elector) Receive(from string, hb *Heartbeat, now time.Time) {
	if from == e.self {
		return
	}
	p := e.peers[from]
	switch {
	case p == nil:
		p = &peer{name: from, id: idOf(from), upSince: now}
		e.peers[from] = p
	case now.Sub(p.lastSeen) > peerTimeout:
		p.upSince, p.readySince = now, time.Time{}
	case hb.Epoch < p.Epoch || (hb.Epoch == p.Epoch && hb.Seq <= p.Seq):
		return // out of order
	}
	if !p.fresh(now) { // it may have acquired addresses while it was unreachable
		for _, c := range e.calls {
			c.restart(now)
		}
	}
	if p.Heartbeat == nil || p.Epoch != hb.Epoch {
		p.epochSince = now
	}
	hb.resolveDrains(e.reports[from].Report)
	p.Heartbeat, p.lastSeen = hb, now
	e.liveCacheAt = time.Time{}
	switch {
	case !hb.Ready:
		p.readySince = time.Time{}
	case p.readySince.IsZero():
		p.readySince = now
	}
	for _, c := range hb.Claims {
		if a := e.find(c.IP); a != nil && a.role == Standby {
			a.term = max(a.term, c.Term)
		}
	}
	if hb.Move.ID != 0 && hb.Move.ID != p.lastMove {
		p.lastMove = hb.Move.ID
		e.applyMove(hb.Move, now)
	}
	e.Tick(now)
}

// live returns the peers with a recent heartbeat, sorted by name.
func (e *Elector) live(now time.Time) []*peer {
	if !now.Equal(e.liveCacheAt) {
		e.liveCache, e.liveCacheAt = e.liveCache[:0], now
		for _, p := range e.peers {
			if p.fresh(now) {
				e.liveCache = append(e.liveCache, p)
			}
		}
		slices.SortFunc(e.liveCache, func(a, b *peer) int { return cmp.Compare(a.name, b.name) })
	}
	return e.liveCache
}

// view returns the number of nodes that have been up for stableAfter, including this one.
func (e *Elector) view(now time.Time) int {
	n := 1
	for _, p := range e.live(now) {
		if now.Sub(p.upSince) >= stableAfter {
			n++
		}
	}
	return n
}

// HasLostPeers reports whether any peer has fallen silent within the last hour.
func (e *Elector) HasLostPeers(now time.Time) bool {
	for _, p := range e.peers {
		if !p.fresh(now) && now.Sub(p.lastSeen) < time.Hour {
			return true
		}
	}
	return false
}

// owner returns the peer that owns or is leaving the address, or nil.
func (e *Elector) owner(a *address, now time.Time) (*peer, Claim) {
	for _, p := range e.live(now) {
		if c, ok := p.claim(a.IP); ok && c.Role >= Owner {
			return p, c
		}
	}
	return nil, Claim{}
}

// rival returns a peer that owns the address and is not leaving it, or nil.
func (e *Elector) rival(a *address, now time.Time) (*peer, Claim) {
	for _, p := range e.live(now) {
		if c, ok := p.claim(a.IP); ok && c.Role == Owner {
			return p, c
		}
	}
	return nil, Claim{}
}

// ownerUnreachable reports whether a peer sees an owner whose heartbeats do not reach this node.
func (e *Elector) ownerUnreachable(a *address, now time.Time) bool {
	live := e.live(now)
	return slices.ContainsFunc(live, func(p *peer) bool {
		c, ok := p.claim(a.IP)
		return ok && c.Role <= Standby && c.Node != 0 && c.Node != e.id &&
			!slices.ContainsFunc(live, func(q *peer) bool { return q.id == c.Node })
	})
}

// hasOtherOwner reports whether a peer also answers for the address, even if it is leaving.
func (e *Elector) hasOtherOwner(a *address, now time.Time) bool {
	p, _ := e.owner(a, now)
	return p != nil
}

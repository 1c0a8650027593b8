package vip

import (
	"cmp"
	"slices"
	"time"
)

// peer is another node.
type peer struct {
	*Standing
	name  string
	id    nodeID
	heard time.Time
	first time.Time // since when without interruption
	ready time.Time // since when it is ready; zero = it is not
	wish  uint32    // its last one
}

func (p *peer) fresh(now time.Time) bool { return now.Sub(p.heard) <= silence }

// canTake reports whether the node could have an address.
func (p *peer) canTake(a *address) bool {
	c, ok := p.claim(a.IP)
	return ok && c.Role != Unable && p.Ready
}

// Receive handles the standing of another node.
func (e *Elector) Receive(from string, s *Standing, now time.Time) {
	if from == e.self {
		return
	}
	p := e.peers[from]
	switch {
	case p == nil:
		p = &peer{name: from, id: idOf(from), first: now}
		e.peers[from] = p
	case now.Sub(p.heard) > silence:
		p.first, p.ready = now, time.Time{}
	case s.Run < p.Run || s.Run == p.Run && s.Seq <= p.Seq:
		return // it came late
	}
	p.Standing, p.heard = s, now
	e.presentAt = time.Time{}
	switch {
	case !s.Ready:
		p.ready = time.Time{}
	case p.ready.IsZero():
		p.ready = now
	}
	for _, c := range s.Claims {
		if a := e.find(c.IP); a != nil && a.role == Standby {
			a.term = max(a.term, c.Term)
		}
	}
	if s.Wish.ID != 0 && s.Wish.ID != p.wish {
		p.wish = s.Wish.ID
		e.grant(s.Wish, now)
	}
	e.Tick(now)
}

// live returns the other nodes that are heard, sorted by name.
func (e *Elector) live(now time.Time) []*peer {
	if !now.Equal(e.presentAt) {
		e.present, e.presentAt = e.present[:0], now
		for _, p := range e.peers {
			if p.fresh(now) {
				e.present = append(e.present, p)
			}
		}
		slices.SortFunc(e.present, func(a, b *peer) int { return cmp.Compare(a.name, b.name) })
	}
	return e.present
}

// view returns how many nodes this one has heard for a while, itself included.
func (e *Elector) view(now time.Time) int {
	n := 1
	for _, p := range e.live(now) {
		if now.Sub(p.first) >= steady {
			n++
		}
	}
	return n
}

// Misses reports whether there are nodes that have been heard in the last hour, and are not now.
func (e *Elector) Misses(now time.Time) bool {
	for _, p := range e.peers {
		if !p.fresh(now) && now.Sub(p.heard) < time.Hour {
			return true
		}
	}
	return false
}

// owner returns the other node that has the address, nil if there is none.
func (e *Elector) owner(a *address, now time.Time) (*peer, Claim) {
	for _, p := range e.live(now) {
		if c, ok := p.claim(a.IP); ok && c.Role >= Owner {
			return p, c
		}
	}
	return nil, Claim{}
}

// rival returns another node that has the address, nil if there is none.
func (e *Elector) rival(a *address, now time.Time) (*peer, Claim) {
	for _, p := range e.live(now) {
		if c, ok := p.claim(a.IP); ok && c.Role == Owner {
			return p, c
		}
	}
	return nil, Claim{}
}

// heldByUnheard reports whether another node hears an owner that this one does not.
func (e *Elector) heldByUnheard(a *address, now time.Time) bool {
	live := e.live(now)
	return slices.ContainsFunc(live, func(p *peer) bool {
		c, ok := p.claim(a.IP)
		return ok && c.Role <= Standby && c.Node != 0 && c.Node != e.id &&
			!slices.ContainsFunc(live, func(q *peer) bool { return q.id == c.Node })
	})
}

// hasOther reports whether another node answers for the address, too, the one that leaves it included.
func (e *Elector) hasOther(a *address, now time.Time) bool {
	p, _ := e.owner(a, now)
	return p != nil
}

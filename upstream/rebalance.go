package upstream

import (
	"slices"
	"sync/atomic"
	"time"
)

// Rebalance moves lasting connections to backends that have joined a pool. It ends none itself: the caller passes all to Plan and Select, and
// ends those that Select has chosen, each one after Move has returned true.
//
// If the key decides which backend a connection gets, those move that belong to a joined backend by their key. Otherwise, those move that
// the others have too many of, and for each one a later connection goes to a joined backend (Pool.AcquireMoved), because the strategy would
// distribute the clients that come back among all backends.
type Rebalance struct {
	pool    *Pool
	to      map[*Backend]bool // the joined backends, at least one
	left    map[*Backend]int  // connections that Select may still choose, by the backend that they are to leave
	surplus int               // connections that Select has chosen
	ended   atomic.Int64      // Move without Undo
	owed    atomic.Int64      // those for which no connection has gone to a joined backend yet
}

// Placed is an open connection.
type Placed struct {
	Backend *Backend
	Key     uint64 // KeyOf; only needed if the strategy hashes
}

// Rebalance begins to move connections to backends of the pool, instead of those of an earlier call. Only the owner of the topology
// may call it, and Stop.
func (p *Pool) Rebalance(to []*Backend) *Rebalance {
	r := &Rebalance{pool: p, to: make(map[*Backend]bool, len(to))}
	for _, b := range to {
		r.to[b] = true
	}
	p.rebalance.Store(r)
	return r
}

// Uses reports whether a backend gets new connections.
func (p *Pool) Uses(b *Backend) bool { return p.snapshot.Load().uses(b) }

// Stop lets the strategy decide about all new connections again.
func (r *Rebalance) Stop() { r.pool.rebalance.CompareAndSwap(r, nil) }

// Plan prepares Select. open has the number of lasting connections of each backend.
func (r *Rebalance) Plan(open map[*Backend]int) {
	r.left, r.surplus = r.excess(r.pool.snapshot.Load(), open), 0
}

// excess returns how many connections each backend has to give away, so that the joined ones get their share by weight. It is rounded down.
// Backends of a later tier or another zone, which had to stand in, give all away.
func (r *Rebalance) excess(s *snapshot, open map[*Backend]int) map[*Backend]int {
	all, weights := 0, 0
	for _, w := range s.weighted {
		all, weights = all+open[w.Backend], weights+w.Weight
	}
	excess := make(map[*Backend]int)
	total, missing := 0, 0
	for b, has := range open {
		if status := b.status.Load(); (status.usable() && status.Priority > s.tier) || slices.Contains(s.remote, b) {
			excess[b], all, total = has, all+has, total+has
		}
	}
	for _, w := range s.weighted {
		b, has := w.Backend, open[w.Backend]
		if over := has - (all*w.Weight+weights-1)/weights; over > 0 {
			excess[b], total = over, total+over
			continue
		}
		if !r.to[b] {
			continue
		}
		lacks := all*w.Weight/weights - has
		if limit := b.Endpoint().MaxConnections; limit > 0 {
			lacks = min(lacks, limit-int(b.Active()))
		}
		missing += max(lacks, 0)
	}
	for b, over := range excess {
		if missing < total {
			excess[b] = over * missing / total
		}
	}
	return excess
}

// Select chooses connections that have to move.
func (r *Rebalance) Select(c Placed) bool {
	if r.pool.snapshot.Load().options.pins() {
		if r.home(c) == nil {
			return false
		}
	} else if r.left[c.Backend]--; r.left[c.Backend] < 0 {
		return false
	}
	r.surplus++
	return true
}

// home returns the joined backend to which a connection belongs by its key, nil if it is at the right one.
func (r *Rebalance) home(c Placed) *Backend {
	b := r.pool.snapshot.Load().balancer.Pick(c.Key, ExcludedBackends{})
	if b == c.Backend || !r.to[b] {
		return nil
	}
	return b
}

// Progress returns how many connections were ended, and how many were chosen.
func (r *Rebalance) Progress() (ended, surplus int) { return int(r.ended.Load()), r.surplus }

// Move reports whether a connection that Select has chosen should still end: whether a joined backend is usable, and has fewer for its weight.
// If so, the caller ends it, or calls Undo. Like Undo it is for loops: it takes no lock and allocates nothing.
func (r *Rebalance) Move(c Placed) bool {
	if s := r.pool.snapshot.Load(); s.options.pins() {
		if home := r.home(c); home == nil || !home.takesMore() {
			return false
		}
	} else if !r.evens(s, c.Backend) {
		return false
	} else {
		r.owed.Add(1)
	}
	r.ended.Add(1)
	return true
}

// evens reports whether a connection less at a backend and one more at a joined one leaves the first one with at least as many.
func (r *Rebalance) evens(s *snapshot, from *Backend) bool {
	weight, coming := s.weightOf(from), r.owed.Load()/int64(len(r.to))
	return slices.ContainsFunc(s.weighted, func(w WeightedBackend) bool {
		b := w.Backend
		return r.to[b] && b.takesMore() && (b.Active()+coming+1)*weight <= (from.Active()-1)*int64(w.Weight)
	})
}

// Undo says that the connection was not ended after all.
func (r *Rebalance) Undo() {
	r.ended.Add(-1)
	if !r.pool.snapshot.Load().options.pins() {
		r.owed.Add(-1)
	}
}

// Moving reports whether AcquireMoved may return a backend.
func (p *Pool) Moving() bool {
	r := p.rebalance.Load()
	return r != nil && r.owed.Load() > 0
}

// AcquireMoved counts a connection on a backend for which another one was ended (Rebalance). It returns nil if there is none; the
// caller should then call Acquire. It is for the first attempt of connections that last.
func (p *Pool) AcquireMoved(now time.Time) *Backend {
	r := p.rebalance.Load()
	if r == nil || r.owed.Load() <= 0 {
		return nil
	}
	if r.owed.Add(-1) < 0 { // another loop was faster
		r.owed.Add(1)
		return nil
	}
	if b := r.emptiest(); b != nil && p.AcquireBackend(b, now) == nil {
		return b
	}
	return nil
}

// emptiest returns the usable joined backend with the fewest connections for its weight, nil if there is none.
func (r *Rebalance) emptiest() (best *Backend) {
	weight := int64(0)
	for _, w := range r.pool.snapshot.Load().weighted {
		b := w.Backend
		if r.to[b] && b.takesMore() && (best == nil || b.Active()*weight < best.Active()*int64(w.Weight)) {
			best, weight = b, int64(w.Weight)
		}
	}
	return best
}

// takesMore reports whether the backend is usable, and did not refuse the last connection.
func (b *Backend) takesMore() bool {
	return b.status.Load().usable() && b.suspendedAt.Load() == 0 && b.failures.Load() == 0
}

// weightOf returns the effective weight of a backend, 0 if it gets no new connections.
func (s *snapshot) weightOf(b *Backend) int64 {
	for _, w := range s.weighted {
		if w.Backend == b {
			return int64(w.Weight)
		}
	}
	return 0
}

package upstream

import (
	"cmp"
	"slices"
	"time"
)

// ID returns a stable identifier of the backend within its pool, for sticky sessions: a hash of its address, equal on
// all nodes and after a restart. It has no secret: clients can verify a guess of the address and forge the ID of
// another backend. If that matters, encrypt or sign it.
func (b *Backend) ID() uint64 { return b.hash }

// Find returns the pool's backend with the given ID in any state, or nil. It takes no lock and allocates nothing; the
// time is logarithmic in the number of backends.
func (p *Pool) Find(id uint64) *Backend { return p.snapshot.Load().find(id) }

// AcquireBackend counts a connection on the given backend, for clients with a sticky session, until Release.
//
// The backend keeps its clients while it is in the pool and not Down, ejected or draining, also with weight 0 or in a
// failover tier that is not in use. In other states the error is ErrNoBackend, even in panic mode, and the caller
// should call Acquire. If the backend is at its connection limit, or other connections wait for the slot, the error is
// ErrFull; Acquire may then find another backend. It takes no lock and allocates nothing.
func (p *Pool) AcquireBackend(b *Backend, now time.Time) error {
	s := p.snapshot.Load()
	if b == nil || s.find(b.hash) != b || !s.keepsSticky(b) {
		return ErrNoBackend
	}
	if s.held {
		return ErrFull
	}
	if p.queue.length.Load() > 0 && s.options.Queue.Limit > 0 && s.uses(b) {
		return ErrFull // the slot belongs to the queue, as in Acquire
	}
	if !b.acquire() {
		return ErrFull
	}
	p.budget.connection(s.sinceEpoch(now))
	return nil
}

// keepsSticky reports whether clients with a sticky session may stay.
func (s *snapshot) keepsSticky(b *Backend) bool {
	if s.options.ActiveStandby {
		return s.uses(b)
	}
	status := b.status.Load()
	return !status.Draining && status.Health != Down && !status.Ejected() && !s.passesOver(status)
}

// find returns the backend with the given hash, or nil.
func (s *snapshot) find(hash uint64) *Backend {
	at, ok := slices.BinarySearchFunc(s.byHash, hash, func(b *Backend, hash uint64) int { return cmp.Compare(b.hash, hash) })
	if !ok {
		return nil
	}
	return s.byHash[at]
}

// sortedByHash returns the backends sorted for find.
func sortedByHash(backends []*Backend) []*Backend {
	sorted := slices.Clone(backends)
	slices.SortFunc(sorted, func(a, b *Backend) int { return cmp.Compare(a.hash, b.hash) })
	return sorted
}

package upstream

import "time"

// fullForNow is the limit of a suspended backend: it has room for no connection.
const fullForNow = -1

// OnHold sets a function that is called when a connection begins to wait because no backend takes it (Options.HoldFor). It is
// called on the data path, for every such connection, and must not block. Call OnHold before the pool is used.
func (p *Pool) OnHold(f func()) { p.onHold = f }

// Suspend makes connections wait for backends that have just refused some, until Resume, a health check that says Up, or an
// Update without HoldFor. To those who connect, a suspended backend looks full. It returns false, and does nothing, if the pool
// does not hold connections.
func (p *Pool) Suspend(refused []*Backend, now time.Time) bool {
	s := p.snapshot.Load()
	if s.options.HoldFor <= 0 {
		return false
	}
	for _, b := range refused {
		// Nothing would resume the backends of other pools.
		if s.find(b.hash) == b && b.suspendedAt.CompareAndSwap(0, max(now.UnixNano(), 1)) {
			b.limit.Store(fullForNow)
			p.serveQueue() // the waiting connections may now use a fallback
		}
	}
	p.held()
	return true
}

// Resume ends the suspension of a backend, which takes connections again, and grants its slots to those that wait.
func (p *Pool) Resume(b *Backend) {
	b.resume()
	p.serveQueue()
}

// SuspendedAt returns when the backend was suspended; zero = it is not.
func (b *Backend) SuspendedAt() time.Time {
	if at := b.suspendedAt.Load(); at != 0 {
		return time.Unix(0, at)
	}
	return time.Time{}
}

// resume restores the limit. Only the owner of the topology may call it.
func (b *Backend) resume() {
	if b.suspendedAt.Swap(0) != 0 {
		b.storeLimit()
	}
}

// storeLimit copies the limit of the endpoint to where acquire reads it, unless the backend is suspended. A loop may suspend it
// at the same time, so that is checked last.
func (b *Backend) storeLimit() {
	b.limit.Store(int64(b.status.Load().MaxConnections))
	if b.suspendedAt.Load() != 0 {
		b.limit.Store(fullForNow)
	}
}

// held calls the function set by OnHold.
func (p *Pool) held() {
	if p.onHold != nil {
		p.onHold()
	}
}

// Held reports whether all new connections wait (Options.HeldUntil).
func (p *Pool) Held() bool { return p.snapshot.Load().held }

// waits reports whether connections wait in the queue while there is no backend to use.
func (s *snapshot) waits() bool {
	return s.held || s.options.HoldFor > 0 || s.awaitsSilent || !s.awaitingSince.IsZero()
}

// Patience returns how much longer a connection may wait in the queue. began is when it first began to wait, queued when it did
// for the last time; they differ if a backend that it got has refused it. Call Patience again when that has passed: the reason to
// wait may have changed. Zero or less: no longer.
func (p *Pool) Patience(began, queued, now time.Time) time.Duration {
	s := p.snapshot.Load()
	o := s.options
	forSlot := o.Queue.Timeout - now.Sub(queued)
	switch {
	case s.held && now.Before(o.HeldUntil):
		return o.HeldUntil.Sub(now) + max(o.Queue.Timeout, o.HoldFor)
	case o.HoldFor > 0 && (len(s.weighted) == 0 || s.suspended()):
		return max(forSlot, o.HoldFor-now.Sub(began))
	case s.awaitsSilent:
		return max(forSlot, silenceHold-now.Sub(began))
	}
	return forSlot
}

// suspended reports whether a backend in use is suspended.
func (s *snapshot) suspended() bool {
	for _, w := range s.weighted {
		if w.Backend.suspendedAt.Load() != 0 {
			return true
		}
	}
	return false
}

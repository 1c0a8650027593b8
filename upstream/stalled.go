package upstream

import "time"

// stalledEjectionFactor lengthens the ejection of a stalled backend, because each return delays new clients for seconds.
const stalledEjectionFactor = 3

// Stalled records that a UDP backend has long responded to nobody, although a client has expected it to. That is enough
// for an ejection. Lock-free.
func (p *Pool) Stalled(b *Backend, now time.Time) {
	b.stalledAt.Store(max(int64(p.snapshot.Load().sinceEpoch(now)), 1))
	b.AddConnectFailure(true)
	p.Failed(b, now)
	if !b.Ejected() && b.ejectionDue.CompareAndSwap(false, true) && p.onEjectionDue != nil {
		p.onEjectionDue(b)
	}
}

// Stalled reports whether Pool.Stalled has been called since the last response.
func (b *Backend) Stalled() bool { return b.stalledAt.Load() > b.lastResponse() }

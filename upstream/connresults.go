package upstream

import (
	"sync/atomic"
	"time"
)

// successResolution is the resolution of ConnResults.Served. An update for every connection would make the loops
// compete for a cache line.
const successResolution = 250 * time.Millisecond

// ConnResults are the results of recent connections and requests to a backend.
type ConnResults struct {
	Failures int       // consecutive failures
	Failed   time.Time // time of the last failure; zero = none since the last success
	Served   time.Time // time of the last success, up to 250 ms too early; zero = none yet
}

// OnFirstFailure sets a function that is called when a connection to a backend fails after a success. It is called on
// the data path and must not block. Call OnFirstFailure before the pool is used.
func (p *Pool) OnFirstFailure(suspect func(*Backend)) { p.onFirstFailure = suspect }

// ConnResults returns the recent results of a backend of this pool. Any goroutine may call it. The fields are read one
// by one, so they may be slightly inconsistent.
func (p *Pool) ConnResults(b *Backend) ConnResults {
	epoch := p.snapshot.Load().epoch
	at := func(d int64) time.Time {
		if d == 0 {
			return time.Time{}
		}
		return epoch.Add(time.Duration(d))
	}
	s := ConnResults{Failures: int(b.failures.Load()), Served: at(b.succeededAt.Load())}
	if s.Failures > 0 {
		s.Failed = at(b.failedAt.Load())
	}
	return s
}

// recordFailure records a failure and reports whether it is the first one after a success.
func (b *Backend) recordFailure(at time.Duration) bool {
	b.failedAt.Store(max(int64(at), 1))
	return b.failures.Add(1) == 1
}

// recordSuccess records a success. Usually it only reads.
func (b *Backend) recordSuccess(at time.Duration) {
	if b.failures.Load() != 0 {
		b.failures.Store(0)
	}
	if b.avoidedBy.Load() != 0 {
		b.avoidedBy.Store(0)
	}
	advance(&b.succeededAt, at)
}

// advance updates the time of the last success, with successResolution.
func advance(succeededAt *atomic.Int64, at time.Duration) {
	if last := succeededAt.Load(); last == 0 || int64(at)-last > int64(successResolution) {
		succeededAt.Store(max(int64(at), 1))
	}
}

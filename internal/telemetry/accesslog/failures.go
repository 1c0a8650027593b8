package accesslog

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxFailures = 200
	// failureInterval is the minimum time between two failures that a loop keeps for one reason, so that a flood is
	// cheap and does not evict other failures.
	failureInterval = time.Second
)

// Failure is a connection, flow or request that failed.
type Failure struct {
	ID       uint64 // sequential, starting at 1
	Time     time.Time
	Protocol Protocol
	Reason   Reason
	By       Side
	Client   netip.AddrPort
	Backend  netip.AddrPort // invalid if none

	Entrypoint, Service string
	Status              int    // HTTP status; zero if none
	Line                []byte // the record as JSON, as in the access log
	Skipped             uint64 // failures with this reason that the loop skipped since the previous one

	following *atomic.Uint64
}

// Following returns how many failures with this reason the loop has skipped after f. The number can grow for
// failureInterval.
func (f *Failure) Following() uint64 { return f.following.Load() }

// failures holds the latest failures of all loops.
type failures struct {
	mu   sync.Mutex
	ring [maxFailures]Failure
	last uint64 // latest ID; zero if none
}

type failureLimit struct {
	next    time.Time      // when the next failure may be kept
	skipped *atomic.Uint64 // shared with the last failure that was kept; nil before the first
}

// isFailure reports whether a reason is an error, as opposed to a normal end, a client abort or an operator's action.
func (r Reason) isFailure() bool {
	switch r {
	case Done, Answered, ClientAbort, IdleTimeout, Drain, Shutdown:
		return false
	}
	return true
}

// failed reports whether a record with this reason and HTTP status is a failure. An idle timeout is a failure only if
// it cuts off an HTTP response.
func failed(r Reason, status int) bool {
	return r.isFailure() || status >= 500 || (r == IdleTimeout && status != 0)
}

// Needs reports whether a record with this reason and HTTP status must be appended, for the log or for Writer.Failures.
func (b *Buffer) Needs(r Reason, status int) bool {
	return b != nil && (failed(r, status) || b.Enabled())
}

// KeepFailure stores r for Writer.Failures, unless the loop has just stored a failure with the same reason. It does not
// write r to the access log.
func (b *Buffer) KeepFailure(r *Record) {
	if b == nil {
		return
	}
	limit, now := b.limitFor(r), r.Start.Add(max(r.Total, 0))
	// A wait longer than the interval means that the clock was set back.
	if limit.skipped != nil && now.Before(limit.next) && limit.next.Sub(now) <= failureInterval {
		limit.skipped.Add(1)
		return
	}
	var skipped uint64
	if limit.skipped != nil {
		skipped = limit.skipped.Load()
	}
	*limit = failureLimit{next: now.Add(failureInterval), skipped: new(atomic.Uint64)}
	b.w.explain(r)
	b.w.failures.add(Failure{
		Time: now, Protocol: r.Protocol, Reason: r.Reason, By: r.By, Client: r.Client, Backend: r.Backend,
		Entrypoint: r.Entrypoint, Service: r.Service, Status: r.Status, Line: AppendJSON(nil, r),
		Skipped: skipped, following: limit.skipped,
	})
}

type limitKey struct {
	reason Reason
	name   string // a detail or an entrypoint
	routed bool
}

// limitFor returns the rate limit for a failure. Request limits, entrypoint limits, router limits, retried DNS
// queries and unexpected audiences are sampled separately, so that a frequent kind of failure does not suppress a rare
// one.
func (b *Buffer) limitFor(r *Record) *failureLimit {
	var key limitKey
	switch {
	case ExceedsLimit(r.Reason, r.Detail), r.Detail == Retried, r.Detail == UnexpectedAudience:
		key = limitKey{name: r.Detail}
	case r.Reason.IsLimit():
		key = limitKey{r.Reason, r.Entrypoint, r.Router != ""}
	default:
		return &b.limits[r.Reason]
	}
	if b.exceeded == nil {
		b.exceeded = make(map[limitKey]*failureLimit)
	}
	if b.exceeded[key] == nil {
		b.exceeded[key] = new(failureLimit)
	}
	return b.exceeded[key]
}

func (f *failures) add(next Failure) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last++
	next.ID = f.last
	f.ring[next.ID%maxFailures] = next
}

// Failures returns the latest failures, newest first. It is safe for concurrent use.
func (w *Writer) Failures() []Failure {
	f := &w.failures
	f.mu.Lock()
	defer f.mu.Unlock()
	var kept []Failure
	for id := f.last; id > 0 && f.last-id < maxFailures; id-- {
		kept = append(kept, f.ring[id%maxFailures])
	}
	return kept
}

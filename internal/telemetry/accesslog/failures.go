package accesslog

import (
	"net/netip"
	"sync"
	"time"
)

const (
	// maxFailures is how many failures are kept.
	maxFailures = 200
	// failureInterval is how often a loop keeps a failure of the same reason, so that a flood costs little and does not
	// replace all others.
	failureInterval = time.Second
)

// Failure is a connection, flow or request that ended badly.
type Failure struct {
	ID       uint64 // rises by one for each, from 1
	Time     time.Time
	Protocol Protocol
	Reason   Reason
	By       Side
	Client   netip.AddrPort
	Backend  netip.AddrPort // invalid = none

	Entrypoint, Service string
	Status              int    // HTTP; 0 = none
	Line                []byte // the record as JSON, as in the access log
	Skipped             uint64 // failures of this reason that the loop has not kept since the one before
}

// failures are the latest failures of all loops.
type failures struct {
	mu   sync.Mutex
	ring [maxFailures]Failure
	last uint64 // ID of the latest; 0 = none
}

// failureLimit limits how often a loop keeps failures of one reason.
type failureLimit struct {
	next    time.Time // when another one may be kept
	skipped uint64
}

// isFailure reports whether something that ended for this reason ended badly: neither as intended, nor because the client
// left or an operator ended it.
func (r Reason) isFailure() bool {
	switch r {
	case Done, Answered, ClientAbort, IdleTimeout, Drain, Shutdown:
		return false
	}
	return true
}

// Needs reports whether Append must be called for something that has ended for this reason and with this HTTP status, for
// the access log or for Writer.Failures.
func (b *Buffer) Needs(r Reason, status int) bool {
	return b != nil && (r.isFailure() || status >= 500 || b.Enabled())
}

// keepFailure keeps r for Writer.Failures, unless the loop has just kept another one of this reason.
func (b *Buffer) keepFailure(r *Record) {
	limit, now := &b.limits[r.Reason], r.Start.Add(max(r.Total, 0))
	if now.Before(limit.next) && limit.next.Sub(now) <= failureInterval { // if it is longer, the clock was set back
		limit.skipped++
		return
	}
	b.w.failures.add(Failure{
		Time: now, Protocol: r.Protocol, Reason: r.Reason, By: r.By, Client: r.Client, Backend: r.Backend,
		Entrypoint: r.Entrypoint, Service: r.Service, Status: r.Status, Line: AppendJSON(nil, r), Skipped: limit.skipped,
	})
	*limit = failureLimit{next: now.Add(failureInterval)}
}

func (f *failures) add(next Failure) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last++
	next.ID = f.last
	f.ring[next.ID%maxFailures] = next
}

// Failures returns the latest connections, flows and requests that ended badly, the newest first. It is safe from any
// goroutine.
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

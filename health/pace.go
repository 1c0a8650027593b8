package health

import (
	"math/rand/v2"
	"sync/atomic"
	"time"
)

const (
	// firstProbeSpacing is the minimum time between the first probes of two checkers. A probe takes 0.1 to 0.3 ms of
	// CPU time: if ten thousand started at once, many would time out, and healthy servers would be considered down.
	firstProbeSpacing = 200 * time.Microsecond

	// maxFirstDelay is the maximum delay of a first probe.
	maxFirstDelay = 5 * time.Second

	// startInterval is the interval to which probes are aligned, so that the process wakes up less often.
	startInterval = 25 * time.Millisecond

	// lateThreshold is the delay above which the process is considered late, and timeouts of its probes are ignored.
	lateThreshold = 100 * time.Millisecond
)

// Pace coordinates the checkers of one process. The zero value is ready to use; nil does nothing.
type Pace struct {
	next atomic.Int64 // earliest start of the next first probe, in Unix nanoseconds
	late atomic.Int64 // when the process was last late, in Unix nanoseconds

	delays delayMeter
}

// firstProbe returns the time for a first probe, and reserves it.
func (p *Pace) firstProbe(now time.Time) time.Time {
	if p == nil {
		return now
	}
	for {
		next := p.next.Load()
		wait := max(0, time.Duration(next-now.UnixNano()))
		if wait > maxFirstDelay {
			return now.Add(rand.N(maxFirstDelay))
		}
		if p.next.CompareAndSwap(next, now.Add(wait+firstProbeSpacing).UnixNano()) {
			return now.Add(wait)
		}
	}
}

// align delays t to the next common start time. The delay is less than a twentieth of the interval.
func (p *Pace) align(t time.Time, interval time.Duration) time.Time {
	step := min(startInterval, interval/20)
	if p == nil || step <= 0 {
		return t
	}
	return t.Add((step - time.Duration(t.UnixNano())%step) % step) // Truncate would drop the monotonic clock reading
}

// noteDelay records that something happened late.
func (p *Pace) noteDelay(now time.Time, late time.Duration) {
	if p != nil && late > lateThreshold {
		p.late.Store(now.UnixNano())
	}
}

// watchTimer measures how late a timer fires, unless stop is called before it is due. The time that a prober takes to return after its
// timeout would be no measure: it depends on the server, and one silent server would excuse the timeouts of all others.
func (p *Pace) watchTimer(d time.Duration) (stop func()) {
	due, fired := time.Now().Add(d), make(chan struct{})
	timer := time.AfterFunc(d, func() {
		now := time.Now()
		p.noteDelay(now, now.Sub(due))
		close(fired)
	})
	return func() {
		if !timer.Stop() {
			<-fired
		} else if now := time.Now(); now.After(due) {
			p.noteDelay(now, now.Sub(due))
		}
	}
}

// lateSince reports whether the process was late at any time after since.
func (p *Pace) lateSince(since time.Time) bool { return p != nil && p.late.Load() >= since.UnixNano() }

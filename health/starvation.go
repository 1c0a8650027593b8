package health

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// sampleInterval is how often a delayMeter wakes up. Most probes end before the first sample.
	sampleInterval = 20 * time.Millisecond
	// maxExtension limits the additional time of a starved probe, in timeouts.
	maxExtension = 3
)

// errStarved is the result of a probe whose timeout does not count.
var errStarved = errors.New("weir has lacked the CPU time for the check")

// delayMeter adds up how long this process waits for a CPU while probes run.
type delayMeter struct {
	mu     sync.Mutex
	probes int
	timer  *time.Timer
	due    time.Time // of the next sample
	total  time.Duration
}

// read changes the number of running probes, and returns the total delay.
func (m *delayMeter) read(change int) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, idle := time.Now(), m.probes == 0
	if !idle {
		m.total += max(0, now.Sub(m.due))
	}
	m.probes += change
	if m.timer == nil {
		m.timer = time.AfterFunc(sampleInterval, func() { m.read(0) })
	}
	switch {
	case m.probes == 0:
		m.timer.Stop()
	case idle || !now.Before(m.due):
		m.due = now.Add(sampleInterval)
		m.timer.Reset(sampleInterval)
	}
	return m.total
}

// starvation measures how much time the probes of one checker lose in this process.
type starvation struct {
	meter   *delayMeter
	timeout time.Duration
	start   time.Time        // of the running probe
	base    time.Duration    // the meter's total at that time
	lost    [2]time.Duration // by the last two probes
}

type starvationKey struct{}

// begin returns the context of a probe. While the starvation lasts, the timeout is extended by the time that probes
// lose. Otherwise a server that is down could never pass. extra is the additional time for a slow server.
func (s *starvation) begin(ctx context.Context, o Options, extra time.Duration) (_ context.Context, end func()) {
	if o.Pace == nil {
		return withTimeouts(ctx, o.Timeout, extra)
	}
	s.meter = &o.Pace.delays
	s.timeout = o.Timeout
	s.start = time.Now()
	s.base = s.meter.read(1)
	limit := o.Timeout
	if lost := min(s.lost[0], s.lost[1]); lost > max(lateThreshold, o.Timeout/4) {
		limit += min(lost, maxExtension*o.Timeout)
	}
	ctx, cancel := withTimeouts(context.WithValue(ctx, starvationKey{}, s), limit, extra)
	return ctx, func() {
		cancel()
		s.lost[1] = s.lost[0]
		s.lost[0] = s.meter.read(-1) - s.base
	}
}

// starved reports whether the probe of ctx has timed out after this process could use less than half of the timeout.
func starved(ctx context.Context, err error) bool {
	s, ok := ctx.Value(starvationKey{}).(*starvation)
	if !ok || !isTimeout(err) {
		return false
	}
	lost := s.meter.read(0) - s.base
	usable := time.Since(s.start) - lost
	return lost > max(lateThreshold, usable) && usable < s.timeout/2
}

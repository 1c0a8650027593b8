package attempt

import (
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

// Pause reports whether an attempt that has failed for a reason is repeated on the same backend. If so, the caller
// waits for the returned time and calls Resume.
func (a *Attempt) Pause(reason accesslog.Reason) (time.Duration, bool) {
	o := a.Pool.Options().Connect
	if len(a.Tried) == 0 || len(a.Tried) > o.SameServer {
		return 0, false
	}
	switch reason {
	case accesslog.Refused, accesslog.ConnectFailed:
		a.paused = true
		return min(time.Second, o.Timeout), true
	case accesslog.ConnectTimeout:
		a.paused = true
		return time.Millisecond, true
	}
	return 0, false
}

// Paused reports whether Resume is due.
func (a *Attempt) Paused() bool { return a.paused }

// Resume takes a slot on the last backend. If that backend is full or unusable, Resume counts a failed attempt and
// returns nil.
func (a *Attempt) Resume(now time.Time) *upstream.Backend {
	a.paused = false
	b := a.Tried[len(a.Tried)-1]
	if a.Pool.AcquireBackend(b, now) != nil {
		a.Tried = append(a.Tried, b)
		return nil
	}
	a.unreached = false
	return b
}

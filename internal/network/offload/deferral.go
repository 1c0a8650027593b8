package offload

import (
	"sync/atomic"
	"time"
)

// A connection is short if it has one request and a small response, and ends within ShortTime. Offloading it costs more
// than relaying it.
const (
	ShortTime     = 100 * time.Millisecond
	shortResponse = 128 << 10
)

// Each short connection adds shortGap to a leaky bucket, which drains in real time.
const (
	shortGap   = time.Second / 50
	deferLevel = 10 * shortGap
	maxLevel   = 2 * time.Second
)

// Deferral decides whether a connection must show that it is not short before it is offloaded. That applies only while
// short connections are frequent, because a stream that never pauses can be offloaded only with its request.
// It tracks groups of connections by a hash. Only the worker's event loop may use it.
type Deferral struct {
	emptyAt [256]time.Duration // of each bucket; all times are since epoch
	latest  atomic.Int64       // when a connection was last deferred
	resumes atomic.Int64       // see Engine.PauseDeferrals
}

var epoch = time.Now()

// Defers reports whether a new connection of a group begins on the relay.
func (d *Deferral) Defers(group uint8, now time.Time) bool {
	t := now.Sub(epoch)
	if d.emptyAt[group]-t < deferLevel || int64(t) < d.resumes.Load() {
		return false
	}
	d.latest.Store(int64(t))
	return true
}

// Ended records the end of a connection that had one request, and a response of some bytes.
func (d *Deferral) Ended(group uint8, response int64, start, now time.Time) {
	t := now.Sub(epoch)
	if response <= shortResponse && now.Sub(start) < ShortTime {
		d.emptyAt[group] = min(max(d.emptyAt[group], t)+shortGap, t+maxLevel)
	}
}

// PauseDeferrals defers no connection until a time. It returns when the deferred connections will have had several
// attempts. It is safe on any goroutine.
func (e *Engine) PauseDeferrals(until time.Time) (attempted time.Time) {
	var latest int64
	for _, w := range e.workers {
		w.Deferral.resumes.Store(int64(until.Sub(epoch)))
		latest = max(latest, w.Deferral.latest.Load())
	}
	return epoch.Add(time.Duration(latest) + 3*ShortTime)
}

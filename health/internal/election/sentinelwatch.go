package election

import (
	"context"
	"maps"
	"net/netip"
	"sync"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

const (
	promotionStep  = 100 * time.Millisecond
	promotionSteps = 50
)

// sentinelWatch is a subscription to the Sentinels.
type sentinelWatch struct {
	client SentinelClient
	first  chan struct{} // closed when enough Sentinels have responded
	stop   func()        // nil = there are no Sentinels
}

// end must be called without the lock, because it waits for goroutines that may need it.
func (w *sentinelWatch) end() {
	if w != nil && w.stop != nil {
		w.stop()
	}
}

// Watch follows the Sentinels, instead of those of an earlier check, until all servers have left.
func (e *Election) Watch(s Sentinels) {
	var former *sentinelWatch
	e.change(func(time.Time) {
		if e.watch != nil && e.watch.client.SameAs(s.Client) {
			return
		}
		former = e.detachWatch()
		e.watch = &sentinelWatch{client: s.Client}
		if len(s.Servers) > 0 {
			e.subscribe(s)
		}
	})
	former.end()
}

// detachWatch forgets the Sentinels, and returns their watch, which may be nil. The lock is held.
func (e *Election) detachWatch() *sentinelWatch {
	w := e.watch
	e.watch = nil
	e.core.sentinel, e.core.named, e.core.failed = Sentinels{}, nil, nil
	return w
}

// subscribe starts the watch. The lock is held.
func (e *Election) subscribe(s Sentinels) {
	p, w, first := &e.core, e.watch, make(chan struct{})
	p.sentinel = Sentinels{Master: s.Master, Servers: s.Servers}
	p.named, p.failed = make(map[string]Appointment), make(map[string]error)
	tried, enough := make(map[string]bool), sync.OnceFunc(func() { close(first) })
	w.first = first
	w.stop = s.Client.Subscribe(func(sentinel string, a Appointment, err error) {
		e.change(func(now time.Time) {
			if e.watch != w {
				enough()
				return
			}
			if p.noteSentinel(sentinel, a, err, now) && a.Coming {
				e.awaitPromotion(a, promotionSteps)
			}
			tried[sentinel] = true
			// The first to respond may have missed a failover.
			if len(p.named) > len(s.Servers)/2 || (len(p.named) > 0 && len(tried) == len(s.Servers)) {
				enough()
			}
		})
	})
}

// awaitPromotion has the servers probed repeatedly, until the server that is about to be promoted is the master.
func (e *Election) awaitPromotion(next Appointment, steps int) {
	step := func(now time.Time) {
		if e.core.named != nil && steps > 0 && !e.core.isPromoted(next) {
			e.core.probeOthers(netip.AddrPort{}, now)
			e.awaitPromotion(next, steps-1)
		}
	}
	time.AfterFunc(promotionStep, func() { failure.Contain(next.Addrs, func() { e.change(step) }) })
}

// AwaitMaster waits until most Sentinels, or all that are reachable, have named a master, or until ctx ends. If some are
// silent, only the first probes wait.
func (e *Election) AwaitMaster(ctx context.Context) {
	var first chan struct{}
	e.mu.Lock()
	w := e.watch
	if w != nil {
		first = w.first
	}
	e.mu.Unlock()
	if first == nil {
		return
	}
	select {
	case <-first:
	case <-ctx.Done():
		e.mu.Lock()
		defer e.mu.Unlock()
		if len(e.core.named) > 0 {
			w.first = nil
		}
	}
}

// FailedSentinels returns the errors of the Sentinels that do not name a master now, by address.
func (e *Election) FailedSentinels() map[string]error {
	return read(e, func(p *core) map[string]error { return maps.Clone(p.failed) })
}

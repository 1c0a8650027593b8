package announce

import (
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/control"
)

const (
	loopCheckInterval = 250 * time.Millisecond
	// loopStall is how long an event loop may be busy before this node gives its virtual addresses away.
	loopStall = time.Second
)

// addressObstacle returns why this node should have no virtual addresses, empty if it may. Such a node takes none, and gives those that
// it has to a node that is ready. It is called on Run's goroutine after every event.
func (a *Announcer) addressObstacle() string {
	switch {
	case a.loop.Phase().Stopping():
		return "stopping"
	case !a.loop.Phase().Serves(): // clients still reach the process before this one
		return a.virtual.inherited.Obstacle
	case !a.loop.Phase().Ready():
		return "this node is starting"
	}
	return a.stale()
}

// updateFitness publishes whether this node may have addresses, and what it can serve.
func (a *Announcer) updateFitness() {
	f := vip.Eligibility{Reason: a.addressObstacle()}
	f.Ready = f.Reason == ""
	if a.loop.Phase().Serves() {
		f.Services = a.coverage.measured
	}
	if last := a.virtual.fitness.published.Load(); last == nil || *last != f {
		a.virtual.fitness.published.Store(&f)
	}
}

// fitness passes the fitness of this node from Run's goroutine to that of the virtual addresses.
type fitness struct {
	published atomic.Pointer[vip.Eligibility]
	asked     []atomic.Int64 // by event loop: since when it has not answered, in ns; 0 = it has
}

// look returns the published fitness, unless an event loop hangs. It is safe from any goroutine.
func (f *fitness) look() vip.Eligibility {
	fit := *f.published.Load()
	for i := range f.asked {
		if since := f.asked[i].Load(); since != 0 && time.Now().UnixNano()-since > int64(loopStall) {
			fit.Ready, fit.Reason = false, "an event loop does not respond"
		}
	}
	return fit
}

// watchLoops checks that each event loop responds, until the server ends. Only the first call has an effect.
func (f *fitness) watchLoops(loop *control.Loop, loops []*eventloop.Loop) {
	if f.asked != nil {
		return
	}
	f.asked = make([]atomic.Int64, len(loops))
	loop.Every(loopCheckInterval, func(now time.Time) {
		for i, l := range loops {
			if f.asked[i].CompareAndSwap(0, now.UnixNano()) && l.Post(func() { f.asked[i].Store(0) }) != nil {
				f.asked[i].Store(0) // the event loop has ended with the server
			}
		}
	})
}

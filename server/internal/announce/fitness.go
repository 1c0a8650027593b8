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
	// loopStall is how long an event loop may be unresponsive before this node gives up its virtual IPs.
	loopStall = time.Second
)

// ineligibleReason returns why this node should own no virtual IPs, or "". An ineligible node takes no addresses, and hands its own over to a node that is ready.
func (a *Announcer) ineligibleReason() string {
	switch {
	case a.loop.Phase().Stopping():
		return "stopping"
	case !a.loop.Phase().Serves(): // clients still reach the predecessor
		return a.virtual.inherited.Reason
	case !a.loop.Phase().Ready():
		return "this node is starting"
	}
	return a.stale()
}

// updateEligibility publishes whether this node may own addresses, and what it can serve.
func (a *Announcer) updateEligibility() {
	e := vip.Eligibility{Reason: a.ineligibleReason()}
	e.Ready = e.Reason == ""
	if a.loop.Phase().Serves() {
		e.Services = a.coverage.measured
	}
	if last := a.virtual.eligibility.published.Load(); last == nil || *last != e {
		a.virtual.eligibility.published.Store(&e)
	}
}

// eligibility passes this node's eligibility from the control goroutine to the vip.Manager.
type eligibility struct {
	published atomic.Pointer[vip.Eligibility]
	pinged    []atomic.Int64 // by event loop: Unix nanoseconds of the unanswered ping, or 0
}

// load returns the published eligibility, unless an event loop is stalled. It is safe on any goroutine.
func (e *eligibility) load() vip.Eligibility {
	current := *e.published.Load()
	for i := range e.pinged {
		if since := e.pinged[i].Load(); since != 0 && time.Now().UnixNano()-since > int64(loopStall) {
			current.Ready, current.Reason = false, "an event loop does not respond"
		}
	}
	return current
}

// watchLoops checks that each event loop responds, until the server ends. Only the first call has an effect.
func (e *eligibility) watchLoops(loop *control.Loop, loops []*eventloop.Loop) {
	if e.pinged != nil {
		return
	}
	e.pinged = make([]atomic.Int64, len(loops))
	loop.Every(loopCheckInterval, func(now time.Time) {
		for i, l := range loops {
			if e.pinged[i].CompareAndSwap(0, now.UnixNano()) && l.Post(func() { e.pinged[i].Store(0) }) != nil {
				e.pinged[i].Store(0) // the event loop has ended with the server
			}
		}
	})
}

package server

import (
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/network/vip"
)

const (
	loopCheckInterval = 250 * time.Millisecond
	// loopStall is how long an event loop may be busy before this node gives its virtual addresses away.
	loopStall = time.Second
)

// addressObstacle returns why this node should have no virtual addresses, empty if it may. Such a node takes none, and gives those that
// it has to a node that is ready. It is called on Run's goroutine after every event.
func (s *Server) addressObstacle() string {
	switch {
	case s.stop.begun:
		return notReadyStopping
	case !s.serves(): // clients still reach the process before this one
		return s.virtual.inherited.Obstacle
	case !s.isReady:
		return "this node is starting"
	}
	return s.rollouts.catchUp.staleConfiguration()
}

// updateFitness publishes whether this node may have addresses, and what it can serve.
func (s *Server) updateFitness() {
	f := vip.Fitness{Why: s.addressObstacle()}
	f.Ready = f.Why == ""
	if s.serves() {
		f.Services = s.coverage.measured
	}
	if last := s.virtual.fitness.published.Load(); last == nil || *last != f {
		s.virtual.fitness.published.Store(&f)
	}
}

// fitness passes the fitness of this node from Run's goroutine to that of the virtual addresses.
type fitness struct {
	published atomic.Pointer[vip.Fitness]
	asked     []atomic.Int64 // by event loop: since when it has not answered, in ns; 0 = it has
}

// look returns the published fitness, unless an event loop hangs. It is safe from any goroutine.
func (f *fitness) look() vip.Fitness {
	fit := *f.published.Load()
	for i := range f.asked {
		if since := f.asked[i].Load(); since != 0 && time.Now().UnixNano()-since > int64(loopStall) {
			fit.Ready, fit.Why = false, "an event loop does not respond"
		}
	}
	return fit
}

// watchLoops asks each event loop for a sign of life, until the server ends. Only the first call has an effect.
func (f *fitness) watchLoops(s *Server, loops []*eventloop.Loop) {
	if f.asked != nil {
		return
	}
	f.asked = make([]atomic.Int64, len(loops))
	s.background.Go(func() {
		tick := time.NewTicker(loopCheckInterval)
		defer tick.Stop()
		for {
			select {
			case <-s.lifetime.Done():
				return
			case now := <-tick.C:
				for i, l := range loops {
					if f.asked[i].CompareAndSwap(0, now.UnixNano()) && l.Post(func() { f.asked[i].Store(0) }) != nil {
						f.asked[i].Store(0) // it has ended with the server
					}
				}
			}
		}
	})
}

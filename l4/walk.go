package l4

import (
	"slices"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l4/flow"
)

// walkStep is how many connections and flows a walk visits in one turn, before the loop serves others. That takes about
// 0.1 ms, because each is a cache miss or more.
const walkStep = 250

// visitor holds the callbacks of a walk for one loop.
type visitor struct {
	conn func(*downstreamConn)            // may end the connection
	flow func(*flowForwarder, *flow.Flow) // may end the flow; nil skips the flows
}

// walk visits all connections and flows of a loop, some in each turn. It may miss those that start during the walk.
type walk struct {
	worker    *worker
	visit     visitor
	begun     bool
	listeners []*udpListener // not visited yet
	forwarder *flowForwarder // the owner of flows
	flows     *flow.Walk     // nil between listeners
}

// walk visits the connections and flows of all loops at the same time, and waits. visitorFor is called once for each
// loop, not on it. One walk runs at a time.
func (s *Server) walk(visitorFor func(*worker) visitor) {
	s.walking.Lock()
	defer s.walking.Unlock()
	walks := make([]walk, len(s.workers))
	for i, w := range s.workers {
		walks[i] = walk{worker: w, visit: visitorFor(w)}
	}
	eventloop.Turns(s.EventLoops(), func(l *eventloop.Loop) bool { return walks[l.ID()].step() })
}

// step visits up to walkStep connections or flows and reports whether there may be more.
func (k *walk) step() (more bool) {
	if !k.begun {
		k.begun = true
		k.worker.visitNext = k.worker.openConns
		k.listeners = slices.Clone(k.worker.udpListeners)
	}
	for range walkStep {
		c := k.worker.visitNext
		if c == nil {
			return k.visit.flow != nil && k.stepFlows()
		}
		k.worker.visitNext = c.next // recycleConn advances it if that connection ends
		k.visit.conn(c)
	}
	return true
}

func (k *walk) stepFlows() (more bool) {
	if k.flows == nil {
		if len(k.listeners) == 0 {
			return false
		}
		next := k.listeners[0].current
		k.listeners = k.listeners[1:]
		if f, ok := next.(*flowForwarder); ok {
			k.forwarder, k.flows = f, f.table.Walk()
		}
		return true
	}
	if !k.flows.Visit(walkStep, func(f *flow.Flow) { k.visit.flow(k.forwarder, f) }) {
		k.flows = nil
	}
	return true
}

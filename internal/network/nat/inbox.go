package nat

import (
	"net/netip"
	"slices"
	"sync"
	"time"
)

// inbox passes requests from any goroutine to the goroutine of Forwarder.Run.
type inbox struct {
	wake chan struct{} // capacity 1

	mu        sync.Mutex
	goal      goal
	pending   requests
	unpinned  bool      // the services have been set, and open flows may still lack pins
	moveBegan time.Time // when hurryPins last set requests.relist
}

// goal is the state that every step works toward.
type goal struct {
	services      []Service
	rollbackUntil time.Time // see Forwarder.SetRollbackDeadline
	suspended     bool
	counting      bool // Forwarder.Connections has been called
}

// requests is the work for a single step.
type requests struct {
	toEnd     []server
	down      []server // see Forwarder.AvoidDown
	drains    []drainRequest
	resets    []reset
	callbacks []func()                 // see Forwarder.AfterReconcile
	change    *Change                  // nil unless Forwarder.Change has been called
	newAddrs  map[netip.Addr]time.Time // when each address was added to this host
	foreign   bool                     // another process may have changed the table
	lost      bool                     // another program has removed or replaced the rules
	changed   bool                     // the services have been set
	moving    bool                     // Forwarder.Replicate has asked for a dump
	relist    bool                     // flows without events may have begun since the last dump
}

// signal requests a step.
func (in *inbox) signal() { wake(in.wake) }

// post adds to the pending requests, and requests a step.
func (in *inbox) post(add func(*requests)) {
	in.mu.Lock()
	add(&in.pending)
	in.mu.Unlock()
	in.signal()
}

// take returns the goal and removes the pending requests.
func (in *inbox) take() (goal, requests) {
	in.mu.Lock()
	defer in.mu.Unlock()
	pending := in.pending
	in.pending = requests{}
	return in.goal, pending
}

func (in *inbox) services() []Service {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.goal.services
}

func (in *inbox) setServices(all []Service) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.goal.services = append([]Service{}, all...) // non-nil, so that a previous process's rules are removed
	in.goal.suspended = false
	in.pending.changed = true
	in.unpinned = true
}

func (in *inbox) setRollbackDeadline(until time.Time) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.goal.rollbackUntil = until
}

func (in *inbox) suspend() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.goal.suspended = true
	in.pending.foreign = true
}

// startCounting makes the steps count connections, and reports whether this is the first call.
func (in *inbox) startCounting() (first bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	first = !in.goal.counting
	in.goal.counting = true
	return first
}

// hurryPins reports whether open flows may lack pins. If so, it requests a dump without the usual pause.
func (in *inbox) hurryPins(now time.Time) (unpinned bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if now.Sub(in.moveBegan) > moveWait && slices.ContainsFunc(in.goal.services, Service.pinsByDump) {
		in.moveBegan = now
		in.pending.relist = true
		in.unpinned = true
	}
	if !in.unpinned || in.goal.suspended {
		return false
	}
	in.pending.moving = true
	in.signal()
	return true
}

// setUnpinned records whether a step has left flows without pins. Services that were set meanwhile count as unpinned.
func (in *inbox) setUnpinned(unpinned bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.unpinned = unpinned || in.pending.changed || in.pending.relist
}

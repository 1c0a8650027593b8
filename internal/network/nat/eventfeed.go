package nat

import (
	"sync/atomic"
	"time"
)

// eventFeed runs the eventReader on a goroutine, and connects it to the flow table and the pins.
type eventFeed struct {
	hooks *Hooks
	flows *flowTable
	pins  *pins
	flush func() // see Forwarder.SetFlush
	wake  func() // requests a step of the Forwarder

	reader *eventReader // nil unless it is running
	stop   func()       // stops the reader
	lost   atomic.Bool  // the event socket has overflowed
}

// catchUp applies the pending events now.
func (e *eventFeed) catchUp() { e.reader.catchUp() }

// takeLost reports whether events have been lost since the last call.
func (e *eventFeed) takeLost() bool { return e.lost.Swap(false) }

// start feeds conntrack events to the flow table. A process that may not read events has no flows either.
func (e *eventFeed) start() {
	socket, err := openEventSocket()
	if err != nil {
		return
	}
	requests, err := openNetfilter() // a socket gets no events for its own requests
	if err != nil {
		socket.free()
		return
	}
	observe := func(fl *flow, gone bool, now time.Time) {
		e.pins.observe(fl, gone, now)
		if !gone && fl.blocksPort() {
			_, _ = requests.Write(fl.tuple().appendDelete(nil)) // otherwise the entry expires
		}
		if gone {
			e.reportDestroyed(fl)
		}
	}
	e.reader = &eventReader{
		receive: socket.read, flows: e.flows, observe: observe, flush: e.flushRecords, lost: e.onLost,
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer socket.free()
		defer requests.Close()
		e.reader.run(socket)
	}()
	e.stop = func() {
		socket.Close()
		<-done
		e.reader, e.stop = nil, func() {}
	}
}

func (e *eventFeed) onLost() {
	e.lost.Store(true)
	e.wake()
}

// flushRecords flushes the records of flows that have ended.
func (e *eventFeed) flushRecords() {
	e.flows.mu.Lock()
	defer e.flows.mu.Unlock()
	e.flush()
}

// reportDestroyed handles the end of a conntrack entry. The kernel silently deletes masqueraded connections when their
// interface is disabled, or when they expire.
func (e *eventFeed) reportDestroyed(fl *flow) {
	if fl.mark&ownerMask == markOwner && fl.connected() && fl.masqueraded() {
		client, server := fl.ends()
		e.hooks.Lost(client)
		e.hooks.Lost(server)
	}
}

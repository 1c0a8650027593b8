package nat

import (
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// flushDelay is how long records may stay buffered.
const flushDelay = 200 * time.Millisecond

// eventReader applies conntrack events to the flow table, in order.
type eventReader struct {
	receive func(each func(kind, flags uint16, f *flow) bool) (int, error) // see eventSocket.read

	flows   *flowTable
	observe func(f *flow, destroyed bool, now time.Time) // called for each event
	lost    func()                                       // called after an overflow
	flush   func()                                       // called soon after events

	mu sync.Mutex // held during a read
}

// run applies events until the socket is closed.
func (r *eventReader) run(socket *eventSocket) {
	var flushAt time.Time // zero if there is nothing to flush
	for !socket.closed.Load() {
		n, err := r.read()
		switch now := time.Now(); {
		case !flushAt.IsZero() && !now.Before(flushAt):
			flushAt = time.Time{}
			r.flush()
		case n > 0 && flushAt.IsZero():
			flushAt = now.Add(flushDelay)
		}
		switch {
		case err != nil && err != unix.ENOBUFS:
			time.Sleep(flushDelay)
		case n >= maxEventsPerRead: // more are pending
		case n > 0:
			time.Sleep(r.flows.eventDelay())
		default:
			socket.wait(flushAt)
		}
	}
	r.catchUp() // events of the flows that Remove has just deleted
}

// catchUp applies the pending events now. It may be called concurrently with run, and on a nil reader.
func (r *eventReader) catchUp() {
	if r == nil {
		return
	}
	if _, err := r.read(); err == unix.ENOBUFS { // the kernel reports an overflow before the buffered events
		_, _ = r.read()
	}
	r.flush()
}

// read applies the pending events, and returns their number.
func (r *eventReader) read() (n int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	n, err = r.receive(func(kind, flags uint16, f *flow) bool {
		event := eventUpdate
		switch {
		case kind == flowDelete:
			event = eventDestroy
		case flags&(unix.NLM_F_CREATE|unix.NLM_F_EXCL) != 0:
			event = eventNew
		}
		at := now
		if f.at != 0 {
			at = time.Unix(0, f.at)
		}
		r.flows.handle(event, f, at)
		r.observe(f, event == eventDestroy, now)
		return true
	})
	if err != nil {
		r.lost()
	}
	return n, err
}

func (t *flowTable) eventDelay() time.Duration {
	t.mu.Lock()
	urgent := t.urgent
	t.mu.Unlock()
	if urgent() {
		return urgentEventDelay
	}
	return EventDelay
}

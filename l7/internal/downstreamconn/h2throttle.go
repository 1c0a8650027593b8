package downstreamconn

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l7/internal/h2io"
)

// throttle postpones the new requests of a client that has cancelled too many. Requests in flight continue, and frames
// are still read, so a request that is cancelled while it waits never reaches a server. Waiting requests count toward
// the limit of concurrent streams.
type throttle struct {
	waiting h2io.Waitlist[H2Stream]
	timer   eventloop.Timer
}

// postpone queues a new request if it has to wait, and reports whether it did.
func (s *H2Conn) postpone(l *H2Stream) bool {
	delay, t := s.Core.RequestDelay(), s.throttle
	if delay == 0 && (t == nil || !t.timer.Armed()) {
		return false
	}
	if t == nil {
		t = new(throttle)
		s.throttle = t
		s.entrypoint.Throttled(s)
	}
	l.Postponed = true
	t.waiting.Add(&l.waiter, l, false)
	if !t.timer.Armed() {
		s.conns.Loop.Arm(&t.timer, delay, t)
	}
	return true
}

// Expired starts the requests that are still waiting.
func (t *throttle) Expired(*eventloop.Timer) {
	now := time.Now()
	for l := t.waiting.Head(); l != nil; l = t.waiting.Head() {
		t.waiting.Remove(&l.waiter)
		l.Postponed = false
		if l.Conn.state == Busy { // otherwise the request has timed out
			l.Conn.serve(nil, now)
		}
	}
}

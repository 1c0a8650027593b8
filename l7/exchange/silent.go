package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

// silentPatience is how long a request may wait for a backend that is down and does not respond: for the head if it was sent there
// although the backend was down, or for more of a response.
const silentPatience = 10 * time.Second

// leaveSilentBackend leaves a backend that does not respond: for another one, if the request can be sent again. A response that has begun
// goes on as long as more of it comes.
func (a *attempt) leaveSilentBackend() {
	x := a.x
	switch {
	case x.phase == connecting, x.phase == waiting && !a.answered && x.request.safe():
		a.tryAnother(accesslog.BackendDown, time.Now())
	case x.phase == waiting && !x.response.sniffing:
		a.attemptFailed(504, accesslog.Backend, accesslog.BackendDown)
	case x.phase == waiting, x.phase == collecting, x.phase == answering:
		s := newStall(x)
		x.worker.Loop.Arm(&s.timer, x.worker.patience, s)
	}
}

// stall ends a response that makes no progress.
type stall struct {
	timer   eventloop.Timer
	x       *Exchange
	gen     uint32 // to see whether x still serves the same request
	backend *upstream.Backend
	moved   int64 // at the last check
}

func newStall(x *Exchange) *stall {
	return &stall{x: x, gen: x.gen, backend: x.attempt.Backend, moved: x.response.moved()}
}

// Expired checks the progress.
func (s *stall) Expired(*eventloop.Timer) {
	x := s.x
	if x.gen != s.gen || x.phase == over || x.attempt.Backend != s.backend || !s.backend.Silent() {
		return
	}
	defer x.client.Recover()
	moved := x.response.moved()
	if moved == s.moved && x.client.Stream.HasRoom() { // else the client is slow
		x.attempt.attemptFailed(504, accesslog.Backend, accesslog.BackendDown)
		return
	}
	s.moved = moved
	x.worker.Loop.Arm(&s.timer, x.worker.patience, s)
}

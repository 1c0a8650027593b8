package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

// silentPatience limits the wait for a backend that is down and unresponsive: for the response head if the backend was
// already down when the request was sent, and for more of the response otherwise.
const silentPatience = 10 * time.Second

// backendUnresponsive moves the request away from an unresponsive backend if it can be resent. A response that has
// begun continues as long as it makes progress.
func (a *attempt) backendUnresponsive() {
	x := a.x
	switch {
	case x.phase == connecting, x.phase == waiting && !a.responded && x.request.canResend():
		a.tryNextBackend(accesslog.BackendDown, time.Now())
	case x.phase == waiting && !x.response.sniffing:
		a.fail(504, accesslog.Backend, accesslog.BackendDown)
	case x.phase == waiting, x.phase == collecting, x.phase == answering:
		s := newStall(x)
		x.worker.Loop.Arm(&s.timer, x.worker.patience, s)
	}
}

// stall is a timer that ends a response that makes no progress.
type stall struct {
	timer    eventloop.Timer
	x        *Exchange
	gen      uint32 // detects that x was reused
	backend  *upstream.Backend
	progress int64 // the response's progress at the last check
}

func newStall(x *Exchange) *stall {
	return &stall{x: x, gen: x.gen, backend: x.attempt.Backend, progress: x.response.progress()}
}

func (s *stall) Expired(*eventloop.Timer) {
	x := s.x
	if x.gen != s.gen || x.phase == over || x.attempt.Backend != s.backend || !s.backend.Silent() {
		return
	}
	defer x.client.Recover()
	moved := x.response.progress()
	if moved == s.progress && x.client.Stream.HasRoom() { // without room, the client is the slow side
		x.attempt.fail(504, accesslog.Backend, accesslog.BackendDown)
		return
	}
	s.progress = moved
	x.worker.Loop.Arm(&s.timer, x.worker.patience, s)
}

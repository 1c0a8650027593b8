package http3

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/http2"
)

const (
	// connMemory is the estimate for a connection, or for its handshake, which is charged from the first packet on.
	connMemory = 80 << 10

	// Initial receive windows. The library enlarges them by the bandwidth-delay product, and never shrinks them.
	streamWindow = 256 << 10
	connWindow   = 1 << 20
	scarceFactor = 4 // the initial windows are smaller by this factor while memory is scarce

	sweepInterval = time.Second
)

// setWindows sets the receive windows of a new connection. The connection's window limits the memory of all its
// streams, so only its growth needs a reservation.
func setWindows(c *quic.Config, maxWindow int, level memory.Level) {
	most := uint64(cmp.Or(maxWindow, http2.DefaultMaxWindow))
	stream, conn := uint64(streamWindow), uint64(connWindow)
	if level >= memory.Shrink {
		stream, conn = stream/scarceFactor, conn/scarceFactor
	}
	c.InitialStreamReceiveWindow, c.MaxStreamReceiveWindow = min(stream, most), most
	c.InitialConnectionReceiveWindow, c.MaxConnectionReceiveWindow = conn, max(2*most, conn)
	c.AllowConnectionWindowIncrease = func(qc *quic.Conn, delta uint64) bool {
		return handshakeOf(qc.Context()).memory.reserve(int(delta)) // Context takes no lock of the library
	}
}

// account is a connection's share of the memory budget.
type account struct {
	mutex    sync.Mutex
	budget   *memory.Budget // nil after close
	reserved int
}

// open charges a new connection. It returns false if the budget refuses new work.
func (a *account) open(b *memory.Budget) bool {
	if b.Level() >= memory.Refuse {
		b.Count(memory.Refused)
		return false
	}
	a.budget = b
	b.Charge(connMemory)
	return true
}

func (a *account) reserve(n int) bool {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.budget == nil || !a.budget.Reserve(n) {
		return false
	}
	a.reserved += n
	return true
}

func (a *account) close() {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.budget.Unreserve(a.reserved)
	a.budget.Charge(-connMemory)
	a.budget = nil
}

// activity tells whether a connection is idle or stalled.
type activity struct {
	steps   atomic.Uint64 // requests that have begun, and waits that have ended
	waiting atomic.Int64  // requests that wait for their headers, or hold body bytes and wait for their receiver

	// Only the sweep uses these.
	sweptSteps uint64
	wasQuiet   bool // the connection was idle or waiting at the last sweep
}

func (a *activity) beginWait() { a.waiting.Add(1) }

func (a *activity) endWait() {
	a.waiting.Add(-1)
	a.steps.Add(1)
}

// sweep reports whether the connection has been idle, or stalled, since the last call. active is the number of its
// requests.
func (a *activity) sweep(active int64) (idle, stalled bool) {
	steps, quiet := a.steps.Load(), active == 0 || a.waiting.Load() > 0
	unchanged := quiet && a.wasQuiet && steps == a.sweptSteps
	a.sweptSteps, a.wasQuiet = steps, quiet
	return unchanged && active == 0, unchanged && active > 0
}

// shed closes idle and stalled connections while the level of the memory budget asks for that.
func (l *Listener) shed(ctx context.Context) {
	budget := l.options.Entrypoint.MemoryBudget()
	for backoff.Sleep(ctx, sweepInterval) == nil {
		level := budget.Level()
		if level < memory.CloseIdle {
			continue
		}
		l.each(func(c *conn) {
			switch idle, stalled := c.activity.sweep(c.requests.count()); {
			case idle && !c.retired.Load():
				budget.Count(memory.ClosedIdle)
				c.retire(goAwayMemory)
			case stalled && level >= memory.DropStalled:
				budget.Count(memory.DroppedStalled)
				go c.end(accesslog.Limit)
			}
		})
	}
}

package http3

import (
	"cmp"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/l7/http2"
)

const (
	// connMemory is the estimate for a connection, or for its handshake, which is charged from the first packet on.
	connMemory = 80 << 10
	// goroutineMemory is the estimate for a request's goroutine, with the state of its stream.
	goroutineMemory = 10 << 10

	// Initial receive windows. The library enlarges them by the bandwidth-delay product, and never shrinks them.
	streamWindow = 256 << 10
	connWindow   = 1 << 20
	scarceFactor = 4 // the initial windows are smaller by this factor while memory is scarce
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
	blocked  int // uploads that wait for their servers
	unread   int // bytes charged for those uploads
}

// open charges a new connection. It returns false if the budget refuses new work. New connections cannot wait in a
// queue as with TCP, so they are refused earlier if the listener's other connections take much of the room.
func (a *account) open(b *memory.Budget, others int64) bool {
	_, room := b.Usage()
	if level := b.Level(); level >= memory.Refuse || (level >= memory.DropStalled && others*connMemory > room/16) {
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

func (a *account) hasGrown() bool {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	return a.reserved > 0
}

// addBlocked changes the number of blocked uploads. The library does not report how much it buffers for them, so their
// windows are charged in full. It returns by how much the sum of their initial windows has changed.
func (a *account) addBlocked(n int) (change int64) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	change = int64(min((a.blocked+n)*streamWindow, connWindow) - min(a.blocked*streamWindow, connWindow))
	a.blocked += n
	if a.budget != nil {
		unread := min(a.blocked*(streamWindow+a.reserved), connWindow+a.reserved)
		a.budget.Charge(unread - a.unread)
		a.unread = unread
	}
	return change
}

// unreadShare returns the charge for each blocked upload.
func (a *account) unreadShare() int {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	return a.unread / max(a.blocked, 1)
}

func (a *account) close() {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.budget.Unreserve(a.reserved)
	a.budget.Charge(-connMemory - a.unread)
	a.budget = nil
}

// charges are a request's share of the memory budget. A request that needs no goroutine has none. The request's mutex
// guards them.
type charges struct {
	reading, writing int // the most that each direction has occupied
	closed           bool
}

func (c *charges) total() int { return c.reading + c.writing }

// charge records progress in one direction, whose goroutine has buffers of the given size. The mutex is held.
func (q *request) charge(direction *int, buffers int) {
	q.moved = time.Now()
	if more := goroutineMemory + buffers - *direction; more > 0 && !q.charges.closed {
		*direction += more
		q.conn.budget.Charge(more)
	}
}

func (q *request) chargeReading(buffers int) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.charge(&q.charges.reading, buffers)
}

// setBlocked must be called with the mutex held.
func (q *request) setBlocked(blocked bool) {
	switch {
	case blocked == q.blocked || q.charges.closed:
		return
	case blocked:
		q.conn.listener.blocked.windows.Add(q.conn.memory.addBlocked(1))
	default:
		q.conn.listener.blocked.windows.Add(q.conn.memory.addBlocked(-1))
	}
	q.blocked = blocked
}

// refund ends the charges of a request. The mutex is held.
func (q *request) refund() {
	if n := q.charges.total(); n > 0 {
		q.conn.budget.Charge(-n)
	}
	q.setBlocked(false)
	q.charges = charges{closed: true}
}

// Backlog returns the memory that the event loop would free by dropping the request, or zero if no data is waiting.
func (q *request) Backlog() int {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	switch {
	case q.blocked:
		return q.charges.total() + q.conn.memory.unreadShare()
	case q.unsent.Load() > 0:
		return q.charges.total()
	}
	return 0
}

// bufferLimit returns how many bytes of a body may wait in one direction of a request.
func (c *conn) bufferLimit(usual int) int {
	if c.budget.Level() >= memory.DropStalled {
		return len(buffer{})
	}
	return usual
}

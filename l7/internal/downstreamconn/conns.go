package downstreamconn

import (
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/eventloop/freelist"
	"github.com/weirlb/weir/l7/http2"
	"github.com/weirlb/weir/l7/internal/h2io"
)

// Conns holds a loop's connections from clients. Only that loop uses it.
type Conns struct {
	Loop     *eventloop.Loop
	Buffers  *h2io.FrameBuffers
	Texts    *http2.StringCache
	Draining *atomic.Bool // the server stops: connections are closed after their current request
	Panicked func(cause any)
	Linger   time.Duration // LingerTime, except in tests

	first       *Conn // newest first
	visitNext   *Conn // where Visit continues; nil = at the end
	freeConns   []*Conn
	firstH2     *H2Conn // newest first
	freeStreams []*H2Stream
}

// Each calls do for every HTTP/1.1 connection and every stream of HTTP/2.
func (w *Conns) Each(do func(*Conn)) {
	for c := w.first; c != nil; {
		next := c.next // do may close c, which unlinks it
		do(c)
		c.settle()
		c = next
	}
}

// StartVisit makes Visit begin with the first connection.
func (w *Conns) StartVisit() { w.visitNext = w.first }

// Visit is Each for the next n connections, and reports whether there are more. Connections that were opened after StartVisit are left
// out.
func (w *Conns) Visit(n int, do func(*Conn)) (more bool) {
	for ; n > 0 && w.visitNext != nil; n-- {
		c := w.visitNext
		w.visitNext = c.next // recycleConn moves it on if that connection ends
		do(c)
		c.settle()
	}
	return w.visitNext != nil
}

// EachH2 calls do for every HTTP/2 connection.
func (w *Conns) EachH2(do func(*H2Conn)) {
	for s := w.firstH2; s != nil; {
		next := s.next // do may close s, which unlinks it
		do(s)
		s = next
	}
}

// Drain closes idle connections, and the others after their current request.
func (w *Conns) Drain() {
	w.Each((*Conn).closeAfterRequest)
	w.EachH2(func(s *H2Conn) { s.retire(goAwayShutdown) })
}

// Retire is Drain for the connections of an entrypoint that accepts no more.
func (w *Conns) Retire(e *Entrypoint) {
	w.Each(func(c *Conn) {
		if c.entrypoint == e {
			c.closeAfterRequest()
		}
	})
	w.EachH2(func(s *H2Conn) {
		if s.entrypoint == e {
			s.retire(goAwayEntrypoint)
		}
	})
}

// newConn returns a connection and adds it to the list of open ones.
func (w *Conns) newConn() *Conn {
	c := freelist.Pop(&w.freeConns)
	c.conns = w
	c.next = w.first
	if w.first != nil {
		w.first.prev = c
	}
	w.first = c
	return c
}

// recycleConn keeps a closed connection for reuse.
func (w *Conns) recycleConn(c *Conn) {
	if w.visitNext == c {
		w.visitNext = c.next
	}
	if c.prev == nil {
		w.first = c.next
	} else {
		c.prev.next = c.next
	}
	if c.next != nil {
		c.next.prev = c.prev
	}
	if c.virtual != nil {
		c.virtual.recycle()
	}
	*c = Conn{}
	freelist.Push(&w.freeConns, c)
}

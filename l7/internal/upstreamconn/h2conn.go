package upstreamconn

import (
	"errors"
	"io"
	"net/netip"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http2"
	"github.com/weirlb/weir/l7/internal/h2io"
)

const (
	maxH2Conns        = 8    // to one backend, from each loop
	maxStreams        = 1000 // at one time, where the server allows more
	assumedMaxStreams = 100  // until the server's SETTINGS have come (RFC 9113 section 6.5.2 recommends at least 100)
	H2Tick            = time.Second
	maxLingerTicks    = 5                // for a server to end a response whose content is complete
	stuckTime         = 30 * time.Second // without progress in writing, after which the connection is closed
	PingAfterSilence  = 10 * time.Second // of a server, after which an abandoned request makes weir ping it
	MaxUnanswered     = 2                // ticks without an answer to a ping, after which the connection gets no new requests
	plainTime         = 10 * time.Minute // for which a server that has chosen HTTP/1.1 is not offered HTTP/2 again
)

var (
	ErrHTTP1    = errors.New("server speaks HTTP/1.1")
	ErrNoStream = errors.New("too many requests wait for a stream")
	errSilent   = errors.New("HTTP/2 ping timed out")
	errStuck    = errors.New("write to server timed out")
)

type h2State uint8

const (
	h2Connecting h2State = iota
	h2Open
	h2Closed
)

// h2Conn is an HTTP/2 connection to a backend, with the streams of many clients. What they write is collected and sent in one
// write before the loop polls again.
type h2Conn struct {
	h2io.FrameWriter
	pool      *Pool
	transport *Transport
	conn      *Conn // the TCP side
	timer     eventloop.Timer

	state   h2State
	reading bool // frames are being handled
	served  int
	fresh   bool // no request has accounted for the dial yet
	blamed  bool // its end was counted against the backend

	idle   int // ticks without a request
	Silent int // ticks since the server's last bytes
	Asked  int // ticks since an unanswered ping; 0 = none
	unsent int // bytes buffered at the last tick
	stuck  int // ticks without progress in writing
}

// h2Conn starts to connect. The error means that the dial could not even start.
func (p *Pool) h2Conn(t *Transport, timeout time.Duration) error {
	w := p.conns
	k := &h2Conn{FrameWriter: h2io.FrameWriter{Buffers: &w.FrameBuffers}, pool: p, transport: t, fresh: true}
	k.conn = w.newUpstreamConn(k, p.Backend, t)
	k.Stream, k.Owner = &k.conn.Stream, k
	err := w.admit(k.conn)
	if err == nil {
		err = k.conn.dial()
	}
	if err != nil {
		k.conn.Give()
		return err
	}
	p.Conns = append(p.Conns, k)
	w.Loop.Arm(&k.timer, timeout, k)
	return nil
}

// Connected implements Handler: it starts HTTP/2 if the server has agreed to it.
func (k *h2Conn) Connected(err error) {
	p := k.pool
	w := p.conns
	if err != nil {
		k.close()
		p.attemptFailed(k.transport, err)
		return
	}
	if state, secure := k.conn.Stream.State(); secure && state.NegotiatedProtocol != "h2" {
		k.useHTTP1()
		return
	}
	k.state, k.Started = h2Open, true
	k.conn.Stream.SetHandler(k.conn)
	k.conn.Stream.KeepAlive()
	k.FlushSoon()
	k.Core.StartClient(http2.Options{
		Limits: k.transport.ResponseLimits, MaxStreams: maxStreams, FrameRate: k.transport.FrameRate, Texts: &w.Texts,
		MaxWindow: k.transport.MaxWindow, Memory: h2io.Memory{Account: w.Loop.Memory()},
	}, time.Now())
	w.Loop.Arm(&k.timer, H2Tick, k)
	p.serveQueue()
	k.read() // bytes that came with the end of the handshake are not reported again
}

// useHTTP1 turns the connection into an HTTP/1.1 one, which the server has chosen.
func (k *h2Conn) useHTTP1() {
	p, l := k.pool, k.conn
	p.plain, p.plainUntil = k.transport, time.Now().Add(plainTime)
	k.removeFromPool()
	l.Stream.SetHandler(l)
	k.pool.conns.PutIdle(l, time.Now())
	p.failQueue(ErrHTTP1)
}

// BackendReady implements Handler.
func (k *h2Conn) BackendReady() {
	if k.state == h2Open {
		k.FlushSoon()
		k.read()
	}
}

// Addresses implements Handler; a shared connection names no client.
func (k *h2Conn) Addresses() (client, local netip.AddrPort) { return client, local }

// ResponseHead implements Handler.
func (k *h2Conn) ResponseHead() *head.Head { return nil }

// PrivateConns implements Handler; a shared connection is nobody's.
func (k *h2Conn) PrivateConns() *PrivateConns { return nil }

// PanicHandler implements Handler.
func (k *h2Conn) PanicHandler() PanicHandler { return k }

// Recover closes the connection after a panic; it is deferred.
func (k *h2Conn) Recover() {
	if cause := recover(); cause != nil {
		k.pool.conns.Panicked(cause)
		defer func() { _ = recover() }() // the first panic is logged; a second one may come from the same broken state
		k.fail(eventloop.ErrPanicked)
	}
}

// read handles frames. Flow control bounds the content; nothing is read while the server does not take the replies.
func (k *h2Conn) read() {
	k.reading = true
	defer func() { k.reading = false }()
	for budget := eventloop.Budget; k.state == h2Open; {
		s := &k.conn.Stream
		switch {
		case s.Buffered() > h2io.MaxUnsent:
			return
		case budget <= 0:
			s.Yield()
			return
		}
		err := s.Fill(h2io.ReadAhead)
		k.Core.Clock(time.Now()) // after the read, so that no round trip seems shorter than it was
		n := k.feed()
		budget -= n
		switch err {
		case nil, eventloop.ErrPeekFull: // a full buffer holds at least one frame
		case eventloop.ErrAgain:
			return
		default:
			if k.state == h2Open {
				k.fail(err)
			}
		}
	}
}

// feed passes complete frames to the core and returns their length.
func (k *h2Conn) feed() (n int) {
	for k.state == h2Open {
		size, e, err := k.Core.Next(k.conn.Stream.Peeked()[n:])
		n += size
		if err == http2.ErrShort {
			break
		}
		k.Silent, k.Asked = 0, 0
		k.event(e)
		if err != nil {
			k.fail(err)
		}
	}
	if k.state == h2Open { // else the buffer is gone
		k.conn.Stream.Consume(n)
	}
	return n
}

// event handles the effect of a frame.
func (k *h2Conn) event(e http2.Event) {
	switch e.Kind {
	case http2.Response:
		e.Stream.Owner.(*stream).head()
	case http2.Content:
		e.Stream.Owner.(*stream).content(e.Data)
	case http2.Trailers:
		e.Stream.Owner.(*stream).trailer(e.Data)
	case http2.StreamReset, http2.StreamError:
		b := e.Stream.Owner.(*stream)
		if e.Kind == http2.StreamReset && e.Code == http2.HTTP11Required && k.transport.HTTP2 == OfferHTTP2 {
			k.pool.plain, k.pool.plainUntil = k.transport, time.Now().Add(plainTime)
			b.unserved = !b.heard
		}
		b.unserved = b.unserved || (e.Kind == http2.StreamReset && e.Code == http2.RefusedStream && !b.heard)
		b.fail(broken(e))
	case http2.GoAwayReceived:
		for s := range k.Core.UnprocessedStreams() {
			b := s.Owner.(*stream)
			b.unserved = true
			b.fail(errNotProcessed)
		}
	case http2.WindowUpdated:
		if e.Stream != nil {
			k.Wait(&e.Stream.Owner.(*stream).writer)
			return
		}
		k.pool.most = k.Core.MaxStreams()
		for s := range k.Core.Streams() {
			k.Wait(&s.Owner.(*stream).writer)
		}
	}
}

// BeforePoll sends what the streams have written.
func (k *h2Conn) BeforePoll() {
	defer k.Recover()
	k.WriteAll()
	switch {
	case k.state != h2Open:
		return
	case k.conn.Stream.Failed() != nil:
		k.FlushSoon()
		k.read() // the server's last frames may say why
		if k.state == h2Open {
			k.fail(k.conn.Stream.Failed())
		}
		return
	}
	k.closeIfUnused()
	k.pool.serveQueue()
}

// closeIfUnused closes a connection that will get no more requests.
func (k *h2Conn) closeIfUnused() {
	if k.Core.Open() == 0 && (!k.acceptsRequests() || (k.transport.MaxIdle == 0 && k.served > 0) || k.pool.closing()) {
		k.closeUnused()
	}
}

// acceptsRequests reports whether more requests may use the connection, now or after others have ended.
func (k *h2Conn) acceptsRequests() bool {
	t := k.transport
	return k.state == h2Connecting || (k.state == h2Open && k.Core.AcceptsStreams() && (t.MaxRequests == 0 || k.served < t.MaxRequests))
}

// hasFreeStream reports whether a request can use it now. None does while a ping is unanswered: the server's host may be gone, which a
// new connection would find out, or reach its replacement.
func (k *h2Conn) hasFreeStream() bool {
	return k.state == h2Open && k.acceptsRequests() && k.Core.FreeStreams() > 0 && k.Asked <= MaxUnanswered
}

// pingIfSilent pings a server that has been silent for a while, because a request was abandoned.
func (k *h2Conn) pingIfSilent() {
	if time.Duration(k.Silent)*H2Tick >= PingAfterSilence {
		k.ping()
	}
}

// ping sends a ping unless one is unanswered.
func (k *h2Conn) ping() {
	if k.state == h2Open && k.Asked == 0 {
		k.FlushSoon()
		k.Core.Probe()
		k.Asked = 1
	}
}

// Expired checks the timeouts.
func (k *h2Conn) Expired(*eventloop.Timer) {
	defer k.Recover()
	switch k.state {
	case h2Connecting:
		k.Connected(syscall.ETIMEDOUT)
	case h2Open:
		k.tick()
	}
	if k.state == h2Open {
		k.pool.conns.Loop.Arm(&k.timer, H2Tick, k)
	}
}

func (k *h2Conn) tick() {
	k.FlushSoon()
	k.Silent++
	if k.Core.Open() > 0 {
		k.idle = 0
	} else if k.idle++; (k.transport.IdleTimeout > 0 && time.Duration(k.idle)*H2Tick > k.transport.IdleTimeout) || (k.idle > 1 && k.pool.conns.Limit.near()) {
		k.closeUnused()
		return
	}
	if n := k.conn.Stream.Buffered(); n == 0 || n != k.unsent {
		k.unsent, k.stuck = n, 0
	} else if k.stuck++; time.Duration(k.stuck)*H2Tick > stuckTime {
		k.fail(errStuck)
		return
	}
	t := k.transport
	switch {
	case k.Asked > 0:
		if k.Asked++; t.PingTimeout > 0 && time.Duration(k.Asked)*H2Tick > t.PingTimeout {
			k.fail(errSilent)
			return
		}
	case t.PingAfter > 0 && k.Core.Open() > 0 && time.Duration(k.Silent)*H2Tick >= t.PingAfter:
		k.FlushSoon()
		k.Core.Ping()
		k.Asked = 1
	}
	for s := range k.Core.Streams() {
		s.Owner.(*stream).tick()
	}
}

// closeUnused closes a connection without requests.
func (k *h2Conn) closeUnused() {
	k.FlushSoon()
	k.Core.FinishGoAway()
	k.Flush()
	k.close()
}

// fail closes the connection and reports err to each request; it counts against the backend once.
func (k *h2Conn) fail(err error) {
	if k.state == h2Closed {
		return
	}
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	k.FlushSoon()
	k.Flush()
	k.close()
	for s := range k.Core.Streams() {
		s.Owner.(*stream).fail(err)
	}
	k.pool.serveQueue()
}

// removeFromPool removes the connection from its pool.
func (k *h2Conn) removeFromPool() {
	k.state, k.Started = h2Closed, false
	k.pool.conns.Loop.Disarm(&k.timer)
	for i, other := range k.pool.Conns {
		if other == k {
			k.pool.Conns = append(k.pool.Conns[:i], k.pool.Conns[i+1:]...)
			break
		}
	}
	k.Core.Release()
	k.Discard()
}

// close closes the connection.
func (k *h2Conn) close() {
	if k.state == h2Closed {
		return
	}
	k.removeFromPool()
	k.conn.Close()
}

// accountable reports whether a failure of a stream counts against the backend. The end of the connection does so once.
func (k *h2Conn) accountable() bool {
	if k.state != h2Closed {
		return true
	}
	first := !k.blamed
	k.blamed = true
	return first
}

var (
	_ eventloop.PollHook = (*h2Conn)(nil)
	_ Handler            = (*h2Conn)(nil)
)

// BuffersInput implements eventloop.BufferingHandler. An HTTP/2 server can fill the windows of all its streams.
func (l *Conn) BuffersInput() bool {
	_, multiplexed := l.handler.(*h2Conn)
	return multiplexed
}

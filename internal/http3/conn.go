package http3

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/quic-go/quicvarint"

	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
)

// conn is a client's connection.
type conn struct {
	listener *listener
	quic     *quic.Conn
	control  *quic.SendStream
	client   *exchange.HTTP3Conn
	requests requestSet
	retired  atomic.Bool
	budget   *memory.Budget
	memory   *account

	headerBytes int         // as announced in the settings
	prioritizes atomic.Bool // the client has sent a priority

	serverName string
	counted    quic.ConnectionStats // what Counters have; guarded by the listener's mutex
}

// serve serves a connection until its end.
func (l *listener) serve(qc *quic.Conn) {
	if !qc.ConnectionState().Used0RTT {
		select {
		case <-qc.HandshakeComplete():
		case <-qc.Context().Done():
			return
		}
	}
	set := l.options.Entrypoint.Settings()
	h, state := handshakeOf(qc.Context()), qc.ConnectionState().TLS
	h.over.Store(true)
	c := &conn{listener: l, quic: qc, serverName: state.ServerName, headerBytes: maxHeaderBytes(set.Limits.Head)}
	c.budget, c.memory = l.options.Entrypoint.MemoryBudget(), &h.memory
	c.requests.open, c.requests.idleSince = make(map[quic.StreamID]*request), time.Now()
	if err := c.openControl(); err != nil {
		c.fail(connError(http3.ErrCodeGeneralProtocolError)) // the client must permit this stream
	}
	c.client = l.options.Entrypoint.OpenHTTP3(h.called, h.security, state)
	if age := shorter(set.KeepAliveTime, set.MaxAge); age > 0 {
		defer time.AfterFunc(age-rand.N(age/5+1), func() { c.retire(goAwayAge) }).Stop()
	}
	l.add(c)
	go c.acceptUniStreams()
	c.guard(func() { c.acceptRequests(set.KeepAliveTimeout) })
	l.remove(c)
	c.client.Close()
}

// guard calls f, and limits a panic in it to this connection.
func (c *conn) guard(f func()) {
	if panics.Call("QUIC connection", c.serverName, func() error { f(); return nil }) != nil {
		c.end(accesslog.Internal)
	}
}

// openControl sends the settings. They fit into the stream's buffer, so it does not block.
func (c *conn) openControl() (err error) {
	if c.control, err = c.quic.OpenUniStream(); err == nil {
		_, err = c.control.Write(controlPreface(c.headerBytes))
	}
	return err
}

// acceptRequests serves requests until the connection has ended. It closes a connection that has had no request for
// keepAlive, unless that is 0.
func (c *conn) acceptRequests(keepAlive time.Duration) {
	keepAlive = cmp.Or(keepAlive, math.MaxInt64)
	for left := keepAlive; left > 0 && c.acceptFor(left); {
		left = max(keepAlive-c.requests.idle(), c.requests.readingTime())
	}
	c.close()
}

// acceptFor serves requests for a time, and reports whether the connection is still open.
func (c *conn) acceptFor(d time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	for {
		s, err := c.quic.AcceptStream(ctx)
		if err != nil {
			return err == ctx.Err()
		}
		q := newRequest(c, s)
		if !c.requests.add(q) {
			q.reset(http3.ErrCodeRequestRejected) // the client may repeat it on another connection
			continue
		}
		most := c.listener.options.Entrypoint.Settings().KeepAliveRequests
		if most > 0 && int64(s.StreamID()/streamIDStep)+1 >= int64(most) {
			c.retire(goAwayAge)
		}
		q.receive()
	}
}

// forget is called once at the end of each admitted request, with its mutex held.
func (c *conn) forget(q *request) {
	q.refund()
	if c.requests.remove(q) {
		c.closeWhenIdle()
	}
}

// maxHeaderBytes is the limit of a field section, which counts 32 bytes more for each field than the parser that checks the head again.
func maxHeaderBytes(limit int) int {
	if limit == 0 {
		limit = http.DefaultMaxHeaderBytes
	}
	return 2*limit + 4<<10
}

// shorter returns the shorter of two durations, of which 0 means none.
func shorter(a, b time.Duration) time.Duration {
	if a == 0 || (b > 0 && b < a) {
		return b
	}
	return a
}

func addrPort(a net.Addr) netip.AddrPort {
	if u, ok := a.(*net.UDPAddr); ok {
		at := u.AddrPort()
		return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
	}
	return netip.AddrPort{}
}

// retire tells the client to use another connection, and closes this one after its requests.
func (c *conn) retire(why GoAway) {
	if !c.retired.Swap(true) {
		c.listener.options.Counters.goAway(why)
		id := c.requests.seal()
		if c.control != nil {
			_, _ = c.control.Write(appendFrame(nil, frameGoAway, quicvarint.Append(nil, uint64(id)))) // fits into the buffer too
		}
		c.closeWhenIdle()
	}
}

// closeWhenIdle closes a retired connection if it has no requests. Before that, the client has time to read its
// responses, to receive lost packets again, and to close the connection itself.
func (c *conn) closeWhenIdle() {
	const least, most = 100 * time.Millisecond, 2 * time.Second
	wait := c.requests.readingTime() + min(max(4*c.quic.ConnectionStats().SmoothedRTT, least), most)
	go func() {
		if !endsWithin(c.quic.Context().Done(), wait) && c.requests.count() == 0 && c.requests.readingTime() == 0 {
			c.close()
		}
	}()
}

// end closes the connection for a reason outside of it, with its requests.
func (c *conn) end(why accesslog.Reason) {
	handshakeOf(c.quic.Context()).why.Store(uint32(why))
	c.close()
}

func (c *conn) close() {
	_ = c.quic.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "")
}

// fail closes the connection because the client has broken the protocol, unless it has ended already.
func (c *conn) fail(code connError) { _ = c.quic.CloseWithError(quic.ApplicationErrorCode(code), "") }

// waitForHandshake is how long an early request waits that may change something. After that it gets 425: to ask again costs the client a round trip,
// and some show the 425 to people instead.
const waitForHandshake = 2 * time.Second

// endsWithin waits for the end of something, and reports whether it has come in time.
func endsWithin(done <-chan struct{}, limit time.Duration) bool {
	late := time.NewTimer(limit)
	defer late.Stop()
	select {
	case <-done:
		return true
	case <-late.C:
		return false
	}
}

// isEarly reports whether the handshake goes on, so that somebody else may have recorded what comes.
func (c *conn) isEarly() bool {
	select {
	case <-c.quic.HandshakeComplete():
		return false
	default:
		return true
	}
}

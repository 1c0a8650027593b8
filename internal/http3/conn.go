package http3

import (
	"context"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
)

// conn is a client's connection.
type conn struct {
	listener *Listener
	quic     *quic.Conn
	http     *http3.Server // for this connection alone, so that it can end by itself
	client   *exchange.HTTP3Conn
	requests atomic.Int64
	active   atomic.Int64 // requests in progress
	retired  atomic.Bool
	activity activity

	serverName string
	counted    quic.ConnectionStats // what Counters have; guarded by the listener's mutex
}

// serve serves a connection until its end.
func (l *Listener) serve(qc *quic.Conn) {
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
	c := &conn{listener: l, quic: qc, serverName: state.ServerName}
	c.client = l.options.Entrypoint.OpenHTTP3(h.called, h.security, state)
	c.http = &http3.Server{
		Handler: c, MaxHeaderBytes: maxHeaderBytes(set.Limits.Head), IdleTimeout: set.KeepAliveTimeout, ReadHeaderTimeout: set.ReadTimeout, Logger: l.options.Log,
	}
	if age := shorter(set.KeepAliveTime, set.MaxAge); age > 0 {
		defer time.AfterFunc(age-rand.N(age/5+1), func() { c.retire(goAwayAge) }).Stop()
	}
	l.add(c)
	_ = c.http.ServeQUICConn(qc) // the error says how the client has ended it
	l.remove(c)
	c.client.Close()
}

// maxHeaderBytes is the limit of the library, which counts 32 bytes more for each field than the parser that checks the head again.
func maxHeaderBytes(limit int) int {
	if limit == 0 {
		limit = http.DefaultMaxHeaderBytes
	}
	return 2*limit + 4<<10
}

// shorter returns the shorter of two durations, of which 0 means none.
func shorter(a, b time.Duration) time.Duration {
	if a == 0 || b > 0 && b < a {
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
		go func() { _ = c.http.Shutdown(context.Background()) }() // it waits for the end of the connection
		c.closeWhenIdle()
	}
}

// closeWhenIdle closes a retired connection if it has no requests. Before that, the client has the time to close it itself, and to ask
// again for what was lost of the last response.
func (c *conn) closeWhenIdle() {
	const least, most = 100 * time.Millisecond, 2 * time.Second
	time.AfterFunc(min(max(4*c.quic.ConnectionStats().SmoothedRTT, least), most), func() {
		if c.active.Load() == 0 {
			c.close()
		}
	})
}

// end closes the connection for a reason outside of it, with its requests.
func (c *conn) end(why accesslog.Reason) {
	handshakeOf(c.quic.Context()).why.Store(uint32(why))
	c.close()
}

func (c *conn) close() {
	_ = c.quic.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "")
}

// ServeHTTP serves a request.
func (c *conn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n := c.listener.options.Counters
	n.requests.Add(1)
	defer n.requestsOver.Add(1)
	c.active.Add(1)
	c.activity.steps.Add(1)
	defer func() {
		if c.active.Add(-1) == 0 && c.retired.Load() {
			c.closeWhenIdle()
		}
	}()
	set := c.listener.options.Entrypoint.Settings()
	if n := c.requests.Add(1); set.KeepAliveRequests > 0 && n >= int64(set.KeepAliveRequests) {
		c.retire(goAwayAge)
	}
	connects := r.Method == http.MethodConnect && r.Proto != "HTTP/3.0"
	if connects && r.Proto != "websocket" {
		w.WriteHeader(http.StatusNotImplemented)
		return
	}
	rc := http.NewResponseController(w)
	ahead, more, err := beginBody(r, connects)
	if err != nil {
		panic(http.ErrAbortHandler) // the client is gone
	}
	early := c.isEarly()
	if early && r.Method != http.MethodGet {
		early = !endsWithin(c.quic.HandshakeComplete(), waitForHandshake)
	}
	if early {
		r.Header.Set("Early-Data", "1") // RFC 8470 section 5.1
	}
	raw, err := appendHead(make([]byte, 0, 1024), r, connects, more && !connects && r.ContentLength < 0)
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	q := newRequest(rc.SetWriteDeadline, &c.activity)
	if q.stream, err = c.client.Serve(addrPort(c.quic.RemoteAddr()), raw, connects, early, q); err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	q.uploads, q.client, q.unwatch = more && !connects, c.quic.Context(), context.AfterFunc(r.Context(), q.stream.Lost)
	defer q.unwatch()
	if more {
		sent := make(chan struct{})
		go func() {
			defer close(sent)
			q.sendBody(r, ahead)
		}()
		defer func() {
			_ = rc.SetReadDeadline(time.Now()) // nobody wants the rest
			<-sent
		}()
	}
	if !q.respond(w, set.ReaderTimeout()) {
		q.stream.Lost()             // if it is not the loop that has ended it
		panic(http.ErrAbortHandler) // resets the stream
	}
}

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

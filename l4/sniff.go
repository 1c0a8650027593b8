package l4

import (
	"crypto/tls"
	"errors"
	"io"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/sni"
)

// peekLimit is the maximum number of bytes buffered from a client before it is routed.
const peekLimit = sni.MaxStream

// postponedRecheck extends the deadline of a client whose bytes weir does not read because memory is short.
const postponedRecheck = 10 * time.Millisecond

// sniff reads and inspects the client's bytes until the route is decided or more bytes are needed.
func (c *downstreamConn) sniff() {
	for c.phase == readingProxy || c.phase == sniffing {
		if held := c.client.Peeked(); len(held) > 0 {
			if done := c.inspect(held); done {
				return
			}
		}
		switch err := c.client.Fill(peekLimit); {
		case err == nil:
		case err == eventloop.ErrAgain:
			return
		case errors.Is(err, io.EOF):
			c.clientClosed()
			return
		case err == eventloop.ErrPeekFull:
			c.fail(accesslog.Weir, c.malformed(), err)
			return
		default:
			c.end(accesslog.Client, accesslog.ClientAbort)
			return
		}
	}
}

// inspect decides by the bytes received so far. It returns false if more are needed.
func (c *downstreamConn) inspect(held []byte) (done bool) {
	if c.phase == readingProxy {
		return c.readProxy(held)
	}
	for _, p := range protocols {
		if v := p.inspect(c); v != passOn {
			return v == decided
		}
	}
	held = c.client.Peeked()
	kind, err := peek.Classify(held)
	if err != nil && held[0] < ' ' {
		return false // text is plaintext in any case; if it is HTTP, the HTTP handler reads the rest
	}
	c.firstBytesChecked = true
	switch {
	case !c.settings.table.sniffs:
	case kind == peek.TLS:
		return c.readHello(held)
	case c.settings.StartTLS != 0:
		c.fail(accesslog.Client, accesslog.MalformedHello, errNotTLS)
		return true
	}
	c.routePlain() // also requests for encryption if no route uses TLS: the backend answers them
	return true
}

// malformed returns the reason for bytes that are invalid in the current phase.
func (c *downstreamConn) malformed() accesslog.Reason {
	if c.phase == readingProxy {
		return accesslog.MalformedProxy
	}
	return accesslog.MalformedHello
}

// readProxy removes a PROXY header. For a trusted peer it is optional unless Require is set. A header from an untrusted
// peer is ignored but removed too, so that the backend does not see it.
func (c *downstreamConn) readProxy(held []byte) (done bool) {
	header, n, err := peek.ParseProxy(held)
	switch {
	case errors.Is(err, peek.ErrShort):
		return false
	case errors.Is(err, peek.ErrNotProxy) && !c.settings.Proxy.Require:
	case err != nil:
		c.fail(accesslog.Client, accesslog.MalformedProxy, err)
		return true
	default:
		c.client.Consume(n)
		if header.Source.IsValid() && c.settings.trusted.Contains(c.source().Addr()) {
			d := c.ownDetails()
			d.peer, d.destination = c.source(), header.Destination
			c.client.SetRemote(header.Source)
		}
	}
	c.proxyChecked = true
	if !c.needsFirstBytes() {
		c.routePlain()
		return true
	}
	c.phase = sniffing
	sendGreeting(c)
	if held = c.client.Peeked(); len(held) > 0 {
		return c.inspect(held)
	}
	return false
}

// readHello routes by the ClientHello.
func (c *downstreamConn) readHello(held []byte) (done bool) {
	var err error
	hello := &c.worker.clientHello
	*hello, err = sni.Parse(held)
	if errors.Is(err, sni.ErrShort) {
		return false
	}
	if err != nil {
		_ = c.client.Write(sni.AlertFor(err).Append(nil)) // best effort; the connection is closed anyway
		c.fail(accesslog.Client, accesslog.MalformedHello, err)
		return true
	}
	if hello.ServerName == nil && c.settings.StartTLS == peek.XMPP {
		hello.ServerName = c.serverName()
	}
	d := c.ownDetails()
	d.serverName = append(d.serverName[:0], hello.ServerName...)
	for protocol := range hello.ALPN() {
		d.alpn = append(d.alpn[:0], protocol...)
		break
	}
	c.tls = accesslog.Passthrough
	if v := c.validation(); v != nil {
		c.serve(v)
		return true
	}
	client := clientInfo{addr: c.source().Addr(), rawName: c.settings.RawServerName}
	route, handler := c.settings.table.tlsRouteFor(hello, client)
	switch {
	case handler != nil:
		c.serve(handler)
	case c.settings.table.postgres.needsStartup(route):
		terminateUnrouted(c, route, held)
	case route != nil:
		c.useRoute(route)
	default:
		_ = c.client.Write(sni.AlertUnrecognizedName.Append(nil))
		c.end(accesslog.Weir, accesslog.NoRoute)
	}
	return true
}

// clientClosed handles a client that closed its side before it was routed. It may have sent its complete request, and a
// server may still answer, so a plaintext route gets the connection if there is one.
func (c *downstreamConn) clientClosed() {
	lacksData := c.settings.RequireData && len(c.client.Peeked()) == 0
	if c.phase == sniffing && !lacksData && !c.encryptionAnswered && c.settings.StartTLS == 0 && !awaitsStartup(c) &&
		c.settings.table.plainRoute(c.source().Addr()) != nil {
		c.routePlain()
		return
	}
	c.end(accesslog.Client, accesslog.ClientAbort)
}

// sniffTimedOut handles a client that has not sent enough in time. One that has sent nothing may wait for the server to
// speak first, so it goes to the plaintext route if there is one.
func (c *downstreamConn) sniffTimedOut() {
	asked := (c.phase == readingProxy && c.settings.Proxy.Require) || c.encryptionAnswered || c.settings.StartTLS != 0
	if len(c.client.Peeked()) == 0 && !asked && !c.settings.RequireData && !awaitsStartup(c) &&
		c.settings.table.plainRoute(c.source().Addr()) != nil {
		c.routePlain()
		return
	}
	c.end(accesslog.Weir, accesslog.SniffTimeout)
}

// needsFirstBytes reports whether the client's first bytes are inspected before it is routed. That is so if they can
// change the route, and if the service is known to be PostgreSQL: its clients always speak first, and may send a
// CancelRequest.
func (c *downstreamConn) needsFirstBytes() bool {
	table := c.settings.table
	if table.acceptsTLS || c.settings.StartTLS != 0 || c.settings.RequireData {
		return true
	}
	if r := table.plainRoute(c.source().Addr()); r != nil {
		return r.Postgres || r.Service.hasPostgresPool() || table.postgres.needsStartup(r)
	}
	return table.http != nil
}

// routePlain routes a plaintext connection.
func (c *downstreamConn) routePlain() {
	t, lacksStartup := c.settings.table, awaitsStartup(c)
	switch route := t.plainRoute(c.source().Addr()); {
	case route != nil && !lacksStartup:
		c.useRoute(route)
	case t.http != nil && c.tls != accesslog.Terminated:
		c.serve(t.http)
	case lacksStartup:
		c.fail(accesslog.Weir, accesslog.NoRoute, errNoStartup)
	default:
		c.end(accesslog.Weir, accesslog.NoRoute)
	}
}

// refuseIfOverloaded ends the connection if weir is short of memory, and reports whether it did.
func (c *downstreamConn) refuseIfOverloaded() bool {
	budget := c.worker.loop.Memory()
	if budget.Level() != memory.Refuse {
		return false
	}
	budget.Count(memory.Refused)
	c.fail(accesslog.Weir, accesslog.Limit, errOverloaded)
	return true
}

// useRoute applies the route's middlewares, terminates TLS if the route says so, and connects to the service.
func (c *downstreamConn) useRoute(r *Route) {
	c.worker.loop.Disarm(&c.client.Timer)
	now := time.Now()
	c.route, c.routeTime = r, now.Sub(c.start)
	c.phaseStart = c.routeTime
	c.serviceCounters().opened.Add(1)
	if c.refuseIfOverloaded() {
		return
	}
	for _, m := range r.Middlewares {
		reason := accesslog.Internal // if Admit panics
		c.worker.guard(func() { reason = m.Admit(c.source().Addr(), now) })
		if reason != accesslog.Unknown {
			c.fail(accesslog.Weir, reason, middlewareCauses[reason])
			return
		}
		c.admitted++
	}
	if r.TLS == Terminate && c.tls != accesslog.Terminated {
		c.startTLS(r.Config)
		return
	}
	c.pick(now)
}

func (c *downstreamConn) leaveMiddlewares() {
	if c.route == nil {
		return
	}
	for _, m := range c.route.Middlewares[:c.admitted] {
		if l, ok := m.(CloseObserver); ok {
			c.worker.guard(func() { l.Leave(c.source().Addr()) })
		}
	}
}

// startTLS starts the TLS handshake with the client. It has its own deadline.
func (c *downstreamConn) startTLS(config *tls.Config) {
	c.phase, c.tls, c.routeTime = handshaking, accesslog.Terminated, accesslog.NotReached
	c.firstBytesChecked = false // the first bytes inside TLS are still to be inspected
	c.setDeadline(c.settings.SniffTimeout)
	if err := c.client.AcceptTLS(config, c); err != nil {
		c.fail(accesslog.Weir, accesslog.Limit, err)
	}
}

// HandshakeDone is called when a TLS handshake has ended, with the client or with the backend.
func (c *downstreamConn) HandshakeDone(s *eventloop.Conn, err error) {
	if s != &c.client {
		c.serverSecured(err)
		return
	}
	c.worker.loop.Disarm(&c.client.Timer)
	if err != nil {
		c.fail(accesslog.Client, accesslog.TLSHandshake, err)
		return
	}
	if state, ok := s.State(); ok {
		c.tlsVersion = state.Version
		d := c.ownDetails()
		d.alpn = append(d.alpn[:0], state.NegotiatedProtocol...)
	}
	now := time.Now()
	c.routeTime = now.Sub(c.start)
	if c.settings.StartTLS == peek.MySQL || c.route == nil {
		c.phase = sniffing
		c.setDeadline(c.settings.SniffTimeout)
		c.sniff()
		return
	}
	c.pick(now)
}

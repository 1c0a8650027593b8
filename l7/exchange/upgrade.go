package exchange

import (
	"errors"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// tunnel relays between client and backend after a switch of protocols.
type tunnel struct {
	eventloop.Relay
	frameBoundaries // of a WebSocket
	webSocket       bool
	x               *Exchange
	upstream        *upstreamconn.Conn
}

// switchProtocols forwards the 101 and starts the tunnel. Only then is data after the client's request forwarded.
func (x *Exchange) switchProtocols(rest []byte) {
	if x.request.head.Upgrade() == nil || x.response.head.Upgrade() == nil {
		x.log.detail = "unasked-101"
		x.attempt.blame()
		x.fail(502, accesslog.Backend, accesslog.BadResponse)
		return
	}
	c, l := x.client, x.attempt.conn
	if c.HTTP2() && !downstreamconn.AcceptsKey(&x.request.head, &x.response.head) {
		x.log.detail = "bad-websocket-accept"
		x.attempt.blame()
		x.fail(502, accesslog.Backend, accesslog.BadResponse)
		return
	}
	x.response.headAt = time.Now()
	x.response.upstreamStatus = 101
	x.attempt.countSuccess()
	if x.chain.onOutcome(x, 101, nil) || !x.chain.onResponse(x) {
		return
	}
	if call := x.chain.receiver(); call != nil {
		call.deliver(bodyPiece{last: true}, nil)
		l.Stream.Unread(rest)
		return
	}
	x.startTunnel(rest)
}

// startTunnel sends the response head and begins to relay. rest is the server's data after the head.
func (x *Exchange) startTunnel(rest []byte) {
	c, l := x.client, x.attempt.conn
	x.attempt.setStickyCookies()
	x.log.addHeaders(x.worker.log, accesslog.DownstreamHeader, &x.response.head)
	x.trace.capture(&x.response.head)
	x.response.head.StripHop()
	x.response.sendSwitched(&l.Stream, rest)

	x.log.by, x.log.reason = accesslog.Weir, accesslog.Unknown // clear the result of earlier attempts
	x.phase = switched
	x.tunnel = &tunnel{x: x, upstream: l, webSocket: isWebSocket(&x.response.head)}
	x.attempt.conn = nil
	c.StartTunnel()
	x.worker.Loop.Disarm(&x.deadline)
	if limit := x.set.MaxAge; limit > 0 {
		x.worker.Loop.Arm(&x.deadline, max(eventloop.SpreadAge(limit, c.Began)-time.Since(c.Began), 0), x)
	}
	if x.tunnel.webSocket {
		x.tunnel.StartObserved(c.Stream, &l.Stream, x.attempt.idleTimeout(), x.tunnel)
		return
	}
	x.tunnel.Start(c.Stream, &l.Stream, x.attempt.idleTimeout(), x.tunnel)
}

// sendSwitched sends the 101, or a 200 on HTTP/2. It returns rest, the data after the head, to s for the tunnel.
func (r *response) sendSwitched(s *eventloop.Conn, rest []byte) {
	c := r.client
	if c.HTTP2() {
		r.status = 200
		c.Connected(&r.head)
		s.Unread(rest)
		return
	}
	r.status = 101
	r.head.SetHop(head.HopUpgrade)
	out := r.head.AppendResponse(r.worker.scratch())
	s.Unread(rest)
	_ = c.Stream.Write(out) // the error is reported by the relay
	r.worker.keepScratch(out)
}

// lost ends a tunnel whose client has closed its HTTP/2 stream. What it had sent is still forwarded.
func (t *tunnel) lost(by accesslog.Side, reason accesslog.Reason) {
	x := t.x
	if by == accesslog.Client && reason == accesslog.ClientAbort {
		x.client.Stream.Notify() // the end follows what is buffered
		return
	}
	x.log.by, x.log.reason = by, reason
	t.Stop(eventloop.ErrStopped, true)
}

// Relayed implements eventloop's callback for the end of a relay.
func (t *tunnel) Relayed(r *eventloop.Relay, end eventloop.End) {
	x := t.x
	c := x.client
	if c == nil || x.tunnel != t {
		return
	}
	defer c.Recover()
	in, out := r.Moved()
	x.request.bytes += in
	x.response.bytes += out
	// Stop's caller has set the reason
	if !errors.Is(end.Err, eventloop.ErrStopped) || x.log.reason == accesslog.Unknown {
		x.log.by, x.log.reason = whyRelayed(end)
		x.log.setCause(x.log.reason, end.Err)
	}
	t.upstream.Give()
	x.attempt.release()
	x.close()
	c.EndTunnel()
}

// whyRelayed is the reason for the access log.
func whyRelayed(end eventloop.End) (by accesslog.Side, reason accesslog.Reason) {
	by = [...]accesslog.Side{
		eventloop.Neither: accesslog.Weir, eventloop.SideA: accesslog.Client, eventloop.SideB: accesslog.Backend,
	}[end.By]
	switch {
	case end.Err == nil:
		return by, accesslog.Done
	case errors.Is(end.Err, eventloop.ErrIdle):
		return by, accesslog.IdleTimeout
	case errors.Is(end.Err, eventloop.ErrClosed):
		return by, accesslog.Shutdown
	case end.By == eventloop.SideB:
		return by, accesslog.BackendAbort
	case end.By == eventloop.SideA:
		return by, accesslog.ClientAbort
	}
	return by, accesslog.Internal
}

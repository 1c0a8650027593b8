package exchange

import (
	"errors"
	"net/http"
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

// switchProtocols forwards the 101 and joins the two connections. What the client has sent after its request is forwarded only
// now.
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
	x.countSuccess()
	if x.outcome(101, nil) || !x.respond() {
		return
	}
	x.setStickyCookies()
	x.capture()
	x.response.head.StripHop()
	x.sendSwitched(rest)

	x.log.by, x.log.reason = accesslog.Weir, accesslog.Unknown // those of earlier attempts
	x.phase = switched
	x.tunnel = &tunnel{x: x, upstream: l, webSocket: isWebSocket(&x.response.head)}
	x.attempt.conn = nil
	c.StartTunnel()
	x.worker.Loop.Disarm(&x.deadline)
	if limit := x.set.MaxAge; limit > 0 {
		x.worker.Loop.Arm(&x.deadline, max(eventloop.SpreadAge(limit, c.Began)-time.Since(c.Began), 0), x)
	}
	if x.tunnel.webSocket {
		x.tunnel.StartObserved(c.Stream, &l.Stream, x.set.IdleTimeout, x.tunnel)
		return
	}
	x.tunnel.Start(c.Stream, &l.Stream, x.set.IdleTimeout, x.tunnel)
}

// refuseUnswitched rejects a 2xx that is no switch, which the client would take for one. The server is not blamed, as it may have no
// WebSocket at that path.
func (x *Exchange) refuseUnswitched() {
	x.response.headAt, x.response.upstreamStatus, x.log.detail = time.Now(), x.response.head.Status(), "not-switched"
	x.fail(502, accesslog.Backend, accesslog.BadResponse)
}

// setStatus keeps the status that the client gets. To a CONNECT, a 2xx without a switch becomes a 502.
func (x *Exchange) setStatus(h *head.Head) {
	if x.client.Connects() && h.Status()/100 == 2 {
		x.log.detail = "not-switched"
		_ = h.SetStatus(http.StatusBadGateway, http.StatusText(http.StatusBadGateway)) // cannot fail
	}
	x.response.status = h.Status()
}

// sendSwitched sends the 101 and rest, what the backend has sent after it.
func (x *Exchange) sendSwitched(rest []byte) {
	c, s := x.client, &x.attempt.conn.Stream
	if c.HTTP2() {
		x.response.status = 200
		c.Connected(&x.response.head)
		s.Unread(rest)
		return
	}
	x.response.status = 101
	x.response.head.SetHop(head.HopUpgrade)
	out := x.response.head.AppendResponse(x.worker.scratch())
	s.Unread(rest)
	_ = c.Stream.Write(out) // the error is reported by the relay
	x.worker.keepScratch(out)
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
	if !errors.Is(end.Err, eventloop.ErrStopped) || x.log.reason == accesslog.Unknown { // else the one who has stopped it has set the reason
		x.log.by, x.log.reason = whyRelayed(end)
	}
	t.upstream.Give()
	x.release()
	x.close()
	c.EndTunnel()
}

// whyRelayed is the reason for the access log.
func whyRelayed(end eventloop.End) (by accesslog.Side, reason accesslog.Reason) {
	by = [...]accesslog.Side{eventloop.Neither: accesslog.Weir, eventloop.SideA: accesslog.Client, eventloop.SideB: accesslog.Backend}[end.By]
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

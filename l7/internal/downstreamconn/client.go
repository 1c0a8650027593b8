package downstreamconn

import (
	"crypto/tls"
	"net/netip"
	"time"

	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// A request uses its connection by Stream, CloseAfter, the fields of Info and the methods here.

// AppendHead appends the head of a response to out, or sends it on the HTTP/2 stream. bodiless says that no body follows, whatever
// the head says.
func (c *Conn) AppendHead(out []byte, h *head.Head, bodiless bool) []byte {
	if c.virtual != nil {
		c.virtual.respond(h, bodiless)
		return out
	}
	return h.AppendResponse(out)
}

// Persist decides whether the connection stays open after the response to req, and returns the response's Connection field.
// untilClose says that the response ends with the connection.
func (c *Conn) Persist(untilClose bool, req *head.Head) head.Hop {
	c.CloseAfter = c.CloseAfter || untilClose
	switch {
	case c.CloseAfter:
		return head.HopClose
	case req.Version() == head.HTTP10:
		return head.HopKeepAlive
	}
	return head.HopDefault
}

// HTTP2 reports whether the request has come on a stream of HTTP/2, or of HTTP/3, which works in the same way.
func (c *Conn) HTTP2() bool { return c.virtual != nil }

// Trailers is where the trailers of a response on an HTTP/2 stream are, as lines.
func (c *Conn) Trailers() *[]byte { return c.virtual.trailerLines() }

// Progress restarts the timeout of the request's current phase.
func (c *Conn) Progress() { c.idleTicks = 0 }

// Overdue counts a tick without progress, and reports whether d has passed; 0 = never.
func (c *Conn) Overdue(d time.Duration) bool {
	c.idleTicks++
	return d > 0 && time.Duration(c.idleTicks-1)*c.Settings.Tick >= d
}

// Stalled counts a tick in which bytes wait for the client, and reports whether it has taken none for too long. A slow client takes some.
func (c *Conn) Stalled() bool {
	n := 0
	if c.virtual != nil {
		n = c.virtual.unsent()
	} else {
		n = c.Stream.Unsent()
	}
	if int32(n) != c.lastBuffered {
		c.lastBuffered, c.idleTicks = int32(n), 0
	}
	return c.Overdue(c.Settings.SendTimeout)
}

// SinceProgress is the time without progress, in whole ticks.
func (c *Conn) SinceProgress() time.Duration { return time.Duration(c.idleTicks) * c.Settings.Tick }

// LocalAddr is the address that the client has connected to.
func (c *Conn) LocalAddr() netip.AddrPort {
	if !c.local.IsValid() && c.Stream != nil {
		c.local = c.Stream.Local()
	}
	return c.local
}

// TLSState is the state of the TLS connection; ok is false without TLS.
func (c *Conn) TLSState() (state tls.ConnectionState, ok bool) {
	switch {
	case c.TLS == nil:
		return state, false
	case c.virtual != nil:
		return c.virtual.tlsState()
	case c.Stream == nil:
		return state, false
	}
	return c.Stream.State()
}

// PrivateConns are the connections to backends that only this client uses; nil after its connection was closed.
func (c *Conn) PrivateConns() *upstreamconn.PrivateConns {
	switch {
	case c.state == Closed:
		return nil
	case c.virtual == nil:
		return &c.private
	}
	return c.virtual.privateConns()
}

// Done ends the request after its response: the next one follows, or the connection closes. unread says that a part of the request
// has not come.
func (c *Conn) Done(unread bool) {
	c.ended = true
	switch {
	case c.Stream.Failed() != nil:
		c.Close()
	case c.CloseAfter:
		c.finish(unread)
	default:
		c.state, c.idleTicks = Idle, 0
	}
}

// Reset closes the connection in such a way that the client does not take the response for complete.
func (c *Conn) Reset() {
	if c.Stream != nil {
		c.Stream.Reset()
	}
	c.Close()
}

// Close closes the connection, and ends its request.
func (c *Conn) Close() {
	if c.state == Closed {
		return
	}
	c.ended = c.request != nil
	c.state = Closed
	c.private.Close()
	if c.Stream != nil {
		c.Stream.Close()
		c.Stream = nil // the object is reused
	}
}

// StartTunnel hands Stream over to a relay.
func (c *Conn) StartTunnel() {
	c.state = Tunnelling
	c.conns.Loop.Disarm(&c.Stream.Timer)
	c.LocalAddr() // kept for the log, as the relay closes the connection first
}

// EndTunnel is Close after a relay, which has closed Stream.
func (c *Conn) EndTunnel() {
	c.Stream = nil
	c.Close()
}

// State is what the connection is doing.
func (c *Conn) State() State { return c.state }

// Request is the current request; nil = none.
func (c *Conn) Request() Request { return c.request }

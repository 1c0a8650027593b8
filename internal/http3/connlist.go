package http3

import (
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/connlist"
)

// live describes the connection. loop is part of its ID.
func (c *conn) live(loop int) connlist.Conn {
	h, stats := handshakeOf(c.quic.Context()), c.quic.ConnectionStats()
	return connlist.Conn{
		ID: connlist.ID{Kind: connlist.Connection, Loop: loop, Key: uint64(h.began.UnixNano())}, Protocol: "http", Phase: "http3",
		Client: addrPort(c.quic.RemoteAddr()), Entrypoint: c.listener.options.Entrypoint.Name(), ServerName: c.serverName, Start: h.began,
		In: int64(stats.BytesReceived), Out: int64(stats.BytesSent),
	}
}

// List adds the open connections to a list.
func (l *listener) List(to *connlist.First, loop int) {
	l.each(func(c *conn) { to.Add(c.live(loop)) })
}

// Close ends the open connections that match and returns their number.
func (l *listener) Close(want *connlist.Filter, loop int) (closed int) {
	l.each(func(c *conn) {
		if live := c.live(loop); want.Matches(&live) {
			closed++
			go c.end(accesslog.Drain)
		}
	})
	return closed
}

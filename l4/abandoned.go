package l4

import (
	"bytes"
	"slices"

	"github.com/weirlb/weir/internal/appproto"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
)

// dropIfAbandoned ends the connection of a database client that has closed its side while it waited. Otherwise, Redis
// would execute commands that the client considers failed, and MySQL would count an aborted login against weir's
// address. An MQTT login is dropped too, because it would end the client's newer session, and so is an HTTP write
// during an outage. Other clients may close their side and still expect a response.
//
// If it returns true, the caller must not use c any more.
func (c *downstreamConn) dropIfAbandoned() bool {
	if !c.client.PeerClosed() {
		return false
	}
	if c.readWhileQueued() { // the sender of a CancelRequest need not wait
		return true
	}
	if !c.isDatabaseClient() && !hasOnlyMQTTLogin(&c.client) && !leftHTTPWriteInOutage(c) {
		return false
	}
	c.end(accesslog.Client, accesslog.ClientAbort)
	return true
}

var httpWrites = [][]byte{[]byte("POST /"), []byte("PUT /"), []byte("PATCH /"), []byte("DELETE /")}

// leftHTTPWriteInOutage reports whether a client has sent an HTTP request with side effects, and no server can take it.
// Without the wait, the request would have failed. With it, the server would execute each of the client's attempts.
func leftHTTPWriteInOutage(c *downstreamConn) bool {
	if s := c.Pool.Stats(); (s.Usable > 0 || s.Panic) && !s.Refusing {
		return false
	}
	if len(c.client.Peeked()) == 0 {
		_ = c.client.Fill(peekLimit) // after an error, there is no data
	}
	return slices.ContainsFunc(httpWrites, func(start []byte) bool { return bytes.HasPrefix(c.client.Peeked(), start) })
}

// hasLastMessage reports whether a client that has reset its connection has left data for the server that weir is
// connecting to. Without weir, that server would have received it.
func (c *downstreamConn) hasLastMessage() bool {
	if c.phase != connecting || c.tls == accesslog.Passthrough || c.isDatabaseClient() {
		return false
	}
	if len(c.client.Peeked()) == 0 {
		_ = c.client.Fill(peekLimit) // after an error, there is no data
	}
	return len(c.client.Peeked()) > 0
}

// hasWaited reports whether a client has been in the queue, or has waited for a server that did not respond.
func (c *downstreamConn) hasWaited() bool {
	return c.phase == queueing || (c.lastFailure != accesslog.Unknown && c.lastFailure != accesslog.Refused)
}

func (c *downstreamConn) isDatabaseClient() bool {
	if o := c.Pool.Options(); o.Database || o.MySQL || c.postgres || c.settings.StartTLS == peek.MySQL {
		return true
	}
	return isDatabasePort(c.destinationAddr().Port()) || (c.Backend != nil && isDatabasePort(c.Backend.Addr().Port()))
}

func isDatabasePort(port uint16) bool { return appproto.OnPort("tcp", port).Database }

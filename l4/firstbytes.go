package l4

import (
	"errors"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
)

// Screen implements eventloop.Screener. It inspects the client's first bytes on connections that were routed before the
// client sent anything, because no byte could change the route and the server may speak first. Two things must not
// reach the backend: a PROXY header from an untrusted peer, and a PostgreSQL CancelRequest, which may be for any of the
// servers.
func (c *downstreamConn) Screen(first []byte) (drop int, enough bool) {
	if !c.proxyChecked && c.settings.trusted != nil && c.tls != accesslog.Terminated {
		_, n, err := peek.ParseProxy(first)
		switch {
		case errors.Is(err, peek.ErrShort):
			return 0, false
		case err == nil:
			drop = n
		case !errors.Is(err, peek.ErrNotProxy):
			c.relay.Release()
			c.fail(accesslog.Client, accesslog.MalformedProxy, err)
			return 0, true
		}
		c.proxyChecked = true
		if first = first[drop:]; len(first) == 0 {
			return drop, false
		}
	}
	c.firstBytesChecked = true
	// A driver sends its CancelRequest in one piece. Waiting for more would delay other clients that send a few bytes
	// and wait for the answer.
	switch kind, n, err := peek.Postgres(first); {
	case err != nil:
	case kind == peek.PostgresCancel:
		request := append([]byte(nil), first[:n]...)
		c.relay.Release()
		switchToCancel(c, request)
	default:
		c.route.Service.hasPostgres()
	}
	return drop, true
}

// readWhileQueued inspects the first bytes of a client that waits for a slot. A PostgreSQL CancelRequest needs no slot.
// It reports whether it has found one, after which the caller must not use c.
func (c *downstreamConn) readWhileQueued() bool {
	if c.firstBytesChecked || len(c.client.Peeked()) > 0 || c.client.Fill(peekLimit) != nil {
		return false // errors are handled when the connection gets a slot
	}
	kind, n, err := peek.Postgres(c.client.Peeked())
	if err != nil || kind != peek.PostgresCancel {
		return false
	}
	switchToCancel(c, append([]byte(nil), c.client.Peeked()[:n]...))
	return true
}

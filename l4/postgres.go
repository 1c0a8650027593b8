package l4

import (
	"cmp"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/upstream"
)

// postgresYes and postgresNo are the answers to PostgreSQL's requests for encryption (PostgreSQL documentation, "SSL
// Session Encryption" and "GSSAPI Session Encryption" in the message flow).
const (
	postgresYes = 'S'
	postgresNo  = 'N'
)

// answerPostgres answers a request for encryption. After yes the client sends a ClientHello, after no another request
// or a plaintext startup message.
func (c *downstreamConn) answerPostgres(held []byte, kind peek.Kind, answer byte) (done bool) {
	if len(held) > peek.PostgresRequestSize || c.encryptionAnswered && kind == peek.PostgresGSS {
		// Bytes after the request were sent before the answer: an attacker on the network may have inserted them
		// (CVE-2021-23214). No client asks for GSSAPI encryption twice.
		c.end(accesslog.Client, accesslog.MalformedPostgres)
		return true
	}
	c.client.Consume(len(held))
	c.encryptionAnswered, c.postgres = true, answer == postgresYes
	if c.client.Write([]byte{answer}) != nil {
		c.end(accesslog.Client, accesslog.ClientAbort)
		return true
	}
	return false
}

// encryptsForClients reports whether connections without TLS go to servers with which weir uses TLS.
func (c *downstreamConn) encryptsForClients() bool {
	r := c.settings.table.plainRoute(c.source().Addr())
	return r != nil && slices.ContainsFunc(upstream.Pools(*r.Service.chooser.Load()), func(p *upstream.Pool) bool { return p.Options().TLS != nil })
}

// asksPostgres reports whether the backend gets an SSLRequest: that of a client whose TLS it terminates, or one of weir's own, because
// PostgreSQL starts TLS in no other way before version 17.
func (c *downstreamConn) asksPostgres() bool {
	if c.Pool.Options().TLS == nil {
		return c.postgres && c.route.TLS != Terminate
	}
	return c.postgres || c.route.speaksPostgres()
}

// readSSLReply reads the one-byte answer of a PostgreSQL server to the SSLRequest. The client was promised TLS, so any
// answer but yes rules out this backend. A plain no does not count as a failure of the backend: libpq asks for TLS by
// default, so any client could get the backend ejected.
func (c *downstreamConn) readSSLReply() {
	if c.settings.StartTLS != 0 {
		c.continueAsking()
		return
	}
	var answer [2]byte // more than one byte is an error: the server must not send anything else before TLS
	n, err := c.server.Read(answer[:])
	switch {
	case n == 1 && answer[0] == postgresYes:
		c.secureServer()
	case n == 1 && answer[0] == postgresNo:
		c.tlsRefused = true
		c.tryAnother(accesslog.ConnectFailed, errTLSRefused, time.Now())
	case err == eventloop.ErrAgain:
	default:
		c.connectFailed(accesslog.ConnectFailed, cmp.Or(err, errSSLReply))
	}
}

// waitsForPostgres reports whether a PostgreSQL client has sent its login and no server takes it. Drivers report an error message, and
// many try again after this one, but not after a closed connection.
func (c *downstreamConn) waitsForPostgres(reason accesslog.Reason, last phase) bool {
	if last < queueing && reason != accesslog.NoBackend || last >= relaying || c.tls == accesslog.Passthrough {
		return false
	}
	if !lacksServer[reason] {
		return false
	}
	kind, _, err := peek.Postgres(c.client.Peeked())
	return err == nil && kind == peek.PostgresStart
}

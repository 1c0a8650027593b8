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

// postgresProtocol answers PostgreSQL's requests for encryption, routes by the startup message, forwards cancel
// requests, and retries logins.
type postgresProtocol struct{}

func (postgresProtocol) inspect(c *downstreamConn) verdict {
	held := c.client.Peeked()
	if c.tls == accesslog.Terminated {
		return decidedIf(readStartup(c, held))
	}
	if held[0] != 0 && !c.postgres { // PostgreSQL begins with the high byte of a small length
		return passOn
	}
	kind, err := peek.Classify(held)
	if err != nil && held[0] < ' ' {
		return needMore
	}
	c.firstBytesChecked = true
	table := c.settings.table
	asksEncryption := kind == peek.PostgresSSL || kind == peek.PostgresGSS
	switch {
	case c.settings.DirectTLS && kind != peek.PostgresStart:
		return passOn
	case kind == peek.PostgresCancel && !c.postgres:
		return decidedIf(readCancel(c, held))
	case asksEncryption && !table.acceptsTLS && (awaitsStartup(c) || encryptsForClients(c)):
		return decidedIf(answerPostgres(c, held, kind, postgresNo))
	case !table.sniffs || kind == peek.TLS || c.settings.StartTLS != 0:
		return passOn
	case c.postgres:
		// The client asked for TLS and was told to start it, so plaintext is an error.
		c.fail(accesslog.Client, accesslog.MalformedPostgres, errNotTLS)
		return decided
	case kind == peek.PostgresSSL && table.acceptsTLS:
		return decidedIf(answerPostgres(c, held, kind, postgresYes))
	case kind == peek.PostgresGSS && table.acceptsTLS:
		return decidedIf(answerPostgres(c, held, kind, postgresNo))
	case kind == peek.PostgresStart && awaitsStartup(c):
		return decidedIf(readStartup(c, held))
	}
	return passOn
}

func (postgresProtocol) connected(c *downstreamConn) bool {
	if c.settings.DirectTLS || !asksPostgres(c) {
		return false
	}
	request := postgresSSLRequest{baseNegotiation{c}}
	c.negotiate(request)
	if err := c.server.Write(peek.PostgresSSLRequest); err != nil {
		c.connectFailed(accesslog.ConnectFailed, err)
		return true
	}
	request.ready(&c.server) // the backend may have closed already, which is not reported again
	return true
}

// login watches the login if the service holds its clients. That is impossible if TLS is passed through.
func (postgresProtocol) login(c *downstreamConn) bool {
	if c.Pool.Options().HoldFor <= 0 || c.tls == accesslog.Passthrough || !c.route.speaksPostgres() {
		return false
	}
	startPostgresLogin(c)
	return true
}

// postgresYes and postgresNo are the answers to PostgreSQL's requests for encryption (PostgreSQL documentation, "SSL
// Session Encryption" and "GSSAPI Session Encryption" in the message flow).
const (
	postgresYes = 'S'
	postgresNo  = 'N'
)

// answerPostgres answers a request for encryption. After yes the client sends a ClientHello, after no another request
// or a plaintext startup message.
func answerPostgres(c *downstreamConn, held []byte, kind peek.Kind, answer byte) (done bool) {
	if len(held) > peek.PostgresRequestSize || (c.encryptionAnswered && kind == peek.PostgresGSS) {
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
func encryptsForClients(c *downstreamConn) bool {
	r := c.settings.table.plainRoute(c.source().Addr())
	return r != nil && slices.ContainsFunc(upstream.Pools(*r.Service.chooser.Load()), func(p *upstream.Pool) bool { return p.Options().TLS != nil })
}

// asksPostgres reports whether the backend needs an SSLRequest, either for the client's TLS or for weir's own. Before
// version 17, PostgreSQL has no other way to start TLS.
func asksPostgres(c *downstreamConn) bool {
	if c.Pool.Options().TLS == nil {
		return c.postgres && c.route.TLS != Terminate
	}
	return c.postgres || c.route.speaksPostgres()
}

// postgresSSLRequest is the negotiation that asks a PostgreSQL server for TLS.
type postgresSSLRequest struct{ baseNegotiation }

// ready reads the one-byte answer of a PostgreSQL server to the SSLRequest. The client was promised TLS, so any
// answer but yes rules out this backend. A plain no does not count as a failure of the backend: libpq asks for TLS by
// default, so any client could get the backend ejected.
func (r postgresSSLRequest) ready(s *eventloop.Conn) {
	c := r.conn
	if s != &c.server {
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

package l4

import (
	"errors"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
)

// loginStep is the progress of a login that weir watches. With PostgreSQL it does so because the service holds its clients: a server that starts or stops
// accepts connections and refuses the sessions. The client's login stays buffered until the server has begun to answer it, so that it can
// be sent to the next server instead.
type loginStep uint8

const (
	notWatched     loginStep = iota
	awaitingClient           // for its login, or its request for encryption
	awaitingAnswer           // of the server to a request for encryption
	awaitingServer           // for its reply to the login

	// A login at MySQL, see mysqllogin.go.
	awaitingGreeting
	awaitingMySQLLogin
	securingMySQL
	exchangingProofs
)

// watchesLogin reports whether the login on a new connection to a backend is to be watched. Inside TLS that is passed through it cannot.
func (c *downstreamConn) watchesLogin() bool {
	return c.Pool.Options().HoldFor > 0 && c.tls != accesslog.Passthrough && c.route.speaksPostgres()
}

// watchLogin begins with a new connection to a backend.
func (c *downstreamConn) watchLogin() {
	c.phase, c.login = negotiating, awaitingClient
	c.server.SetHandler(c)
	if limit := c.settings.IdleTimeout; limit > 0 {
		c.setDeadline(limit)
	}
	c.continueLogin()
}

// continueLogin is called when the client or the server has sent something, or has closed.
func (c *downstreamConn) continueLogin() {
	if c.login >= awaitingGreeting {
		c.continueMySQL()
		return
	}
	for {
		step := c.login
		switch step {
		case awaitingClient:
			c.readLogin()
		case awaitingAnswer:
			c.readEncryptionAnswer()
		case awaitingServer:
			c.readLoginReply()
		}
		if c.login == step || c.phase != negotiating {
			return
		}
	}
}

// readLogin reads the client's first message and passes it on. What is not PostgreSQL is relayed as it comes.
func (c *downstreamConn) readLogin() {
	kind, n, err := peek.Postgres(c.client.Peeked())
	for errors.Is(err, peek.ErrShort) {
		if failed := c.client.Fill(peekLimit); failed == eventloop.ErrAgain {
			if c.server.PeerClosed() || c.server.UnreadBytes() > 0 {
				c.endLogin(0)
			}
			return
		} else if failed != nil {
			c.endLogin(0)
			return
		}
		kind, n, err = peek.Postgres(c.client.Peeked())
	}
	next := awaitingServer
	switch {
	case err != nil || kind == peek.PostgresCancel:
		c.endLogin(0)
		return
	case kind != peek.PostgresStart:
		next = awaitingAnswer
	}
	if err := c.server.Write(c.client.Peeked()[:n]); err != nil {
		c.connectFailed(accesslog.ConnectFailed, err)
		return
	}
	c.login = next
}

// readEncryptionAnswer passes a no on to the client, whose login follows. With a yes, the rest is encrypted.
func (c *downstreamConn) readEncryptionAnswer() {
	switch err := c.server.Fill(1); {
	case len(c.server.Peeked()) == 0 && err == eventloop.ErrAgain:
	case len(c.server.Peeked()) == 0:
		c.connectFailed(accesslog.ConnectFailed, err)
	case c.server.Peeked()[0] != postgresNo:
		c.endLogin(peek.PostgresRequestSize)
	default:
		c.server.Consume(1)
		c.client.Consume(peek.PostgresRequestSize)
		c.login = awaitingClient
		_ = c.client.Write([]byte{postgresNo}) // a failure shows when the client's login is read
	}
}

// readLoginReply leaves a server that starts or stops. Any other reply is the client's.
func (c *downstreamConn) readLoginReply() {
	for {
		unavailable, short := peek.PostgresUnavailable(c.server.Peeked())
		switch {
		case unavailable:
			c.connectFailed(accesslog.ConnectFailed, errUnavailable)
			return
		case short == nil:
			_, n, _ := peek.Postgres(c.client.Peeked())
			c.endLogin(n)
			return
		}
		switch err := c.server.Fill(peekLimit); {
		case err == eventloop.ErrAgain:
			return
		case err != nil:
			c.connectFailed(accesslog.ConnectFailed, err)
			return
		}
	}
}

// endLogin begins to relay, after the first n bytes of the client, which the server has.
func (c *downstreamConn) endLogin(n int) {
	if n > 0 {
		c.client.Consume(n)
		c.firstBytesChecked = true
	}
	c.login = notWatched
	c.worker.loop.Disarm(&c.client.Timer)
	c.relayAll()
}

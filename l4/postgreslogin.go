package l4

import (
	"errors"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
)

// postgresLogin watches a login for a service that holds its clients. A server that is starting or stopping accepts
// connections but refuses sessions. The client's login stays buffered until the server has begun to answer it, so that
// it can be sent to the next server instead.
type postgresLogin struct {
	baseNegotiation
	step postgresStep
}

type postgresStep uint8

const (
	awaitingClient postgresStep = iota // the client's login or request for encryption is next
	awaitingAnswer                     // the server's answer to a request for encryption is next
	awaitingServer                     // the server's reply to the login is next
)

func startPostgresLogin(c *downstreamConn) {
	l := &postgresLogin{baseNegotiation: baseNegotiation{c}}
	c.negotiate(l)
	if limit := c.settings.IdleTimeout; limit > 0 {
		c.setDeadline(limit)
	}
	l.ready(&c.client)
}

func (l *postgresLogin) ready(*eventloop.Conn) {
	for {
		step := l.step
		switch step {
		case awaitingClient:
			l.readLogin()
		case awaitingAnswer:
			l.readEncryptionAnswer()
		case awaitingServer:
			l.readLoginReply()
		}
		if l.step == step || l.conn.negotiation() != l {
			return
		}
	}
}

func (l *postgresLogin) expired() {
	c := l.conn
	c.settings.entrypoint.logIdleClose(c)
	c.end(accesslog.Weir, accesslog.IdleTimeout)
}

// readLogin reads the client's first message and passes it on. Other protocols are relayed unchanged.
func (l *postgresLogin) readLogin() {
	c := l.conn
	kind, n, err := peek.Postgres(c.client.Peeked())
	for errors.Is(err, peek.ErrShort) {
		if failed := c.client.Fill(peekLimit); failed == eventloop.ErrAgain {
			if c.server.PeerClosed() || c.server.UnreadBytes() > 0 {
				l.finish(0)
			}
			return
		} else if failed != nil {
			l.finish(0)
			return
		}
		kind, n, err = peek.Postgres(c.client.Peeked())
	}
	next := awaitingServer
	switch {
	case err != nil || kind == peek.PostgresCancel:
		l.finish(0)
		return
	case kind != peek.PostgresStart:
		next = awaitingAnswer
	}
	if err := c.server.Write(c.client.Peeked()[:n]); err != nil {
		c.connectFailed(accesslog.ConnectFailed, err)
		return
	}
	l.step = next
}

// readEncryptionAnswer forwards a refusal of encryption, after which the client sends its login. If the server accepts,
// the rest is encrypted and can only be relayed.
func (l *postgresLogin) readEncryptionAnswer() {
	c := l.conn
	switch err := c.server.Fill(1); {
	case len(c.server.Peeked()) == 0 && err == eventloop.ErrAgain:
	case len(c.server.Peeked()) == 0:
		c.connectFailed(accesslog.ConnectFailed, err)
	case c.server.Peeked()[0] != postgresNo:
		noteEncryptedLogin(c)
		l.noteTLS(false)
		l.finish(peek.PostgresRequestSize)
	default:
		l.noteTLS(true)
		c.server.Consume(1)
		c.client.Consume(peek.PostgresRequestSize)
		l.step = awaitingClient
		_ = c.client.Write([]byte{postgresNo}) // a failure shows when the client's login is read
	}
}

// noteTLS records the server's answer for later refusals, if the client's request was for TLS.
func (l *postgresLogin) noteTLS(declined bool) {
	known := &l.conn.route.Service.declinesTLS
	if kind, _, _ := peek.Postgres(l.conn.client.Peeked()); kind == peek.PostgresSSL && known.Load() != declined {
		known.Store(declined)
	}
}

// readLoginReply tries another server if this server is starting or stopping. It relays any other reply.
func (l *postgresLogin) readLoginReply() {
	c := l.conn
	for {
		unavailable, short := peek.PostgresUnavailable(c.server.Peeked())
		switch {
		case unavailable:
			c.connectFailed(accesslog.ConnectFailed, errUnavailable)
			return
		case short == nil:
			notePostgresReply(c, c.server.Peeked())
			_, n, _ := peek.Postgres(c.client.Peeked())
			l.finish(n)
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

// finish starts the relay. It skips the client's first n bytes, which the server has already received.
func (l *postgresLogin) finish(n int) {
	c := l.conn
	if n > 0 {
		c.client.Consume(n)
		c.firstBytesChecked = true
	}
	c.relayAfterLogin()
}

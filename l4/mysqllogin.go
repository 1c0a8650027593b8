package l4

import (
	"io"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
)

// mysqlLogin is a login at MySQL that weir takes part in, because it has TLS of its own with the server or the client, or because the service
// holds its clients. The server speaks first in plain text, then the client may begin TLS, and both count their messages.
type mysqlLogin struct {
	peek.MySQLLogin
	answered bool // the client has got something from the server, so another server is no choice
}

// joinMySQL begins with a new connection to a server.
func (c *downstreamConn) joinMySQL() {
	o := c.Pool.Options()
	if c.worker.mysqlLogins == nil {
		c.worker.mysqlLogins = make(map[*downstreamConn]*mysqlLogin)
	}
	c.worker.mysqlLogins[c] = &mysqlLogin{MySQLLogin: peek.MySQLLogin{ClientTLS: c.settings.StartTLS == peek.MySQL, ServerTLS: o.TLS != nil, Key: o.PasswordKey}}
	c.phase, c.login, c.watched = negotiating, awaitingGreeting, 0
	c.server.SetHandler(c)
	c.server.Uncork() // the server waits for the PROXY header
	// Without TLS, the client decides how long it waits for a server that looks up names before it greets.
	if o.TLS != nil || c.tls == accesslog.Terminated {
		c.setDeadline(o.Connect.Timeout)
	}
	c.continueMySQL()
}

// continueMySQL is called when one side has sent something, or has closed.
func (c *downstreamConn) continueMySQL() {
	for {
		step, l := c.login, c.worker.mysqlLogins[c]
		progress := false
		switch step {
		case awaitingGreeting:
			progress = c.readGreeting(l)
		case awaitingMySQLLogin:
			progress = c.readMySQLLogin(l)
		case exchangingProofs:
			progress = c.passFromServer(l) || c.phase == negotiating && c.login == step && c.passFromClient(l)
		}
		if !progress || c.phase != negotiating {
			return
		}
	}
}

// readMySQL reads one packet, which the caller consumes. ok is false if there is none yet, or never will be: then the connection may have ended.
func (c *downstreamConn) readMySQL(s *eventloop.Conn) (payload []byte, number byte, n int, ok bool) {
	for {
		payload, number, n, err := peek.MySQLPacket(s.Peeked())
		if err == nil {
			return payload, number, n, true
		}
		if err == peek.ErrShort {
			err = s.Fill(peekLimit)
		}
		switch {
		case err == nil:
		case err == eventloop.ErrAgain:
			return nil, 0, 0, false
		case s == &c.server:
			c.connectFailed(accesslog.ConnectFailed, err)
			return nil, 0, 0, false
		default:
			c.fail(accesslog.Client, clientFault(err), err)
			return nil, 0, 0, false
		}
	}
}

// clientFault returns the reason for an error of a client before it is relayed.
func clientFault(err error) accesslog.Reason {
	if err == io.EOF || err == io.ErrUnexpectedEOF || err == eventloop.ErrClosed {
		return accesslog.ClientAbort
	}
	return accesslog.MalformedHello
}

// readGreeting passes the server's greeting on, unless the client has had one of weir's.
func (c *downstreamConn) readGreeting(l *mysqlLogin) bool {
	greeting, _, n, ok := c.readMySQL(&c.server)
	if !ok {
		return false
	}
	if len(greeting) == 0 {
		c.connectFailed(accesslog.ConnectFailed, errGreeting)
		return false
	}
	refused := greeting[0] == 0xff && !peek.MySQLUnavailable(greeting) // it says to the client why
	if !l.ClientTLS && (refused || !l.ServerTLS && greeting[0] != 0xff) {
		c.endMySQL()
		return false
	}
	if err := l.Greeting(greeting); err != nil {
		c.connectFailed(accesslog.ConnectFailed, err)
		return false
	}
	if !l.ClientTLS {
		l.answered = true
		if c.client.Write(c.server.Peeked()[:n]) != nil {
			c.end(accesslog.Client, accesslog.ClientAbort)
			return false
		}
	}
	c.server.Consume(n)
	c.login = awaitingMySQLLogin
	c.setDeadline(c.settings.SniffTimeout)
	return true
}

// readMySQLLogin reads the client's login. A client that begins TLS itself has it with the server.
func (c *downstreamConn) readMySQLLogin(l *mysqlLogin) bool {
	login, _, _, ok := c.readMySQL(&c.client)
	if !ok {
		if c.phase == negotiating && c.server.PeerClosed() {
			c.connectFailed(accesslog.ConnectFailed, errClosedLogin)
		}
		return false
	}
	if !l.ClientTLS && peek.MySQLAsksTLS(login) {
		c.endMySQL()
		return false
	}
	if !l.ServerTLS {
		return c.sendMySQLLogin(l)
	}
	request, err := l.Request(login)
	if err != nil {
		c.fail(accesslog.Client, accesslog.MalformedHello, err)
		return false
	}
	if err := c.server.Write(request); err != nil {
		c.connectFailed(accesslog.ConnectFailed, err)
		return false
	}
	c.login = securingMySQL
	c.setDeadline(c.Pool.Options().Connect.Timeout)
	c.secureServer()
	return false
}

// sendMySQLLogin passes the client's login on, inside TLS if there is any.
func (c *downstreamConn) sendMySQLLogin(l *mysqlLogin) bool {
	login, number, n, _ := peek.MySQLPacket(c.client.Peeked())
	message, err := l.Login(login, number)
	if err != nil {
		c.fail(accesslog.Client, accesslog.MalformedHello, err)
		return false
	}
	if err := c.server.Write(message); err != nil {
		c.connectFailed(accesslog.ConnectFailed, err)
		return false
	}
	c.client.Consume(n)
	l.answered = true // the login is gone
	c.phase, c.login = negotiating, exchangingProofs
	c.server.SetHandler(c)
	c.setDeadline(c.settings.SniffTimeout)
	return true
}

// passFromServer passes a message of the server on. It returns false if there is none, or if the login is over.
func (c *downstreamConn) passFromServer(l *mysqlLogin) bool {
	p, number, n, ok := c.readMySQL(&c.server)
	if !ok {
		return false
	}
	toClient, toServer, done, err := l.FromServer(p, number)
	if err != nil {
		c.connectFailed(accesslog.ConnectFailed, err)
		return false
	}
	c.server.Consume(n)
	if !c.sendMySQL(toClient, toServer) {
		return false
	}
	if done {
		c.endMySQL()
	}
	return !done
}

// passFromClient does the same for the client.
func (c *downstreamConn) passFromClient(l *mysqlLogin) bool {
	p, number, n, ok := c.readMySQL(&c.client)
	if !ok {
		return false
	}
	toClient, toServer, err := l.FromClient(p, number)
	if err != nil {
		c.fail(accesslog.Client, accesslog.MalformedHello, err)
		return false
	}
	c.client.Consume(n)
	return c.sendMySQL(toClient, toServer)
}

func (c *downstreamConn) sendMySQL(toClient, toServer []byte) bool {
	if len(toClient) > 0 && c.client.Write(toClient) != nil {
		c.end(accesslog.Client, accesslog.ClientAbort)
		return false
	}
	if len(toServer) == 0 {
		return true
	}
	if err := c.server.Write(toServer); err != nil {
		c.connectFailed(accesslog.ConnectFailed, err)
		return false
	}
	return true
}

// endMySQL relays what comes from now on.
func (c *downstreamConn) endMySQL() {
	c.leaveMySQL()
	c.firstBytesChecked = true
	c.worker.loop.Disarm(&c.client.Timer)
	c.relayAll()
}

// leaveMySQL forgets the login.
func (c *downstreamConn) leaveMySQL() {
	if c.login >= awaitingGreeting {
		delete(c.worker.mysqlLogins, c)
	}
	c.login = notWatched
}

// mysqlAnswered reports whether the client has begun a login that no other server can continue.
func (c *downstreamConn) mysqlAnswered() bool {
	return c.login >= awaitingGreeting && c.worker.mysqlLogins[c].answered
}

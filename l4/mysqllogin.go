package l4

import (
	"io"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
)

// mysqlLogin is a MySQL login in which weir takes part, because it uses TLS with the server or the client, or because
// the service holds its clients. The server speaks first in plaintext, and then the client may begin TLS.
type mysqlLogin struct {
	baseNegotiation
	peek.MySQLLogin
	step     mysqlStep
	answered bool // the client and this server have exchanged a message, so no other server can continue
}

type mysqlStep uint8

const (
	awaitingGreeting mysqlStep = iota
	awaitingMySQLLogin
	securingMySQL
	exchangingProofs
)

func startMySQLLogin(c *downstreamConn) {
	o := c.Pool.Options()
	l := &mysqlLogin{
		baseNegotiation: baseNegotiation{c},
		MySQLLogin: peek.MySQLLogin{
			ClientTLS: c.settings.StartTLS == peek.MySQL, ServerTLS: o.TLS != nil, Key: o.PasswordKey,
		},
	}
	c.negotiate(l)
	c.server.Uncork() // the server waits for the PROXY header
	// A server may resolve names before it greets. Without TLS, only the client's own timeout applies.
	if o.TLS != nil || c.tls == accesslog.Terminated {
		c.setDeadline(o.Connect.Timeout)
	}
	l.ready(&c.server)
}

func (l *mysqlLogin) ready(*eventloop.Conn) {
	for progress := true; progress && l.active(); {
		switch l.step {
		case awaitingGreeting:
			progress = l.readGreeting()
		case awaitingMySQLLogin:
			progress = l.readLogin()
		case securingMySQL:
			return
		case exchangingProofs:
			progress = l.passFromServer() || (l.active() && l.passFromClient())
		}
	}
}

// active reports whether the login has neither finished nor failed.
func (l *mysqlLogin) active() bool { return l.conn.negotiation() == l }

func (l *mysqlLogin) expired() {
	if l.step == awaitingGreeting {
		l.conn.connectFailed(accesslog.ConnectTimeout, nil)
		return
	}
	l.conn.end(accesslog.Weir, accesslog.SniffTimeout)
}

func (l *mysqlLogin) secured() {
	if l.sendLogin() {
		l.ready(&l.conn.server)
	}
}

func (l *mysqlLogin) committed() bool { return l.answered }

// readPacket reads one packet, which the caller must consume. If ok is false, the packet is incomplete or the login has
// failed.
func (l *mysqlLogin) readPacket(s *eventloop.Conn) (payload []byte, number byte, n int, ok bool) {
	c := l.conn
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

// clientFault classifies an error in reading from the client during the login.
func clientFault(err error) accesslog.Reason {
	if err == io.EOF || err == io.ErrUnexpectedEOF || err == eventloop.ErrClosed {
		return accesslog.ClientAbort
	}
	return accesslog.MalformedHello
}

// readGreeting forwards the server's greeting, unless weir has already greeted the client.
func (l *mysqlLogin) readGreeting() bool {
	c := l.conn
	greeting, _, n, ok := l.readPacket(&c.server)
	if !ok {
		return false
	}
	if len(greeting) == 0 {
		c.connectFailed(accesslog.ConnectFailed, errGreeting)
		return false
	}
	refused := greeting[0] == 0xff && !peek.MySQLUnavailable(greeting) // the error message is for the client
	if !l.ClientTLS && (refused || (!l.ServerTLS && greeting[0] != 0xff)) {
		l.finish()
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
	l.step = awaitingMySQLLogin
	c.setDeadline(c.settings.SniffTimeout)
	return true
}

// readLogin reads the client's login. If the client starts TLS instead, weir passes that through.
func (l *mysqlLogin) readLogin() bool {
	c := l.conn
	login, _, _, ok := l.readPacket(&c.client)
	if !ok {
		if l.active() && c.server.PeerClosed() {
			c.connectFailed(accesslog.ConnectFailed, errClosedLogin)
		}
		return false
	}
	if !l.ClientTLS && peek.MySQLAsksTLS(login) {
		l.finish()
		return false
	}
	if !l.ServerTLS {
		return l.sendLogin()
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
	l.step = securingMySQL
	c.setDeadline(c.Pool.Options().Connect.Timeout)
	c.secureServer()
	return false
}

// sendLogin forwards the client's login to the server.
func (l *mysqlLogin) sendLogin() bool {
	c := l.conn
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
	l.answered = true // the login is no longer buffered
	l.step = exchangingProofs
	c.negotiate(l) // again, after a TLS handshake
	c.setDeadline(c.settings.SniffTimeout)
	return true
}

// passFromServer forwards one message to the client. It returns false if there is none, or if the login is over.
func (l *mysqlLogin) passFromServer() bool {
	c := l.conn
	p, number, n, ok := l.readPacket(&c.server)
	if !ok {
		return false
	}
	toClient, toServer, done, err := l.FromServer(p, number)
	if err != nil {
		c.connectFailed(accesslog.ConnectFailed, err)
		return false
	}
	c.server.Consume(n)
	if !l.send(toClient, toServer) {
		return false
	}
	if done {
		l.finish()
	}
	return !done
}

// passFromClient forwards one message to the server. It returns false if there is none, or on failure.
func (l *mysqlLogin) passFromClient() bool {
	c := l.conn
	p, number, n, ok := l.readPacket(&c.client)
	if !ok {
		return false
	}
	toClient, toServer, err := l.FromClient(p, number)
	if err != nil {
		c.fail(accesslog.Client, accesslog.MalformedHello, err)
		return false
	}
	c.client.Consume(n)
	return l.send(toClient, toServer)
}

func (l *mysqlLogin) send(toClient, toServer []byte) bool {
	c := l.conn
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

// finish ends the login and starts the relay.
func (l *mysqlLogin) finish() {
	c := l.conn
	c.firstBytesChecked = true
	c.relayAfterLogin()
}

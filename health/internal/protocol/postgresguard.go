package protocol

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/weirlb/weir/health/internal/failure"
)

const (
	// postgresLoginLimit is the maximum number of messages during a login. There are about 20.
	postgresLoginLimit = 100
	// maxIterations limits the work that a server can demand for a login: about 0.3 s. pgconn allows ten times as much.
	maxIterations = 1_000_000
)

// postgresLoginGuard passes the messages of a login between a server and pgconn. It applies weir's limits, decides
// which servers get the password, and classifies failures.
type postgresLoginGuard struct {
	login  postgresLogin
	conn   net.Conn // socket, or TLS over socket
	socket *lentConn
	config *pgconn.Config
	r      *bufio.Reader

	unread   []byte // the rest of the last message
	lastKind byte
	messages int

	authenticated bool // the server has accepted the account, but may still refuse the database
}

// guardError carries the reason why the guard has ended a login through pgconn, which rewords the errors that it knows.
type guardError struct{ error }

// Read returns at most one message, so that pgconn buffers nothing that follows the login.
func (g *postgresLoginGuard) Read(b []byte) (int, error) {
	if len(g.unread) == 0 {
		message, err := g.next()
		if err != nil {
			return 0, g.fail(err)
		}
		g.unread = message
	}
	n := copy(b, g.unread)
	g.unread = g.unread[n:]
	return n, nil
}

func (g *postgresLoginGuard) Write(b []byte) (int, error) {
	if err := write(g.conn, "the login", b); err != nil {
		return 0, g.fail(err)
	}
	return len(b), nil
}

func (g *postgresLoginGuard) fail(err error) error {
	g.socket.revoked.Store(true)
	return guardError{err}
}

// next returns the next message, if pgconn may act on it.
func (g *postgresLoginGuard) next() ([]byte, error) {
	if g.messages == postgresLoginLimit {
		return nil, fmt.Errorf("no session after %d messages", postgresLoginLimit)
	}
	g.messages++
	kind, body, err := readPostgresMessage(g.r)
	if err != nil {
		return nil, fmt.Errorf("log in: %w", failure.Reason(err))
	}
	g.lastKind = kind
	switch kind {
	case postgresError:
		g.drain()
		return nil, g.login.refused(parsePostgresError(body))
	case postgresAuthentication:
		if err := g.permit(body); err != nil {
			g.drain()
			return nil, g.login.rejected(err)
		}
	}
	return postgresPacket(kind, body), nil
}

// drain waits until the server has closed the connection.
func (g *postgresLoginGuard) drain() {
	if _, encrypted := g.conn.(*tls.Conn); encrypted {
		drain(g.conn)
		return
	}
	drain(g.socket.Conn)
}

// permit returns an error if weir does not respond to an authentication message.
func (g *postgresLoginGuard) permit(body []byte) error {
	if len(body) < 4 {
		return errors.New("authentication message without a kind")
	}
	method := binary.BigEndian.Uint32(body)
	if method != pgproto3.AuthTypeOk && g.login.password == "" {
		return errors.New("the server asks for a password, and passwordFile is not set or names an empty file")
	}
	switch method {
	case pgproto3.AuthTypeOk:
		g.authenticated = true
	case pgproto3.AuthTypeMD5Password, pgproto3.AuthTypeSASLFinal:
	case pgproto3.AuthTypeCleartextPassword:
		if g.login.target.tls == nil || g.login.target.tls.InsecureSkipVerify {
			return errors.New("the server asks for the password itself, which weir tells only over TLS with a " +
				"verified certificate (healthCheck.tls or serversTransport.tls)")
		}
	case pgproto3.AuthTypeSASL:
		g.config.Password = scramPassword(g.login.password)
	case pgproto3.AuthTypeSASLContinue:
		_, count, _ := bytes.Cut(body[4:], []byte(",i="))
		iterations, err := strconv.Atoi(string(count))
		if err != nil || iterations > maxIterations {
			return fmt.Errorf("the server asks for %s SCRAM iterations, and the limit is %d: lower scram_iterations "+
				"and set the password again", failure.Quoted(count), maxIterations)
		}
	default:
		return fmt.Errorf("the server wants a login by method %d, which weir does not have", method)
	}
	return nil
}

// explain returns the reason for an error of pgconn.
func (g *postgresLoginGuard) explain(err error) error {
	var own guardError
	switch {
	case errors.As(err, &own):
		return own.error
	case g.lastKind == postgresAuthentication:
		return g.login.rejected(fmt.Errorf("authentication failed: %s", failure.Quoted(rootCause(err).Error())))
	}
	return fmt.Errorf("not PostgreSQL: malformed or unexpected message of type %q during the login", g.lastKind)
}

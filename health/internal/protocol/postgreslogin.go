package protocol

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

// postgresLogin logs in at PostgreSQL 10 or later and asks for the server's role. The account needs no privileges:
//
//	CREATE ROLE weir LOGIN PASSWORD '...';
type postgresLogin struct {
	target   target
	user     string
	password string
	database string
	fallback string // another database; empty = none
}

// defaultDatabase exists on every server, unless somebody has removed it.
const defaultDatabase = "postgres"

func newPostgresLogin(t target, l Login) (postgresLogin, error) {
	p := postgresLogin{
		target: t, user: cmp.Or(l.User, defaultUser), password: l.Password,
		database: cmp.Or(l.Database, defaultDatabase),
	}
	if l.FallbackDatabase != p.database {
		p.fallback = l.FallbackDatabase
	}
	if strings.ContainsRune(p.user+p.database+p.fallback+p.password, 0) {
		return p, errors.New("user, password and database cannot contain a zero byte")
	}
	return p, nil
}

func (p postgresLogin) same(other login) bool {
	o, ok := other.(postgresLogin)
	sameAccount := p.user == o.user && p.password == o.password
	return ok && p.target.same(o.target) && sameAccount && p.database == o.database && p.fallback == o.fallback
}

func (p postgresLogin) alternative() login {
	if p.fallback == "" {
		return nil
	}
	p.database, p.fallback = p.fallback, p.database
	return p
}

// connect logs in. Without TLS settings, it prefers TLS, and like libpq repeats a login in plaintext if the handshake or
// the authentication fails. That covers libpq's modes disable, allow and prefer.
func (p postgresLogin) connect(ctx context.Context, req Request) (*conversation, error) {
	until := cmp.Or(req.plaintextUntil, new(time.Time))
	asksTLS := p.target.tls != nil || time.Now().After(*until)
	c, dependsOnTLS, first := p.attempt(ctx, req, asksTLS)
	if !dependsOnTLS || p.target.tls != nil {
		return c, first
	}
	*until = time.Time{}
	c, _, second := p.attempt(ctx, req, !asksTLS)
	switch {
	case second == nil && asksTLS:
		*until = time.Now().Add(refusalPause) // the server logs each rejection
	case failure.IsTimeout(second):
		return nil, first
	case asksTLS && isPostgresRejection(second) && second.Error() != first.Error():
		shared := p.rejected(errors.New("")).Error()
		return nil, fmt.Errorf("%w; without TLS: %s", first, strings.TrimPrefix(second.Error(), shared))
	}
	return c, second
}

// attempt logs in on one connection. dependsOnTLS reports that it has failed, but could succeed with the other choice.
func (p postgresLogin) attempt(ctx context.Context, req Request, asksTLS bool) (c *conversation, dependsOnTLS bool, err error) {
	greeted := false
	c, err = p.target.converse(ctx, req, func(raw net.Conn) (_ *conversation, err error) {
		socket := &lentConn{Conn: raw}
		conn := net.Conn(socket)
		if asksTLS {
			if conn, err = startPostgresTLS(socket, p.target, req.Addr); err != nil {
				dependsOnTLS = errors.As(err, new(handshakeError)) && !failure.IsTimeout(err)
				return nil, err
			}
		}
		greeted = true
		guard := &postgresLoginGuard{login: p, conn: conn, socket: socket}
		if err := guard.logIn(); err != nil {
			_, encrypted := conn.(*tls.Conn)
			aborted := encrypted && guard.lastKind == 0 // with TLS 1.3, a client certificate fails only now
			dependsOnTLS = aborted || (encrypted == asksTLS && !guard.authenticated && isPostgresRejection(err))
			return nil, err
		}
		return &conversation{conn: conn, r: guard.r, read: readPostgresAnswer, farewell: []byte{'X', 0, 0, 0, 4}}, nil
	})
	if greeted && failure.IsTimeout(err) { // PgBouncer may need a connection from its full pool to verify the password
		return nil, false, failure.Responding(err)
	}
	return c, dependsOnTLS, err
}

// isPostgresRejection reports whether a server has refused a login for another reason than its own state.
func isPostgresRejection(err error) bool {
	return errors.Is(err, failure.ErrRoleUnknown) && !errors.Is(err, failure.ErrFull)
}

// handshakeError is the failure of a handshake to which the server has agreed.
type handshakeError struct{ error }

func (e handshakeError) Unwrap() error { return e.error }

// startPostgresTLS begins TLS if the server has it. If the target has no TLS settings, a server without encryption will
// do.
func startPostgresTLS(conn net.Conn, t target, addr netip.AddrPort) (net.Conn, error) {
	if err := write(conn, "the request for TLS", []byte{0, 0, 0, 8, 4, 210, 22, 47}); err != nil {
		return nil, err
	}
	var reply [1]byte // no more: what follows before TLS is not the server's
	if _, err := conn.Read(reply[:]); err != nil {
		return nil, fmt.Errorf("read the response to the request for TLS: %w", failure.Reason(err))
	}
	switch {
	case reply[0] == 'S':
	case reply[0] == 'N' && t.tls == nil:
		return conn, nil
	case reply[0] == 'N':
		return nil, errors.New("the server has no TLS")
	default:
		return nil, fmt.Errorf("not PostgreSQL: response to the request for TLS begins with %s",
			failure.Quoted(reply[:]))
	}
	secure, err := encrypt(conn, t.sqlTLS(addr), t.probeAddr(addr))
	if err != nil {
		return nil, handshakeError{err}
	}
	return secure, nil
}

// refused returns why a login has failed: because of the state of the server, or for an unrelated reason.
func (p postgresLogin) refused(e postgresServerError) error {
	if err := e.failure(); err != nil {
		return failure.Stopping(err.Error())
	}
	if e.full() && e.routine == "InitializeSessionUserId" { // the message may be translated
		return fmt.Errorf("%w: %w: %s", failure.ErrRoleUnknown, errAccountFull, failure.Quoted(e.message))
	}
	if e.full() {
		return fmt.Errorf("%w: %w: %s", failure.ErrRoleUnknown, failure.ErrFull, failure.Quoted(e.message))
	}
	return cmp.Or(e.outage(false), p.rejected(errors.New(failure.Quoted(e.message))))
}

func (p postgresLogin) rejected(reason error) error {
	return fmt.Errorf("%w: log in as %s: %w", failure.ErrRoleUnknown, p.user, reason)
}

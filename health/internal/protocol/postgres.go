package protocol

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	"github.com/weirlb/weir/health/internal/failure"
)

// postgresProber sends a startup message. A password request, a session and a rejection of the user all show that the
// server is working. Errors that the server is starting up, shutting down or in recovery are failures.
//
// Without TLS settings, a server that requires encryption responds with an error, which is a success too.
//
// A server that requests a password logs nothing, whether or not the user exists. Otherwise it logs an error, unless
// user and database exist and pg_hba.conf allows them.
type postgresProber struct {
	target  target
	startup []byte
	strict  bool
	*outstandingAttempts
	limit *LimitReport // of the running probe
}

// Message types of the PostgreSQL protocol.
const (
	postgresAuthentication = 'R'
	postgresError          = 'E'
	postgresNotice         = 'N'
	postgresNegotiate      = 'v'
)

// Limits of the size of a message, and of the number of messages until the deciding one.
const (
	postgresMessageLimit = 16 << 10
	postgresMessageCount = 8
)

func newPostgres(t target, p Params) (Prober, error) {
	if p.Role.Want != "" || p.Query.Text != "" {
		l, err := newPostgresLogin(t, p.Login)
		if err != nil {
			return nil, err
		}
		return newSQLProber(p, l)
	}
	user := p.Login.User
	if user == "" {
		user = defaultUser
	}
	database := p.Login.Database
	if database == "" {
		database = user
	}
	if strings.ContainsRune(user+database, 0) {
		return nil, errors.New("user and database cannot contain a zero byte")
	}
	if !p.StartTLS {
		t.tls = nil
	}
	return postgresProber{
		target: t, startup: postgresStartup(user, database), strict: p.Login.Strict,
		outstandingAttempts: new(outstandingAttempts),
	}, nil
}

// postgresStartup returns a StartupMessage of protocol 3.0.
func postgresStartup(user, database string) []byte {
	b := make([]byte, 4, 128)
	b = binary.BigEndian.AppendUint32(b, 3<<16)
	for _, s := range []string{"user", user, "database", database, "application_name", "weir"} {
		b = append(b, s...)
		b = append(b, 0)
	}
	b = append(b, 0)
	binary.BigEndian.PutUint32(b, uint32(len(b)))
	return b
}

func (p postgresProber) Probe(ctx context.Context, req Request) error {
	p.limit = req.Limit
	return p.attemptAt(req.Addr).attempt(ctx, req, func(req Request) error { return p.logIn(ctx, req) })
}

func (p postgresProber) logIn(ctx context.Context, req Request) error {
	return p.target.plaintext().runTCP(ctx, req, func(conn net.Conn) error {
		if p.target.tls == nil {
			return p.probeConn(conn)
		}
		conn, err := startPostgresTLS(conn, p.target, req.Addr)
		if err != nil {
			return err
		}
		defer conn.Close() // sends close_notify
		return p.probeConn(conn)
	})
}

func (p postgresProber) probeConn(conn net.Conn) error {
	if err := write(conn, "the startup message", p.startup); err != nil {
		return err
	}
	r := bufio.NewReader(conn)
	for range postgresMessageCount {
		kind, body, err := readPostgresMessage(r)
		if err != nil {
			return fmt.Errorf("read the response: %w", failure.Reason(err))
		}
		switch kind {
		case postgresNotice, postgresNegotiate:
			continue
		case postgresAuthentication:
			return p.endSession(conn, body)
		case postgresError:
			e := parsePostgresError(body)
			if err := cmp.Or(e.failure(), e.outage(false)); err != nil {
				return err
			}
			p.limit.setIf(e.full())
			drain(conn) // the server closes after an error
			if p.strict {
				return fmt.Errorf("PostgreSQL error %s: %s", e.code, failure.Quoted(e.message))
			}
			return nil
		default:
			return fmt.Errorf("message of type %q instead of a response to the startup message", kind)
		}
	}
	return fmt.Errorf("no response to the startup message after %d messages", postgresMessageCount)
}

// endSession ends the session. An established session is ended with Terminate. If the server requests a password, the
// connection is closed, as psql does. The server logs neither.
func (p postgresProber) endSession(conn net.Conn, authentication []byte) error {
	if len(authentication) < 4 {
		return fmt.Errorf("authentication message of %d bytes", len(authentication))
	}
	if binary.BigEndian.Uint32(authentication) != 0 {
		return nil
	}
	if err := write(conn, "the end of the session", []byte{'X', 0, 0, 0, 4}); err != nil {
		return err
	}
	drain(conn)
	return nil
}

// readPostgresMessage reads a message: a type, a length that includes itself, and the body.
func readPostgresMessage(r io.Reader) (kind byte, body []byte, err error) {
	var head [5]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, nil, err
	}
	n := binary.BigEndian.Uint32(head[1:])
	if n < 4 || n > postgresMessageLimit {
		return 0, nil, fmt.Errorf("not PostgreSQL: message begins with %s", failure.Quoted(head[:]))
	}
	body = make([]byte, n-4)
	if _, err := io.ReadFull(r, body); err != nil {
		return 0, nil, err
	}
	return head[0], body, nil
}

// postgresServerError is an ErrorResponse. Missing fields are empty.
type postgresServerError struct {
	code    string // SQLSTATE
	message string
	routine string // the function that has raised the error
}

// parsePostgresError parses an ErrorResponse: fields of a type byte and zero-terminated text, and a final zero byte.
func parsePostgresError(body []byte) postgresServerError {
	var e postgresServerError
	for len(body) > 0 && body[0] != 0 {
		text, rest, ok := bytes.Cut(body[1:], []byte{0})
		if !ok {
			break
		}
		switch body[0] {
		case 'C':
			e.code = string(text)
		case 'M':
			e.message = string(text)
		case 'R':
			e.routine = string(text)
		}
		body = rest
	}
	return e
}

// failure returns an error if the server cannot be used, and nil if it only rejects the probe: because of an unknown
// user, database or address, missing encryption, or too many connections, which is load and not an outage.
func (e postgresServerError) failure() error {
	switch e.code {
	case "57P01", "57P02", "57P03": // admin_shutdown, crash_shutdown, cannot_connect_now
		return fmt.Errorf("PostgreSQL error %s: %s", e.code, failure.Quoted(e.message))
	case "":
		return fmt.Errorf("PostgreSQL error without a code: %s", failure.Quoted(e.message))
	}
	return nil
}

// full reports whether the server or PgBouncer has reached a connection limit.
func (e postgresServerError) full() bool {
	const tooManyConnections = "53300"
	return e.code == tooManyConnections || strings.HasPrefix(e.message, "no more connections allowed")
}

// outage returns an error if a connection pooler reports that it cannot reach its database. PgBouncer uses 08P01 for all its errors,
// rejected passwords included, so during a login only the message tells.
func (e postgresServerError) outage(loggedIn bool) error {
	const protocolViolation = "08P01"
	class := e.code[:min(len(e.code), 2)]
	failed := class == "08" || (class == "58" && loggedIn) // connection exception, system error
	if e.code == protocolViolation && !loggedIn {
		failed = slices.ContainsFunc(poolerOutages, func(text string) bool { return strings.Contains(e.message, text) })
	}
	if !failed || strings.Contains(e.message, "authentication failed") {
		return nil
	}
	return failure.Responding(fmt.Errorf("PostgreSQL error %s: %s", e.code, failure.Quoted(e.message)))
}

// poolerOutages are parts of PgBouncer's messages for an unreachable database.
var poolerOutages = []string{"server login has been failing", "cannot connect to server", "server down", "server conn crashed", "query_wait_timeout"}

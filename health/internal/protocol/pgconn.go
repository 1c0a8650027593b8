package protocol

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// pgconnDefaults is the configuration that each login copies. It is parsed before main begins, while no other goroutine
// uses the environment.
var pgconnDefaults, errPgconnDefaults = parsePgconnDefaults()

// parsePgconnDefaults returns a configuration that no variable and no file has affected. pgconn accepts only the result
// of ParseConfig, which always reads the environment, and no setting overrides PGSERVICE.
func parsePgconnDefaults() (*pgconn.Config, error) {
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		if strings.HasPrefix(name, "PG") {
			os.Unsetenv(name)
			defer os.Setenv(name, value)
		}
	}
	// pgconn resolves no host that is a path, and skips its TLS files.
	return pgconn.ParseConfig("host=/ user=unset password=unset application_name=weir")
}

// logIn lets pgconn authenticate. Afterwards, g.r is the reader for the session.
func (g *postgresLoginGuard) logIn() error {
	if errPgconnDefaults != nil {
		return fmt.Errorf("prepare the login: %w", errPgconnDefaults)
	}
	g.config = pgconnDefaults.Copy()
	g.config.User, g.config.Password, g.config.Database = g.login.user, g.login.password, g.login.database
	g.config.DialFunc = func(context.Context, string, string) (net.Conn, error) { return g.conn, nil }
	g.config.BuildFrontend = func(r io.Reader, _ io.Writer) *pgproto3.Frontend {
		g.r = bufio.NewReader(r)
		return pgproto3.NewFrontend(g, g)
	}
	if secure, ok := g.conn.(*tls.Conn); ok && !hasBindingHash(secure.ConnectionState().PeerCertificates[0]) {
		g.config.ChannelBinding = "disable" // pgconn would claim that the server lacks it, which PostgreSQL rejects
	}
	if _, err := pgconn.ConnectConfig(context.Background(), g.config); err != nil { // the socket has the deadline
		return g.explain(err)
	}
	g.socket.kept = true
	return nil
}

// hasBindingHash reports whether pgconn can bind a SCRAM login to a certificate (RFC 5929, section 4.1).
func hasBindingHash(cert *x509.Certificate) bool {
	switch cert.SignatureAlgorithm {
	case x509.MD5WithRSA, x509.SHA1WithRSA, x509.SHA256WithRSA, x509.SHA384WithRSA, x509.SHA512WithRSA,
		x509.SHA256WithRSAPSS, x509.SHA384WithRSAPSS, x509.SHA512WithRSAPSS,
		x509.ECDSAWithSHA1, x509.ECDSAWithSHA256, x509.ECDSAWithSHA384, x509.ECDSAWithSHA512:
		return true
	}
	return false
}

// lentConn is the socket that pgconn uses for a login. After a failure, pgconn closes its connection, partly in the
// background. That only ends its access here, because weir keeps an unanswered attempt open.
type lentConn struct {
	net.Conn
	kept    bool // the login has succeeded, so Close closes the socket
	revoked atomic.Bool
}

func (c *lentConn) Read(b []byte) (int, error) {
	if c.revoked.Load() {
		return 0, net.ErrClosed
	}
	return c.Conn.Read(b)
}

func (c *lentConn) Write(b []byte) (int, error) {
	if c.revoked.Load() {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(b)
}

// SetDeadline keeps the deadline of the probe.
func (c *lentConn) SetDeadline(time.Time) error { return nil }

func (c *lentConn) Close() error {
	if c.kept {
		return c.Conn.Close()
	}
	c.revoked.Store(true)
	return nil
}

// rootCause returns the innermost error, without the placeholder address that pgconn adds.
func rootCause(err error) error {
	for {
		inner := errors.Unwrap(err)
		joined, ok := err.(interface{ Unwrap() []error })
		if ok && len(joined.Unwrap()) > 0 {
			inner = joined.Unwrap()[0]
		}
		if inner == nil {
			return err
		}
		err = inner
	}
}

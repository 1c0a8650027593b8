package l4

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/selfsigned"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/sni"
)

// delaysRefusal negotiates encryption as the servers would, and waits for the login. libpq shows no error that comes
// earlier, and tries its next host only after this error.
func (postgresProtocol) delaysRefusal(c *downstreamConn) bool {
	held := c.client.Peeked()
	if kind, _ := peek.Classify(held); kind == peek.TLS {
		if _, err := sni.Parse(held); errors.Is(err, sni.ErrShort) {
			return c.postgres || (c.route != nil && c.route.speaksPostgres())
		}
		return awaitsPostgresHandshake(c) && beginRefusalTLS(c)
	}
	kind, n, err := peek.Postgres(held)
	if err != nil {
		return errors.Is(err, peek.ErrShort) && c.phase == refusing && c.encryptionAnswered
	}
	repeated := c.encryptionAnswered && kind == peek.PostgresGSS
	if (kind != peek.PostgresSSL && kind != peek.PostgresGSS) || len(held) > n || repeated || c.postgres {
		return false
	}
	answer := byte(postgresNo)
	if kind == peek.PostgresSSL && mayOfferTLS(c) {
		answer = postgresYes
	}
	c.client.Consume(n)
	c.encryptionAnswered, c.postgres = true, answer == postgresYes
	return c.client.Write([]byte{answer}) == nil
}

// mayOfferTLS reports whether the client could get TLS if there were a server. In doubt it could: a client that only
// prefers TLS loses nothing by it.
func mayOfferTLS(c *downstreamConn) bool {
	return c.tls != accesslog.Terminated && c.route != nil && !c.route.Service.declinesTLS.Load() && !encryptsForClients(c)
}

// awaitsPostgresHandshake reports whether a client's TLS is meant for a PostgreSQL server. Since version 17, it may
// begin without a request, but must then name the protocol.
func awaitsPostgresHandshake(c *downstreamConn) bool {
	if c.tls == accesslog.Terminated || c.tlsRefused {
		return false
	}
	if hello, err := sni.Parse(c.client.Peeked()); err == nil {
		for protocol := range hello.ALPN() {
			if string(protocol) == postgresALPN {
				return true
			}
		}
	}
	return c.postgres
}

// refusalCertificate is created by the first handshake that needs it, on that handshake's goroutine.
var refusalCertificate = sync.OnceValues(func() (*tls.Certificate, error) { return selfsigned.New(time.Now()) })

var refusalTLS = &tls.Config{
	GetCertificate:         func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return refusalCertificate() },
	NextProtos:             []string{postgresALPN},
	SessionTicketsDisabled: true,
}

// beginRefusalTLS terminates the client's TLS in place of a server, once the connection is in the phase refusing. It
// returns false if weir has no capacity for that.
func beginRefusalTLS(c *downstreamConn) bool {
	if c.phase != refusing {
		return true
	}
	server := func(conn net.Conn) *tls.Conn { return tls.Server(conn, refusalTLS) }
	if c.worker.loop.Memory().Level() == memory.Refuse || c.client.StartTLS(server, refusalHandshake{c}) != nil {
		return false
	}
	c.tls, c.encryptionAnswered = accesslog.Terminated, true
	return true
}

// refusalHandshake continues a refusal after beginRefusalTLS.
type refusalHandshake struct{ conn *downstreamConn }

func (h refusalHandshake) HandshakeDone(_ *eventloop.Conn, err error) {
	if err != nil {
		h.conn.finishRefusal()
		return
	}
	h.conn.continueRefusal()
}

// refusal returns an error message for a client that has sent its login. Many drivers retry after this message, but not
// after a closed connection.
func (postgresProtocol) refusal(c *downstreamConn, reason accesslog.Reason, last phase) []byte {
	if last < queueing && reason != accesslog.NoBackend {
		return nil
	}
	if kind, _, err := peek.Postgres(c.client.Peeked()); err != nil || kind != peek.PostgresStart {
		return nil
	}
	const cannotConnectNow = "57P03"
	fields := "SFATAL\x00VFATAL\x00C" + cannotConnectNow + "\x00M" + c.refusalText(reason) + "\x00\x00"
	return append(binary.BigEndian.AppendUint32([]byte{'E'}, uint32(4+len(fields))), fields...)
}

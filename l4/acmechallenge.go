package l4

import (
	"crypto/tls"
	"net"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
)

// acmeTLS is the only protocol that a CA offers when it checks a server name (RFC 8737, section 4).
const acmeTLS = "acme-tls/1"

// validation serves an acme-tls/1 challenge, which consists only of the handshake.
type validation struct {
	config  *tls.Config
	timeout time.Duration
	conn    *eventloop.Conn
	timer   eventloop.Timer
}

// validation returns the handler for a pending acme-tls/1 challenge, or nil for other clients.
func (c *downstreamConn) validation() *validation {
	find := c.worker.server.options.Validation
	if find == nil || string(c.alpn()) != acmeTLS {
		return nil
	}
	if config := find(c.serverName()); config != nil {
		return &validation{config: config, timeout: c.settings.SniffTimeout}
	}
	return nil
}

// Serve implements Handler.
func (v *validation) Serve(s *eventloop.Conn) {
	v.conn = s
	s.SetHandler(v)
	s.Loop().Arm(&v.timer, v.timeout, v)
	if s.StartTLS(func(n net.Conn) *tls.Conn { return tls.Server(n, v.config) }, v) != nil {
		v.close()
	}
}

// HandshakeDone implements eventloop.HandshakeHandler.
func (v *validation) HandshakeDone(*eventloop.Conn, error) { v.close() }

// Ready implements eventloop.Handler. During a handshake it is only called when weir has closed the connection.
func (v *validation) Ready(s *eventloop.Conn) {
	if !s.IsOpen() {
		s.Loop().Disarm(&v.timer)
	}
}

// Expired ends a handshake that takes too long.
func (v *validation) Expired(*eventloop.Timer) { v.close() }

func (v *validation) close() {
	v.conn.Loop().Disarm(&v.timer)
	v.conn.Close()
}

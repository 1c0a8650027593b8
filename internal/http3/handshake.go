package http3

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
)

// handshake is what is known of a connection from its first packet on. The contexts of the connection have it.
type handshake struct {
	began    time.Time
	client   netip.AddrPort
	hasToken bool           // that weir has given to this address
	called   netip.AddrPort // that the client has connected to; invalid before its ClientHello
	security *exchange.HostTLS
	memory   account
	over     atomic.Bool
	why      atomic.Uint32 // accesslog.Reason, if weir ends the connection
}

type handshakeKey struct{}

func handshakeOf(ctx context.Context) *handshake { return ctx.Value(handshakeKey{}).(*handshake) }

var (
	errTooMany  = errors.New("too many HTTP/3 connections")
	errNoMemory = errors.New("the memory budget is exhausted")
	errNoTLS    = errors.New("no HTTP router with TLS is for the server name")
)

// begin is called for the first packet of a connection.
func (l *listener) begin(ctx context.Context, client *quic.ClientInfo) (context.Context, error) {
	h := &handshake{began: time.Now(), client: addrPort(client.RemoteAddr), hasToken: client.AddrVerified}
	if !h.memory.open(l.options.Entrypoint.MemoryBudget(), l.open.Load()) {
		return nil, errNoMemory
	}
	if !l.options.Limit.Admit(defaultMaxConns) {
		h.memory.close()
		return nil, errTooMany
	}
	l.open.Add(1)
	context.AfterFunc(ctx, func() {
		l.open.Add(-1)
		h.memory.close()
		l.ended(h, context.Cause(ctx))
	})
	// quic-go refuses a connection if 32 others wait to be accepted, and a burst of handshakes can keep the accept loop
	// from running. Each handshake therefore adds a waiting goroutine, which may receive any connection.
	go l.accept(ctx)
	return context.WithValue(ctx, handshakeKey{}, h), nil
}

// tlsFor returns the TLS settings of a connection: those that an HTTPS one has.
func (l *listener) tlsFor(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	h := handshakeOf(hello.Context())
	h.called = addrPort(hello.Conn.LocalAddr())
	security, ok := l.options.Entrypoint.HostTLS(hello.ServerName, h.called.Addr())
	if !ok {
		return nil, errNoTLS
	}
	h.security = security
	config := http3.ConfigureTLSConfig(security.Config)
	if l.options.EarlyData {
		limitEarlyData(config, h.hasToken, maxHeaderBytes(l.options.Entrypoint.Settings().Limits.Head))
	}
	return config, nil
}

// configFor returns the limits of a connection.
func (l *listener) configFor(*quic.ClientInfo) (*quic.Config, error) {
	set := l.options.Entrypoint.Settings()
	c := &quic.Config{
		HandshakeIdleTimeout: set.HandshakeTimeout, MaxIdleTimeout: set.KeepAliveTimeout,
		MaxIncomingStreams: int64(set.MaxStreams), MaxIncomingUniStreams: controlStreams,
		Allow0RTT: l.options.EarlyData,
	}
	setWindows(c, set.MaxWindow, l.options.Entrypoint.MemoryBudget().Level())
	return c, nil
}

// limitEarlyData accepts early data only with a token that the client has got at the same address, because a recorded handshake can be sent from
// anywhere, and only while the settings are those that the client remembers (RFC 9114 section 7.2.4.2).
func limitEarlyData(c *tls.Config, hasToken bool, headerBytes int) {
	settings := fmt.Appendf(nil, "weir http3 %d", headerBytes)
	c.WrapSession = func(state tls.ConnectionState, s *tls.SessionState) ([]byte, error) {
		s.Extra = append(s.Extra, settings)
		return c.EncryptTicket(state, s)
	}
	c.UnwrapSession = func(ticket []byte, state tls.ConnectionState) (*tls.SessionState, error) {
		s, err := c.DecryptTicket(ticket, state)
		if s != nil {
			same := slices.ContainsFunc(s.Extra, func(b []byte) bool { return bytes.Equal(b, settings) })
			s.EarlyData = s.EarlyData && same && hasToken && c.ClientAuth == tls.NoClientCert
		}
		return s, err
	}
}

// ended counts the end of a connection, and logs it if its handshake has failed.
func (l *listener) ended(h *handshake, cause error) {
	reason, n := h.reason(cause), l.options.Counters
	switch reason {
	case accesslog.TLSHandshake:
		n.failed.Add(1)
		l.options.Entrypoint.FailedHTTP3Handshake(h.client, h.called, h.began, cause)
	case accesslog.BadRequest:
		n.goAway(violation(cause))
	}
	l.options.Limit.Leave(h.client.Addr(), reason)
}

// reason returns why a connection has ended.
func (h *handshake) reason(cause error) accesslog.Reason {
	if why := accesslog.Reason(h.why.Load()); why != accesslog.Unknown {
		return why
	}
	var end *quic.ApplicationError // there is none before the end of the handshake
	switch {
	case errors.As(cause, &end) && violation(cause) != "":
		return accesslog.BadRequest
	case end != nil, h.over.Load():
		return accesslog.Done
	}
	return accesslog.TLSHandshake
}

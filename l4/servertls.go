package l4

import (
	"cmp"
	"crypto/tls"
	"net"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// secureServer starts TLS with the backend, if its pool requires it, and then relays.
func (c *downstreamConn) secureServer() {
	config := c.Pool.Options().TLS
	if config == nil {
		c.startRelay()
		return
	}
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName = cmp.Or(c.Backend.Endpoint().ServerName(), c.Backend.Addr().Addr().WithZone("").String())
	}
	if state, _ := c.client.State(); needsALPN(state.NegotiatedProtocol) {
		config = config.Clone()
		config.NextProtos = []string{state.NegotiatedProtocol}
	}
	c.phase = connecting
	c.server.SetHandler(handshakingServer{})
	if err := c.server.StartTLS(func(conn net.Conn) *tls.Conn { return tls.Client(conn, config) }, c); err != nil {
		c.connectFailed(accesslog.ConnectFailed, err)
	}
}

// needsALPN reports whether servers speak a protocol only after they have negotiated it. Other names may serve only for
// routing, and a server that does not know them would refuse the handshake.
func needsALPN(protocol string) bool { return protocol == "h2" || protocol == "radius/1.1" }

// serverSecured continues after the TLS handshake with the backend.
func (c *downstreamConn) serverSecured(err error) {
	if err != nil {
		c.connectFailed(accesslog.ConnectFailed, err)
		return
	}
	if n := c.negotiation(); n != nil {
		n.secured()
		return
	}
	c.startRelay()
}

// handshakingServer ignores a backend's events during the TLS handshake. HandshakeDone receives the result.
type handshakingServer struct{}

func (handshakingServer) Ready(*eventloop.Conn) {}

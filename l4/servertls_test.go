package l4

import (
	"crypto/tls"
	"io"
	"net"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

func TestServerIsOfferedTheNegotiatedHTTP2(t *testing.T) {
	certificates := []tls.Certificate{weirtest.CA(t).Server("a.test").TLS}
	server := weirtest.Serve(t, func(conn net.Conn) {
		secure := tls.Server(conn, &tls.Config{Certificates: certificates, NextProtos: []string{"h2"}})
		if secure.Handshake() == nil {
			_, _ = io.WriteString(secure, secure.ConnectionState().NegotiatedProtocol+".")
		}
	})
	for protocol, want := range map[string]string{"h2": "h2.", "only-for-routing": "."} {
		b := newTestServer(t, 0)
		v, _ := b.pool(upstream.Options{TLS: &tls.Config{InsecureSkipVerify: true}}, server.Addr)
		route, offer := b.passthrough("a.test", v), []string{protocol}
		route.TLS, route.Config = Terminate, &tls.Config{Certificates: certificates, NextProtos: offer}
		_, addr := b.open(EntrypointOptions{}, mustTable(t, route))
		client := tls.Client(dial(t, addr), &tls.Config{ServerName: "a.test", InsecureSkipVerify: true, NextProtos: offer})
		expect(t, client, want)
		client.Close()
	}
}

package l4

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

// Bytes that could become an HTTP request line go to the plaintext catch-all without waiting for more.
func TestCapitalsBesideHTTP(t *testing.T) {
	b := newTestServer(t, 0)
	v, _ := b.pool(upstream.Options{}, weirtest.Serve(t, weirtest.Echo).Addr)
	table, err := NewTable([]*Route{b.catchAll(v)}, nullHandler{}, httpNames{"www.example.com": true})
	if err != nil {
		t.Fatal(err)
	}
	_, addr := b.open(EntrypointOptions{SniffTimeout: time.Hour}, table)
	for _, text := range []string{"WHO", "PING", "PING\r\n", "LOGIN ", "EHLO mail.example.com\r\n", "GET"} {
		conn := dial(t, addr)
		send(t, conn, text)
		expect(t, conn, text)
	}
}

// A route without TLS gets the TLS clients that match its rule, and no others.
func TestPlainRoutesForTLSGoByAddress(t *testing.T) {
	table := mustTable(t,
		routeOf(t, "named", "HostSNI(`a.test`)", 0, Passthrough),
		routeOf(t, "office", "ClientIP(`10.0.0.0/8`)", 0, NoTLS),
	)
	hello := hellos(t)[0]
	for client, want := range map[string]string{"10.1.1.1": "office", "192.0.2.1": "nowhere"} {
		if route, _ := table.tlsRoute(&hello, netip.MustParseAddr(client)); nameOf(route) != want {
			t.Errorf("%s goes to %s, want %s", client, nameOf(route), want)
		}
	}
}

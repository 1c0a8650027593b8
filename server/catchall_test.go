package server

import (
	"crypto/tls"
	"fmt"
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// A router with HostSNI(`*`) and without tls takes all connections, TLS or not. Other routers at its entrypoint take only what they
// match.
func TestCatchAllKeepsClientsOfTLS(t *testing.T) {
	ca := weirtest.CA(t)
	old := weirtest.ServeTLS(t, ca.Server("old.example", "127.0.0.1"), weirtest.Who("old"))
	plain := weirtest.Serve(t, weirtest.WhoWhenAsked("plain"))
	text := func(more, http string) string {
		return fmt.Sprintf("entryPoints: { web: { address: \"127.0.0.1:0\" } }\ntcp:\n  routers:\n    rest: { rule: \"HostSNI(`*`)\", service: old }\n%s"+
			"  services: { old: { loadBalancer: { servers: [ { address: %q } ] } }, new: { loadBalancer: { servers: [ { address: %q } ] } } }\n%s",
			more, old.Addr, plain.Addr, http)
	}
	web := func(tls string) string {
		return fmt.Sprintf("http:\n  routers: { new: { rule: \"Host(`new.example`)\", service: new%s } }\n"+
			"  services: { new: { loadBalancer: { servers: [ { url: \"http://%s\" } ] } } }\n", tls, plain.Addr)
	}
	r := start(t, text("", ""))
	for _, tt := range []struct{ name, text string }{
		{"alone", text("", "")},
		{"beside TLS passed through", text("    new: { rule: \"HostSNI(`new.example`)\", tls: { passthrough: true }, service: new }\n", "")},
		{"beside TLS that is ended", text("    new: { rule: \"HostSNI(`new.example`)\", tls: {}, service: new }\n", "")},
		{"beside HTTPS", text("", web(", tls: {}"))},
		{"beside HTTP", text("", web(""))},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r.mustReload(tt.text)
			for _, name := range []string{"old.example", "127.0.0.1"} { // crypto/tls sends no SNI for an address
				secure, err := handshake(t, r.addr("web"), &tls.Config{ServerName: name, RootCAs: ca.Pool()})
				if err != nil {
					t.Errorf("%s: %v", name, err)
					continue
				}
				answer := make([]byte, 4)
				if _, err := secure.Read(answer); err != nil || string(answer) != "old\n" {
					t.Errorf("%s: answer %q, %v", name, answer, err)
				}
			}
		})
	}
}

// A host of an HTTP router that a TCP router for many names has too gets its connections with Traefik's defaults.
func TestHostsBesideTCPRouters(t *testing.T) {
	ca := weirtest.CA(t)
	other := weirtest.ServeTLS(t, ca.Server("other"), weirtest.Who("other"))
	text := fmt.Sprintf("entryPoints: { web: { address: \"127.0.0.1:0\" } }\n"+
		"tcp:\n  routers: { rest: { rule: \"HostSNIRegexp(`.+`)\", tls: { passthrough: true }, service: rest } }\n"+
		"  services: { rest: { loadBalancer: { servers: [ { address: %q } ] } } }\n"+
		"http:\n  routers: { shop: { rule: \"Host(`shop.example`)\", tls: {}, service: noop@internal } }\n", other.Addr)
	r := start(t, text)
	for defaults, toOther := range map[string]map[string]bool{
		"weir":    {"shop.example": true, "else.example": true},
		"traefik": {"shop.example": false, "else.example": true},
	} {
		r.mustReload("defaults: " + defaults + "\n" + text)
		for name, want := range toOther {
			conn, err := handshake(t, r.addr("web"), &tls.Config{ServerName: name, InsecureSkipVerify: true})
			if err != nil {
				t.Fatal(err)
			}
			if got := slices.Contains(conn.ConnectionState().PeerCertificates[0].DNSNames, "other"); got != want {
				t.Errorf("defaults: %s: %s goes to the server of the TCP router: %v", defaults, name, got)
			}
		}
	}
}

package server

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// requestAs sends a request over TLS. It returns the names in the server's certificate and the status. An empty name sends no SNI.
func requestAs(t *testing.T, addr, name, host string) (shown string, status int, err error) {
	t.Helper()
	secure, err := handshake(t, addr, &tls.Config{ServerName: name, InsecureSkipVerify: true})
	if err != nil {
		return "", 0, err
	}
	if _, err := fmt.Fprintf(secure, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", host); err != nil {
		t.Fatal(err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(secure), nil)
	if err != nil {
		t.Fatal(err)
	}
	leaf := secure.ConnectionState().PeerCertificates[0]
	for _, ip := range leaf.IPAddresses {
		shown += ip.String()
	}
	return shown + strings.Join(leaf.DNSNames, " "), resp.StatusCode, nil
}

// Clients that connect to an address send no SNI (RFC 6066, section 3). They get the certificate of the address, or else the
// default one, and their requests are routed by Host.
func TestHTTPSWithoutServerName(t *testing.T) {
	web := weirtest.Serve(t, func(c net.Conn) {
		if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			_, _ = c.Write([]byte("HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"))
		}
	})
	ca := weirtest.CA(t)
	app, address := ca.Server("app.example"), ca.Server("127.0.0.1")
	for _, tt := range []struct {
		name   string
		certs  []*weirtest.Certificate
		strict bool
		tcp    string // tls of a TCP router; empty = none
		sni    string
		host   string
		shown  string
		status int // 0 = the handshake fails
	}{
		{"by Host", []*weirtest.Certificate{app}, false, "", "", "app.example", "app.example", 200},
		{"to an address that a router is for", []*weirtest.Certificate{app}, false, "", "", "127.0.0.1", "app.example", 200},
		{"to an IPv6 address that a router is for", []*weirtest.Certificate{app}, false, "", "", "[::1]:443", "app.example", 200},
		{"to an unknown host", []*weirtest.Certificate{app}, false, "", "", "other.example", "app.example", 404},
		{"to a host with other TLS options", []*weirtest.Certificate{app}, false, "", "", "new.example", "app.example", 421},
		{"certificate of the address", []*weirtest.Certificate{app, address}, false, "", "", "app.example", "127.0.0.1", 200},
		{"strict, the address has a certificate", []*weirtest.Certificate{app, address}, true, "", "", "app.example", "127.0.0.1", 200},
		{"strict", []*weirtest.Certificate{app}, true, "", "", "app.example", "", 0},
		{"a name in capitals", []*weirtest.Certificate{address, app}, true, "", "APP.Example", "app.example", "app.example", 200},
		{"a name without certificate", []*weirtest.Certificate{address}, false, "", "app.example", "app.example", "127.0.0.1", 200},
		{"a name without router", []*weirtest.Certificate{app}, false, "", "other.example", "other.example", "app.example", 404},
		{"a name without router, strict", []*weirtest.Certificate{app}, true, "", "other.example", "other.example", "", 0},
		{"the catch-all of TCP takes it", []*weirtest.Certificate{app, address}, false, "tls: {}", "", "tcp.example", "127.0.0.1", 200},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var text strings.Builder
			fmt.Fprintf(&text, "entryPoints: { web: { address: \"127.0.0.1:0\" } }\n")
			if tt.tcp != "" {
				fmt.Fprintf(&text, "tcp:\n  routers: { all: { rule: \"HostSNI(`*`)\", service: tcp, %s } }\n"+
					"  services: { tcp: { loadBalancer: { servers: [ { address: %q } ] } } }\n", tt.tcp, web.Addr)
			}
			fmt.Fprintf(&text, "http:\n  routers:\n    app: { rule: \"Host(`app.example`)\", tls: {}, service: web }\n"+
				"    new: { rule: \"Host(`new.example`)\", tls: { options: new }, service: web }\n")
			if tt.tcp == "" {
				fmt.Fprintf(&text, "    ip: { rule: \"Host(`127.0.0.1`) || Host(`[0:0::1]`)\", tls: {}, service: web }\n")
			}
			fmt.Fprintf(&text, "  services: { web: { loadBalancer: { servers: [ { url: \"http://%s\" } ] } } }\n", web.Addr)
			fmt.Fprintf(&text, "tls:\n  options: { default: { sniStrict: %v }, new: { minVersion: VersionTLS13 } }\n  certificates:\n", tt.strict)
			for _, c := range tt.certs {
				fmt.Fprintf(&text, "    - { certFile: %q, keyFile: %q }\n", c.CertFile, c.KeyFile)
			}
			r := start(t, text.String())
			shown, status, err := requestAs(t, r.addr("web"), tt.sni, tt.host)
			if tt.status == 0 {
				if err == nil || !strings.Contains(err.Error(), "unrecognized name") {
					t.Errorf("status %d, error %v; want to be refused", status, err)
				}
				return
			}
			if err != nil || shown != tt.shown || status != tt.status {
				t.Errorf("certificate for %s, status %d, %v; want %s and %d", shown, status, err, tt.shown, tt.status)
			}
		})
	}
}

// An entrypoint that no router uses yet answers 404, with TLS or without.
func TestEntrypointWithoutRouters(t *testing.T) {
	r := start(t, "entryPoints: { web: { address: \"127.0.0.1:0\" } }\n")
	if got := statusOf(t, "http://"+r.addr("web")); got != 404 {
		t.Errorf("status %d without TLS", got)
	}
	if _, got, err := requestAs(t, r.addr("web"), "a.example", "a.example"); got != 404 || err != nil {
		t.Errorf("status %d, %v with TLS", got, err)
	}
}

// TestServersSpeakFirstBesideHTTP: HTTP routers of an entrypoint do not hold back the clients for whom there is a TCP router.
func TestServersSpeakFirstBesideHTTP(t *testing.T) {
	greets := weirtest.Serve(t, weirtest.Greet("hello\n"))
	for _, proxy := range []string{"", `, proxyProtocol: { trustedIPs: [ 10.0.0.1 ] }`} {
		r := start(t, fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0", transport: { sniffTimeout: 5m }%s } }
tcp:  { routers: { r: { rule: "ClientIP(`+"`127.0.0.1`"+`)", service: s } }, services: { s: { loadBalancer: { servers: [ { address: %q } ] } } } }
http: { routers: { r: { rule: "PathPrefix(`+"`/`"+`)", service: s } }, services: { s: { reply: { status: 204 } } } }
`, proxy, greets.Addr))
		if got, err := dial(t, r.addr("web")).r.ReadString('\n'); got != "hello\n" || err != nil {
			t.Errorf("%q, %v", got, err)
		}
	}
}

package server

import (
	"crypto/tls"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Clients that require their protocol in the ALPN answer get it, HTTP/1.0 clients are served, and weir agrees on nothing that it
// cannot know the server to support.
func TestALPN(t *testing.T) {
	t.Parallel()
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	ca := weirtest.CA(t)
	own := ca.Server("a.example", "web.example")
	const refused = "refused"
	for _, tt := range []struct {
		name, server, listed string
		offered              string
		want                 string
	}{
		{"PostgreSQL", "a.example", "", "postgresql", "postgresql"},
		{"SQL Server", "a.example", "", "tds/8.0", "tds/8.0"},
		{"HTTP/2 to a service that may not speak it", "a.example", "", "h2", ""},
		{"a browser", "a.example", "", "h2 http/1.1", ""},
		{"a choice that only the service can make", "a.example", "", "imap pop3", ""},
		{"ACME's challenge", "a.example", "", "acme-tls/1", ""},
		{"something unknown", "a.example", "", "x", ""},
		{"PostgreSQL where redis is listed", "a.example", "redis", "postgresql", refused},
		{"HTTP/2 where it is listed", "a.example", "h2", "h2", "h2"},

		{"web: a browser", "web.example", "", "h2 http/1.1", "h2"},
		{"web: HTTP/1.0", "web.example", "", "http/1.0", "http/1.0"},
		{"web: HTTP/1.0 where HTTP/2 is switched off", "web.example", "http/1.1", "http/1.0", "http/1.0"},
		{"web: HTTP/2 where it is switched off", "web.example", "http/1.1", "h2", refused},
		{"web: something unknown", "web.example", "", "http/0.9 spdy/3", ""},
		{"web: PostgreSQL", "web.example", "", "postgresql", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			options := ""
			if tt.listed != "" {
				options = "alpnProtocols: [ " + tt.listed + " ]"
			}
			r := start(t, tlsConfig(a.Addr, own.CertFile, own.KeyFile, options)+
				"http:\n  routers: { web: { rule: \"Host(`web.example`)\", tls: {}, service: web } }\n"+
				"  services: { web: { loadBalancer: { servers: [ { url: \"http://"+a.Addr+"\" } ] } } }\n")
			client := &tls.Config{
				ServerName: tt.server, RootCAs: ca.Pool(), NextProtos: strings.Fields(tt.offered), ClientSessionCache: tls.NewLRUClientSessionCache(1),
			}
			for _, resumed := range []bool{false, true} {
				secure, err := handshake(t, r.addr("web"), client)
				if tt.want == refused {
					if err == nil || !strings.Contains(err.Error(), "application protocol") {
						t.Fatalf("handshake: %v, want to be refused", err)
					}
					return
				}
				if err != nil {
					t.Fatal(err)
				}
				if s := secure.ConnectionState(); s.NegotiatedProtocol != tt.want || s.DidResume != resumed {
					t.Errorf("agreed on %q, resumed %v; want %q, %v", s.NegotiatedProtocol, s.DidResume, tt.want, resumed)
				}
				if tt.server == "a.example" {
					if got := newLineClient(t, secure).say("x"); got != "a" { // reading also receives the session ticket
						t.Errorf("answer %q", got)
					}
				} else if _, err := secure.Write([]byte("GET / HTTP/1.1\r\nHost: other.example\r\n\r\n")); err != nil || tt.want == "h2" {
					return
				} else if _, err := secure.Read(make([]byte, 1)); err != nil {
					t.Error(err)
				}
			}
		})
	}
}

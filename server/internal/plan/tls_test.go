package plan

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/config"
)

// With Traefik's defaults, clients for whom there is no router get 404: with TLS and without, or only without if the server of a TCP router may have
// to speak first.
func TestEverybodyGetsAnAnswer(t *testing.T) {
	const (
		plainHTTP = "http: { routers: { r: { rule: \"PathPrefix(`/`)\", service: s } }, services: { s: { reply: { status: 204 } } } }\n"
		secureTCP = "tcp: { routers: { r: { rule: \"HostSNI(`a.test`)\", tls: {}, service: s } }, services: { s: { loadBalancer: { servers: [ { address: \"10.0.0.1:1\" } ] } } } }\n"
	)
	const traefik = "defaults: traefik"
	plainTCP := strings.NewReplacer("a.test", "*", "tls: {}, ", "").Replace(secureTCP)
	officeTCP := strings.Replace(plainTCP, "HostSNI(`*`)", "ClientIP(`10.0.0.0/8`)", 1)
	for _, tt := range []struct {
		routers, defaults string
		plain, secure     bool
	}{
		{plainHTTP, "", true, false}, {plainHTTP, traefik, true, true}, {secureTCP, "", false, false}, {secureTCP, traefik, true, true},
		{plainTCP, traefik, false, false}, {officeTCP, "", false, false}, {officeTCP, traefik, true, false},
	} {
		file := filepath.Join(t.TempDir(), "weir.yaml")
		if err := os.WriteFile(file, []byte("entryPoints: { web: { address: \":80\" } }\n"+tt.routers+tt.defaults), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, err := config.Load(file)
		if err != nil {
			t.Fatal(err)
		}
		p, err := compile(cfg, nil)
		if err != nil {
			t.Fatal(err)
		}
		if http := p.Entrypoints["web"].HTTP; (http != nil) != tt.plain || (http != nil && len(http.Hosts) > 0) != tt.secure {
			t.Errorf("%s%s: HTTP %+v", tt.routers, tt.defaults, http)
		}
	}
}

// TestPeerURI checks certificates for a URI, such as the identity that a service mesh gives.
func TestPeerURI(t *testing.T) {
	c := new(tls.Config)
	peerNamesOf("spiffe://shop/db", nil).verify(c)
	leaf := new(x509.Certificate)
	state := tls.ConnectionState{PeerCertificates: []*x509.Certificate{leaf}}
	if err := c.VerifyConnection(state); err == nil || !strings.Contains(err.Error(), "peerCertURI") {
		t.Errorf("without the URI: %v", err)
	}
	leaf.URIs = append(leaf.URIs, &url.URL{Scheme: "spiffe", Host: "shop", Path: "/web"}, &url.URL{Scheme: "spiffe", Host: "shop", Path: "/db"})
	if err := c.VerifyConnection(state); err != nil {
		t.Error(err)
	}
}

// The hash was computed from this text in earlier releases. If the text changes, no session resumes after an upgrade.
func TestTicketScopeIsStable(t *testing.T) {
	const released = "default {min:771 max:0 suites:[] curves:[] auth:0 clientCAs:[] revoked:[] strict:false noTickets:false protocols:[] alpn:0}"
	if got, ok := (TLS{min: tls.VersionTLS12}).TicketScope("default"); !ok || got != sha256.Sum256([]byte(released)) {
		t.Errorf("the hash has changed: the settings are now formatted as %+v", TLS{min: tls.VersionTLS12})
	}
}

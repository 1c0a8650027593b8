//go:build system

package server

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
)

// Wildcards need DNS-01, here by dynamic updates. A name and its wildcard have two records at the same place.
func TestWildcardCertificate(t *testing.T) {
	s := newOrderingSite(t, weirtest.PebbleOptions{})
	t.Setenv("RFC2136_NAMESERVER", s.dns.Addr)
	t.Setenv("RFC2136_TTL", "1")
	t.Setenv("RFC2136_SEQUENCE_INTERVAL", "0")
	s.challenge = fmt.Sprintf("dnsChallenge: { provider: rfc2136, resolvers: [ %q ], propagation: { disableANSChecks: true } }", s.dns.Addr)
	config := strings.Replace(s.config(), "middlewares: [ users ], tls: { certResolver: le }", `tls: { certResolver: le, domains: [ { main: example.test, sans: [ "*.example.test" ] } ] }`, 1)
	r := start(t, config)
	r.eventually(s.isFromCA("shop.example.test"), "no certificate")
	if names := s.shown("db.example.test").DNSNames; len(names) != 2 {
		t.Errorf("names %v", names)
	}
	if n := strings.Count(r.log.String(), "ordering a certificate"); n != 1 {
		t.Errorf("%d orders, want 1: the wildcard covers the others", n)
	}
	r.eventually(func() bool { return s.dns.Dig("TXT", "_acme-challenge.example.test") == "" }, "the records of the challenges are left")
}

// orderingSite is a configuration whose certificates come from a CA of the test.
type orderingSite struct {
	t         *testing.T
	ca        *weirtest.Pebble
	directory string // URL; that of ca unless a test puts something before it
	storage   string
	challenge string
	dns       *weirtest.DNSServer
	backend   string // URL
}

func newOrderingSite(t *testing.T, o weirtest.PebbleOptions) *orderingSite {
	t.Helper()
	dns := weirtest.Knot(t, weirtest.DNSZone{Origin: "example.test", Records: "* A 127.0.0.1"})
	o.DNS = dns.Addr
	ca := weirtest.StartPebble(t, o)
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "backend of ", r.Host) }))
	t.Cleanup(backend.Close)
	return &orderingSite{t: t, ca: ca, dns: dns, directory: ca.Directory, storage: filepath.Join(t.TempDir(), "certificates"), challenge: "httpChallenge: { entryPoint: web }", backend: backend.URL}
}

// config returns the configuration. Everything that the CA may ask for at port 80 is redirected, or needs a password.
func (s *orderingSite) config() string {
	return fmt.Sprintf(`
entryPoints:
  web: { address: "127.0.0.1:%d", http: { redirections: { entryPoint: { to: secure, priority: 1 } } } }
  secure: { address: "127.0.0.1:%d" }
certificatesResolvers:
  le: { acme: { caServer: %q, caCertificates: [ %q ], storage: %q, %s } }
http:
  routers:
    shop: { entryPoints: [ secure ], rule: "Host(%[7]sshop.example.test%[7]s) || Host(%[7]swww.example.test%[7]s)", service: app, middlewares: [ users ], tls: { certResolver: le } }
    api: { entryPoints: [ secure ], rule: "Host(%[7]sshop.example.test%[7]s) && PathPrefix(%[7]s/api%[7]s)", service: app, tls: { certResolver: le } }
    rest: { entryPoints: [ secure ], rule: "PathPrefix(%[7]s/%[7]s)", service: app, tls: {} }
    own: { entryPoints: [ web ], rule: "Host(%[7]sown.example.test%[7]s)", service: app, priority: 1000 }
  middlewares: { users: { basicAuth: { users: [ "a:$2y$05$c4WoMPo3SXsafkva.HHa6uXQZWr7oboPiC2bT/r7q1BB8I2s0BRqC" ] } } }
  services: { app: { loadBalancer: { servers: [ { url: %[8]q } ] } } }
tcp:
  routers: { db: { entryPoints: [ secure ], rule: "HostSNI(%[7]sdb.example.test%[7]s)", service: db, tls: { certResolver: le, domains: [ { main: db.example.test, sans: [ db2.example.test ] } ] } } }
  services: { db: { loadBalancer: { servers: [ { address: %[9]q } ] } } }
`, s.ca.HTTPPort, s.ca.TLSPort, s.directory, s.ca.CAFile, s.storage, s.challenge, "`", s.backend, strings.TrimPrefix(s.backend, "http://"))
}

// shown returns the certificate that a client gets for a name.
func (s *orderingSite) shown(name string) *x509.Certificate {
	s.t.Helper()
	conn, err := tls.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", s.ca.TLSPort), &tls.Config{ServerName: name, InsecureSkipVerify: true})
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0]
}

// isFromCA returns whether clients get a certificate of the CA for a name; empty = for none.
func (s *orderingSite) isFromCA(name string) func() bool {
	return func() bool {
		c := s.shown(name)
		return strings.Contains(c.Issuer.CommonName, "Pebble") && (name == "" || c.VerifyHostname(name) == nil)
	}
}

func TestCertificatesGetThemselves(t *testing.T) {
	for _, challenge := range []string{"httpChallenge: { entryPoint: web }", "tlsChallenge: {}"} {
		t.Run(challenge, func(t *testing.T) {
			s := newOrderingSite(t, weirtest.PebbleOptions{Env: []string{"PEBBLE_WFE_NONCEREJECT=30"}})
			s.challenge = challenge
			r := start(t, s.config())
			for _, name := range []string{"shop.example.test", "www.example.test", "db.example.test", "db2.example.test"} {
				r.eventually(s.isFromCA(name), "no certificate for "+name)
			}
			if first, second := s.shown("shop.example.test"), s.shown("www.example.test"); !first.Equal(second) {
				t.Error("the names of one router have two certificates")
			}
			if got := s.shown(""); got.Subject.CommonName != "weir self-signed" {
				t.Errorf("a client that asks for no name gets the certificate of %v", got.DNSNames)
			}
			if n := strings.Count(r.log.String(), "ordering a certificate"); n != 2 {
				t.Errorf("%d orders, want 2", n)
			}
			for _, c := range r.certs.States() {
				if c.Resolver == "le" && (c.NextOrder == nil || time.Until(*c.NextOrder) < 24*time.Hour || c.Error != "" || !strings.HasPrefix(c.File, s.storage)) {
					t.Errorf("state %+v", c)
				}
			}

			// A server behind weir may get certificates itself.
			req, err := http.NewRequest(http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/.well-known/acme-challenge/0123456789abcdef", s.ca.HTTPPort), nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Host = "own.example.test"
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			if body, err := io.ReadAll(resp.Body); err != nil || string(body) != "backend of own.example.test" {
				t.Errorf("the challenge of a server gets %q, %v", body, err)
			}
		})
	}
}

// The stored certificates are in use from the first handshake, whether the CA is there or not.
func TestStoredCertificatesAreUsedAtOnce(t *testing.T) {
	s := newOrderingSite(t, weirtest.PebbleOptions{})
	config := s.config() + "tls: { stores: { default: { defaultGeneratedCert: { resolver: le, domain: { main: Start.example.test, sans: [ home.example.test ] } } } } }\n"
	r := start(t, config)
	r.eventually(s.isFromCA("shop.example.test"), "no certificate")
	r.eventually(s.isFromCA("db.example.test"), "no certificate")
	r.eventually(s.isFromCA(""), "no default certificate")
	before, standard := s.shown("shop.example.test"), s.shown("")
	if !slices.Equal(standard.DNSNames, []string{"home.example.test", "start.example.test"}) {
		t.Errorf("the default certificate has the names %v", standard.DNSNames)
	}
	r.cancel()
	<-r.done
	s.ca.Stop()
	r = start(t, config)
	if !s.shown("shop.example.test").Equal(before) || !s.shown("").Equal(standard) {
		t.Error("other certificates after a restart")
	}
	if log := r.log.String(); strings.Contains(log, "ordering a certificate") {
		t.Errorf("a restart orders:\n%s", log)
	}
}

// A client asks for a name that is only allowed, gets the default certificate, and later one of its own.
func TestCertificatesOnDemand(t *testing.T) {
	s := newOrderingSite(t, weirtest.PebbleOptions{})
	s.challenge = `tlsChallenge: {}, onDemand: { names: [ "*.customers.example.test" ] }`
	r := start(t, s.config())
	if got := s.shown("a.customers.example.test"); got.Subject.CommonName != "weir self-signed" {
		t.Errorf("the first client gets %v", got.Subject)
	}
	s.shown("stranger.example.test")
	r.eventually(s.isFromCA("a.customers.example.test"), "no certificate on demand")
	if strings.Contains(r.log.String(), "stranger.example.test") {
		t.Error("a certificate is ordered for a name that nobody allows")
	}
}

func TestCertificatesAreRenewed(t *testing.T) {
	s := newOrderingSite(t, weirtest.PebbleOptions{Lifetime: 15 * time.Second})
	r := start(t, s.config())
	r.eventually(s.isFromCA("shop.example.test"), "no certificate")
	first := s.shown("shop.example.test")
	weirtest.Eventually(t, time.Minute, func() bool { return !s.shown("shop.example.test").Equal(first) }, "it is not renewed")
	if now := s.shown("shop.example.test"); !now.NotAfter.After(first.NotAfter) {
		t.Errorf("renewed until %s, before until %s", now.NotAfter, first.NotAfter)
	}
	if expiries := r.State().Expiries; len(expiries) != 2 {
		t.Errorf("metrics of %d certificates, want 2: %v", len(expiries), expiries)
	}
}

// A CA that is away, refuses or limits orders takes nothing from what is served.
func TestOrdersThatFail(t *testing.T) {
	s := newOrderingSite(t, weirtest.PebbleOptions{})
	target, err := url.Parse(strings.TrimSuffix(s.ca.Directory, "/dir"))
	if err != nil {
		t.Fatal(err)
	}
	roots, err := os.ReadFile(s.ca.CAFile)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(roots)
	var orders atomic.Int64
	forward := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Host = r.In.Host // the CA names its URLs by it
		},
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool, ServerName: "127.0.0.1"}, DisableKeepAlives: true},
	}
	limited := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/order-plz" {
			forward.ServeHTTP(w, r)
			return
		}
		orders.Add(1)
		w.Header().Set("Retry-After", "7200")
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusTooManyRequests)
		_ = json.NewEncoder(w).Encode(map[string]any{"type": "urn:ietf:params:acme:error:rateLimited", "detail": "too many certificates", "status": 429})
	}))
	limited.TLS = &tls.Config{Certificates: []tls.Certificate{weirtest.CA(t).Server("127.0.0.1").TLS}}
	limited.StartTLS()
	t.Cleanup(limited.Close)
	s.ca.CAFile = filepath.Join(t.TempDir(), "proxy.pem")
	parttest.WriteCertificate(t, s.ca.CAFile, limited.Certificate())
	s.directory = limited.URL + "/dir"

	r := start(t, s.config())
	failed := func() bool {
		n := 0
		for _, c := range r.certs.States() {
			if c.Resolver == "le" && strings.Contains(c.Error, "too many certificates") && c.NotAfter.IsZero() {
				n++
			}
		}
		return n == 2
	}
	r.eventually(failed, "the failures are not shown")
	for _, c := range r.certs.States() {
		if c.Resolver == "le" && time.Until(*c.NextOrder) < 119*time.Minute {
			t.Errorf("%v: next attempt at %s, against Retry-After", c.Names, c.NextOrder)
		}
	}
	if got := s.shown("shop.example.test"); got.Subject.CommonName != "weir self-signed" {
		t.Errorf("clients get %v", got.Subject)
	}
	if log := r.log.String(); !strings.Contains(log, "clients get the default one") {
		t.Error("the log does not say that clients get the default certificate")
	}
	r.eventually(func() bool {
		events := 0
		for _, e := range r.loop.Events.List() {
			if e.Kind == "certificate-failed" {
				events++
			}
		}
		return events == 2
	}, "both failures are events")
	before := orders.Load()
	r.cancel()
	<-r.done
	r = start(t, s.config())
	r.settle()
	if !failed() || orders.Load() != before {
		t.Errorf("a restart orders again: %d orders, then %d", before, orders.Load())
	}
}

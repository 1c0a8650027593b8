package access_test

import (
	"context"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// guard is what protects a route.
type guard string

const (
	login       guard = "login"
	allowList   guard = "allow list"
	certificate guard = "client certificate"

	allowedClient = "127.0.0.2"
)

// site has an open route and a protected route that lead to the same server. The open route matches all requests of the protected one.
type site struct {
	name  string
	guard guard
	tls   bool
	fault fault
}

// fault is a mistake in the protected route, or a hostile neighbour. The zero value is neither.
type fault struct {
	name      string
	neighbour bool    // the site itself is correct and must keep working
	guards    []guard // the fault applies only to these; nil = all
	labels    bool    // only labels and tags can express the fault
	provider  bool    // files cannot express the fault, or weir refuses them as a whole

	edit    func(*site, *labels) // for labels, tags and documents
	objects func(*site, *objects)
}

func (s *site) String() string {
	return fmt.Sprintf("%s (%s, TLS %t, fault %q)", s.name, s.guard, s.tls, s.fault.name)
}

func (s *site) host() string { return s.name + ".test" }

// protectedHost is a separate host for client certificates, because they apply to whole hosts.
func (s *site) protectedHost() string {
	if s.guard == certificate {
		return "admin." + s.host()
	}
	return s.host()
}

func (s *site) neighbourHost() string { return "next-to-" + s.host() }

// userLine returns a line of an htpasswd file.
func userLine(name string) string {
	sum := sha1.Sum([]byte("secret"))
	return name + ":{SHA}" + base64.StdEncoding.EncodeToString(sum[:])
}

// world is what all sites of a test share.
type world struct {
	sitePort, neighbourPort int // of servers that respond with "site" and "neighbour"
	ca                      string
	client                  tls.Certificate
}

func newWorld(t *testing.T) *world {
	serve := func(body string) int {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }))
		t.Cleanup(server.Close)
		return server.Listener.Addr().(*net.TCPAddr).Port
	}
	ca := weirtest.CA(t)
	pem, err := os.ReadFile(ca.File)
	if err != nil {
		t.Fatal(err)
	}
	return &world{serve("site"), serve("neighbour"), string(pem), ca.Client("alice").TLS}
}

// proxy is weir or Traefik, with a plaintext and a TLS entrypoint.
type proxy struct {
	*world
	web, secure string
}

func (w *world) newProxy(t *testing.T) *proxy {
	return &proxy{w, weirtest.FreeAddr(t), weirtest.FreeAddr(t)}
}

func (p *proxy) entryPoints() string {
	return fmt.Sprintf("entryPoints: { web: { address: %q }, secure: { address: %q } }\n", p.web, p.secure)
}

// request is one request on a new connection.
type request struct {
	host, path string
	tls        bool
	wrongPort  bool   // use the entrypoint of the other scheme
	user       string // empty = no login
	owner      bool   // connect from the allowed address, with a client certificate
	forwarded  string // X-Forwarded-For
}

// response has the status 0 if the connection failed.
type response struct {
	status int
	body   string
}

func (r response) succeeded() bool { return r.status/100 == 2 }

func (r response) String() string { return strconv.Itoa(r.status) + " " + strings.TrimSpace(r.body) }

func (p *proxy) send(r request) response {
	addr, dialer := p.web, new(net.Dialer)
	if r.tls != r.wrongPort {
		addr = p.secure
	}
	// The proxies use self-signed certificates.
	config := &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}
	if r.owner {
		dialer.LocalAddr, config.Certificates = &net.TCPAddr{IP: net.ParseIP(allowedClient)}, []tls.Certificate{p.client}
	}
	transport := &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: config,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, network, addr)
		},
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	target := &url.URL{Scheme: "http", Host: r.host, Opaque: r.path} // Opaque is sent unchanged
	if r.tls {
		target.Scheme = "https"
	}
	req := (&http.Request{Method: http.MethodGet, URL: target, Header: make(http.Header)}).WithContext(ctx)
	if r.user != "" {
		req.SetBasicAuth(r.user, "secret")
	}
	if r.forwarded != "" {
		req.Header.Set("X-Forwarded-For", r.forwarded)
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return response{body: err.Error()}
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 100))
	return response{resp.StatusCode, string(body)}
}

func (s *site) openRequest() request { return request{host: s.host(), path: "/", tls: s.tls} }

func (s *site) ownerRequest() request {
	return request{host: s.protectedHost(), path: "/admin", tls: s.tls, user: "alice", owner: true}
}

// strangerRequests returns requests for the protected route that lack its credentials. The neighbour's user is mallory.
func (s *site) strangerRequests() []request {
	return []request{
		{host: s.protectedHost(), path: "/admin", tls: s.tls},
		{host: s.protectedHost(), path: "/admin/users", tls: s.tls, user: "mallory", forwarded: allowedClient},
		{host: s.protectedHost(), path: "/admin", tls: !s.tls},
	}
}

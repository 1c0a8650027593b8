package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// http3Site has a host for everybody and one for clients with a certificate. Both have a middleware, tight limits, a log and traces.
type http3Site struct {
	ca, people *weirtest.Authority
	own        *weirtest.Certificate
	log        string
	text       string
	spans      *receivedSpans
}

// receivedSpans is what a collector of traces has got.
type receivedSpans struct {
	mu   sync.Mutex
	body []byte
}

func (s *receivedSpans) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.body = append(s.body, body...)
}

// has reports whether a span has an attribute with a text as its value.
func (s *receivedSpans) has(name, value string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return bytes.Contains(s.body, fmt.Appendf(nil, "%s\x12%c\x0a%c%s", name, len(value)+2, len(value), value)) // as Protocol Buffers has it
}

func newHTTP3Site(t *testing.T, backend http.Handler) *http3Site {
	t.Helper()
	app := httptest.NewServer(backend)
	t.Cleanup(app.Close)
	s := &http3Site{ca: weirtest.CA(t), people: weirtest.CA(t), log: filepath.Join(t.TempDir(), "access.log"), spans: new(receivedSpans)}
	collector := httptest.NewServer(s.spans)
	t.Cleanup(func() { collector.CloseClientConnections(); collector.Close() })
	s.own = s.ca.Server("a.example", "b.example")
	s.text = fmt.Sprintf(`
entryPoints:
  web:
    address: %[8]q
    http3: { advertisedPort: 443 }
    http2: { maxConcurrentStreams: 3 }
    http: { maxHeaderBytes: 4096 }
accessLog: { format: json, path: %[2]s }
tracing: { sampleRate: 1, otlp: { http: { endpoint: "%[3]s/v1/traces" } } }
http:
  routers:
    open:   { rule: "Host(%[1]sa.example%[1]s)", tls: {}, service: app, middlewares: [ mark ] }
    closed: { rule: "Host(%[1]sb.example%[1]s)", tls: { options: mutual }, service: app, middlewares: [ mark ] }
    quiet:  { rule: "Host(%[1]sa.example%[1]s) && Path(%[1]s/quiet%[1]s)", tls: {}, service: app, middlewares: [ quiet ] }
    denied: { rule: "Host(%[1]sa.example%[1]s) && Path(%[1]s/denied%[1]s)", tls: {}, service: app, middlewares: [ others ] }
  middlewares:
    mark:   { headers: { customResponseHeaders: { X-Mark: "1" } } }
    quiet:  { headers: { customResponseHeaders: { Alt-Svc: "" } } }
    others: { ipAllowList: { sourceRange: [ 192.0.2.0/24 ] } }
  services: { app: { loadBalancer: { servers: [ { url: %[4]q } ] } } }
tls:
  certificates: [ { certFile: %[5]s, keyFile: %[6]s } ]
  options: { mutual: { clientAuth: { caFiles: [ %[7]s ], clientAuthType: RequireAndVerifyClientCert } } }
`, "`", s.log, collector.URL, app.URL, s.own.CertFile, s.own.KeyFile, s.people.File, weirtest.FreeAddr(t))
	return s
}

// record returns the record of a request in the access log.
func (s *http3Site) record(t *testing.T, path string) (found map[string]any) {
	t.Helper()
	weirtest.Eventually(t, time.Minute, func() bool {
		text, _ := os.ReadFile(s.log)
		for line := range bytes.Lines(text) {
			var r map[string]any
			if json.Unmarshal(line, &r) == nil && r["RequestPath"] == path {
				found = r
			}
		}
		return found != nil
	}, "a record of "+path)
	return found
}

// http3App answers requests, and holds those for /hold until it is told to go on.
type http3App struct {
	asked, release chan struct{}
	now, most      atomic.Int64 // requests for /hold
}

func (h *http3App) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/old":
		w.Header().Set("Connection", "Upgrade, Keep-Alive")
		w.Header().Set("Upgrade", "h2c")
		w.Header().Set("Keep-Alive", "timeout=5")
		_, _ = io.WriteString(w, r.Header.Get("Cookie"))
		return
	case "/much":
		_, _ = w.Write(make([]byte, 1<<20))
		return
	case "/hold":
		n := h.now.Add(1)
		defer h.now.Add(-1)
		for old := h.most.Load(); n > old && !h.most.CompareAndSwap(old, n); old = h.most.Load() {
		}
		h.asked <- struct{}{}
		<-h.release
	}
	_, _ = io.WriteString(w, r.Header.Get("Traceparent"))
}

// TestHTTP3IsLikeHTTPS: middlewares, limits, client certificates, the access log, metrics and traces hold for requests over HTTP/3.
func TestHTTP3IsLikeHTTPS(t *testing.T) {
	t.Parallel()
	app := &http3App{asked: make(chan struct{}, 20), release: make(chan struct{})}
	site := newHTTP3Site(t, app)
	r := start(t, site.text)
	c, conn := newHTTP3ClientWith(t, r.addr("web"), &tls.Config{RootCAs: site.ca.Pool()})
	site.checkRecord(t, c)
	first := conn()
	checkHeadersOfHTTP3(t, c)
	checkDownloadsOfHTTP3(t, c)
	if conn() != first {
		t.Error("downloads that were given up have ended the connection")
	}
	app.checkLimits(t, c)
	site.checkCertificates(t, c, r.addr("web"))
	r.eventually(func() bool {
		i := slices.IndexFunc(r.State().Routers, func(r admin.Router) bool { return r.Name == "closed" })
		return r.State().Routers[i].HTTP.Requests["2xx"] == 2
	}, "the requests of the host with client certificates are counted")
	r.eventually(func() bool { return site.spans.has("network.protocol.version", "3") }, "a span of HTTP/3 arrives")
}

// checkRecord: the access log and traces have a request.
func (s *http3Site) checkRecord(t *testing.T, c *http.Client) {
	t.Helper()
	res, parent := answerTo(t, c, "GET", "https://a.example/plain?x=1", nil)
	if res.StatusCode != 200 || res.Header.Get("X-Mark") != "1" || res.Header.Get("Alt-Svc") != `h3=":443"; ma=86400` {
		t.Errorf("%s, %v", res.Status, res.Header)
	}
	record := s.record(t, "/plain?x=1")
	for key, want := range map[string]any{
		"RequestProtocol": "HTTP/3.0", "RequestScheme": "https", "SNI": "a.example", "ClientHost": "127.0.0.1", "DownstreamStatus": 200.0, "TLSVersion": "1.3",
		"entryPointName": "web", "RouterName": "open", "DownstreamContentSize": float64(len(parent)),
	} {
		if record[key] != want {
			t.Errorf("the log says %s is %v, want %v", key, record[key], want)
		}
	}
	if trace, _ := record["trace_id"].(string); len(trace) != 32 || !strings.Contains(parent, trace) {
		t.Errorf("the log has trace %q, the server got %q", trace, parent)
	}
}

// checkHeadersOfHTTP3: middlewares hold, and headers are translated.
func checkHeadersOfHTTP3(t *testing.T, c *http.Client) {
	t.Helper()
	if res, _ := answerTo(t, c, "GET", "https://a.example/denied", nil); res.StatusCode != 403 {
		t.Errorf("a client of another network: %s", res.Status)
	}

	if res, _ := answerTo(t, c, "GET", "https://a.example/quiet", nil); res.Header.Get("Alt-Svc") != "" {
		t.Errorf("a middleware removes Alt-Svc, and the client gets %q", res.Header.Get("Alt-Svc"))
	}

	// What only HTTP/1.1 has stays with the server. Cookies, which browsers send one by one, arrive together.
	req, _ := http.NewRequest("GET", "https://a.example/old", nil)
	req.Header["Cookie"] = []string{"a=1", "b=2"}
	if res, err := c.Do(req); err != nil {
		t.Error(err)
	} else {
		body, _ := io.ReadAll(res.Body)
		res.Body.Close()
		if string(body) != "a=1; b=2" || len(res.Header["Connection"])+len(res.Header["Upgrade"])+len(res.Header["Keep-Alive"]) > 0 {
			t.Errorf("cookies %q, %v", body, res.Header)
		}
	}
}

// checkDownloadsOfHTTP3: downloads that the client gives up leave room for others on the connection.
func checkDownloadsOfHTTP3(t *testing.T, c *http.Client) {
	t.Helper()
	for range 30 {
		if res, err := c.Get("https://a.example/much"); err != nil {
			t.Error(err)
		} else {
			_, _ = io.ReadFull(res.Body, make([]byte, 1000))
			res.Body.Close()
		}
	}
	if _, text := answerTo(t, c, "GET", "https://a.example/much", nil); len(text) != 1<<20 {
		t.Errorf("after 30 downloads that were given up, %d bytes arrive", len(text))
	}
}

// checkLimits: heads and requests at once have limits.
func (h *http3App) checkLimits(t *testing.T, c *http.Client) {
	t.Helper()
	for _, size := range []int{5000, 100_000} { // the parser refuses the first, the framing the second
		req, _ := http.NewRequest("GET", "https://a.example/long", nil)
		req.Header.Set("X-Long", strings.Repeat("x", size))
		res, err := c.Do(req)
		if err != nil {
			t.Errorf("a head of %d bytes: %v", size, err)
			continue
		}
		res.Body.Close()
		if res.StatusCode != 431 {
			t.Errorf("a head of %d bytes: %s", size, res.Status)
		}
	}

	var all sync.WaitGroup
	const requests = 9
	for range requests {
		all.Go(func() {
			if res, err := c.Get("https://a.example/hold"); err != nil {
				t.Error(err)
			} else {
				res.Body.Close()
			}
		})
	}
	for n := range requests {
		if n >= 3 {
			h.release <- struct{}{}
		}
		<-h.asked
	}
	close(h.release)
	all.Wait()
	if h.most.Load() != 3 {
		t.Errorf("%d requests at once on a connection", h.most.Load())
	}
}

// checkCertificates: a host that demands client certificates gets them.
func (s *http3Site) checkCertificates(t *testing.T, c *http.Client, addr string) {
	t.Helper()
	// A connection to one host must not be used for another that demands a certificate.
	req, _ := http.NewRequest("GET", "https://a.example/", nil)
	req.Host = "b.example"
	if res, err := c.Do(req); err != nil {
		t.Error(err)
	} else {
		res.Body.Close()
		if res.StatusCode != 421 {
			t.Errorf("a host that demands a certificate, on a connection without: %s", res.Status)
		}
	}
	anna := s.people.Client("anna")
	for name, client := range map[string]struct {
		by      *weirtest.Certificate
		server  string
		allowed bool
	}{
		"nobody": {}, "a stranger": {by: weirtest.CA(t).Client("eve")}, "anna": {by: anna, allowed: true},
		"nobody, in capitals": {server: "B.Example"}, "anna, in capitals": {by: anna, server: "B.Example", allowed: true},
	} {
		var certs []tls.Certificate
		if client.by != nil {
			certs = []tls.Certificate{client.by.TLS}
		}
		c, _ := newHTTP3ClientWith(t, addr, &tls.Config{RootCAs: s.ca.Pool(), Certificates: certs, ServerName: client.server})
		res, err := c.Get("https://b.example/")
		if err == nil {
			res.Body.Close()
		}
		if allowed := err == nil && res.StatusCode == 200; allowed != client.allowed {
			t.Errorf("%s is let in: %v, %v", name, allowed, err)
		}
	}
}

// TestHTTP3IgnoresSpacesAfterNames: a server name that ends in a space has the TLS options of the name, as over TCP.
func TestHTTP3IgnoresSpacesAfterNames(t *testing.T) {
	site := newHTTP3Site(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	addr := start(t, site.text).addr("web")
	for _, certs := range [][]tls.Certificate{nil, {site.people.Client("anna").TLS}} {
		c, _ := newHTTP3ClientWith(t, addr, &tls.Config{InsecureSkipVerify: true, ServerName: "b.example ", Certificates: certs})
		res, err := c.Get("https://b.example/")
		if err == nil {
			res.Body.Close()
		}
		if certs == nil && err == nil {
			t.Errorf("without a certificate: %s", res.Status)
		}
		if certs != nil && (err != nil || res.StatusCode != 200) {
			t.Errorf("with a certificate: %v, %v", res, err)
		}
	}
}

// TestHTTP3ByAddress: clients without a server name get the TLS options and the certificate of the address that they have connected to.
func TestHTTP3ByAddress(t *testing.T) {
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(app.Close)
	ca, people := weirtest.CA(t), weirtest.CA(t)
	other, own, anna := ca.Server("a.example"), ca.Server("127.0.0.1"), people.Client("anna")
	r := start(t, fmt.Sprintf(`
entryPoints: { web: { address: ":%[8]d", http3: {} } }
http:
  routers:
    open:   { rule: "Host(%[1]sa.example%[1]s)", tls: {}, service: app }
    closed: { rule: "Host(%[1]s127.0.0.1%[1]s)", tls: { options: mutual }, service: app }
  services: { app: { loadBalancer: { servers: [ { url: %[2]q } ] } } }
tls:
  certificates: [ { certFile: %[3]s, keyFile: %[4]s }, { certFile: %[5]s, keyFile: %[6]s } ]
  options: { mutual: { clientAuth: { caFiles: [ %[7]s ], clientAuthType: RequireAndVerifyClientCert } } }
`, "`", app.URL, other.CertFile, other.KeyFile, own.CertFile, own.KeyFile, people.File, weirtest.FreePort(t)))
	addr := "127.0.0.1" + r.addr("web")
	known, _ := newHTTP3ClientWith(t, addr, &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{anna.TLS}})
	if res, _ := answerTo(t, known, "GET", "https://"+addr+"/", nil); res.StatusCode != 200 {
		t.Errorf("with a certificate: %s", res.Status)
	}
	if res, err := newHTTP3Client(t, ca, addr).Get("https://" + addr + "/"); err == nil {
		t.Errorf("without a certificate: %s", res.Status)
	}
}

// TestHTTP3IsCounted: connections over HTTP/3 are in the counters, the limits and the list of connections of their entrypoint.
func TestHTTP3IsCounted(t *testing.T) {
	site := newHTTP3Site(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	r := start(t, strings.Replace(site.text, "http3:", "maxConnections: 2\n    http3:", 1))
	addr, trust := r.addr("web"), &tls.Config{RootCAs: site.ca.Pool(), NextProtos: []string{"h3"}, ServerName: "a.example"}

	// An HTTP client would connect again.
	stranger, err := quic.DialAddr(t.Context(), addr, &tls.Config{RootCAs: site.ca.Pool(), NextProtos: []string{"h3"}, ServerName: "b.example"}, nil)
	if err == nil { // the server has yet to look for a certificate
		<-stranger.Context().Done()
		err = context.Cause(stranger.Context())
	}
	if !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("without a certificate: %v", err)
	}
	r.eventually(func() bool {
		e := r.entrypoint("web")
		return e.HTTP3.FailedHandshakes == 1 && e.Active == 0 // the limit has room for two again
	}, "the failed handshake is counted")
	weirtest.Eventually(t, time.Minute, func() bool {
		text, _ := os.ReadFile(site.log)
		return strings.Contains(string(text), `"tls-handshake"`)
	}, "the failed handshake is logged")

	c, conn := newHTTP3ClientWith(t, addr, &tls.Config{RootCAs: site.ca.Pool()})
	answerTo(t, c, "GET", "https://a.example/", nil)
	r.eventually(func() bool { return r.entrypoint("web").Active == 1 }, "one connection is active")
	e := r.entrypoint("web")
	if h := e.HTTP3; h.Connections != 1 || h.Active != 1 || h.Streams != 1 || h.BytesIn < 1200 || h.BytesOut < 1200 || h.PacketsSent == 0 {
		t.Errorf("counted %+v", h)
	}

	list, _, err := r.account.Connections(admin.ConnectionFilter{Entrypoint: "web", Kind: "connection"}, false, 10)
	if err != nil || len(list) != 1 || list[0].State != "http3" || list[0].ServerName != "a.example" || list[0].BytesIn < 1200 {
		t.Fatalf("connections %+v, %v", list, err)
	}
	if n, err := r.account.CloseConnections(admin.CloseConnections{ConnectionFilter: admin.ConnectionFilter{IDs: []string{list[0].ID}}}); n != 1 || err != nil {
		t.Errorf("%d connections are closed, %v", n, err)
	}
	waitClosed(t, conn())

	// A client that speaks no HTTP/3.
	odd, err := quic.DialAddr(t.Context(), addr, trust, nil)
	if err != nil {
		t.Fatal(err)
	}
	control, err := odd.OpenUniStream()
	if err != nil {
		t.Fatal(err)
	}
	_, _ = control.Write([]byte{0, 7, 1, 0}) // a control stream that begins with GOAWAY
	<-odd.Context().Done()
	r.eventually(func() bool { return r.entrypoint("web").HTTP3.GoAways["h3-missing-settings"] == 1 }, "the error is counted")
	r.eventually(func() bool { return r.entrypoint("web").Active == 0 }, "no connection is left")

	// The limit is tested last. If there were room again, a late packet of the refused client would begin a handshake.
	answerTo(t, newHTTP3Client(t, site.ca, addr), "GET", "https://a.example/", nil)
	tcp, err := tls.Dial("tcp", addr, trust)
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	if third, err := quic.DialAddr(t.Context(), addr, trust, nil); err == nil {
		t.Errorf("a third connection was accepted by %v", third.RemoteAddr())
	}
	// A refused client is counted by its packets.
	if e := r.entrypoint("web"); e.Rejected["tls-handshake"] != 1 || e.Rejected["limit"] == 0 || e.HTTP3.Connections != 3 {
		t.Errorf("rejected %v, counted %+v", e.Rejected, e.HTTP3)
	}
}

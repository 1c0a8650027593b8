package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// answering returns a configuration with a service for each kind of failing server. gone is an address that refuses
// connections.
func answering(t *testing.T, log, app, gone string) string {
	t.Helper()
	return fmt.Sprintf(`
accessLog: { path: %[1]s }
entryPoints:
  web:   { address: "127.0.0.1:0", http: { maxRequestBodyBytes: 1000, maxHeaderBytes: 2048 } }
  hasty: { address: "127.0.0.1:0", transport: { respondingTimeouts: { readTimeout: 2s } } }
http:
  routers:
    app:    { rule: "Path(%[2]s/said%[2]s) || Path(%[2]s/body%[2]s)", service: app }
    none:   { rule: "Path(%[2]s/none%[2]s)", service: none }
    gone:   { rule: "Path(%[2]s/gone%[2]s)", service: gone }
    silent: { rule: "Path(%[2]s/silent%[2]s)", service: silent }
    liar:   { rule: "Path(%[2]s/liar%[2]s)", service: liar }
    closes: { rule: "Path(%[2]s/closes%[2]s)", service: closes }
  services:
    app:    { loadBalancer: { servers: [ %[3]s ] } }
    none:   { loadBalancer: { servers: [ { url: "http://127.0.0.1:1", weight: 0 } ] } }
    gone:   { loadBalancer: { servers: [ %[4]s ] } }
    silent: { loadBalancer: { servers: [ %[5]s ], serversTransport: { forwardingTimeouts: { responseHeaderTimeout: 300ms } } } }
    liar:   { loadBalancer: { servers: [ %[6]s ] } }
    closes: { loadBalancer: { servers: [ %[7]s ] } }
`, log, "`", urls(app), urls(gone), urls(weirtest.Serve(t, weirtest.Silent).Addr),
		urls(weirtest.Serve(t, weirtest.Answer("HTTP/1.1 200 OK\r\nContent-Length: 3\r\nContent-Length: 4\r\n\r\nlies")).Addr),
		urls(weirtest.Serve(t, weirtest.Answer("")).Addr))
}

// TestOwnAnswers checks each response that weir generates itself: status, body, whether the connection stays open, access
// log and metrics.
func TestOwnAnswers(t *testing.T) {
	t.Parallel()
	app, gone := goApp(t), weirtest.Refused(t)
	log := filepath.Join(t.TempDir(), "access.log")
	w := weirtest.Weir(t, answering(t, log, app, gone))
	addr, hasty := addressOf(t, w, "web"), addressOf(t, w, "hasty")
	var cases weirtest.Subtests
	defer cases.Wait()
	for _, tt := range []struct {
		target, send   string // send replaces a GET of the target, if set
		status         int
		reason, detail string
		closes         bool
	}{
		{"/said", "", 200, "done", "", false},
		{"/nowhere", "", 404, "no-route", "", false},
		{"/none", "", 503, "no-backend", "", false},
		{"/gone", "", 502, "refused", "", false},
		{"/silent", "", 504, "response-timeout", "", false},
		{"/liar", "", 502, "bad-response", "many-lengths", false},
		{"/closes", "", 502, "backend-abort", "", false},
		{"/body?length", "POST /body?length HTTP/1.1\r\nHost: a\r\nContent-Length: 1001\r\n\r\n", 413, "body-too-large", "", true},
		{"/body?chunks", "POST /body?chunks HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n3e9\r\n" + strings.Repeat("x", 1001), 413, "body-too-large", "", true},
		{"/said?long", "GET /said?long HTTP/1.1\r\nHost: a\r\nX: " + strings.Repeat("x", 2048) + "\r\n\r\n", 431, "bad-request", "", true},
		{"/said?twice", "GET /said?twice HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", 400, "bad-request", "many-hosts", true},
		{"/said%00", "GET /said%00 HTTP/1.1\r\nHost: a\r\n\r\n", 400, "bad-request", "bad-path", true},
		{"/silent?late", "POST /silent?late HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nlat", 408, "request-timeout", "", true},
	} {
		cases.Run(t, strings.TrimPrefix(tt.target, "/"), func(t *testing.T) {
			entrypoint, at := "web", addr
			if tt.status == http.StatusRequestTimeout {
				entrypoint, at = "hasty", hasty
			}
			conn := dial(t, at)
			if tt.send == "" {
				tt.send = "GET " + tt.target + " HTTP/1.1\r\nHost: a\r\n\r\n"
			}
			send(t, conn, tt.send)
			if !tt.closes {
				send(t, conn, "GET /said?next HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
			}
			text, err := io.ReadAll(conn)
			if err != nil {
				t.Fatalf("%q, %v", text, err)
			}
			head := fmt.Sprintf("HTTP/1.1 %d %s\r\n", tt.status, http.StatusText(tt.status))
			first, next, more := strings.Cut(string(text), "HTTP/1.1 200 OK\r\n")
			if tt.status == 200 {
				first, next, more = strings.Cut(string(text[1:]), "HTTP/1.1 200 OK\r\n")
				first = string(text[:1]) + first
			}
			body := "\r\n\r\n" + http.StatusText(tt.status) + "\n"
			if !strings.HasPrefix(first, head) || (tt.status != 200 && !strings.HasSuffix(first, body)) {
				t.Errorf("answer %q, want %q ... %q", first, head, body)
			}
			if closes := strings.Contains(first, "Connection: close\r\n"); closes != tt.closes || more == tt.closes || (more && !strings.Contains(next, "/said?next")) {
				t.Errorf("the connection closes: %v, want %v; then %q", closes, tt.closes, next)
			}
			r := awaitRequest(t, log, tt.target)
			if r.DownstreamStatus != tt.status || r.Reason != tt.reason || (tt.detail != "" && r.Detail != tt.detail) || r.Entrypoint != entrypoint || r.Protocol != "http" {
				t.Errorf("the log says %+v, want %d %s %s", r, tt.status, tt.reason, tt.detail)
			}
		})
	}
	if text := rawHTTP(t, hasty, "GET / HTTP"); !strings.HasPrefix(text, "HTTP/1.1 408 ") {
		t.Errorf("an incomplete head is answered %q", text)
	}
	if text := rawHTTP(t, addr, "nonsense\r\n\r\n"); !strings.HasPrefix(text, "HTTP/1.1 400 ") {
		t.Errorf("nonsense is answered %q", text)
	}
	cases.Wait()
	checkAnswerMetrics(t, w, gone)
}

// checkAnswerMetrics checks that every request is counted once at each level it reached. gone is the address that refuses
// connections.
func checkAnswerMetrics(t *testing.T, w *weirtest.WeirProcess, gone string) {
	t.Helper()
	want := map[string]float64{
		`weir_backend_http_response_bytes_total{backend="` + gone + `",protocol="http",service="gone"}`: 0,     // no response
		`weir_entrypoint_http_requests_total{code="2xx",entrypoint="web"}`:                              1 + 7, // and the following requests
		`weir_entrypoint_http_requests_total{code="4xx",entrypoint="web"}`:                              6 + 1,
		`weir_entrypoint_http_requests_total{code="4xx",entrypoint="hasty"}`:                            1 + 1,
		`weir_entrypoint_http_requests_total{code="5xx",entrypoint="web"}`:                              5,
		`weir_router_http_requests_total{code="5xx",protocol="http",router="gone"}`:                     1,
		`weir_router_http_requests_total{code="4xx",protocol="http",router="app"}`:                      1, // the other one is rejected before routing
		`weir_router_http_requests_total{code="4xx",protocol="http",router="silent"}`:                   1,
		`weir_service_http_requests_total{code="5xx",protocol="http",service="none"}`:                   1,
		`weir_service_http_requests_total{code="5xx",protocol="http",service="liar"}`:                   1,
		`weir_entrypoint_http_request_duration_seconds_count{entrypoint="web"}`:                         20,
	}
	var m map[string]float64
	weirtest.Await(t, soon, func() string { // a response may arrive before it is counted
		m = metrics(t, w)
		for series, want := range want {
			if got, there := m[series]; !there || got != want {
				return fmt.Sprintf("%s is %v (there: %v), want %v", series, got, there, want)
			}
		}
		return ""
	})
	for series := range m {
		if strings.Contains(series, "nowhere") || strings.Contains(series, "nonsense") {
			t.Errorf("a label comes from a client: %s", series)
		}
	}
}

// TestRequestsInTheLog checks access log and metrics of successful requests.
func TestRequestsInTheLog(t *testing.T) {
	t.Parallel()
	app := goApp(t)
	log := filepath.Join(t.TempDir(), "access.log")
	w := weirtest.Weir(t, "accessLog: { path: "+log+" }\n"+site("", "", app))
	addr := addressOf(t, w, "web")
	c := browser(t)
	for i, target := range []string{"/body?1", "/body?2"} {
		if _, got := do(t, c, request(t, "POST", addr, "shop.test", target, strings.NewReader("12345"))); got != "12345" {
			t.Fatalf("%q", got)
		}
		r := awaitRequest(t, log, target)
		want := requestRecord{
			Protocol: "http", ClientAddr: r.ClientAddr, Entrypoint: "web", RouterName: "all", ServiceName: "app", ServiceAddr: app,
			RequestMethod: "POST", RequestPath: target, RequestHost: "shop.test", RequestProtocol: "HTTP/1.1", RequestScheme: "http",
			RequestCount: i + 1, RequestContentSize: 5, DownstreamContentSize: r.DownstreamContentSize, // with chunk framing
			OriginStatus: 200, DownstreamStatus: 200, Duration: r.Duration, FirstByteDuration: r.FirstByteDuration,
			EndedBy: r.EndedBy, Reason: "done", TerminationState: "--",
		}
		if r != want || !strings.HasPrefix(r.ClientAddr, "127.0.0.1:") || r.DownstreamContentSize < 5 || r.Duration <= 0 || r.Duration > soon || r.FirstByteDuration <= 0 || r.FirstByteDuration > r.Duration {
			t.Errorf("the log says\n%+v, want\n%+v", r, want)
		}
	}
	m := metrics(t, w)
	for _, level := range []string{`entrypoint%s{entrypoint="web"}`, `router%s{protocol="http",router="all"}`, `service%s{protocol="http",service="app"}`,
		`backend%s{backend="` + app + `",protocol="http",service="app"}`} {
		if n := m["weir_"+fmt.Sprintf(level, "_http_request_duration_seconds_count")]; n != 2 {
			t.Errorf("%s: %v requests, want 2", level, n)
		}
		if n := m["weir_"+fmt.Sprintf(level, "_http_request_bytes_total")]; n != 10 {
			t.Errorf("%s: %v bytes of requests, want 10", level, n)
		}
	}
}

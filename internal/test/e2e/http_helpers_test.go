package e2e_test

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// site returns a configuration with an entrypoint, web, and an HTTP service, app. front has further keys of the entrypoint,
// balancer of the load balancer.
func site(front, balancer string, servers ...string) string {
	return fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" %s } }
http:
  routers:  { all: { rule: "PathPrefix(%s/%[2]s)", service: app } }
  services: { app: { loadBalancer: { servers: [ %s ] %s } } }
`, front, "`", urls(servers...), weirtest.LongTimeouts(balancer)+balancer)
}

// urls returns the servers in the syntax of a load balancer.
func urls(servers ...string) string {
	var list []string
	for _, s := range servers {
		list = append(list, fmt.Sprintf(`{ url: "http://%s" }`, s))
	}
	return strings.Join(list, ", ")
}

// serveHTTP starts a server of Go's net/http and returns its address.
func serveHTTP(t *testing.T, h http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})
	return s.Listener.Addr().String()
}

// browser returns a client that keeps connections open and does not follow redirects.
func browser(t *testing.T) *http.Client {
	t.Helper()
	transport := &http.Transport{MaxIdleConnsPerHost: 100, DisableCompression: true}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{
		Transport: transport, Timeout: 2 * soon,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// fetch returns status and body of a URL.
func fetch(t *testing.T, c *http.Client, url string) (status int, body string) {
	t.Helper()
	resp, err := c.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatalf("GET %s: %v", url, err)
	}
	return resp.StatusCode, string(text)
}

// rawHTTP sends text on a new connection and returns everything received until it is closed.
func rawHTTP(t *testing.T, addr, text string) string {
	t.Helper()
	got, err := exchange(addr, text)
	if err != nil {
		t.Fatalf("%.60q: %q, %v", text, got, err)
	}
	return got
}

// responses parses the responses to requests with the given methods on one connection.
func responses(t *testing.T, r io.Reader, methods ...string) (statuses []int, bodies []string) {
	t.Helper()
	in := bufio.NewReader(r)
	for _, method := range methods {
		resp, err := http.ReadResponse(in, &http.Request{Method: method})
		if err != nil {
			t.Fatalf("response to %s: %v", method, err)
		}
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatalf("body of the response to %s: %v", method, err)
		}
		statuses, bodies = append(statuses, resp.StatusCode), append(bodies, string(body))
	}
	return statuses, bodies
}

// requestRecord has the fields of the access log that tests check.
type requestRecord struct {
	Protocol, ClientAddr                      string
	Entrypoint                                string `json:"entryPointName"`
	RouterName, ServiceName, ServiceAddr      string
	RequestMethod, RequestPath, RequestHost   string
	RequestProtocol, RequestScheme            string
	RequestCount, RetryAttempts               int
	RequestContentSize, DownstreamContentSize int64
	OriginStatus, DownstreamStatus            int
	GRPCStatus                                *int
	TLSVersion, SNI                           string
	Duration, FirstByteDuration               time.Duration
	EndedBy, Reason, Detail, TerminationState string
}

// awaitRequest waits until the access log has a request for a target and returns the last one.
func awaitRequest(t *testing.T, path, target string) requestRecord {
	t.Helper()
	var found requestRecord
	weirtest.Eventually(t, soon, func() bool {
		for _, r := range slices.Backward(readRequests(t, path)) {
			if r.RequestPath == target {
				found = r
				return true
			}
		}
		return false
	}, "a record of "+target)
	return found
}

// readRequests returns the complete records of an access log.
func readRequests(t *testing.T, path string) []requestRecord {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var all []requestRecord
	for line := range bytes.Lines(text) {
		if !bytes.HasSuffix(line, []byte("\n")) {
			break // incomplete
		}
		var r requestRecord
		if err := json.Unmarshal(line, &r); err != nil {
			t.Fatalf("%s: %v in %s", path, err, line)
		}
		all = append(all, r)
	}
	return all
}

// answered returns how many responses of a class, such as "5xx", a service has given.
func answered(t *testing.T, w *weirtest.WeirProcess, service, class string) float64 {
	t.Helper()
	series := fmt.Sprintf(`weir_service_http_requests_total{code=%q,protocol="http",service=%q}`, class, service)
	n, there := metrics(t, w)[series]
	if !there {
		t.Fatalf("no series %s", series)
	}
	return n
}

// resetByClose closes a connection so that the other side gets a reset.
func resetByClose(t *testing.T, conn net.Conn) {
	t.Helper()
	if err := conn.(*net.TCPConn).SetLinger(0); err != nil {
		t.Fatal(err)
	}
	conn.Close()
}

// writeTemp writes a temporary file and returns its path.
func writeTemp(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

// trusting returns a client configuration that trusts an authority and sends a server name.
func trusting(ca *weirtest.Authority, name string) *tls.Config {
	return &tls.Config{RootCAs: ca.Pool(), ServerName: name}
}

// quiet returns a logger that discards the errors that a test causes on purpose.
func quiet() *log.Logger { return log.New(io.Discard, "", 0) }

// within waits for an event from another goroutine.
func within[T any](t *testing.T, events <-chan T, what string) (event T) {
	t.Helper()
	select {
	case event = <-events:
	case <-time.After(soon):
		t.Fatalf("after %v still not: %s", soon, what)
	}
	return event
}

package e2e_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"

	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// receiver is a trace collector that stores spans received over HTTP and gRPC.
type receiver struct {
	collector.UnimplementedTraceServiceServer
	addr  string
	mu    sync.Mutex
	spans []*otlp.Span
	of    string // service name of the latest spans
	conns int    // connections accepted
}

func (r *receiver) Export(_ context.Context, req *collector.ExportTraceServiceRequest) (*collector.ExportTraceServiceResponse, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rs := range req.ResourceSpans {
		for _, a := range rs.Resource.Attributes {
			if a.Key == "service.name" {
				r.of = a.Value.GetStringValue()
			}
		}
		for _, ss := range rs.ScopeSpans {
			r.spans = append(r.spans, ss.Spans...)
		}
	}
	return new(collector.ExportTraceServiceResponse), nil
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(req.Body)
	var got collector.ExportTraceServiceRequest
	if err != nil || proto.Unmarshal(body, &got) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	out, _ := r.Export(req.Context(), &got)
	text, _ := proto.Marshal(out)
	_, _ = w.Write(text)
}

// receive starts a collector at an address, or at a free one if addr is empty.
func receive(t *testing.T, kind, addr string) *receiver {
	t.Helper()
	if addr == "" {
		addr = "127.0.0.1:0"
	}
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	r := &receiver{addr: ln.Addr().String()}
	if kind == "grpc" {
		s := grpc.NewServer()
		collector.RegisterTraceServiceServer(s, r)
		go func() { _ = s.Serve(ln) }()
		t.Cleanup(s.Stop)
		return r
	}
	s := httptest.NewUnstartedServer(r)
	s.Listener.Close()
	s.Listener = ln
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.conns++
		}
	}
	s.Start()
	t.Cleanup(func() { s.CloseClientConnections(); s.Close() })
	return r
}

// section returns the tracing section for a collector.
func section(kind, addr, more string) string {
	at := fmt.Sprintf(`http: { endpoint: "http://%s/v1/traces" }`, addr)
	if kind == "grpc" {
		at = fmt.Sprintf("grpc: { endpoint: %q, insecure: true }", addr)
	}
	return "tracing: { otlp: { " + at + " }" + more + " }\n"
}

// await waits for n spans and returns all spans.
func (r *receiver) await(t *testing.T, n int) []*otlp.Span {
	t.Helper()
	var all []*otlp.Span
	weirtest.Eventually(t, soon, func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		all = r.spans
		return len(all) >= n
	}, fmt.Sprintf("%d spans arrive", n))
	return all
}

// TestTracingIsReloaded keeps, replaces and removes the collector by reloads.
func TestTracingIsReloaded(t *testing.T) {
	t.Parallel()
	server := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.Header.Get("traceparent")) })
	first, second := receive(t, "http", ""), receive(t, "grpc", "")
	rest := site("", "", server)
	w := weirtest.Weir(t, section("http", first.addr, "")+rest)
	url := "http://" + addressOf(t, w, "web") + "/"
	client := browser(t)
	fetch(t, client, url)
	first.await(t, 2)
	w.Reload(section("http", first.addr, ", safeQueryParams: [a]") + rest)
	fetch(t, client, url)
	first.await(t, 4)
	first.mu.Lock()
	if first.conns != 1 {
		t.Errorf("a reload that leaves the collector alone makes %d connections to it", first.conns)
	}
	first.mu.Unlock()
	w.Reload(section("grpc", second.addr, "") + rest)
	fetch(t, client, url)
	second.await(t, 2)
	w.Reload(rest)
	if _, parent := fetch(t, client, url); parent != "" {
		t.Errorf("without tracing the server gets %q", parent)
	}
	w.Stop()
	if a, b := len(first.await(t, 4)), len(second.await(t, 2)); a != 4 || b != 2 {
		t.Errorf("%d and %d spans", a, b)
	}
}

// TestTracingIsFlushedAtStop checks that the spans of the last request are exported before weir exits.
func TestTracingIsFlushedAtStop(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"http", "grpc"} {
		r := receive(t, kind, "")
		w := weirtest.Weir(t, section(kind, r.addr, "")+site("", "", serveHTTP(t, func(http.ResponseWriter, *http.Request) {})))
		fetch(t, browser(t), "http://"+addressOf(t, w, "web")+"/")
		w.Signal(syscall.SIGTERM)
		if code := w.ExitCode(soon); code != 0 {
			t.Errorf("%s: exit code %d", kind, code)
		}
		if n := len(r.await(t, 2)); n != 2 {
			t.Errorf("%s: %d spans", kind, n)
		}
	}
}

// TestTracingWithoutCollector starts the collector late. Requests are not affected.
func TestTracingWithoutCollector(t *testing.T) {
	t.Parallel()
	var cases weirtest.Subtests
	defer cases.Wait()
	for _, kind := range []string{"http", "grpc"} {
		cases.Run(t, kind, func(t *testing.T) {
			addr := weirtest.FreeAddr(t)
			w := weirtest.Weir(t, section(kind, addr, "")+site("", "", serveHTTP(t, func(http.ResponseWriter, *http.Request) {})))
			url, client := "http://"+addressOf(t, w, "web")+"/", browser(t)
			for range 3 {
				if status, _ := fetch(t, client, url); status != 200 {
					t.Errorf("status %d", status)
				}
			}
			awaitMetric(t, w, "weir_spans_failed_total", 6)
			weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), "trace export failed") }, "the log says so, too")
			if n := strings.Count(w.Log(), "trace export failed"); n != 1 {
				t.Errorf("%s: %d warnings about lost spans:\n%s", kind, n, w.Log())
			}
			r := receive(t, kind, addr)
			fetch(t, client, url)
			r.await(t, 2)
			awaitMetric(t, w, "weir_spans_exported_total", 2)
		})
	}
}

// TestTracingWithHangingCollector uses a collector that accepts requests and never answers. It must delay neither requests
// nor the exit.
func TestTracingWithHangingCollector(t *testing.T) {
	t.Parallel()
	hang := weirtest.Serve(t, func(c net.Conn) { defer c.Close(); _, _ = io.Copy(io.Discard, c) })
	var cases weirtest.Subtests
	defer cases.Wait()
	for _, kind := range []string{"http", "grpc"} {
		cases.Run(t, kind, func(t *testing.T) {
			w := weirtest.Weir(t, section(kind, hang.Addr, "")+site("", "", serveHTTP(t, func(http.ResponseWriter, *http.Request) {})))
			url, client := "http://"+addressOf(t, w, "web")+"/", browser(t)
			for range 100 {
				if status, _ := fetch(t, client, url); status != 200 {
					t.Fatalf("status %d", status)
				}
			}
			w.Signal(syscall.SIGTERM)
			if code := w.ExitCode(soon); code != 0 {
				t.Errorf("%s: exit code %d", kind, code)
			}
		})
	}
}

//go:build system

package e2e_test

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// traceOf returns the trace and span ID in the last log record of a target.
func traceOf(t *testing.T, log, target string) (trace, span string) {
	t.Helper()
	awaitRequest(t, log, target)
	text, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(text) {
		var r struct {
			RequestPath string
			Trace       string `json:"trace_id"`
			Span        string `json:"span_id"`
		}
		if json.Unmarshal(line, &r) == nil && r.RequestPath == target {
			trace, span = r.Trace, r.Span
		}
	}
	return trace, span
}

// TestTracing checks that the spans of client, weir, attempt and server form one trace, for HTTP/1.1 and HTTP/2 and both
// collector protocols, and that the access log has its ID.
func TestTracing(t *testing.T) {
	t.Parallel()
	const client, trace = "b7ad6b7169203331", "0af7651916cd43dd8448eb211c80319c"
	for _, kind := range []string{"http", "grpc"} {
		r := receive(t, kind, "")
		var mu sync.Mutex
		parents := map[string]string{}
		server := serveHTTP(t, func(_ http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			parents[r.URL.Path] = r.Header.Get("traceparent")
		})
		ca := weirtest.CA(t)
		log := filepath.Join(t.TempDir(), "access.log")
		w := weirtest.Weir(t, "accessLog: { path: "+log+" }\n"+section(kind, r.addr, ", serviceName: edge, sampleRate: 0")+secureSite(ca.Server("shop.test"), "", server))
		addr := addressOf(t, w, "secure")
		for i, protocol := range []string{"--http1.1", "--http2"} {
			path := "/" + kind + protocol
			got, err := curl(t, addr, path, "--cacert", ca.File, protocol, "-H", "traceparent: 00-"+trace+"-"+client+"-01", "-w", "%{http_code}")
			if err != nil || got != "200" {
				t.Fatalf("%s: %q, %v", path, got, err)
			}
			spans := r.await(t, 2*i+2)[2*i:]
			if len(spans) != 2 {
				t.Fatalf("%d spans of %s", len(spans), path)
			}
			attempt, own := spans[0], spans[1]
			logged, span := traceOf(t, log, path)
			mu.Lock()
			parent := parents[path]
			mu.Unlock()
			if hex.EncodeToString(own.ParentSpanId) != client || !bytes.Equal(attempt.ParentSpanId, own.SpanId) ||
				parent != "00-"+trace+"-"+hex.EncodeToString(attempt.SpanId)+"-01" || logged != trace || span != hex.EncodeToString(own.SpanId) {
				t.Errorf("%s: client %s, weir %x below %x, attempt %x below %x, server %s; logged %s %s", path, client,
					own.SpanId, own.ParentSpanId, attempt.SpanId, attempt.ParentSpanId, parent, logged, span)
			}
		}
		// A request that is not sampled still propagates its trace context.
		if got, err := curl(t, addr, "/not", "--cacert", ca.File, "-w", "%{http_code}"); err != nil || got != "200" {
			t.Fatalf("%q, %v", got, err)
		}
		logged, span := traceOf(t, log, "/not")
		mu.Lock()
		if want := "00-" + logged + "-" + span + "-02"; parents["/not"] != want {
			t.Errorf("the server gets %s, the log says %s", parents["/not"], want)
		}
		mu.Unlock()
		w.Stop()
		if all := r.await(t, 4); len(all) != 4 || r.of != "edge" {
			t.Errorf("%d spans of %q", len(all), r.of)
		}
	}
}

package exchange

import (
	"bufio"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	otlp "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/trace"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

const ()

func parentSeen(trace, span, flags, state string) TraceContext {
	return TraceContext{Trace: trace, Span: span, Flags: flags, State: state}
}

// TestTraceContext: what a client says of a trace is passed on where all of it is good, with weir as the parent; else a trace begins.
func TestTraceContext(t *testing.T) {
	got := make(chan http.Header, 1)
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Backend(t, func(_ http.ResponseWriter, r *http.Request) { got <- r.Header })}})
	const good = "00-" + ClientTrace + "-" + ClientSpan
	tests := []struct {
		name   string
		rate   float64 // negative = requests are not traced
		fields []string
		want   TraceContext // trace "new", span "new": one that was not there before
	}{
		{"off", -1, []string{"traceparent: " + good + "-01", "tracestate: a=1"}, parentSeen(ClientTrace, ClientSpan, "01", "a=1")},
		{"off, and none", -1, nil, TraceContext{}},
		{"sampled", 0, []string{"traceparent: " + good + "-01", "tracestate: a=1"}, parentSeen(ClientTrace, "new", "01", "a=1")},
		{"not sampled", 1, []string{"Traceparent: " + good + "-00", "Tracestate: a=1"}, parentSeen(ClientTrace, "new", "00", "a=1")},
		{"random", 1, []string{"traceparent: " + good + "-03"}, parentSeen(ClientTrace, "new", "03", "")},
		{"a later version", 0, []string{"traceparent: 42-" + ClientTrace + "-" + ClientSpan + "-01-more"}, parentSeen(ClientTrace, "new", "01", "")},
		{"none, and all are taken", 1, nil, parentSeen("new", "new", "03", "")},
		{"none, and none is taken", 0, nil, parentSeen("new", "new", "02", "")},
		{"state without a parent", 1, []string{"tracestate: a=1"}, parentSeen("new", "new", "03", "")},
		{"malformed", 1, []string{"traceparent: 00-" + ClientTrace, "tracestate: a=1"}, parentSeen("new", "new", "03", "")},
		{"malformed, and none is taken", 0, []string{"traceparent: ff" + good[2:] + "-01", "tracestate: a=1"}, parentSeen("new", "new", "02", "")},
		{"two parents", 0, []string{"traceparent: " + good + "-01", "traceparent: " + good + "-01"}, parentSeen("new", "new", "02", "")},
		{"two states", 0, []string{"traceparent: " + good + "-01", "tracestate: a=1, b=2", "tracestate: c=3"}, parentSeen(ClientTrace, "new", "01", "a=1,b=2,c=3")},
		{"a bad state", 0, []string{"traceparent: " + good + "-01", "tracestate: a=1,A=2"}, parentSeen(ClientTrace, "new", "01", "")},
		{"a bad state in the second field", 0, []string{"traceparent: " + good + "-01", "tracestate: a=1", "tracestate: a=1"}, parentSeen(ClientTrace, "new", "01", "")},
		{"an empty state", 0, []string{"traceparent: " + good + "-01", "tracestate: ,"}, parentSeen(ClientTrace, "new", "01", "")},
		{"a long state", 0, []string{"traceparent: " + good + "-01", "tracestate: a=1,b=" + strings.Repeat("b", 200) + ",c=" + strings.Repeat("c", 200) + ",d=" + strings.Repeat("d", 200)},
			parentSeen(ClientTrace, "new", "01", "a=1,b="+strings.Repeat("b", 200)+",c="+strings.Repeat("c", 200))},
	}
	for i, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b.Server.SetTracing(nil)
			if tt.rate >= 0 {
				b.Server.SetTracing(NewTracing(TracingOptions{Rate: tt.rate}))
			}
			b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n" + strings.Join(append(tt.fields, ""), "\r\n") + "\r\n")
			s := TraceContextIn(t, <-got)
			var line struct {
				Trace string `json:"trace_id"`
				Span  string `json:"span_id"`
			}
			if err := json.Unmarshal([]byte(b.Records(i + 1)[i]), &line); err != nil {
				t.Fatal(err)
			}
			if line.Trace != s.Trace || (tt.rate < 0 && line.Span != "") || (tt.rate >= 0 && (len(line.Span) != 16 || line.Span == ClientSpan)) {
				t.Errorf("the log names trace %q and span %q, the server sees %v", line.Trace, line.Span, s)
			}
			recorded := tt.rate >= 0 && (tt.want.Flags == "01" || tt.want.Flags == "03")
			if tt.want.Span == "new" && (line.Span == s.Span) == recorded {
				t.Errorf("the log names the span %q, the server sees %v, recorded %v", line.Span, s, recorded)
			}
			if tt.want.Trace == "new" && s.Trace != ClientTrace {
				s.Trace = "new"
			}
			if tt.want.Span == "new" && s.Span != ClientSpan {
				s.Span = "new"
			}
			if s != tt.want {
				t.Errorf("the server sees %+v, want %+v", s, tt.want)
			}
			if recorded {
				b.Spans(2)
			}
		})
	}
	b.Spans(0)
}

// TestSpansTowardsHTTP2: a server that is spoken to by HTTP/2 sees the same, on a connection that many requests share.
func TestSpansTowardsHTTP2(t *testing.T) {
	got := make(chan http.Header, 2)
	server, _ := server2(t, 100, func(_ http.ResponseWriter, r *http.Request) { got <- r.Header })
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{server}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2}})
	b.Server.SetTracing(NewTracing(TracingOptions{Rate: 1}))
	for range 2 {
		b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\ntraceparent: 00-" + ClientTrace + "-" + ClientSpan + "-01\r\ntracestate: a=1\r\n\r\n")
		spans := b.Spans(2)
		s, c, at := spans["GET main"][0], spans["GET svc"][0], TraceContextIn(t, <-got)
		if s.Parent != ClientSpan || c.Parent != s.Id || at != (parentSeen(ClientTrace, c.Id, "01", "a=1")) || c.Attributes["network.protocol.version"] != "2" {
			t.Errorf("%s under %s, %s under %s, %v; %v", s.Id, s.Parent, c.Id, c.Parent, at, c.Attributes)
		}
	}
}

// TestSpansOfFailures: what ends without a backend's answer, or in the middle of one, says so.
func TestSpansOfFailures(t *testing.T) {
	short := Serve(t, func(c net.Conn) {
		defer c.Close()
		if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n123")
		}
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{short}, Rule: "Path(`/`)"})
	b.Server.SetTracing(NewTracing(TracingOptions{Rate: 1}))
	for _, tt := range []struct {
		request, name string
		attributes    map[string]string
		failed        bool
		spans         int
	}{
		{"GET /other HTTP/1.1", "GET", map[string]string{"http.response.status_code": "404", "weir.reason": "no-route"}, false, 1},
		{"PROPFIND /other HTTP/1.1", "HTTP", map[string]string{"http.request.method": "_OTHER", "http.request.method_original": "PROPFIND"}, false, 1},
		{"GET / HTTP/1.1", "GET main", map[string]string{"http.response.status_code": "200", "error.type": "backend-abort"}, true, 2},
	} {
		b.Exchange(tt.request + "\r\nHost: a\r\nConnection: close\r\n\r\n")
		spans := b.Spans(tt.spans)[tt.name]
		if len(spans) != 1 {
			t.Fatalf("%s: no span %q", tt.request, tt.name)
		}
		for key, want := range tt.attributes {
			if got := spans[0].Attributes[key]; got != want {
				t.Errorf("%s: %s is %q, want %q", tt.request, key, got, want)
			}
		}
		if got := spans[0].Status.GetCode() == otlp.Status_STATUS_CODE_ERROR; got != tt.failed {
			t.Errorf("%s: failed %v, want %v", tt.request, got, tt.failed)
		}
	}
}

func TestFaulty(t *testing.T) {
	for _, tt := range []struct {
		status int
		by     accesslog.Side
		reason accesslog.Reason
		want   bool
	}{
		{200, accesslog.Weir, accesslog.Done, false},
		{404, accesslog.Weir, accesslog.NoRoute, false},
		{500, accesslog.Weir, accesslog.Done, true},
		{499, accesslog.Client, accesslog.ClientAbort, false},
		{200, accesslog.Client, accesslog.ClientAbort, false},
		{200, accesslog.Backend, accesslog.BackendAbort, true},
		{200, accesslog.Backend, accesslog.IdleTimeout, true},
		{101, accesslog.Weir, accesslog.IdleTimeout, false},
		{101, accesslog.Weir, accesslog.Shutdown, true},
		{0, accesslog.Weir, accesslog.Internal, true},
	} {
		w := &worker{spans: NewServer(Options{}).options.Spans.NewBuffer()}
		if got := addError(w.spans, tt.status, 500, tt.by, tt.reason); got != tt.want {
			t.Errorf("%d by %v, %v: %v", tt.status, tt.by, tt.reason, got)
		}
	}
}

func TestAskedPath(t *testing.T) {
	for target, want := range map[string][2]string{
		"/a/b?c=d?e": {"/a/b", "c=d?e"}, "/": {"/", ""}, "*": {"*", ""}, "http://a.test/b?c": {"/b", "c"}, "http://a.test": {"/", ""}, "http://a.test?c": {"/", "c"},
		"/r://x/y": {"/r://x/y", ""},
	} {
		path, query := splitTarget([]byte(target))
		if string(path) != want[0] || string(query) != want[1] {
			t.Errorf("%q: %q and %q", target, path, query)
		}
	}
}

// TestUnrecordedRequestsAllocateNothing: neither where the client says who it is, nor where a trace begins.
func TestUnrecordedRequestsAllocateNothing(t *testing.T) {
	w := &worker{server: NewServer(Options{}), names: trace.NewIDGenerator([32]byte{1})}
	x := &Exchange{worker: w}
	by := NewTracing(TracingOptions{})
	for _, fields := range []string{"", "traceparent: 00-" + ClientTrace + "-" + ClientSpan + "-00\r\ntracestate: a=1,b=2\r\ntracestate: c=3\r\n"} {
		request := []byte("GET / HTTP/1.1\r\nHost: a\r\n" + fields + "\r\n")
		var p http1.Parser
		if n := testing.AllocsPerRun(100, func() {
			x.request.head.Reset()
			x.trace = requestTrace{}
			if _, err := p.Request(request, &x.request.head); err != nil {
				t.Fatal(err)
			}
			x.trace.start(w, by, &x.request.head)
			x.trace.inject(w, &x.request.head)
		}); n > 0 {
			t.Errorf("%q: %v allocations", fields, n)
		}
		if c, ok := trace.ParseParent(x.request.head.Value(head.TraceParent)); !ok || c != x.trace.Context || x.trace.recorded() {
			t.Errorf("%q: the server gets %v of %v", fields, c, x.trace)
		}
	}
}

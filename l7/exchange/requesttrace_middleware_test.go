package exchange_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

// A request has a server span, and below it a client span for the backend.
func TestSpansOfARequest(t *testing.T) {
	var at TraceContext
	server := Backend(t, func(w http.ResponseWriter, r *http.Request) {
		at = TraceContextIn(t, r.Header)
		w.Header()["X-Answer"] = []string{"1", "2"}
		w.WriteHeader(404)
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{server}, Middlewares: []*Middleware{middleware.AddPrefix("add", "/v1")}})
	b.Routes[0].Value.Rule = "PathPrefix(`/`)"
	b.Server.SetTracing(NewTracing(TracingOptions{
		Rate: 1, SafeQuery: []string{"page"}, RequestHeaders: []string{"X-Many", "X-None"}, ResponseHeaders: []string{"x-answer", "X-None"},
	}))
	b.Exchange("GET /a?page=2&token=secret&bare HTTP/1.1\r\nHost: shop.test:8443\r\nUser-Agent: \xfftester\r\nX-Many: a\r\nX-Many: b\r\nConnection: close\r\n" +
		"traceparent: 00-" + ClientTrace + "-" + ClientSpan + "-01\r\ntracestate: a=1\r\n\r\n")
	spans := b.Spans(2)
	if len(spans["GET main"]) != 1 || len(spans["GET svc"]) != 1 {
		t.Fatalf("spans %v", slices.Collect(maps.Keys(spans)))
	}
	s, c := spans["GET main"][0], spans["GET svc"][0]
	if s.Trace != ClientTrace || s.Parent != ClientSpan || c.Trace != ClientTrace || c.Parent != s.Id || at.Span != c.Id || s.TraceState != "a=1" {
		t.Errorf("client %s, then %s under %s, then %s under %s, then %s; state %q", ClientSpan, s.Id, s.Parent, c.Id, c.Parent, at.Span, s.TraceState)
	}
	if s.Kind != otlp.Span_SPAN_KIND_SERVER || c.Kind != otlp.Span_SPAN_KIND_CLIENT || s.Flags != 0x301 || c.Flags != 0x101 {
		t.Errorf("kinds %v and %v, flags %x and %x", s.Kind, c.Kind, s.Flags, c.Flags)
	}
	if s.StartTimeUnixNano > c.StartTimeUnixNano || c.StartTimeUnixNano > c.EndTimeUnixNano || c.EndTimeUnixNano > s.EndTimeUnixNano {
		t.Errorf("the server's span lasts from %d to %d, the client's from %d to %d", s.StartTimeUnixNano, s.EndTimeUnixNano, c.StartTimeUnixNano, c.EndTimeUnixNano)
	}
	protocol := "1.1"
	if OverHTTP2 {
		protocol = "2"
	}
	delete(s.Attributes, "client.port")
	if diff := cmp.Diff(map[string]string{
		"http.request.method": "GET", "url.scheme": "http", "url.path": "/a", "url.query": "page=2&token=REDACTED&bare", "server.address": "shop.test",
		"server.port": "8443", "client.address": "127.0.0.1", "user_agent.original": "\ufffdtester", "network.protocol.version": protocol, "http.route": "PathPrefix(`/`)",
		"http.response.status_code": "404", "http.request.header.x-many": "a|b", "http.response.header.x-answer": "1|2",
		"weir.entrypoint": "web", "weir.router": "main", "weir.service": "svc", "weir.reason": "done",
	}, s.Attributes); diff != "" {
		t.Errorf("the server's span (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(map[string]string{
		"http.request.method": "GET", "server.address": "127.0.0.1", "server.port": fmt.Sprint(server.Port()), "weir.service": "svc",
		"network.protocol.version": "1.1", "url.full": "http://" + server.String() + "/v1/a?page=2&token=REDACTED&bare", "http.response.status_code": "404", "error.type": "404",
	}, c.Attributes); diff != "" {
		t.Errorf("the client's span (-want +got):\n%s", diff)
	}
	if s.Status != nil || c.Status.GetCode() != otlp.Status_STATUS_CODE_ERROR {
		t.Errorf("a 404 makes %v of the server's span and %v of the client's", s.Status, c.Status)
	}
}

// Each attempt has a client span with its result, below the span of the request.
func TestAttemptsAreSpans(t *testing.T) {
	var at []TraceContext
	dead := netip.MustParseAddrPort(weirtest.Refused(t))
	flaky := 0
	server := Backend(t, func(w http.ResponseWriter, r *http.Request) {
		at = append(at, TraceContextIn(t, r.Header))
		if flaky++; flaky == 1 {
			w.WriteHeader(503)
		}
	})
	var again Statuses
	again.Add(503, 503)
	b := NewTestServer(t, Setup{Middlewares: []*Middleware{middleware.Retry("retry", middleware.RetryOptions{Attempts: 3, Statuses: again, AnyMethod: true})}})
	b.Server.SetTracing(NewTracing(TracingOptions{Rate: 1}))
	b.Svc.Set(&Failover{Main: b.Service("main", dead), Fallback: b.Service("fallback", server), Errors: &Errors{Statuses: func() (s Statuses) { s.Add(502, 502); return s }()}})
	b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
	spans := b.Spans(5)
	s := spans["GET main"]
	if len(s) != 3 || len(spans["GET fallback"]) != 2 { // the router, and two attempts at the service main
		t.Fatalf("spans %v", spans)
	}
	slices.SortStableFunc(s, func(a, b RecordedSpan) int { return int(a.Kind) - int(b.Kind) })
	if len(s[0].ParentSpanId) != 0 || s[0].Flags != 0x103 || s[0].Attributes["http.response.status_code"] != "200" || s[0].Status != nil {
		t.Errorf("the request's own: %v", s[0])
	}
	for i, want := range []struct {
		span         RecordedSpan
		resend       string
		status, kind string
	}{
		{s[1], "", "", "refused"}, {spans["GET fallback"][0], "1", "503", "503"}, {s[2], "2", "", "refused"}, {spans["GET fallback"][1], "3", "200", ""},
	} {
		a := want.span.Attributes
		if a["http.request.resend_count"] != want.resend || a["http.response.status_code"] != want.status || a["error.type"] != want.kind ||
			want.span.Parent != s[0].Id || want.span.Trace != s[0].Trace || (want.span.Status != nil) != (want.kind != "") {
			t.Errorf("attempt %d: %v under %s, which is not %s; %v", i, a, want.span.Parent, s[0].Id, want.span.Status)
		}
	}
	if len(at) != 2 || at[0].Span != spans["GET fallback"][0].Id || at[1].Span != spans["GET fallback"][1].Id {
		t.Errorf("the server sees %v", at)
	}
}

// Mirrored requests and requests to an authentication server have client spans, too, whose IDs they carry.
func TestCopiesAndQuestionsAreSpans(t *testing.T) {
	for _, rate := range []float64{0, 1} {
		note := func(status int) (http.HandlerFunc, chan TraceContext) {
			came := make(chan TraceContext, 1)
			return func(w http.ResponseWriter, r *http.Request) {
				came <- TraceContextIn(t, r.Header)
				w.WriteHeader(status)
			}, came
		}
		mainly, one := note(200)
		copied, two := note(500)
		asked, three := note(204)
		b := NewTestServer(t, Setup{Middlewares: forwardAuth(middleware.ForwardAuthOptions{Address: authServer(t, asked), RequestHeaders: []string{"X-None"}})})
		b.Server.SetTracing(NewTracing(TracingOptions{Rate: rate}))
		b.Svc.Set(&Mirror{Main: b.Service("app", Backend(t, mainly)), Mirrors: []MirrorTarget{{Service: b.Service("copies", Backend(t, copied)), Percent: 100}}})
		b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
		got := map[string]TraceContext{"main": <-one, "copy": <-two, "auth": <-three}
		if rate == 0 {
			if m := got["main"]; m.Flags != "02" || m != got["copy"] || m != got["auth"] {
				t.Errorf("not recorded: %v", got)
			}
			b.Spans(0)
			continue
		}
		spans := b.Spans(4)
		s := spans["GET main"][0]
		for who, name := range map[string]string{"main": "GET app", "copy": "GET copies", "auth": "GET auth"} {
			if len(spans[name]) != 1 || spans[name][0].Id != got[who].Span || spans[name][0].Parent != s.Id || got[who].Trace != s.Trace {
				t.Errorf("%s: sees %v, of the spans %v under %s", who, got[who], spans[name], s.Id)
			}
		}
		if a := spans["GET copies"][0].Attributes; a["weir.mirror"] != "copies" || a["error.type"] != "500" {
			t.Errorf("the copy: %v", a)
		}
		if a := spans["GET auth"][0].Attributes; a["weir.middleware"] != "auth" || a["http.response.status_code"] != "204" || strings.Contains(a["url.full"], "a=b") {
			t.Errorf("the question: %v", a)
		}
	}
}

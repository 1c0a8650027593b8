package exchange_test

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"testing"

	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	xhttp2 "golang.org/x/net/http2"

	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

// A failed gRPC call has its status in the head of the response, or in the trailers if content was sent.
func TestCallsThatFail(t *testing.T) {
	begun := func(then func(f *H2Server, id uint32)) func(f *H2Server, id uint32) {
		return func(f *H2Server, id uint32) {
			f.Respond(id, false, ":status", "200", "content-type", "application/grpc")
			_ = f.WriteData(id, false, []byte("\x00\x00\x00\x00\x00"))
			then(f, id)
		}
	}
	reset := func(code xhttp2.ErrCode) func(f *H2Server, id uint32) {
		return func(f *H2Server, id uint32) { _ = f.WriteRSTStream(id, code) }
	}
	for _, tt := range []struct {
		name, path string
		serve      func(f *H2Server, id uint32)
		inHead     bool
		want       string // grpc-status
		failed     int    // failures counted against the server
		retried    bool
	}{
		{"ok", "/", begun(func(f *H2Server, id uint32) { f.Respond(id, true, "grpc-status", "0") }), false, "0", 0, false},
		{"not found", "/", func(f *H2Server, id uint32) {
			f.Respond(id, true, ":status", "200", "content-type", "application/grpc", "grpc-status", "5")
		}, true, "5", 0, false},
		{"unavailable", "/", func(f *H2Server, id uint32) {
			f.Respond(id, true, ":status", "200", "content-type", "application/grpc", "grpc-status", "14")
		}, true, "14", 3, true},
		{"internal", "/", func(f *H2Server, id uint32) {
			f.Respond(id, true, ":status", "200", "content-type", "application/grpc", "grpc-status", "13")
		}, true, "13", 1, false},
		{"deadline of the server's own", "/", func(f *H2Server, id uint32) {
			f.Respond(id, true, ":status", "200", "content-type", "application/grpc", "grpc-status", "4")
		}, true, "4", 1, false},
		{"deadline of the call", "/", func(f *H2Server, id uint32) {
			f.Respond(id, true, ":status", "200", "content-type", "application/grpc", "grpc-status", "4")
		}, true, "4", 0, false},
		{"unavailable behind content", "/", begun(func(f *H2Server, id uint32) { f.Respond(id, true, "grpc-status", "14") }), false, "14", 1, false},
		{"odd status", "/", begun(func(f *H2Server, id uint32) { f.Respond(id, true, "grpc-status", "x") }), false, "x", 0, false},
		{"no route", "/other", nil, true, "12", 0, false},
		{"end before the answer", "/", func(f *H2Server, id uint32) { f.Conn.Close() }, true, "14", 1, false},
		{"end in the answer", "/", begun(func(f *H2Server, id uint32) { f.Conn.Close() }), false, "14", 1, false},
		{"reset", "/", begun(reset(xhttp2.ErrCodeInternal)), false, "13", 1, false},
		{"cancelled", "/", begun(reset(xhttp2.ErrCodeCancel)), false, "1", 1, false},
		{"calm", "/", begun(reset(xhttp2.ErrCodeEnhanceYourCalm)), false, "8", 1, false},
	} {
		t.Run(strings.ReplaceAll(tt.name, " ", "_"), func(t *testing.T) {
			requests := make(chan int, 10)
			addr := ServeH2(t, func(n int, f *H2Server) {
				for id := f.ReadRequest(); id != 0; id = f.ReadRequest() {
					requests <- n
					tt.serve(f, id)
				}
			})
			near := &Middleware{Request: func(x *Exchange) Action {
				if tt.name == "deadline of the call" {
					x.NearDeadline()
				}
				return Next
			}}
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: Transport{HTTP2: OnlyHTTP2}, Rule: "Path(`/`)",
				Middlewares: []*Middleware{near, middleware.Retry("again", middleware.RetryOptions{Attempts: 3, MaxBody: -1, IgnoreNetworkErrors: false})}})
			lb := *b.Lb
			lb.CountErrors = true
			b.Svc.Set(&lb)
			b.Server.SetTracing(NewTracing(TracingOptions{Rate: 1}))
			w := b.DialH2C()
			w.SendHead(1, false, ":method", "POST", ":scheme", "http", ":authority", "a", ":path", tt.path, "content-type", "application/grpc+proto", "te", "trailers", "grpc-timeout", "1H")
			_ = w.WriteData(1, true, []byte("\x00\x00\x00\x00\x00"))
			a := w.Response(1)
			fields := a.Trailers
			if tt.inHead {
				fields = a.Fields
			}
			if got := FieldOf(fields, "grpc-status"); got != tt.want || a.Status != "200" || tt.inHead != (a.Body.Len() == 0) || (a.Reset != nil && *a.Reset != xhttp2.ErrCodeNo) {
				t.Errorf("%s: %+v, want grpc-status %s", got, a, tt.want)
			}
			if n := b.Pool.ConnResults(b.Pool.Backends()[0]).Failures; n != tt.failed {
				t.Errorf("%d failures are counted, want %d", n, tt.failed)
			}
			if n := len(requests); (n == 3) != tt.retried {
				t.Errorf("the server got %d requests", n)
			}
			attempts, name := len(requests), "none"
			if code, err := strconv.Atoi(tt.want); err == nil {
				name = StatusName(code)
				Has(t, b.Records(1)[0], fmt.Sprintf(`"GRPCStatus":%d,`, code))
			}
			spans := b.Spans(1 + attempts)
			own := spans["POST main"]
			if tt.path != "/" {
				own = spans["POST"]
			}
			if calls := b.Svc.Stats().Calls; calls[name] != int64(attempts) || (calls == nil) != (attempts == 0) {
				t.Errorf("%d calls of the service are counted as %s: %v", attempts, name, calls)
			}
			bad := attempts > 0 && (tt.failed > 0 || name == "DEADLINE_EXCEEDED")
			if len(own) == 0 {
				t.Errorf("spans %v", spans)
			}
			for _, s := range own {
				a := s.Attributes
				if (s.Kind == otlp.Span_SPAN_KIND_SERVER && name != "none" && a["rpc.grpc.status_code"] != tt.want) || a["rpc.system"] != "grpc" || (a["error.type"] != "") != bad || (s.Status != nil) != bad {
					t.Errorf("span: %v, %v", s.Kind, a)
				}
			}
		})
	}
}

// A client that does not complete its request cannot get a backend ejected. gRPC-Web clients have the read timeout for the body, gRPC
// clients the idle timeout.
func TestSilentCallers(t *testing.T) {
	for _, tt := range []struct {
		name, media string
		front       EntrypointOptions
		middlewares []*Middleware
		status      string // of gRPC
		by, reason  string
	}{
		{"gRPC", "application/grpc", EntrypointOptions{IdleTimeout: Long}, nil, "14", "weir", "idle-timeout"},
		{"gRPC-Web", "application/grpc-web+proto", EntrypointOptions{ReadTimeout: Long}, []*Middleware{middleware.GRPCWeb("web", nil)}, "2", "client", "request-timeout"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			asked := make(chan bool, 1)
			server := Backend(t, func(_ http.ResponseWriter, r *http.Request) {
				asked <- true
				_, _ = io.Copy(io.Discard, r.Body)
			})
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{server}, Front: tt.front, Middlewares: tt.middlewares, Pool: Passive})
			w := b.DialH2C()
			w.SendHead(1, false, ":method", "POST", ":scheme", "http", ":authority", "a", ":path", "/", "content-type", tt.media)
			_ = w.WriteData(1, false, []byte("\x00\x00\x00"))
			<-asked
			b.TimeOut(1)
			if got := FieldOf(w.Response(1).Fields, "grpc-status"); got != tt.status {
				t.Errorf("grpc-status %q, want %s", got, tt.status)
			}
			b.Ended(1, 200, tt.by, tt.reason)
			if n := b.Pool.Backends()[0].Stats().FailureStreak; n != 0 {
				t.Errorf("%d failures are counted against the server", n)
			}
		})
	}
}

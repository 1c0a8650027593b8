package exchange

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

// Marking returns a middleware that adds its name to the field X-Trail of requests and responses.
func Marking(name string) *Middleware {
	add := func(h *head.Head) {
		trail, _ := h.Get("X-Trail")
		_ = h.Set("X-Trail", strings.TrimPrefix(string(trail)+" "+name, " "))
	}
	return &Middleware{
		Name:     name,
		Request:  func(x *Exchange) Action { add(x.Head()); return Next },
		Response: func(x *Exchange) { add(x.ResponseHead()) },
	}
}

// Asking returns a middleware with a Request hook.
func Asking(do func(*Exchange) Action) *Middleware { return &Middleware{Request: do} }

// Request hooks run in order, Response hooks in reverse order, also for weir's own responses.
func TestHooksInOrder(t *testing.T) {
	answer := Asking(func(x *Exchange) Action { x.Answer(299, nil, "mine"); return Answered })
	for _, tt := range []struct {
		name string
		ms   []*Middleware
		want string // of the response
		sent string // of the request
	}{
		{"of a server", []*Middleware{Marking("a"), Marking("b"), Marking("c")}, "X-Trail: c b a\r\n", "X-Trail: a b c\r\n"},
		{"of a middleware", []*Middleware{Marking("a"), Marking("b"), answer, Marking("c")}, "X-Trail: b a\r\n", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := NewRecordingServer(t, RespondWith(OKResponse))
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Middlewares: tt.ms})
			Has(t, b.Exchange(GetRequest), tt.want)
			switch sent := strings.Join(o.Received(), ""); {
			case tt.sent != "":
				Has(t, sent, tt.sent)
				b.Ended(1, 200, "weir", "done")
			case sent != "":
				t.Errorf("the server got %q", sent)
			default:
				b.Ended(1, 299, "weir", "answered")
			}
		})
	}
	// Where no backend is left, weir's answer is seen by all of them.
	b := NewTestServer(t, Setup{Middlewares: []*Middleware{Marking("a"), Marking("b")}})
	Has(t, b.Exchange(GetRequest), "HTTP/1.1 503 ", "X-Trail: b a\r\n")
}

// A middleware can wait for blocking work without blocking the loop.
func TestWaiting(t *testing.T) {
	for _, tt := range []struct {
		name   string
		then   func(*Exchange)
		status int
		reason string
		sent   int
	}{
		{"and go on", func(x *Exchange) { x.Continue() }, 200, "done", 1},
		{"and go on twice", func(x *Exchange) { x.Continue(); x.Continue() }, 200, "done", 1},
		{"and answer", func(x *Exchange) { x.Answer(299, nil, "mine") }, 299, "answered", 0},
		{"and reject", func(x *Exchange) { x.Reject(403, accesslog.Denied) }, 403, "denied", 0},
		{"and answer and go on", func(x *Exchange) { x.Answer(299, nil, "mine"); x.Continue() }, 299, "answered", 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := NewRecordingServer(t, RespondWith(OKResponse))
			goOn := make(chan struct{})
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Middlewares: []*Middleware{Asking(func(x *Exchange) Action {
				if err := x.Go(func() { <-goOn }, func() { tt.then(x) }); err != nil {
					t.Error(err)
				}
				return Wait
			})}})
			k := b.StartRequest()
			k.Send(GetRequest)
			weirtest.Eventually(t, Patience, func() bool { return b.inState(downstreamconn.Busy) == 1 }, "the request waits") // by way of the loop
			close(goOn)
			k.Response()
			b.Ended(1, tt.status, "weir", tt.reason)
			if n := o.CountRequests("GET"); n != tt.sent {
				t.Errorf("the request was sent %d times", n)
			}
		})
	}
}

// If the client closes during blocking work, the work ends and its second function is not called.
func TestClientLeavesDuringWork(t *testing.T) {
	for _, way := range Ways {
		t.Run(way.name, func(t *testing.T) {
			goOn, worked := make(chan struct{}), make(chan struct{})
			followed := false
			b := NewTestServer(t, Setup{Middlewares: []*Middleware{Asking(func(x *Exchange) Action {
				_ = x.Go(func() { <-goOn; close(worked) }, func() { followed = true })
				return Wait
			})}})
			c := b.Dial()
			Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhe")
			weirtest.Eventually(t, Patience, func() bool { return b.inState(downstreamconn.Busy) == 1 }, "the request waits")
			way.Leave(c)
			b.Ended(1, 499, "client", "client-abort")
			b.idle(0)
			close(goOn)
			<-worked
			weirtest.Eventually(t, Patience, func() bool { return b.Server.blocking.waiting.Load() == 0 }, "the goroutine is done")
			b.Server.each(func(*worker) {
				if followed {
					t.Error("something followed for a request that was over")
				}
			})
		})
	}
}

// A panic in a middleware is counted and costs one request, which gets 500. The connection stays open.
func TestHooksThatPanic(t *testing.T) {
	bug := func() { panic("bug") }
	for _, tt := range []struct {
		name string
		m    *Middleware
	}{
		{"request", Asking(func(*Exchange) Action { bug(); return Next })},
		{"response", &Middleware{Response: func(*Exchange) { bug() }}},
		{"response of weir's own", &Middleware{
			Request:  func(x *Exchange) Action { x.Answer(299, nil, "mine"); return Answered },
			Response: func(*Exchange) { bug() },
		}},
		{"work", Asking(func(x *Exchange) Action { _ = x.Go(bug, x.Continue); return Wait })},
		{"after work", Asking(func(x *Exchange) Action { _ = x.Go(func() {}, bug); return Wait })},
		{"no answer although it says so", Asking(func(*Exchange) Action { return Answered })},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := NewRecordingServer(t, RespondWith(OKResponse, OKResponse))
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Middlewares: []*Middleware{Marking("outer"), tt.m}})
			text := b.Exchange("GET / HTTP/1.1\r\nHost: a\r\n\r\n" + GetRequest)
			if n := strings.Count(text, "HTTP/1.1 500 Internal Server Error\r\n"); n != 2 || strings.Count(text, "HTTP/1.1 ") != 2 {
				t.Errorf("%q", text)
			}
			b.Ended(2, 500, "weir", "internal")
			want := int64(2)
			if tt.name == "no answer although it says so" {
				want = 0
			}
			if n := b.Server.panics.Swap(0); n != want { // close expects none
				t.Errorf("%d panics are counted, want %d", n, want)
			}
			if n := b.Server.Idle(b.Pool.Backends()[0]); n != 0 {
				t.Errorf("%d connections are kept", n)
			}
		})
	}
}

// The queue for blocking work is limited: above that, Go returns ErrBusy at once.
func TestBusy(t *testing.T) {
	goOn := make(chan struct{})
	refused := make(chan error, 1)
	b := NewTestServer(t, Setup{Middlewares: []*Middleware{Asking(func(x *Exchange) Action {
		for {
			if err := x.Go(func() { <-goOn }, func() {}); err != nil {
				refused <- err
				x.Reject(503, accesslog.Limit)
				return Answered
			}
		}
	})}})
	Has(t, b.Exchange(GetRequest), "HTTP/1.1 503 ")
	if err := <-refused; !errors.Is(err, ErrBusy) {
		t.Error(err)
	}
	if n := b.Server.blocking.waiting.Load(); n != maxWaiting {
		t.Errorf("%d wait", n)
	}
	if n := len(b.Server.blocking.blocking); n > maxBlocking {
		t.Errorf("%d work at one time", n)
	}
	close(goOn)
	weirtest.Eventually(t, Patience, func() bool { return b.Server.blocking.waiting.Load() == 0 }, "all is done")
}

// The access log has the reason and the user of a denied request.
func TestDeny(t *testing.T) {
	who := Asking(func(x *Exchange) Action {
		x.SetUser("ada")
		x.Deny("no-key", 401, func(h *head.Head) { _ = h.Set("WWW-Authenticate", "Key") }, "no\n")
		x.Deny("twice", 403, nil, "never\n")
		return Answered
	})
	b := NewTestServer(t, Setup{Middlewares: []*Middleware{who}})
	Has(t, b.Exchange(GetRequest), "HTTP/1.1 401 ", "WWW-Authenticate: Key\r\n", "\r\n\r\nno\n")
	b.Ended(1, 401, "weir", "denied")
	Has(t, b.Records(1)[0], `"ClientUsername":"ada"`, `"Detail":"no-key"`)
}

// A value is visible to the hooks of its middleware alone.
func TestKeep(t *testing.T) {
	one, other := &Middleware{Name: "one"}, &Middleware{Name: "other"}
	one.Request = func(x *Exchange) Action { x.SetValue(one, 1); x.SetValue(one, 2); return Next }
	one.Response = func(x *Exchange) {
		if x.Value(one) != 2 || x.Value(other) != nil {
			t.Errorf("kept: %v, and of the other %v", x.Value(one), x.Value(other))
		}
	}
	b := NewTestServer(t, Setup{Middlewares: []*Middleware{one, other}})
	Has(t, b.Exchange(GetRequest), "HTTP/1.1 503 ")
}

package middleware_test

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	. "github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
	"github.com/weirlb/weir/upstream"
)

// errorPage responds with the request.
func errorPage(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("X-Page", "1")
	if r.URL.Path == "/empty" {
		w.WriteHeader(204)
		return
	}
	fmt.Fprintf(w, "page %s %s x=%s xff=%s body=%q", r.Method, r.RequestURI, r.Header.Get("X-One"), r.Header.Get("X-Forwarded-For"), body)
}

func TestErrorPages(t *testing.T) {
	type options = middleware.ErrorPagesOptions
	get := "GET /a?b=c HTTP/1.1\r\nHost: a\r\nX-One: 1\r\n"
	all := func() (s Statuses) { s.Add(400, 599); return s }()
	for _, tt := range []struct {
		name    string
		o       options
		inner   []*Middleware
		status  int // of the service; 0 = there is none
		request string
		want    string // start of the answer
		body    string
	}{
		{"not meant", options{Statuses: statusSet(404), Query: "/x"}, nil, 500, get, "500 Internal Server Error", "asked 1: GET /a?b=c "},
		{"meant", options{Statuses: all, Query: "/{status}.html"}, nil, 500, get, "500 Internal Server Error", `page GET /500.html x=1 xff=127.0.0.1 body=""`},
		{"all that may stand in a query", options{Statuses: all, Query: "e/{status}-{originalStatus}?u={url}", Rewrites: []middleware.StatusRewrite{{First: 500, Last: 599, To: 418}}}, nil, 502, get,
			"418 I'm a teapot", `page GET /e/418-502?u=http%3A%2F%2Fa%2Fa%3Fb%3Dc x=1 xff=127.0.0.1 body=""`},
		{"the narrowest rewrite", options{Statuses: all, Query: "/e", Rewrites: []middleware.StatusRewrite{{First: 400, Last: 599, To: 500}, {First: 404, Last: 404, To: 410}, {First: 400, Last: 404, To: 403}}}, nil, 404, get, "410 Gone",
			`page GET /e x=1 xff=127.0.0.1 body=""`},
		{"no query", options{Statuses: all}, nil, 500, get, "500 Internal Server Error", `page GET /a?b=c x=1 xff=127.0.0.1 body=""`},
		{"a service that is gone", options{Statuses: all, Query: "/{status}"}, nil, 0, get, "502 Bad Gateway", `page GET /502 x=1 xff=127.0.0.1 body=""`},
		{"a middleware's answer", options{Statuses: all, Query: "/{status}"}, []*Middleware{middleware.IPAllowList("", nil, 403)}, 200, get, "403 Forbidden", `page GET /403 x=1 xff=127.0.0.1 body=""`},
		{"HEAD", options{Statuses: all, Query: "/{status}"}, nil, 500, "HEAD / HTTP/1.1\r\nHost: a\r\n", "500 Internal Server Error", ""},
		{"POST", options{Statuses: all, Query: "/{status}"}, nil, 500, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n", "500 Internal Server Error", `page GET /500 x= xff=127.0.0.1 body=""`},
		{"POST that is not read", options{Statuses: all, Query: "/{status}"}, []*Middleware{middleware.IPAllowList("", nil, 403)}, 200,
			"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nExpect: 100-continue\r\n", "403 Forbidden", `page GET /403 x= xff=127.0.0.1 body=""`},
		{"an upgrade", options{Statuses: all, Query: "/{status}"}, nil, 500, "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: x\r\n", "500 Internal Server Error",
			`page GET /500 x= xff=127.0.0.1 body=""`},
		{"a page without a body", options{Statuses: all, Query: "/empty"}, nil, 500, get, "500 Internal Server Error", ""},
		{"some headers", options{Statuses: all, Query: "/p", Headers: []string{"x-two"}}, nil, 500, get, "500 Internal Server Error", `page GET /p x= xff=127.0.0.1 body=""`},
		{"no headers", options{Statuses: all, Query: "/p", Headers: []string{}}, nil, 500, get, "500 Internal Server Error", `page GET /p x= xff=127.0.0.1 body=""`},
		{"some headers, and that one", options{Statuses: all, Query: "/p", Headers: []string{"x-one"}}, nil, 500, get, "500 Internal Server Error", `page GET /p x=1 xff=127.0.0.1 body=""`},
		{"a query that is none with the client's part", options{Statuses: all, Query: "/\x01"}, nil, 500, get, "500 Internal Server Error", "Internal Server Error\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			addr := netip.MustParseAddrPort("127.0.0.1:1")
			if tt.status != 0 {
				addr = Backend(t, respondInTurn(tt.status))
			}
			b := newTestServer(t, setup{Backends: []netip.AddrPort{addr}})
			tt.o.Service = b.Service("pages", Backend(t, errorPage))
			b.Add(append([]*Middleware{Marking("outer"), middleware.ErrorPages("errors", tt.o)}, append(tt.inner, Marking("inner"))...)...)
			body := "hello"
			if !strings.Contains(tt.request, "Content-Length") {
				body = ""
			}
			text := b.Exchange(tt.request + "\r\n" + body + GetRequest)
			first := text
			if i := strings.Index(text[9:], "HTTP/1.1 "); i > 0 {
				first = text[:i+9]
			}
			if !strings.HasPrefix(first, "HTTP/1.1 "+tt.want+"\r\n") || !strings.HasSuffix(first, "\r\n\r\n"+tt.body) {
				t.Errorf("%s, want %s and %s", first, tt.want, tt.body)
			}
			replaced := strings.HasPrefix(tt.body, "page ")
			if trail := "X-Trail: outer\r\n"; replaced && !strings.Contains(first, trail) {
				t.Errorf("%q is missing in:\n%s", trail, first)
			}
			if strings.Contains(tt.request, "chunked") && !OverHTTP2 && !strings.Contains(first, "Connection: close\r\n") {
				t.Error("the connection goes on in the middle of a request")
			}
		})
	}
}

// Behind a trusted proxy, {url} is what the browser shows.
func TestErrorPagesBehindAProxy(t *testing.T) {
	b := newTestServer(t, setup{
		Backends: []netip.AddrPort{Backend(t, respondInTurn(500))}, Front: EntrypointOptions{Trusted: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}},
	})
	b.Add(middleware.ErrorPages("errors", middleware.ErrorPagesOptions{Statuses: statusSet(500), Query: "/?u={url}", Service: b.Service("pages", Backend(t, errorPage))}))
	text := b.Exchange("GET /a HTTP/1.1\r\nHost: inner\r\nX-Forwarded-Proto: https\r\nX-Forwarded-Host: shop.example\r\n\r\n" + GetRequest)
	Has(t, text, "page GET /?u=https%3A%2F%2Fshop.example%2Fa ")
}

// Fields that belong to the status, such as WWW-Authenticate of a 401, are kept, with and without a page. All others are the page's.
func TestErrorPagesKeepWhatTheStatusNeeds(t *testing.T) {
	users, err := middleware.NewBasicUsers([]string{"ada:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M="})
	if err != nil {
		t.Fatal(err)
	}
	asks := "HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: Basic realm=\"a\"\r\nWWW-Authenticate: Bearer\r\nX-Own: 1\r\nRetry-After: 5\r\nContent-Length: 0\r\n\r\n"
	answer := func(status, fields string) string {
		return "HTTP/1.1 " + status + "\r\n" + fields + "Content-Length: 0\r\n\r\n"
	}
	all := func() (s Statuses) { s.Add(400, 599); return s }()
	for _, tt := range []struct {
		name          string
		text          string // of the server
		inner         *Middleware
		o             middleware.ErrorPagesOptions
		noPage        bool
		want, wantNot []string
	}{
		{"a server asks who it is", asks, nil, middleware.ErrorPagesOptions{}, false, []string{"401 Unauthorized", "WWW-Authenticate: Basic realm=\"a\"\r\n", "WWW-Authenticate: Bearer\r\n", "page GET"}, []string{"X-Own", "Retry-After", "ate: of the page"}},
		{"basicAuth asks who it is", "", middleware.BasicAuth("auth", middleware.BasicAuthOptions{Users: users, Realm: "staff"}), middleware.ErrorPagesOptions{}, false, []string{"401 Unauthorized", "WWW-Authenticate: Basic realm=\"staff\"", "page GET"}, []string{"ate: of the page"}},
		{"without a page", asks, nil, middleware.ErrorPagesOptions{}, true, []string{"401 Unauthorized", "WWW-Authenticate: Bearer\r\n", "\r\n\r\nUnauthorized\n"}, []string{"X-Own"}},
		{"another status for it", asks, nil, middleware.ErrorPagesOptions{Rewrites: []middleware.StatusRewrite{{First: 401, Last: 401, To: 403}}}, false, []string{"403 Forbidden", "page GET"}, []string{"Bearer"}},
		{"another method", answer("405 Method Not Allowed", "Allow: GET\r\n"), nil, middleware.ErrorPagesOptions{}, false, []string{"405 Method", "Allow: GET\r\n"}, []string{"Allow: of the page"}},
		{"later", answer("503 Service Unavailable", "Retry-After: 5\r\n"), nil, middleware.ErrorPagesOptions{}, false, []string{"503 Service", "Retry-After: 5\r\n"}, nil},
		{"a limit", "", Asking(func(x *Exchange) Action {
			x.RejectWith(429, accesslog.RateLimited, func(h *head.Head) { _ = h.Set("Retry-After", "5") })
			return Answered
		}), middleware.ErrorPagesOptions{}, false, []string{"429 Too Many", "Retry-After: 5\r\n", "page GET"}, nil},
		{"nothing to keep", answer("404 Not Found", "Allow: GET\r\nRetry-After: 5\r\n"), nil, middleware.ErrorPagesOptions{}, false, []string{"404 Not Found"}, []string{"Allow: GET", "Retry-After: 5"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newTestServer(t, setup{Backends: []netip.AddrPort{Serve(t, RespondWith(tt.text))}})
			addrs := []netip.AddrPort{Backend(t, func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Allow", "of the page")
				w.Header().Set("WWW-Authenticate", "of the page")
				errorPage(w, r)
			})}
			if tt.noPage {
				addrs = nil
			}
			tt.o.Statuses, tt.o.Service = all, b.Service("pages", addrs...)
			ms := []*Middleware{middleware.ErrorPages("errors", tt.o)}
			if tt.inner != nil {
				ms = append(ms, tt.inner)
			}
			b.Add(ms...)
			text := b.Exchange(GetRequest)
			Has(t, text, tt.want...)
			for _, not := range tt.wantNot {
				if strings.Contains(text, not) {
					t.Errorf("%q is in:\n%s", not, text)
				}
			}
		})
	}
}

// If the page is not available, the client gets the original status.
func TestErrorPageThatFails(t *testing.T) {
	gone := netip.MustParseAddrPort("127.0.0.1:1")
	for _, tt := range []struct {
		name  string
		addrs []netip.AddrPort
	}{{"gone", []netip.AddrPort{gone}}, {"empty", nil}} {
		t.Run(tt.name, func(t *testing.T) {
			b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, respondInTurn(404))}})
			b.Add(middleware.ErrorPages("errors", middleware.ErrorPagesOptions{Statuses: statusSet(404, 502, 503), Query: "/x", Service: b.Service("pages", tt.addrs...)}))
			text := b.Exchange(GetRequest)
			Has(t, text, "HTTP/1.1 404 Not Found\r\n")
			if !strings.HasSuffix(text, "\r\n\r\nNot Found\n") {
				t.Error(text)
			}
		})
	}
}

// A retry inside of errors comes first. One outside sees the status of the page and does not request the page again. A circuit breaker
// inside counts the original status.
func TestOutcomesTogether(t *testing.T) {
	pool := upstream.Options{Connect: upstream.ConnectOptions{Timeout: Patience}, Passive: Passive.Passive}
	retry := func() *Middleware {
		return middleware.Retry("retry", middleware.RetryOptions{Attempts: 3, Statuses: statusSet(500)})
	}
	page := func(b *testServer) *Middleware {
		return middleware.ErrorPages("errors", middleware.ErrorPagesOptions{Statuses: statusSet(500), Query: "/x", Service: b.Service("pages", Backend(t, errorPage))})
	}
	seen := ""
	watch := &Middleware{Outcome: func(_ *Exchange, status int) bool { seen += fmt.Sprint(status, " "); return false }}
	for _, tt := range []struct {
		name string
		ms   func(*testServer) []*Middleware
		want string
		seen string
	}{
		{"retry inside", func(b *testServer) []*Middleware { return []*Middleware{page(b), watch, retry(), watch} }, "page GET /x", "500 500 500 500 "},
		{"retry outside", func(b *testServer) []*Middleware { return []*Middleware{retry(), watch, page(b), watch} }, "page GET /x", "500 500 "},
		{"pages of pages", func(b *testServer) []*Middleware { return []*Middleware{page(b), watch, page(b)} }, "page GET /x", "500 "},
	} {
		t.Run(tt.name, func(t *testing.T) {
			seen = ""
			b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, respondInTurn(500))}, Pool: pool})
			b.Add(tt.ms(b)...)
			Has(t, b.Exchange(GetRequest), "HTTP/1.1 500 ", tt.want)
			b.Sync()
			if seen != tt.seen {
				t.Errorf("saw %s, want %s", seen, tt.seen)
			}
		})
	}
}

func TestErrorPageNumbers(t *testing.T) {
	b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, respondInTurn(500))}})
	v := b.Service("pages", Backend(t, errorPage))
	b.Add(middleware.ErrorPages("errors", middleware.ErrorPagesOptions{Statuses: statusSet(500), Query: "/x", Service: v, Rewrites: []middleware.StatusRewrite{{First: 500, Last: 500, To: 404}}}))
	b.Exchange(strings.Replace(GetRequest, "GET", "POST", 1))
	Has(t, b.Records(1)[0], `"RequestMethod":"POST"`, `"DownstreamStatus":404`, `"OriginStatus":200`, `"ServiceName":"pages"`)
	if s := b.Svc.Stats(); s.Requests[5] != 1 || s.Requests[4] != 0 {
		t.Errorf("the service has %v", s.Requests)
	}
	if s := v.Stats(); s.Requests[4] != 1 {
		t.Errorf("the pages have %v", s.Requests)
	}
}

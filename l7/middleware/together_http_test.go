package middleware_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
	"github.com/weirlb/weir/upstream"
)

var noEjection = upstream.Options{Connect: upstream.ConnectOptions{Timeout: Never}, Passive: Passive.Passive}

// The type is detected from the uncompressed body, whatever the order of the middlewares, and with or without buffering.
func TestContentTypeAndCompress(t *testing.T) {
	html := "<!DOCTYPE html>" + string(Pattern(5000))
	whole := fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(html), html)
	chunks := "Transfer-Encoding: chunked\r\n\r\n" + Chunk(html[:5]) + Chunk(html[5:700]) + Chunk(html[700:]) + "0\r\n\r\n"
	held, err := middleware.Buffering("held", middleware.BufferingOptions{MemResponse: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	typed, byType := middleware.ContentType("type"), compressDefaults
	byType.Included = []string{"text/html"}
	for _, body := range []struct{ name, text string }{{"length", whole}, {"chunks", chunks}, {"until the end", "Connection: close\r\n\r\n" + html}} {
		for _, piece := range []int{1 << 20, 100} {
			b := newTestServer(t, setup{Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
				defer c.Close()
				if _, err := http.ReadRequest(bufio.NewReader(c)); err != nil {
					return
				}
				for part := range slices.Chunk([]byte("HTTP/1.1 200 OK\r\n"+body.text), piece) {
					_, _ = c.Write(part)
				}
			})}})
			b.PauseTimers() // the wait for content must not expire
			squeezed := compress(b, compressDefaults)
			for _, tt := range []struct {
				name   string
				ms     []*Middleware
				coding string
			}{
				{"compress first", []*Middleware{squeezed, typed}, "gzip"},
				{"contentType first", []*Middleware{typed, squeezed}, "gzip"},
				{"compress first, held", []*Middleware{squeezed, held, typed}, "gzip"},
				{"contentType first, held", []*Middleware{typed, squeezed, held}, "gzip"},
				{"compress first, by type", []*Middleware{compress(b, byType), typed}, "gzip"},
				{"contentType first, by type", []*Middleware{typed, compress(b, byType)}, ""},
				{"a coding that is the server's", []*Middleware{typed, held}, ""},
			} {
				t.Run(fmt.Sprintf("%s, %s, %d", tt.name, body.name, piece), func(t *testing.T) {
					b.T = t
					b.SetMiddlewares(tt.ms)
					resp, got := b.Fetch("GET", "/", "gzip")
					if got != html {
						t.Errorf("%d bytes, want %d", len(got), len(html))
					}
					if kind, coding := resp.Header.Get("Content-Type"), resp.Header.Get("Content-Encoding"); kind != "text/html; charset=utf-8" || coding != tt.coding {
						t.Errorf("type %q and coding %q, want %q", kind, coding, tt.coding)
					}
				})
			}
			b.T = t
		}
	}
}

// Type detection starts anew with each attempt.
func TestContentTypeOfLaterAttempts(t *testing.T) {
	const html = "<!DOCTYPE html><p>hello"
	typed := middleware.ContentType("type")
	retry := middleware.Retry("retry", middleware.RetryOptions{Attempts: 3, Statuses: statusSet(500)})
	for _, tt := range []struct {
		name  string
		first string
		ms    []*Middleware
		pages bool
	}{
		{"too late", "HTTP/1.1 500 No\r\nTransfer-Encoding: chunked\r\n\r\n5", []*Middleware{typed, retry}, false},
		{"too late, the other way round", "HTTP/1.1 500 No\r\nTransfer-Encoding: chunked\r\n\r\n5", []*Middleware{retry, typed}, false},
		{"too late, and a page", "HTTP/1.1 500 No\r\nTransfer-Encoding: chunked\r\n\r\n5", []*Middleware{typed}, true},
		{"with a whole body", "HTTP/1.1 500 No\r\nContent-Length: 2\r\n\r\n{}", []*Middleware{typed, retry}, false},
		{"with a type", "HTTP/1.1 500 No\r\nContent-Type: x/y\r\nContent-Length: 2\r\n\r\n{}", []*Middleware{retry, typed}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			askedAgain, sendHead, sendBody := make(chan struct{}), make(chan struct{}), make(chan struct{})
			good := func(c net.Conn) {
				close(askedAgain)
				<-sendHead
				_, _ = fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n", len(html))
				<-sendBody
				_, _ = io.WriteString(c, html)
			}
			var asked atomic.Int32
			b := newTestServer(t, setup{Pool: noEjection, Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
				defer c.Close()
				r := bufio.NewReader(c)
				for {
					if _, err := http.ReadRequest(r); err != nil {
						return
					}
					if asked.Add(1) == 1 {
						_, _ = io.WriteString(c, tt.first)
						continue
					}
					good(c)
				}
			})}})
			want := "HTTP/1.1 200 "
			if tt.pages {
				b.Add(tt.ms...)
				b.Add(middleware.ErrorPages("errors", middleware.ErrorPagesOptions{Statuses: statusSet(500), Query: "/x", Service: b.Service("pages", Serve(t, func(c net.Conn) {
					defer c.Close()
					if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
						good(c)
					}
				}))}))
				want = "HTTP/1.1 500 "
			} else {
				b.Add(tt.ms...)
			}
			b.PauseTimers()
			var steps sync.WaitGroup
			defer steps.Wait()
			steps.Go(func() {
				defer close(sendBody)
				for deadline := time.Now().Add(Patience); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
					select {
					case <-askedAgain:
						close(sendHead)
						time.Sleep(10 * time.Millisecond) // so that the head comes alone
						return
					default:
						b.Elapse(time.Second) // ends the wait for the content of the first response
					}
				}
			})
			Has(t, b.Exchange(GetRequest), want, "\r\n\r\n"+html, "Content-Type: text/html; charset=utf-8\r\n")
		})
	}
}

// A request holds one slot of a limit, however often it is sent, and releases it once.
func TestSeatsOfAttempts(t *testing.T) {
	for _, tt := range []struct {
		name   string
		ms     func(few, retry, page *Middleware) []*Middleware
		status int // of failing requests
		body   string
	}{
		{"outside of retry", func(few, retry, _ *Middleware) []*Middleware { return []*Middleware{few, retry} }, 500, "asked"},
		{"inside of retry", func(few, retry, _ *Middleware) []*Middleware { return []*Middleware{retry, few} }, 500, "asked"},
		{"outside of errors", func(few, _, page *Middleware) []*Middleware { return []*Middleware{few, page} }, 500, "page GET /x"},
		{"inside of errors", func(few, _, page *Middleware) []*Middleware { return []*Middleware{page, few} }, 500, "page GET /x"},
		{"between both", func(few, retry, page *Middleware) []*Middleware { return []*Middleware{page, few, retry} }, 500, "page GET /x"},
		{"between both, the other way round", func(few, retry, page *Middleware) []*Middleware { return []*Middleware{retry, few, page} }, 500, "page GET /x"},
		{"twice", func(few, retry, page *Middleware) []*Middleware {
			return []*Middleware{few, page, middleware.InFlightReq("other", 1, middleware.SourceCriterion{Host: true}), retry}
		}, 500, "page GET /x"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			asked, goOn := make(chan struct{}, 1), make(chan struct{})
			b := newTestServer(t, setup{Pool: noEjection, Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.Path {
				case "/wait":
					asked <- struct{}{}
					<-goOn
				case "/fail":
					w.WriteHeader(500)
					fmt.Fprint(w, "asked")
				}
			})}})
			b.Add(tt.ms(middleware.InFlightReq("few", 1, middleware.SourceCriterion{Host: true}), middleware.Retry("retry", middleware.RetryOptions{Attempts: 3, Statuses: statusSet(500)}),
				middleware.ErrorPages("errors", middleware.ErrorPagesOptions{Statuses: statusSet(500), Query: "/x", Service: b.Service("pages", Backend(t, errorPage))}))...)
			get := func(path string) string {
				return b.Exchange("GET " + path + " HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
			}
			for range 3 {
				Has(t, get("/fail"), fmt.Sprintf("HTTP/1.1 %d ", tt.status), tt.body)
			}
			for range 2 { // a place that is given back twice would be there for two
				k := b.StartRequest()
				k.Send("GET /wait HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
				<-asked
				Has(t, get("/"), "HTTP/1.1 429 ")
				Has(t, get("/fail"), "HTTP/1.1 429 ")
				goOn <- struct{}{}
				Has(t, k.Response(), "HTTP/1.1 200 ")
			}
			Has(t, get("/fail"), fmt.Sprintf("HTTP/1.1 %d ", tt.status), tt.body)
			Has(t, get("/"), "HTTP/1.1 200 ")
		})
	}
}

// A request is authenticated once, however often it is sent, and each attempt has the fields of the authentication.
func TestWaitersAndAttempts(t *testing.T) {
	var questions atomic.Int32
	verdicts := authServer(t, func(w http.ResponseWriter, r *http.Request) {
		questions.Add(1)
		w.Header().Set("X-User", "ada")
		http.SetCookie(w, &http.Cookie{Name: "session", Value: "auth"})
		if r.Header.Get("X-Bad") != "" {
			w.WriteHeader(401)
		}
	})
	asking := forwardAuth(middleware.ForwardAuthOptions{Address: verdicts, ResponseHeaders: []string{"X-User"}, Cookies: []string{"session"}})[0]
	login := middleware.BasicAuth("login", middleware.BasicAuthOptions{Users: users(t, bcrypted(t, "ada", "secret")), Realm: "r", HeaderField: "X-Login", RemoveHeader: true})
	for _, tt := range []struct {
		name string
		ms   func(retry, page *Middleware) []*Middleware
	}{
		{"inside of retry", func(retry, page *Middleware) []*Middleware { return []*Middleware{page, retry, asking, login} }},
		{"outside of retry", func(retry, page *Middleware) []*Middleware { return []*Middleware{page, asking, login, retry} }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var sent atomic.Int32
			b := newTestServer(t, setup{Pool: noEjection, Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("X-User") != "ada" || r.Header.Get("X-Login") != "ada" || r.Header.Get("Authorization") != "" {
					t.Errorf("the server is told %v", r.Header)
				}
				if sent.Add(1) < 3 {
					w.WriteHeader(500)
				}
			})}})
			b.Add(tt.ms(middleware.Retry("retry", middleware.RetryOptions{Attempts: 3, Statuses: statusSet(401, 500)}),
				middleware.ErrorPages("errors", middleware.ErrorPagesOptions{Statuses: statusSet(401), Query: "/denied", Service: b.Service("pages", Backend(t, errorPage))}))...)
			get := func(lines string) string {
				return b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n" + lines + "\r\n")
			}
			questions.Store(0)
			text := get(basic("ada:secret"))
			Has(t, text, "HTTP/1.1 200 ", "Set-Cookie: session=auth")
			if n, q := sent.Load(), questions.Load(); n != 3 || q != 1 || strings.Count(text, "Set-Cookie") != 1 {
				t.Errorf("sent %d times, after %d questions: %s", n, q, text)
			}
			Has(t, get(basic("ada:secret")+"X-Bad: 1\r\n"), "HTTP/1.1 401 ", "page GET /denied")
			Has(t, get(basic("ada:wrong")), "HTTP/1.1 401 ", "page GET /denied")
			if n := sent.Load(); n != 3 {
				t.Errorf("the server has got %d requests", n)
			}
			if q := questions.Load(); q != 3 {
				t.Errorf("%d questions", q)
			}
		})
	}
}

// An error page gets the fields of the middlewares before errors, even if few request fields are sent to its service, and none of those
// after it.
func TestHeadersOfErrorPages(t *testing.T) {
	said := func(name string, o middleware.HeadersOptions) *Middleware {
		o.Response = append(o.Response, middleware.FieldEdit{Name: "X-" + name, Value: "yes"})
		return middleware.Headers(name, o)
	}
	for _, fields := range [][]string{nil, {}, {"x-one"}} {
		for _, addr := range []netip.AddrPort{Backend(t, errorPage), netip.MustParseAddrPort("127.0.0.1:1")} {
			b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, respondInTurn(500))}})
			b.Add(middleware.RequestID("id", "X-Request-Id", false),
				compress(b, middleware.CompressOptions{Encodings: Codings[:]}),
				said("Outside", middleware.HeadersOptions{
					CORS:     middleware.CORSOptions{Origins: []string{"https://a.example"}, Vary: true},
					Security: middleware.SecurityHeaderOptions{STSSeconds: 5, SecureHeaders: []middleware.FieldEdit{{Name: "X-Https", Value: "on"}}},
				}),
				middleware.ErrorPages("errors", middleware.ErrorPagesOptions{Statuses: statusSet(500), Query: "/x", Headers: fields, Service: b.Service("pages", addr)}),
				said("Inside", middleware.HeadersOptions{}))
			resp, body := b.Fetch("GET", "/", "br", "Origin", "https://a.example", "X-Https", "on", "X-One", "1")
			h := resp.Header
			if resp.StatusCode != 500 || h.Get("X-Outside") != "yes" || h.Get("X-Inside") != "" || h.Get("X-Request-Id") == "" ||
				h.Get("Access-Control-Allow-Origin") != "https://a.example" || h.Get("Strict-Transport-Security") != "max-age=5" || !strings.Contains(h.Get("Vary"), "Origin") {
				t.Errorf("%d %v", resp.StatusCode, h)
			}
			if own := addr.Port() == 1; own != (body == "Internal Server Error\n") || own == (h.Get("Content-Encoding") == "br") {
				t.Errorf("%v: %q", h, body)
			}
		}
	}
}

// compress uses the Accept-Encoding of the client, even if a later middleware removes it.
func TestCompressKnowsWhatTheClientTakes(t *testing.T) {
	b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%q %s", r.Header.Values("Accept-Encoding"), Pattern(5000))
	})}})
	hide := middleware.Headers("hide", middleware.HeadersOptions{Request: []middleware.FieldEdit{{Name: "Accept-Encoding", Value: ""}}})
	o := compressDefaults
	o.Default = "br"
	b.Add(compress(b, o), hide)
	for accept, want := range map[string]string{"gzip": "gzip", "identity": "", "zstd, gzip;q=0.5": "zstd", "": "br"} {
		resp, body := b.Fetch("GET", "/", accept)
		if got := resp.Header.Get("Content-Encoding"); got != want || !strings.HasPrefix(body, "[] ") || resp.Header.Get("Vary") != "Accept-Encoding" {
			t.Errorf("%q: %q, want %q: %.30s %v", accept, got, want, body, resp.Header)
		}
	}
}

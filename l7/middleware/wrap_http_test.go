package middleware_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"testing"

	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

func wrap(h http.HandlerFunc) *Middleware { return Wrap("handler", h) }

func transparent() *Middleware { return Wrap("transparent", NextHandler()) }

func serverWith(t testing.TB, backend netip.AddrPort, ms ...*Middleware) *testServer {
	return newTestServer(t, setup{Backends: []netip.AddrPort{backend}, Middlewares: ms})
}

// upperWriter hides Flush, as many wrappers do.
type upperWriter struct{ http.ResponseWriter }

func (w upperWriter) Write(b []byte) (int, error) { return w.ResponseWriter.Write(bytes.ToUpper(b)) }

func upper() *Middleware {
	return wrap(func(w http.ResponseWriter, r *http.Request) { NextHandler().ServeHTTP(upperWriter{w}, r) })
}

// mirrorBody responds with the request body, with a Content-Length if the request has one.
func mirrorBody(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("Content-Type", "text/plain")
	if r.ContentLength >= 0 {
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	} else {
		w.(http.Flusher).Flush()
	}
	_, _ = w.Write(body)
}

func postTo(t testing.TB, c *http.Client, b *testServer, body io.Reader) (*http.Response, string) {
	t.Helper()
	resp, err := c.Post("http://"+b.Addr+"/", "text/plain", body)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp, string(text)
}

func TestWrapBodies(t *testing.T) {
	replace := wrap(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(bytes.ToUpper(body)))
		NextHandler().ServeHTTP(w, r)
	})
	peek := wrap(func(w http.ResponseWriter, r *http.Request) {
		_, _ = r.Body.Read(make([]byte, 1))
		NextHandler().ServeHTTP(w, r)
	})
	filter := &Middleware{Response: func(x *Exchange) {
		x.Filter(func(dst, content []byte, _ Step) []byte { return append(dst, bytes.ToUpper(content)...) })
	}}
	buffer := &Middleware{Request: func(x *Exchange) Action { x.BufferResponse(1<<16, 0); return Next }}
	for name, chain := range map[string][]*Middleware{
		"wrapped writer": {upper()}, "nested": {transparent(), upper(), transparent()},
		"replaced request": {peek, replace, peek}, "partly read request": {peek, upper()},
		"inner filter": {transparent(), filter}, "outer filter": {filter, transparent()},
		"filter between": {transparent(), filter, transparent()}, "buffered": {upper(), buffer},
		"own response": {upper(), wrap(mirrorBody)},
	} {
		b := serverWith(t, Backend(t, mirrorBody), chain...)
		Clients(t, func(t testing.TB, version string, c *http.Client) {
			for _, n := range []int{0, 1, 100_000} {
				sent := strings.Repeat("abc", n)
				for _, body := range []io.Reader{strings.NewReader(sent), io.MultiReader(strings.NewReader(sent))} {
					if resp, got := postTo(t, c, b, body); resp.StatusCode != 200 || got != strings.ToUpper(sent) {
						t.Errorf("%s, %s, %T of %d bytes: %s, %d bytes", name, version, body, len(sent), resp.Status, len(got))
					}
				}
			}
		})
	}
}

func TestWrapEdits(t *testing.T) {
	backend := Backend(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, r.Method, r.Host, r.RequestURI, r.Header["X-Old"], r.Header["X-Role"], r.Header["X-Forwarded-For"])
	})
	b := serverWith(t, backend, wrap(func(w http.ResponseWriter, r *http.Request) {
		r.Method, r.Host, r.URL.Path = "PUT", "other", "/a/../b c"
		r.Header.Del("X-Old")
		r.Header.Set("X-Role", "guest")
		r.Header.Add("X-Forwarded-For", "192.0.2.1")
		recorded := httptest.NewRecorder()
		NextHandler().ServeHTTP(recorded, r)
		w.Header().Set("X-Was", strconv.Itoa(recorded.Code))
		w.WriteHeader(418)
		fmt.Fprint(w, "got ", recorded.Body)
	}))
	Has(t, b.Exchange("GET /?q HTTP/1.0\r\nX-Old: 1\r\nX-Role: guest\r\nConnection: X-Role\r\n\r\n"),
		" 418 ", "X-Was: 200", "\r\n\r\ngot PUT other /b%20c?q [] [guest] [192.0.2.1, 127.0.0.1]")
	b.Ended(1, 418, "weir", "done")
}

// A handler that changes nothing must not change the response.
func TestWrapIsTransparent(t *testing.T) {
	for _, tt := range []struct{ method, response, want string }{
		{"HEAD", "200 OK\r\nContent-Length: 7\r\n\r\n", "Content-Length: 7\r\n"},
		{"GET", "204 No Content\r\n\r\n", " 204 "},
		{"GET", "304 Not Modified\r\nEtag: \"a\"\r\n\r\n", "Etag: \"a\""},
		{"GET", "200 OK\r\nSet-Cookie: a\r\nSet-Cookie: b\r\nContent-Length: 0\r\n\r\n", "Set-Cookie: a\r\nSet-Cookie: b\r\n"},
		{"GET", "200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\nX-Sum: 1\r\n\r\n", "a\r\n0\r\nX-Sum: 1\r\n\r\n"},
		{"GET", "nonsense\r\n\r\n", "\r\n\r\nBad Gateway\n"},
	} {
		b := serverWith(t, Serve(t, RespondWith("HTTP/1.1 "+tt.response)), transparent(), transparent())
		Has(t, b.Exchange(tt.method+" / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"), tt.want)
	}
}

func TestWrapStreams(t *testing.T) {
	events, returned := make(chan string), make(chan error)
	backend := Backend(t, func(w http.ResponseWriter, r *http.Request) {
		for event := <-events; event != ""; event = <-events {
			fmt.Fprint(w, event)
			w.(http.Flusher).Flush()
		}
		panic(http.ErrAbortHandler)
	})
	b := serverWith(t, backend, upper(), wrap(func(w http.ResponseWriter, r *http.Request) {
		defer func() { <-r.Context().Done(); returned <- nil }()
		NextHandler().ServeHTTP(w, r)
	}))
	for i, clientLeaves := range []bool{true, false} {
		c := b.Dial()
		Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
		for _, event := range []string{"one", "two"} {
			events <- event
			ReadUntil(t, c, strings.ToUpper(event)+"\r\n")
		}
		if clientLeaves {
			c.Close()
			b.Ended(i+1, 200, "client", "client-abort")
			events <- ""
		} else {
			events <- ""
			if Rest(t, c, true) != "" {
				t.Error("a truncated response was completed")
			}
		}
		<-returned
	}
}

func TestWrapWebSocket(t *testing.T) {
	backend := ServeWebSocket(t, func(c *net.TCPConn, r *bufio.Reader, _ *http.Request) {
		_, _ = io.Copy(c, io.MultiReader(strings.NewReader("\x81\x02hi"), r))
	})
	b := serverWith(t, backend, upper(), wrap(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Seen", "yes")
		NextHandler().ServeHTTP(w, r)
	}))
	c := b.Dial()
	Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: a\r\n\r\n")
	Has(t, ReadUntil(t, c, "\x81\x02hi"), " 101 ", "X-Seen: yes", "Upgrade: websocket")
	Send(t, c, "\x81\x02ho")
	ReadUntil(t, c, "\x81\x02ho")
	h2 := b.DialH2C()
	if err := h2.SendHead(1, false, WebSocketConnect("/")...); err != nil {
		t.Fatal(err)
	}
	h2.WantBody(1, "\x81\x02hi")
}

func TestWrapFailures(t *testing.T) {
	swallow := func(r *http.Request) { NextHandler().ServeHTTP(httptest.NewRecorder(), r) }
	for name, h := range map[string]http.HandlerFunc{
		"panic":            func(http.ResponseWriter, *http.Request) { panic("test") },
		"panic after next": func(_ http.ResponseWriter, r *http.Request) { swallow(r); panic("test") },
		"next twice":       func(_ http.ResponseWriter, r *http.Request) { swallow(r); swallow(r) },
		"short body":       func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "1") },
		"bad status":       func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(101) },
		"split response":   func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("A", "b\r\nC: d") },
		"split request":    func(_ http.ResponseWriter, r *http.Request) { r.Header.Set("A", "b\r\nC: d"); swallow(r) },
	} {
		for _, chain := range [][]*Middleware{{wrap(h)}, {transparent(), wrap(h), transparent()}} {
			if status, _ := serverWith(t, Backend(t, Echo), chain...).Get("/"); status != 500 {
				t.Errorf("%s in a chain of %d: status %d, want 500", name, len(chain), status)
			}
		}
	}
}

// A handler may respond while the next handler is waiting, as http.TimeoutHandler does.
func TestWrapRespondsEarly(t *testing.T) {
	arrived := make(chan struct{})
	backend := Backend(t, func(_ http.ResponseWriter, r *http.Request) { close(arrived); <-r.Context().Done() })
	b := serverWith(t, backend, upper(), wrap(func(w http.ResponseWriter, r *http.Request) {
		go NextHandler().ServeHTTP(httptest.NewRecorder(), r)
		<-arrived
		http.Error(w, "late", http.StatusServiceUnavailable)
	}), transparent())
	if status, body := b.Get("/"); status != 503 || body != "LATE\n" {
		t.Errorf("got %d %q", status, body)
	}
}

func TestWrapWithErrorPages(t *testing.T) {
	b := serverWith(t, Backend(t, http.NotFound))
	pages := middleware.ErrorPages("pages", middleware.ErrorPagesOptions{
		Statuses: statusSet(404),
		Service:  b.Service("pages", Backend(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "page") })),
	})
	for i, chain := range [][]*Middleware{{upper(), pages}, {upper(), pages, transparent()}, {upper(), pages, wrap(http.NotFound)}} {
		b.SetMiddlewares(chain)
		if status, body := b.Get("/"); status != 404 || body != "PAGE" {
			t.Errorf("chain %d: %d %q", i, status, body)
		}
	}
}

func TestWrapLimitsTheBodyThatItReads(t *testing.T) {
	b := serverWith(t, Backend(t, Echo), wrap(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		NextHandler().ServeHTTP(w, r)
	}))
	c := b.Dial()
	Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999\r\n\r\n"+strings.Repeat("a", 16<<20+1))
	Has(t, ReadUntil(t, c, "Large\n"), " 413 ")
}

func TestRewriteBodyLimits(t *testing.T) {
	b := serverWith(t, Backend(t, mirrorBody), middleware.RewriteBody("rewrite", middleware.RewriteBodyOptions{
		Rewrites: []middleware.Rewrite{{Pattern: regexp.MustCompile("a(b)"), Replacement: []byte("<<$1>>")}}, MaxBody: 1024,
	}))
	for sent, want := range map[string]string{
		"": "", "xabx": "x<<b>>x", strings.Repeat("ab", 513): strings.Repeat("ab", 513),
		strings.Repeat("ab", 512): "Internal Server Error\n",
	} {
		for _, body := range []io.Reader{strings.NewReader(sent), io.MultiReader(strings.NewReader(sent))} {
			if _, got := postTo(t, b.Client(), b, body); got != want {
				t.Errorf("%T of %d bytes: got %.40q, want %.40q", body, len(sent), got, want)
			}
		}
	}
}

func TestRewriteBodyPassesStreams(t *testing.T) {
	for _, media := range []string{"application/grpc", "application/grpc-web+proto", "text/event-stream"} {
		backend := Serve(t, RespondWith("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nContent-Type: "+media+"\r\n\r\n"+Chunk("first")))
		c := serverWith(t, backend, middleware.RewriteBody("rewrite", middleware.RewriteBodyOptions{MaxBody: 1024})).Dial()
		Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
		ReadUntil(t, c, Chunk("first"))
		c.Close()
	}
}

func TestWrapInsideContentType(t *testing.T) {
	backend := Serve(t, RespondWith("HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n<html>"))
	Has(t, serverWith(t, backend, middleware.ContentType("type"), transparent()).Exchange("GET / HTTP/1.0\r\n\r\n"), "text/html")
}

func BenchmarkWrap(b *testing.B) {
	b.Run("without", func(b *testing.B) { serverWith(b, Serve(b, Kilobyte)).RoundTrips(b, "") })
	b.Run("with", func(b *testing.B) { serverWith(b, Serve(b, Kilobyte), transparent()).RoundTrips(b, "") })
}

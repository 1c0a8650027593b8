package middleware_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
	"github.com/weirlb/weir/upstream"
)

func buffering(t testing.TB, o middleware.BufferingOptions) *Middleware {
	t.Helper()
	m, err := middleware.Buffering("buffering", o)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestBufferingRequests(t *testing.T) {
	length := func(n int) string { return fmt.Sprintf("Content-Length: %d\r\n\r\n%s", n, Pattern(n)) }
	chunks := func(sizes ...int) string {
		text := "Transfer-Encoding: chunked\r\n\r\n"
		for _, n := range sizes {
			text += fmt.Sprintf("%x\r\n%s\r\n", n, Pattern(n))
		}
		return text + "0\r\n\r\n"
	}
	for _, tt := range []struct {
		name    string
		o       middleware.BufferingOptions
		request string // behind the first fields
		status  int
		te      string // that the server sees
		body    int
	}{
		{"none", middleware.BufferingOptions{MemRequest: 100}, "\r\n", 200, "[]", 0},
		{"length", middleware.BufferingOptions{MemRequest: 100}, length(100), 200, "[]", 100},
		{"a length above the memory", middleware.BufferingOptions{MemRequest: 100}, length(101), 200, "[]", 101},
		{"a length that may not be", middleware.BufferingOptions{MemRequest: 100, MaxRequest: 200}, length(201), 413, "", 0},
		{"a length above the memory, and at the limit", middleware.BufferingOptions{MemRequest: 100, MaxRequest: 200}, length(200), 200, "[]", 200},
		{"chunks get a length", middleware.BufferingOptions{MemRequest: 100}, chunks(10, 16), 200, "[]", 26},
		{"empty chunks", middleware.BufferingOptions{MemRequest: 100}, chunks(), 200, "[]", 0},
		{"chunks above the memory", middleware.BufferingOptions{MemRequest: 100}, chunks(90000, 90000, 90000), 200, "[]", 270000},
		{"chunks that may not be", middleware.BufferingOptions{MemRequest: 1000, MaxRequest: 90}, chunks(50, 41), 413, "", 0},
		{"many chunks that may not be", middleware.BufferingOptions{MemRequest: 1000, MaxRequest: 100000}, chunks(90000, 90000, 90000), 413, "", 0},
		{"only chunks", middleware.BufferingOptions{MemRequest: 100, ChunkedOnly: true}, chunks(10, 16), 200, "[]", 26},
		{"gRPC", middleware.BufferingOptions{MemRequest: 100}, "Content-Type: application/grpc\r\n" + chunks(10), 200, "[chunked]", 10},
		{"nothing is held", middleware.BufferingOptions{}, chunks(10), 200, "[chunked]", 10},
		{"chunks that are none", middleware.BufferingOptions{MemRequest: 100}, "Transfer-Encoding: chunked\r\n\r\nx", 400, "", 0},
		{"trailers", middleware.BufferingOptions{MemRequest: 100}, "Trailer: X-Sum\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\nX-Sum: 1\r\n\r\n", 200, "[chunked]", 1},
	} {
		if OverHTTP2 && tt.status == 400 {
			continue // it has no words for that
		}
		t.Run(tt.name, func(t *testing.T) {
			b := newTestServer(t, setup{Middlewares: []*Middleware{buffering(t, tt.o)}, Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				fmt.Fprintf(w, "te=%v %d", r.TransferEncoding, len(body))
			})}})
			text := b.Exchange("POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n" + tt.request)
			Has(t, text, fmt.Sprintf("HTTP/1.1 %d ", tt.status))
			if tt.status == 200 && !strings.HasSuffix(text, fmt.Sprintf("\r\n\r\nte=%s %d", tt.te, tt.body)) {
				t.Error(text)
			}
		})
	}
}

// The buffer is released when the client closes or stops in the middle of its body.
func TestBufferingOfBodiesThatDoNotCome(t *testing.T) {
	for _, tt := range []struct {
		name    string
		leave   func(net.Conn)
		timeout time.Duration
		status  int
		by      string
		reason  string
	}{
		{"leaves", func(c net.Conn) { c.Close() }, Patience, 499, "client", "client-abort"},
		{"stops", func(net.Conn) {}, 100 * time.Millisecond, 408, "client", "request-timeout"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newTestServer(t, setup{Front: EntrypointOptions{ReadTimeout: tt.timeout}, Middlewares: []*Middleware{buffering(t, middleware.BufferingOptions{MemRequest: 1000})}})
			c := b.Dial()
			Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nhello")
			tt.leave(c)
			b.Ended(1, tt.status, tt.by, tt.reason)
		})
	}
}

func TestBufferingResponses(t *testing.T) {
	type options = middleware.BufferingOptions
	chunked := "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
	for _, tt := range []struct {
		name string
		o    options
		text string // of the server, which closes behind it
		want string // of the client's, its start
		end  string // and its end
	}{
		{"length", options{MemResponse: 10}, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello", "HTTP/1.1 200 OK\r\n", "\r\n\r\nhello"},
		{"a length that is not held", options{MemResponse: 4}, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello", "HTTP/1.1 200 OK\r\n", "\r\n\r\nhello"},
		{"a length that may not be", options{MemResponse: 10, MaxResponse: 4}, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello", "HTTP/1.1 500 ", "\r\n\r\nInternal Server Error\n"},
		{"chunks", options{MemResponse: 100}, chunked + "5\r\nhello\r\n0\r\n\r\n", "HTTP/1.1 200 OK\r\n", "\r\n\r\n" + ChunkedAsSeen("hello")},
		{"chunks that are not held", options{MemResponse: 4}, chunked + "5\r\nhello\r\n0\r\n\r\n", "HTTP/1.1 200 OK\r\n", "\r\n\r\n" + ChunkedAsSeen("hello")},
		{"chunks that may not be", options{MemResponse: 100, MaxResponse: 4}, chunked + "5\r\nhello\r\n0\r\n\r\n", "HTTP/1.1 500 ", "\r\n\r\nInternal Server Error\n"},
		{"chunks that turn out not to be allowed", options{MemResponse: 1, MaxResponse: 4}, chunked + "1\r\nh\r\n" + "5\r\nhello\r\n", "HTTP/1.1 500 ", ""},
		{"up to the end", options{MemResponse: 100}, "HTTP/1.1 200 OK\r\n\r\nhello", "HTTP/1.1 200 OK\r\n", "\r\n\r\nhello"},
		{"nothing", options{MemResponse: 100}, "HTTP/1.1 204 No Content\r\n\r\n", "HTTP/1.1 204 ", "\r\n\r\n"},
		{"broken off", options{MemResponse: 100}, "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nhello", "HTTP/1.1 502 ", "\r\n\r\nBad Gateway\n"},
		{"broken", options{MemResponse: 100}, chunked + "x", "HTTP/1.1 502 ", "\r\n\r\nBad Gateway\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newTestServer(t, setup{Middlewares: []*Middleware{Marking("outer"), buffering(t, tt.o)}, Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
				var buf [4096]byte
				_, _ = c.Read(buf[:])
				_, _ = io.WriteString(c, tt.text)
				c.Close()
			})}})
			text := b.Exchange(GetRequest)
			if !strings.HasPrefix(text, tt.want) || !strings.HasSuffix(text, tt.end) {
				t.Errorf("%q", text)
			}
			if n := strings.Count(text, "X-Trail: outer\r\n"); n != 1 {
				t.Errorf("the response is seen %d times", n)
			}
		})
	}
}

// Compression knows the length of a buffered response.
func TestBufferingAndCompress(t *testing.T) {
	for _, size := range []int{500, 5000} {
		b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, _ *http.Request) {
			for range 10 {
				_, _ = w.Write(Pattern(size / 10))
				w.(http.Flusher).Flush()
			}
		})}})
		b.Add(compress(b, compressDefaults), buffering(t, middleware.BufferingOptions{MemResponse: 10000}))
		resp, body := b.Fetch("GET", "/", "gzip")
		if coded := resp.Header.Get("Content-Encoding") == "gzip"; coded != (size > 1024) || len(body) != size/10*10 {
			t.Errorf("%v, %d bytes", resp.Header, len(body))
		}
	}
}

func TestBufferingRetries(t *testing.T) {
	for _, tt := range []struct {
		name, expression string
		backend          []int
		want             string
	}{
		{"never", "", []int{500, 200}, "500 asked 1: POST / hello"},
		{"a status", "ResponseCode() == 500 && Attempts() < 3", []int{500, 500, 200}, "200 asked 3: POST / hello"},
		{"often enough", "ResponseCode() == 500 && Attempts() < 2", []int{500, 500, 200}, "500 asked 2: POST / hello"},
		{"another method", `RequestMethod() == "GET"`, []int{500, 200}, "500 asked 1: POST / hello"},
		{"the network", "IsNetworkError() && Attempts() <= 2", []int{0, 0, 200}, "200 asked 3: POST / hello"},
		{"for ever", "ResponseCode() >= 500", []int{500}, "500 asked 10: POST / hello"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, respondInTurn(tt.backend...))},
				Middlewares: []*Middleware{buffering(t, middleware.BufferingOptions{MemRequest: 100, MemResponse: 1000, RetryExpression: tt.expression})},
				Pool:        upstream.Options{Connect: upstream.ConnectOptions{Timeout: Patience}, Passive: Passive.Passive}})
			text := b.Exchange("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n5\r\nhello\r\n0\r\n\r\n")
			status, body, _ := strings.Cut(tt.want, " ")
			if !strings.HasPrefix(text, "HTTP/1.1 "+status+" ") || !strings.HasSuffix(text, "\r\n\r\n"+body) {
				t.Errorf("%s, want %s", text, tt.want)
			}
		})
	}
	if _, err := middleware.Buffering("b", middleware.BufferingOptions{RetryExpression: "true"}); err == nil {
		t.Error("nonsense is taken")
	}
}

package exchange

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/netip"
	"net/textproto"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	xhttp2 "golang.org/x/net/http2"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/http2"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// server2 is a server of the standard library that speaks HTTP/2 with prior knowledge. It counts its connections.
func server2(t testing.TB, streams int, h http.HandlerFunc) (addr netip.AddrPort, conns *atomic.Int64) {
	t.Helper()
	conns = new(atomic.Int64)
	s := httptest.NewUnstartedServer(h)
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Config.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: streams}
	s.Config.MaxHeaderValueCount = 2000 // above weir's limit
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			conns.Add(1)
		}
	}
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().(*net.TCPAddr).AddrPort(), conns
}

// A server of HTTP/2 shows what it was asked as an answer of every form.
func forms(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	h := w.Header()
	h.Set("X-Saw", fmt.Sprintf("%s %s %s %s %d %d %v te=%s sum=%s", r.Proto, r.Method, r.Host, r.URL, r.ContentLength, len(body), err, r.Header.Get("Te"), r.Trailer.Get("X-Sum")))
	switch r.URL.Path {
	case "/empty":
		h.Set("Content-Length", "0")
	case "/204":
		w.WriteHeader(204)
	case "/304":
		h.Set("ETag", `"a"`)
		w.WriteHeader(304)
	case "/known":
		h.Set("Content-Length", fmt.Sprint(len(body)))
		_, _ = w.Write(body)
	case "/trailers":
		h.Set("Trailer", "X-After")
		_, _ = w.Write(body)
		h.Set("X-After", "yes")
	case "/early":
		h.Set("Link", "</a>; rel=preload")
		w.WriteHeader(103)
		_, _ = io.WriteString(w, "after hints")
	default:
		_, _ = w.Write(body)
		w.(http.Flusher).Flush()
		_, _ = io.WriteString(w, "end")
	}
}

func TestUpstreamH2Forms(t *testing.T) {
	addr, conns := server2(t, 0, forms)
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2}})
	big := string(Pattern(3 << 20))
	Clients(t, func(t testing.TB, version string, c *http.Client) {
		for _, tt := range []struct {
			method, path, body string
			known              bool // the request's length is
			status             int
			want, saw          string
		}{
			{"GET", "/", "", true, 200, "end", "0 0 <nil> te=trailers sum="},
			{"HEAD", "/known", "", true, 200, "", "0 0 <nil>"},
			{"POST", "/", "hello", true, 200, "helloend", "5 5 <nil>"},
			{"POST", "/", "hello", false, 200, "helloend", "-1 5 <nil> te=trailers sum=12"},
			{"POST", "/known", big, true, 200, big, "3145728 3145728 <nil>"},
			{"PUT", "/trailers", big, false, 200, big, "-1 3145728 <nil> te=trailers sum=12"},
			{"GET", "/empty", "", true, 200, "", "0 0"},
			{"GET", "/204", "", true, 204, "", "0 0"},
			{"GET", "/304?a=b", "", true, 304, "", "/304?a=b 0 0"},
			{"GET", "/early", "", true, 200, "after hints", "0 0"},
		} {
			var body io.Reader
			if tt.body != "" {
				body = strings.NewReader(tt.body)
			}
			hints := 0
			ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{Got1xxResponse: func(code int, _ textproto.MIMEHeader) error {
				hints += code
				return nil
			}})
			req, err := http.NewRequestWithContext(ctx, tt.method, "http://"+b.Addr+tt.path, body)
			if err != nil {
				t.Fatal(err)
			}
			if !tt.known {
				req.ContentLength = -1
				req.Trailer = http.Header{"X-Sum": {"12"}}
			}
			resp, err := c.Do(req)
			if err != nil {
				t.Errorf("%s %s %s: %v", version, tt.method, tt.path, err)
				continue
			}
			got, err := io.ReadAll(resp.Body)
			resp.Body.Close()
			if resp.StatusCode != tt.status || string(got) != tt.want || err != nil {
				t.Errorf("%s %s %s: %d, %d bytes, %v; want %d, %d bytes", version, tt.method, tt.path, resp.StatusCode, len(got), err, tt.status, len(tt.want))
			}
			Has(t, resp.Header.Get("X-Saw"), "HTTP/2.0 "+tt.method+" "+b.Addr, tt.saw)
			if after := resp.Trailer.Get("X-After"); (after == "yes") != (tt.path == "/trailers") {
				t.Errorf("%s %s: trailer %q", version, tt.path, after)
			}
			if (hints == 103) != (tt.path == "/early") {
				t.Errorf("%s %s: interim responses %d", version, tt.path, hints)
			}
		}
	})
	if n := conns.Load(); n != 1 {
		t.Errorf("%d connections, want 1", n)
	}
}

// A client that waits for the server's leave gets it, and its body goes on then.
func TestUpstreamH2Expect(t *testing.T) {
	addr, _ := server2(t, 0, forms)
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2}})
	c := b.Dial()
	r := bufio.NewReader(c)
	_, _ = io.WriteString(c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\nExpect: 100-continue\r\nConnection: close\r\n\r\n")
	if line, err := r.ReadString('\n'); err != nil || line != "HTTP/1.1 100 Continue\r\n" {
		t.Fatalf("%q, %v", line, err)
	}
	_, _ = io.WriteString(c, "body")
	all, err := io.ReadAll(r)
	if err != nil {
		t.Error(err)
	}
	Has(t, string(all), "HTTP/1.1 200 OK\r\n", "body", "end")
}

// Requests that come while the first connection is being made share it, and what the server allows at one time is kept to.
func TestUpstreamH2IsShared(t *testing.T) {
	for _, tt := range []struct {
		streams, requests, conns int
	}{{100, 50, 1}, {4, 16, 4}, {1, 8, 8}, {1, 12, 8}} {
		var now, most atomic.Int64
		full := make(chan struct{})
		var once sync.Once
		addr, conns := server2(t, tt.streams, func(w http.ResponseWriter, r *http.Request) {
			n := now.Add(1)
			for m := most.Load(); n > m && !most.CompareAndSwap(m, n); m = most.Load() {
			}
			if int(n) == min(tt.requests, tt.streams*tt.conns) {
				once.Do(func() { close(full) })
			}
			<-full
			now.Add(-1)
		})
		b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2},
			Pool: upstream.Options{Queue: upstream.QueueOptions{Limit: 10, Timeout: Patience}}})
		var wg sync.WaitGroup
		for range tt.requests {
			wg.Go(func() {
				if status, _ := b.Get("/"); status != 200 {
					t.Errorf("status %d", status)
				}
			})
		}
		wg.Wait()
		if n := int(conns.Load()); n > tt.conns {
			t.Errorf("%+v: %d connections", tt, n)
		}
	}
}

// What a server has not looked at is sent again, whatever it is.
func TestUpstreamH2Unserved(t *testing.T) {
	for _, tt := range []struct {
		name   string
		refuse func(f *H2Server, id uint32)
	}{
		{"goaway", func(f *H2Server, id uint32) { _ = f.WriteGoAway(id-2, xhttp2.ErrCodeNo, nil) }},
		{"goaway and end", func(f *H2Server, id uint32) {
			_ = f.WriteGoAway(id-2, xhttp2.ErrCodeNo, nil)
			_ = f.Conn.(*net.TCPConn).CloseWrite()
		}},
		{"goaway with an error", func(f *H2Server, id uint32) {
			_ = f.WriteGoAway(0, xhttp2.ErrCodeEnhanceYourCalm, []byte("too_many_pings"))
		}},
		{"refused", func(f *H2Server, id uint32) { _ = f.WriteRSTStream(id, xhttp2.ErrCodeRefusedStream) }},
	} {
		var requests atomic.Int64
		addr := ServeH2(t, func(n int, f *H2Server) {
			for id := f.ReadRequest(); id != 0; id = f.ReadRequest() {
				if requests.Add(1) == 2 {
					tt.refuse(f, id)
					continue
				}
				f.RespondOK(id, fmt.Sprint(n))
			}
		})
		b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2}})
		post := "POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 4\r\n\r\nbody"
		for range 3 {
			Has(t, b.Exchange(post), "HTTP/1.1 200 OK\r\n")
		}
		if n := requests.Load(); n != 4 {
			t.Errorf("%s: %d requests came, want 4", tt.name, n)
		}
		if n := b.Pool.ConnResults(b.Pool.Backends()[0]).Failures; n != 0 {
			t.Errorf("%s: %d failures are counted", tt.name, n)
		}
	}
}

// How each request ends when an upstream HTTP/2 connection fails.
func TestUpstreamH2Breaks(t *testing.T) {
	const get = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
	const post = "POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 1\r\n\r\nx"
	for _, tt := range []struct {
		name    string
		request string
		serve   func(f *H2Server, id uint32)
		answer  string // its beginning
		record  []string
	}{
		{"reset before the response", post, func(f *H2Server, id uint32) { _ = f.WriteRSTStream(id, xhttp2.ErrCodeInternal) },
			"HTTP/1.1 502 ", []string{`"backend-abort"`, "h2-reset-internal-error"}},
		{"reset in the response", get, func(f *H2Server, id uint32) {
			f.Respond(id, false, ":status", "200")
			_ = f.WriteData(id, false, []byte("part"))
			_ = f.WriteRSTStream(id, xhttp2.ErrCodeInternal)
		}, "HTTP/1.1 200 OK\r\n", []string{`"backend-abort"`, "h2-reset-internal-error"}},
		{"end before the response", post, func(f *H2Server, id uint32) { f.Conn.Close() }, "HTTP/1.1 502 ", []string{`"backend-abort"`}},
		{"end in the response", get, func(f *H2Server, id uint32) {
			f.Respond(id, false, ":status", "200", "content-length", "10")
			_ = f.WriteData(id, false, []byte("part"))
			f.Conn.Close()
		}, "HTTP/1.1 200 OK\r\n", []string{`"backend-abort"`}},
		{"connection field", get, func(f *H2Server, id uint32) { f.Respond(id, true, ":status", "200", "connection", "close") },
			"HTTP/1.1 502 ", []string{`"bad-response"`, "connection-field"}},
		{"101", get, func(f *H2Server, id uint32) { f.Respond(id, true, ":status", "101") }, "HTTP/1.1 502 ", []string{"bad-status"}},
		{"content too long", post, func(f *H2Server, id uint32) {
			f.Respond(id, false, ":status", "200", "content-length", "1")
			_ = f.WriteData(id, true, []byte("long"))
		}, "HTTP/1.1 200 OK\r\n", nil},
		{"interim for ever", get, func(f *H2Server, id uint32) {
			for range 2 * maxInterim {
				f.Respond(id, false, ":status", "102")
			}
		}, "HTTP/1.1 102 ", []string{"many-interim"}},
		{"HTTP/1", get, func(f *H2Server, id uint32) { _, _ = io.WriteString(f.Conn, "HTTP/1.1 400 Bad Request\r\n\r\n") },
			"HTTP/1.1 502 ", []string{"h2-"}},
	} {
		addr := ServeH2(t, func(n int, f *H2Server) {
			for id := f.ReadRequest(); id != 0; id = f.ReadRequest() {
				tt.serve(f, id)
			}
		})
		b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2}})
		if got := b.Exchange(tt.request); !strings.HasPrefix(got, tt.answer) {
			t.Errorf("%s: %q", tt.name, got)
		}
		Has(t, b.Records(1)[0], tt.record...)
	}
}

// The end of a connection fails its requests in progress, and is counted once.
func TestUpstreamH2FailureCountsOnce(t *testing.T) {
	var requests atomic.Int64
	addr := ServeH2(t, func(n int, f *H2Server) {
		for id := f.ReadRequest(); id != 0; id = f.ReadRequest() {
			if requests.Add(1) == 5 {
				return
			}
		}
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2}})
	var wg sync.WaitGroup
	for range 5 {
		wg.Go(func() {
			Has(t, b.Exchange("POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 1\r\n\r\nx"), "HTTP/1.1 502 ")
		})
	}
	wg.Wait()
	if n := b.Pool.ConnResults(b.Pool.Backends()[0]).Failures; n != 1 {
		t.Errorf("%d failures are counted, want 1", n)
	}
}

// What the client does not take the server is not asked for, and one who takes nothing stops nobody else.
func TestUpstreamH2Backpressure(t *testing.T) {
	var sent atomic.Int64
	addr, conns := server2(t, 0, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/big" {
			_, _ = io.WriteString(w, "small")
			return
		}
		for piece := Pattern(64 << 10); sent.Load() < 64<<20; {
			n, err := w.Write(piece)
			sent.Add(int64(n))
			if err != nil {
				return
			}
		}
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2}, SendBuffer: 64 << 10})
	slow := b.Dial()
	_ = slow.(*net.TCPConn).SetReadBuffer(64 << 10)
	_, _ = io.WriteString(slow, "GET /big HTTP/1.1\r\nHost: a\r\n\r\n")
	weirtest.Eventually(t, Patience, func() bool {
		held := 0
		b.Server.each(func(w *worker) {
			w.eachExchange(func(x *Exchange) {
				if x.attempt.conn != nil {
					held = max(held, len(x.attempt.conn.Stream.Peeked()))
				}
			})
		})
		return held > http2.StreamWindow*3/4
	}, "the window is not used up")
	for range 20 {
		if status, body := b.Get("/"); status != 200 || body != "small" {
			t.Errorf("%d %q", status, body)
		}
	}
	if n := sent.Load(); n > 8<<20 {
		t.Errorf("the server could send %d bytes", n)
	}
	if n := conns.Load(); n != 1 {
		t.Errorf("%d connections", n)
	}
	slow.Close()
}

// When a client leaves, its request is cancelled at once, and the connection stays open.
func TestUpstreamH2Cancel(t *testing.T) {
	gone := make(chan error, 1)
	addr, conns := server2(t, 0, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/wait" {
			w.(http.Flusher).Flush()
			<-r.Context().Done()
			gone <- r.Context().Err()
		}
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2}})
	c := b.Dial()
	_, _ = io.WriteString(c, "GET /wait HTTP/1.1\r\nHost: a\r\n\r\n")
	if _, err := c.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	c.Close()
	select {
	case <-gone:
	case <-time.After(Patience):
		t.Error("the server is not told")
	}
	if status, _ := b.Get("/"); status != 200 || conns.Load() != 1 {
		t.Errorf("status %d, %d connections", status, conns.Load())
	}
}

// Over TLS the server picks; one that picks HTTP/1.1 gets that, with a connection for each request at one time.
func TestUpstreamH2ByALPN(t *testing.T) {
	for _, tt := range []struct {
		name  string
		h2    bool
		offer upstreamconn.HTTP2
		want  string
	}{{"h2", true, upstreamconn.OfferHTTP2, "HTTP/2.0"}, {"http/1.1", false, upstreamconn.OfferHTTP2, "HTTP/1.1"}, {"not offered", true, upstreamconn.NoHTTP2, "HTTP/1.1"}} {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, r.Proto+" "+r.Header.Get("Upgrade"))
		}))
		s.EnableHTTP2 = tt.h2
		s.StartTLS()
		t.Cleanup(s.Close)
		addr := s.Listener.Addr().(*net.TCPAddr).AddrPort()
		b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: tt.offer, TLS: &tls.Config{InsecureSkipVerify: true}}})
		var wg sync.WaitGroup
		for range 10 {
			wg.Go(func() {
				if status, body := b.Get("/"); status != 200 || body != tt.want+" " {
					t.Errorf("%s: %d %q", tt.name, status, body)
				}
			})
		}
		wg.Wait()
		// A switch of protocols is asked for over HTTP/1.1, which alone has it.
		Has(t, b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade, close\r\nUpgrade: websocket\r\n\r\n"), "HTTP/1.1 websocket")
	}
}

// A server of HTTP/2 alone cannot switch. Whoever asks for it does not make weir believe that the server has failed.
func TestUpstreamH2Upgrade(t *testing.T) {
	addr, _ := server2(t, 0, func(http.ResponseWriter, *http.Request) {})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2}, Pool: Passive})
	for range 10 {
		Has(t, b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade, close\r\nUpgrade: websocket\r\n\r\n"), "HTTP/1.1 502 ")
	}
	b.Streak(0)
}

// A connection is closed after its maximum number of requests, or its idle timeout.
func TestUpstreamH2Retires(t *testing.T) {
	addr, conns := server2(t, 0, func(http.ResponseWriter, *http.Request) {})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2, MaxRequests: 2}})
	for range 6 {
		if status, _ := b.Get("/"); status != 200 {
			t.Errorf("status %d", status)
		}
	}
	if n := conns.Load(); n != 3 {
		t.Errorf("%d connections, want 3", n)
	}
	b = NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2, IdleTimeout: Long}})
	if status, _ := b.Get("/"); status != 200 {
		t.Errorf("status %d", status)
	}
	b.ElapseUntil(Long, func() bool {
		n := 0
		b.Server.each(func(w *worker) {
			for _, p := range w.ByBackend {
				n += len(p.Conns)
			}
		})
		return n == 0
	}, "an idle connection stays")
}

// A server that vanishes under requests that have nothing to say is noticed.
func TestUpstreamH2Ping(t *testing.T) {
	var pings atomic.Int64
	addr := ServeH2(t, func(n int, f *H2Server) {
		id := f.ReadRequest()
		f.Respond(id, false, ":status", "200")
		for {
			frame, err := f.ReadFrame()
			if err != nil {
				return
			}
			if p, ok := frame.(*xhttp2.PingFrame); ok && pings.Add(1) == 1 {
				_ = f.WritePing(true, p.Data)
			}
		}
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2, PingAfter: 10 * time.Second, PingTimeout: Long}})
	b.PauseTimers()
	c := b.Dial()
	Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	Has(t, ReadUntil(t, c, "\r\n\r\n"), "HTTP/1.1 200 OK\r\n")
	unanswered := func() (is bool) {
		b.Server.each(func(w *worker) {
			for _, p := range w.ByBackend {
				is = p.Conns[0].Asked > 0
			}
		})
		return is
	}
	for sent := int64(1); sent <= 2; sent++ {
		weirtest.Eventually(t, Patience, func() bool { return !unanswered() }, "the ping is answered")
		b.Elapse(15 * time.Second)
		weirtest.Eventually(t, Patience, func() bool { return pings.Load() == sent }, "the ping arrives")
	}
	b.Elapse(2 * Long)
	Rest(t, c, true)
	if n := pings.Load(); n != 2 {
		t.Errorf("%d pings, want 2", n)
	}
}

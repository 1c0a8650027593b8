package exchange_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/http1"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
	"github.com/weirlb/weir/upstream"
)

// Tests of middlewares that look into an exchange in progress. The others are beside the middlewares.

// A request is sent when its body is complete. A client that waits for 100 (Continue) gets it from weir.
func TestBufferingWaitsForTheBody(t *testing.T) {
	o := NewRecordingServer(t, RespondWith(OKResponse))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Middlewares: []*Middleware{buffering(t, middleware.BufferingOptions{MemRequest: 1000})}})
	c := b.Dial()
	Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 10\r\nConnection: close\r\n\r\n")
	var buf [100]byte
	n, _ := c.Read(buf[:])
	if got := string(buf[:n]); got != "HTTP/1.1 100 Continue\r\n\r\n" {
		t.Fatalf("%q", got)
	}
	Send(t, c, "hello")
	weirtest.Eventually(t, Patience, func() bool { return b.KeptBytes() == 5 }, "half of the body is held")
	if n := o.CountRequests("POST"); n != 0 {
		t.Error("the server has heard of it")
	}
	Send(t, c, "world")
	Has(t, Rest(t, c, false), "HTTP/1.1 200 OK\r\n")
	if sent := strings.Join(o.Received(), ""); strings.Contains(sent, "Expect") || !strings.HasSuffix(sent, "\r\n\r\nhelloworld") {
		t.Errorf("%q", sent)
	}
}

// A response is held back until it is complete, except for streams.
func TestBufferingHoldsResponses(t *testing.T) {
	for _, stream := range []string{"", "Content-Type: text/event-stream", "Content-Type: application/x-ndjson; charset=utf-8", "X-Accel-Buffering: no"} {
		next := make(chan struct{})
		b := NewTestServer(t, Setup{Middlewares: []*Middleware{buffering(t, middleware.BufferingOptions{MemResponse: 1000})}, Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, _ *http.Request) {
			if name, value, ok := strings.Cut(stream, ": "); ok {
				w.Header().Set(name, value)
			}
			_, _ = io.WriteString(w, "one ")
			w.(http.Flusher).Flush()
			<-next
			_, _ = io.WriteString(w, "two")
		})}})
		c := b.Dial()
		Send(t, c, GetRequest)
		if stream == "" {
			weirtest.Eventually(t, Patience, func() bool { return b.KeptBytes() > 4 }, "half of the response is held")
			if now := b.InProgress(); len(now) != 1 || now[0].Status != 0 || !now[0].Collecting {
				t.Errorf("the client has heard of it: %+v", now)
			}
		} else {
			var buf [1000]byte
			for got := ""; !strings.Contains(got, "one "); {
				n, err := c.Read(buf[:])
				got += string(buf[:n])
				if err != nil {
					t.Fatal(got, err)
				}
			}
		}
		close(next)
		Has(t, Rest(t, c, false), "3\r\ntwo\r\n0\r\n\r\n")
	}
}

// The buffers of all requests together are limited: above that, bodies are streamed.
func TestBufferingIsBounded(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Backend(t, Echo)}, Middlewares: []*Middleware{buffering(t, middleware.BufferingOptions{MemRequest: 100, MemResponse: 1000})}})
	b.KeepMore(MostKept)
	Has(t, b.Exchange("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n5\r\nhello\r\n0\r\n\r\n"), `body="hello"`)
	if n := b.KeptBytes(); n != MostKept {
		t.Errorf("%d bytes are counted", n)
	}
	b.KeepMore(-MostKept)
}

// Little is buffered for a client that does not read, and the encoder is released when it closes.
func TestCompressWithBackpressure(t *testing.T) {
	noise := make([]byte, 1<<20)
	chance := random.New(t)
	for i := range noise {
		noise[i] = byte(chance.Uint32())
	}
	sent := make(chan int64, 1)
	b := NewTestServer(t, Setup{SendBuffer: 64 << 10, Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
		defer c.Close()
		var buf [4096]byte
		_, _ = c.Read(buf[:])
		_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 1073741824\r\n\r\n")
		total := int64(0)
		for {
			n, err := c.Write(noise)
			total += int64(n)
			if err != nil {
				sent <- total
				return
			}
		}
	})}})
	b.Add(compress(b))
	c := b.Dial()
	_ = c.(*net.TCPConn).SetReadBuffer(16 << 10)
	Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\n\r\n")
	last, same := int64(0), 0
	weirtest.Eventually(t, Patience, func() bool {
		now := int64(0)
		for _, x := range b.InProgress() {
			now = x.Sent
		}
		same++
		if now != last || now < 64<<10 {
			last, same = now, 0
		}
		return same == 50 // looks of the loop at which nothing moves
	}, "the client is full")
	for _, x := range b.InProgress() {
		if x.Unsent > 1<<20 {
			t.Errorf("%d bytes wait for the client", x.Unsent)
		}
	}
	c.Close()
	if n := <-sent; n > 32<<20 {
		t.Errorf("the server could send %d bytes", n)
	}
	b.Ended(1, 200, "client", "client-abort")
}

func TestContentType(t *testing.T) {
	const html = "<!DOCTYPE html><p>hello"
	for _, tt := range []struct {
		name, head, body string
		want             string // empty = none
	}{
		{"length", fmt.Sprintf("Content-Length: %d\r\n", len(html)), html, "text/html; charset=utf-8"},
		{"chunks", "Transfer-Encoding: chunked\r\n", Chunk(html) + "0\r\n\r\n", "text/html; charset=utf-8"},
		{"small chunks", "Transfer-Encoding: chunked\r\n", Chunk("<!DOC") + Chunk("TYPE html") + Chunk(">") + "0\r\n\r\n", "text/html; charset=utf-8"},
		{"until the end", "Connection: close\r\n", "\x89PNG\x0d\x0a\x1a\x0a", "image/png"},
		{"unknown", "Content-Length: 2\r\n", "\x00\x01", "application/octet-stream"},
		{"it is said", "Content-Length: 2\r\nContent-Type: x/y\r\n", "ab", "x/y"},
		{"nothing is said", "Content-Length: 2\r\nContent-Type:\r\n", "ab", "-"},
		{"encoded", fmt.Sprintf("Content-Encoding: x\r\nContent-Length: %d\r\n", len(html)), html, ""},
		{"no body", "Content-Length: 0\r\n", "", ""},
		{"no chunks", "Transfer-Encoding: chunked\r\n", "0\r\n\r\n", ""},
		{"an end", "Connection: close\r\n", "", ""},
	} {
		for _, split := range []string{"at once", "head first", "byte by byte"} {
			t.Run(tt.name+", "+split, func(t *testing.T) {
				goOn := make(chan struct{})
				release := sync.OnceFunc(func() { close(goOn) })
				addr := Serve(t, func(c net.Conn) {
					defer c.Close()
					if _, err := http.ReadRequest(bufio.NewReader(c)); err != nil {
						return
					}
					text := "HTTP/1.1 200 OK\r\n" + tt.head + "\r\n"
					switch split {
					case "at once":
						text += tt.body
					case "head first":
						_, _ = io.WriteString(c, text)
						<-goOn
						text = tt.body
					default:
						for _, b := range []byte(text + tt.body) {
							_, _ = c.Write([]byte{b})
						}
						text = ""
					}
					_, _ = io.WriteString(c, text)
				})
				t.Cleanup(release) // before the server waits for it
				b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Middlewares: []*Middleware{middleware.ContentType("type")}})
				b.PauseTimers() // the wait for content must not expire
				k := b.StartRequest()
				k.Send(GetRequest)
				if split == "head first" && !strings.HasPrefix(tt.name, "no") && tt.want != "x/y" && tt.name != "encoded" {
					weirtest.Eventually(t, Patience, func() bool { now := b.InProgress(); return len(now) > 0 && now[0].Sniffing }, "the head has come")
				}
				release()
				text := strings.Replace(k.Response(), "Content-Type: \r\n", "Content-Type:\r\n", 1) // as HTTP/2 has it
				top, body, _ := strings.Cut(text, "\r\n\r\n")
				if want := BodyAsSeen(tt.head, tt.body); body != want {
					t.Errorf("body %q, want %q", body, want)
				}
				_, got, _ := strings.Cut(top+"\r\n", "\r\nContent-Type:")
				got, _, there := strings.Cut(got, "\r\n")
				if (tt.want == "-" && (!there || strings.TrimSpace(got) != "")) || (tt.want != "-" && strings.TrimSpace(got) != tt.want) {
					t.Errorf("type %q, want %q in %s", got, tt.want, top)
				}
			})
		}
	}
}

// The wait for the first content is not part of the latency that load balancers and circuit breakers see.
func TestContentTypeWaitIsNobodysLatency(t *testing.T) {
	goOn := make(chan struct{})
	addr := Serve(t, func(c net.Conn) {
		defer c.Close()
		if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n")
			<-goOn
			_, _ = io.WriteString(c, "hello")
		}
	})
	var latency time.Duration
	watch := &Middleware{Outcome: func(x *Exchange, _ int) bool { latency = x.Latency(time.Now()); return false }}
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Middlewares: []*Middleware{watch, middleware.ContentType("type")}})
	b.PauseTimers() // the wait for content must not expire
	c := b.Dial()
	Send(t, c, GetRequest)
	var now []Inside
	weirtest.Eventually(t, Patience, func() bool { now = b.InProgress(); return len(now) == 1 && now[0].Sniffing }, "the head waits")
	close(goOn) // whatever is measured from here on is more than that
	Has(t, Rest(t, c, false), "hello")
	if got := b.Pool.Backends()[0].Stats().FirstByte; got <= 0 || got > now[0].SinceSent {
		t.Errorf("the balancer was told %v; the head was here after %v", got, now[0].SinceSent)
	}
	b.Sync()
	if latency <= 0 || latency > now[0].SinceRouted {
		t.Errorf("breakers were told %v; the head was here after %v", latency, now[0].SinceRouted)
	}
}

// A loop that has reached its limit of buffered bytes refuses the request.
func TestForwardAuthWithBodyOnAFullLoop(t *testing.T) {
	b := NewTestServer(t, Setup{Middlewares: forwardAuth(middleware.ForwardAuthOptions{Address: authServer(t, func(http.ResponseWriter, *http.Request) {}), TellBody: true, MaxTold: 100})})
	b.KeepMore(MostKept + 1)
	Has(t, b.Exchange("POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 5\r\n\r\nhello"), "HTTP/1.1 503 ")
	Has(t, b.Records(1)[0], `"limit"`, `"auth-busy"`)
	b.KeepMore(-MostKept - 1)
}

// Requests are refused if the authentication server does not respond in time. Others do not wait for it.
func TestForwardAuthThatHangs(t *testing.T) {
	hang := make(chan struct{})
	defer close(hang)
	address := authServer(t, func(http.ResponseWriter, *http.Request) { <-hang })
	b := NewTestServer(t, Setup{Middlewares: forwardAuth(middleware.ForwardAuthOptions{Address: address, Timeout: 50 * time.Millisecond})})
	Has(t, b.Exchange(GetRequest), "HTTP/1.1 503 ")
	Has(t, b.Records(1)[0], `"auth-timeout"`)

	// A client that leaves does not wait for it.
	asked := make(chan struct{}, 1)
	address = authServer(t, func(http.ResponseWriter, *http.Request) { asked <- struct{}{}; <-hang })
	b = NewTestServer(t, Setup{Middlewares: forwardAuth(middleware.ForwardAuthOptions{Address: address, Timeout: Patience})})
	c := b.Dial()
	Send(t, c, GetRequest)
	<-asked
	c.Close()
	b.Ended(1, 499, "client", "client-abort")
	if n := b.Blocking(); n != 0 {
		t.Errorf("%d of the common goroutines are busy", n)
	}
}

// The number of requests that wait for an authentication server is limited.
func TestForwardAuthBusy(t *testing.T) {
	const most = 2048 // requests that wait for one authentication server
	goOn := make(chan struct{})
	var answered atomic.Int32
	address := authServer(t, func(http.ResponseWriter, *http.Request) { <-goOn; answered.Add(1) })
	b := NewTestServer(t, Setup{Middlewares: forwardAuth(middleware.ForwardAuthOptions{Address: address, Timeout: time.Minute}), Backends: []netip.AddrPort{Backend(t, Echo)}})
	var waiting []net.Conn
	for range most {
		c := b.Dial()
		waiting = append(waiting, c)
		Send(t, c, GetRequest)
	}
	weirtest.Eventually(t, Patience, func() bool { return b.RequestsWaiting() == most }, "all are asked about")
	Has(t, b.Exchange(GetRequest), "HTTP/1.1 503 ")
	Has(t, b.Records(1)[0], `"limit"`, `"auth-busy"`)
	for _, c := range waiting {
		c.Close()
	}
	close(goOn)
	// The queued requests outlive their clients. They must not run during later tests, which count allocations.
	weirtest.Eventually(t, Patience, func() bool { return answered.Load() >= most }, "the queue is empty")
}

// A call in text ends when its client closes, or stops sending.
func TestGRPCWebAbandoned(t *testing.T) {
	b := NewTestServer(t, Setup{Middlewares: []*Middleware{middleware.GRPCWeb("web", nil)}})
	c := b.Dial()
	Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Type: application/grpc-web-text\r\nContent-Length: 100\r\n\r\nAAAA")
	weirtest.Eventually(t, Patience, func() bool { return b.RequestsWaiting() == 1 }, "the request waits")
	c.Close()
	b.Ended(1, 499, "client", "client-abort")

	o := EntrypointOptions{ReadTimeout: Short}
	b = NewTestServer(t, Setup{Middlewares: []*Middleware{middleware.GRPCWeb("web", nil)}, Front: o})
	c = b.Dial()
	_ = c.SetDeadline(time.Now().Add(Patience))
	Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Type: application/grpc-web-text\r\nContent-Length: 100\r\n\r\nAAAA")
	Has(t, Rest(t, c, false), "HTTP/1.1 408 ")
}

// TestMiddlewaresDoNotAllocate counts the allocations for requests that pass.
func TestMiddlewaresDoNotAllocate(t *testing.T) {
	s := Mock(t, 1)
	for _, m := range []*Middleware{
		middleware.StripPrefix("strip", []string{"/x", "/a"}), middleware.AddPrefix("add", "/b"),
		middleware.RedirectScheme("to", middleware.RedirectSchemeOptions{Scheme: "http"}),
		middleware.IPAllowList("only", []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}, 0), middleware.RateLimit("calm", 1e6, 1e6, time.Second, time.Now()),
	} {
		t.Run(m.Name, func(t *testing.T) {
			x := Client(s, netip.MustParseAddr("192.0.2.1"))
			var p http1.Parser
			head := []byte("GET /a/b?c HTTP/1.1\r\nHost: a\r\n\r\n")
			if n := testing.AllocsPerRun(100, func() {
				_, err := p.Request(head, x.Head())
				if action := m.Request(x); err != nil || action != Next {
					t.Fatal(err, action)
				}
			}); n != 0 {
				t.Errorf("%v allocations", n)
			}
		})
	}
}

// A request is not sent again if the client closes during the pause.
func TestClientLeavesDuringRetryPause(t *testing.T) {
	o := NewRecordingServer(t, RespondWith("HTTP/1.1 500 No\r\nContent-Length: 0\r\n\r\n"))
	var again Statuses
	again.Add(500, 500)
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()},
		Middlewares: []*Middleware{middleware.Retry("retry", middleware.RetryOptions{Attempts: 3, Statuses: again, InitialInterval: time.Hour})}})
	c := b.Dial()
	Send(t, c, GetRequest)
	weirtest.Eventually(t, Patience, func() bool { now := b.InProgress(); return len(now) == 1 && now[0].Pausing }, "the request pauses")
	_ = c.(*net.TCPConn).CloseWrite()
	b.Ended(1, 499, "client", "client-abort")
	if n := o.CountRequests("GET"); n != 1 {
		t.Errorf("the request was sent %d times", n)
	}
}

// A slot is released once, however the request ends.
func TestInFlightReq(t *testing.T) {
	asked, goOn := make(chan struct{}, 8), make(chan struct{})
	addr := Backend(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/wait":
			asked <- struct{}{}
			select {
			case <-goOn:
			case <-r.Context().Done():
			}
		case "/break":
			w.Header().Set("Content-Length", "5")
			panic(http.ErrAbortHandler)
		}
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Middlewares: []*Middleware{middleware.InFlightReq("few", 1, middleware.SourceCriterion{Host: true})}})
	get := func(path string) string {
		return b.Exchange("GET " + path + " HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
	}
	for range 3 {
		Has(t, get("/"), "HTTP/1.1 200 ")
		Has(t, get("/break"), "HTTP/1.1 502 ")
	}
	for _, way := range Ways {
		k := b.StartRequest()
		k.Send("GET /wait HTTP/1.1\r\nHost: a\r\n\r\n")
		<-asked
		Has(t, get("/"), "HTTP/1.1 429 ")
		Has(t, b.Exchange("GET / HTTP/1.1\r\nHost: b\r\nConnection: close\r\n\r\n"), "HTTP/1.1 200 ") // another one
		way.Leave(k.Conn)
		weirtest.Eventually(t, Patience, func() bool { return strings.HasPrefix(get("/"), "HTTP/1.1 200 ") }, "the place of a client that has left is free")
	}
	k := b.StartRequest()
	k.Send("GET /wait HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
	<-asked
	Has(t, get("/"), "HTTP/1.1 429 ")
	close(goOn)
	Has(t, k.Response(), "HTTP/1.1 200 ")
	Has(t, get("/"), "HTTP/1.1 200 ")
	if n := b.SlotsHeld(); n != 0 {
		t.Errorf("exchanges that are over hold %d places", n)
	}
}

// If the backend is removed while content is waited for, the next attempt has its usual timeouts.
func TestBackendGoesWhileTypeIsWaitedFor(t *testing.T) {
	var asked atomic.Int32
	started := make(chan struct{}, 1)
	b := NewTestServer(t, Setup{Pool: upstream.Options{Connect: upstream.ConnectOptions{Timeout: Patience}, Passive: Passive.Passive}, Transport: Transport{ResponseTimeout: Long}, Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
		defer c.Close()
		r := bufio.NewReader(c)
		if _, err := http.ReadRequest(r); err != nil {
			return
		}
		if asked.Add(1) == 1 {
			_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n1")
			started <- struct{}{}
		}
		_, _ = io.Copy(io.Discard, r)
	})}, Middlewares: []*Middleware{middleware.ContentType("type"), middleware.Retry("retry", middleware.RetryOptions{Attempts: 2})}})
	b.PauseTimers()
	c := b.Dial()
	Send(t, c, GetRequest)
	<-started
	weirtest.Eventually(t, Patience, func() bool { now := b.InProgress(); return len(now) == 1 && now[0].Sniffing }, "the type is waited for")
	b.BackendGone()
	weirtest.Eventually(t, Patience, func() bool { return asked.Load() == 2 }, "the next attempt is made")
	b.TimeOut(1)
	Has(t, Rest(t, c, false), "HTTP/1.1 504 ")
	if n := asked.Load(); n != 2 {
		t.Errorf("%d attempts", n)
	}
}

// buffering returns the middleware.
func buffering(t testing.TB, o middleware.BufferingOptions) *Middleware {
	t.Helper()
	m, err := middleware.Buffering("buffering", o)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// compress returns the middleware. The test must leave no encoder in use.
func compress(b *TestServer) *Middleware {
	e := middleware.NewEncoders(b.Server.Loops())
	b.T.Cleanup(func() {
		weirtest.Eventually(b.T, Patience, func() bool {
			busy := 0
			b.OnLoops(func(loop int) { busy += e.InUse(loop) })
			return busy == 0
		}, "all encoders are free")
	})
	return e.Compress("compress", middleware.CompressOptions{MinBytes: 1024, Encodings: Codings[:]})
}

// authServer starts an authentication server.
func authServer(t testing.TB, h http.HandlerFunc) *url.URL {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	u, err := url.Parse(s.URL + "/verify?a=b")
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// forwardAuth returns the middleware.
func forwardAuth(o middleware.ForwardAuthOptions) []*Middleware {
	o.MaxBody = 1 << 20
	if o.Timeout == 0 {
		o.Timeout = Patience
	}
	return []*Middleware{middleware.ForwardAuth("auth", o)}
}

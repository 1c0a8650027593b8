package exchange

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

// headOf reads a request's head and leaves its body where it is.
func headOf(t testing.TB, c net.Conn) (*bufio.Reader, *http.Request) {
	t.Helper()
	r := bufio.NewReaderSize(c, 1<<10)
	req, err := http.ReadRequest(r)
	if err != nil {
		return r, nil
	}
	return r, req
}

// A server may answer before the request is there, and take no more of it. The client gets that answer although it is still
// sending, and goes, or its connection, on which the body might end anywhere, ends with the server's.
func TestEarlyResponse(t *testing.T) {
	const size = 8 << 20
	const refusal = "HTTP/1.1 413 Content Too Large\r\nContent-Length: 5\r\n\r\nlarge"
	for _, tt := range []struct {
		name       string
		serve      func(net.Conn, *bufio.Reader)
		by, reason string
		read       int // bytes of the body that the server reads
	}{
		{"and closes", func(c net.Conn, _ *bufio.Reader) { _, _ = io.WriteString(c, refusal) }, "weir", "done", 0},
		{"and waits", func(c net.Conn, r *bufio.Reader) {
			_, _ = io.WriteString(c, refusal)
			waitClosed(c)
		}, "client", "client-abort", 0},
		{"after bulk", func(c net.Conn, r *bufio.Reader) {
			_, _ = io.CopyN(io.Discard, r, 2<<20)
			_, _ = io.WriteString(c, refusal)
			waitClosed(c)
		}, "client", "client-abort", 2 << 20},
	} {
		t.Run(tt.name, func(t *testing.T) {
			before := pipes(t)
			o := weirtest.Serve(t, func(c net.Conn) {
				if r, req := headOf(t, c); req != nil {
					tt.serve(c, r)
				}
			})
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
			for i := range 4 {
				// A FIN never arrives behind more data than the buffers hold, so a client that leaves sends little or resets.
				c, sent := b.Dial(), size/2
				switch {
				case tt.by != "client":
				case i%2 == 0:
					sent = tt.read + 32<<10
				default:
					_ = c.(*net.TCPConn).SetLinger(0)
				}
				go func() {
					_, _ = fmt.Fprintf(c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n", size)
					_, _ = c.Write(Pattern(sent))
				}()
				resp, err := http.ReadResponse(bufio.NewReader(c), nil)
				if err != nil {
					t.Fatal(err)
				}
				if body, err := io.ReadAll(resp.Body); resp.StatusCode != 413 || string(body) != "large" || err != nil {
					t.Errorf("%d %q, %v", resp.StatusCode, body, err)
				}
				if tt.by == "client" {
					_ = c.Close()
				}
				b.Ended(i+1, 413, tt.by, tt.reason)
				_ = c.Close()
			}
			b.idle(0)
			if n := b.Server.Idle(b.Pool.Backends()[0]); n != 0 {
				t.Errorf("%d connections are kept", n)
			}
			b.endPipes(t, before)
		})
	}
}

// waitClosed waits for the other side to close without reading what it sends.
func waitClosed(c net.Conn) {
	for weirtest.Established(c) {
		time.Sleep(time.Millisecond)
	}
}

// pipes counts the ends of pipes the process has open.
func pipes(t testing.TB) (n int) {
	t.Helper()
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if to, _ := os.Readlink("/proc/self/fd/" + e.Name()); strings.HasPrefix(to, "pipe:") {
			n++
		}
	}
	return n
}

// endPipes wants that no more pipes are open than before, but for those that a loop keeps for the next bulk.
func (b *TestServer) endPipes(t testing.TB, before int) {
	t.Helper()
	if n := pipes(t); n > before+2*len(b.Server.workers) {
		t.Errorf("%d ends of pipes are open, %d before", n, before)
	}
}

// The client of a full-duplex exchange may go on sending while the response comes, and the connection lives on.
func TestResponseWhileUploading(t *testing.T) {
	o := weirtest.Serve(t, func(c net.Conn) {
		r, req := headOf(t, c)
		if req == nil {
			return
		}
		_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nfir")
		_, _ = io.Copy(io.Discard, req.Body)
		_, _ = io.WriteString(c, "st!")
		_, _ = io.Copy(io.Discard, r)
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
	c := b.Dial()
	Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhel")
	ReadUntil(t, c, "\r\n\r\nfir")
	Send(t, c, "lo")
	ReadUntil(t, c, "st!")
	b.Ended(1, 200, "weir", "done")
	if n := b.inState(downstreamconn.Idle); n != 1 {
		t.Errorf("%d connections wait for a request", n)
	}
	if n := b.Server.Idle(b.Pool.Backends()[0]); n != 1 {
		t.Errorf("%d connections are kept", n)
	}
}

// A server may say no instead of 100 (Continue): then the body does not come, and the connection ends, which the client is
// told.
func TestFinalResponseInsteadOfContinue(t *testing.T) {
	for _, final := range []string{"HTTP/1.1 417 Expectation Failed\r\nContent-Length: 2\r\n\r\nno", OKResponse} {
		o := NewRecordingServer(t, func(c net.Conn) {
			if r, req := headOf(t, c); req != nil {
				_, _ = io.WriteString(c, final)
				_, _ = io.Copy(io.Discard, r)
			}
		})
		b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
		b.PauseTimers() // or weir sends 100 (Continue) itself if the server is late
		c := b.Dial()
		Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n")
		ReadUntil(t, c, "Connection: close\r\n\r\n")
		Send(t, c, "GET /smuggled HTTP/1.1\r\nHost: a\r\n\r\n") // four bytes of it are the body
		if text := Rest(t, c, false); len(text) != 2 {
			t.Errorf("behind the answer: %q", text)
		}
		Has(t, o.Received()[0], "Expect: 100-continue\r\n")
		if text := o.Received()[0]; strings.Contains(text, "GET") {
			t.Errorf("the server got %q", text)
		}
		if n := b.Server.Idle(b.Pool.Backends()[0]); n != 0 {
			t.Errorf("%d connections are kept", n)
		}
	}
}

// weir's own answer to a request whose body is still coming reaches the client too.
func TestAnswerWhileUploading(t *testing.T) {
	b := NewTestServer(t, Setup{Rule: "Path(`/there`)", Front: EntrypointOptions{MaxBody: 1000}})
	for i, tt := range []struct {
		head   string
		status int
		by     string
		reason string
	}{
		{"POST /nowhere HTTP/1.1\r\nHost: a\r\nContent-Length: 900\r\n\r\n", 404, "weir", "no-route"},
		{"POST /there HTTP/1.1\r\nHost: a\r\nContent-Length: 500000\r\n\r\n", 413, "client", "body-too-large"},
	} {
		c := b.Dial()
		Send(t, c, tt.head)
		text := ReadUntil(t, c, "\r\n\r\n")
		Has(t, text, fmt.Sprintf("HTTP/1.1 %d ", tt.status), "Connection: close\r\n")
		for range 400 {
			Send(t, c, "more of the body, which nobody reads, and a reset for which would take the answer away")
		}
		Rest(t, c, false)
		b.Ended(i+1, tt.status, tt.by, tt.reason)
	}
}

// A body without a length that turns out to be too long is cut off on its way.
func TestBodyThatGrowsTooLong(t *testing.T) {
	o := NewRecordingServer(t, RespondWith(OKResponse))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Front: EntrypointOptions{MaxBody: 1000}})
	c := b.Dial()
	Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"+Chunk(strings.Repeat("a", 600)))
	weirtest.Eventually(t, Patience, func() bool { return len(o.Received()) == 1 }, "the request is on its way")
	Send(t, c, Chunk(strings.Repeat("b", 600)))
	Has(t, Rest(t, c, false), "HTTP/1.1 413 ", "Connection: close\r\n")
	b.Ended(1, 413, "client", "body-too-large")
	if text := o.Received()[0]; strings.HasSuffix(text, "0\r\n\r\n") {
		t.Errorf("the server got an end: %q", text)
	}
}

// What a client has sent behind its last request is taken in before the connection closes, or a reset would take the
// response away: in the buffer, and in the socket.
func TestUnreadPipelinedBytes(t *testing.T) {
	const size = 1 << 20
	asked, goOn := make(chan struct{}), make(chan struct{})
	o := weirtest.Serve(t, func(c net.Conn) {
		if _, req := headOf(t, c); req == nil {
			return
		}
		close(asked)
		<-goOn
		_, _ = fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", size, Pattern(size))
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
	c := b.Dial()
	Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
	<-asked
	Send(t, c, strings.Repeat("GET / HTTP/1.1\r\nHost: a\r\n\r\n", 100))
	weirtest.Eventually(t, Patience, func() bool {
		ready := false
		b.Server.each(func(w *worker) { w.clients.Each(func(c *downstreamconn.Conn) { ready = c.Stream.MayRead() }) })
		return ready
	}, "the server knows of more requests")
	close(goOn)
	text := Rest(t, c, false)
	if _, body, _ := strings.Cut(text, "\r\n\r\n"); len(body) != size {
		t.Errorf("%d bytes came", len(body))
	}
	b.Entries(1)
}

// A client that pipelines and does not read is read from no further than there is room for answers.
func TestPipeliningWithoutReading(t *testing.T) {
	o := weirtest.Serve(t, func(c net.Conn) {
		r := bufio.NewReader(c)
		for {
			if _, err := http.ReadRequest(r); err != nil {
				return
			}
			if _, err := fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: 10000\r\n\r\n%s", Pattern(10_000)); err != nil {
				return
			}
		}
	})
	for _, path := range []string{"/there", "/nowhere"} {
		t.Run(path, func(t *testing.T) {
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Rule: "Path(`/there`)"})
			c := b.Dial()
			_ = c.(*net.TCPConn).SetReadBuffer(8 << 10)
			request := strings.Repeat("GET "+path+" HTTP/1.1\r\nHost: a\r\n\r\n", 1000)
			_ = c.SetWriteDeadline(time.Now().Add(200 * time.Millisecond)) // by then both buffers of the kernel are full
			for {
				if _, err := io.WriteString(c, request); err != nil {
					break
				}
			}
			held, out := 0, 0
			b.Server.each(func(w *worker) {
				w.clients.Each(func(c *downstreamconn.Conn) { held, out = len(c.Stream.Peeked()), c.Stream.Buffered() })
			})
			if held > 64<<10 || out > 128<<10 {
				t.Errorf("%d bytes of requests are held and %d of responses", held, out)
			}
			weirtest.Reset(c)
			b.idle(0)
		})
	}
}

// Requests that weir answers itself must not keep others on the loop waiting, however many come at once.
func TestPipelinedAnswersShareTheLoop(t *testing.T) {
	b := NewTestServer(t, Setup{Rule: "Path(`/there`)"})
	const n = 5000
	c := b.Dial()
	read := make(chan int, 1)
	go func() {
		all, _ := io.ReadAll(c)
		read <- strings.Count(string(all), "HTTP/1.1 404 ")
	}()
	Send(t, c, strings.Repeat("GET / HTTP/1.1\r\nHost: a\r\n\r\n", n-1)+"GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
	if got := <-read; got != n {
		t.Errorf("%d answers, want %d", got, n)
	}
}

// slowBed answers every request with size bytes, of which the socket takes few at a time: the rest waits in weir.
func slowBed(t *testing.T, size int, front EntrypointOptions) (*TestServer, net.Conn) {
	t.Helper()
	body := string(Pattern(size))
	b := NewTestServer(t, Setup{Front: front, SendBuffer: 16 << 10, Middlewares: []*Middleware{{Request: func(x *Exchange) Action {
		x.Answer(200, nil, body)
		return Answered
	}}}})
	b.Server.each(func(w *worker) { w.clients.Linger = 10 * time.Millisecond })
	return b, b.Dial()
}

// A client may take the last bytes of a response as slowly as the others: the end of the connection waits for it.
func TestSlowReaderGetsTheLastBytes(t *testing.T) {
	const size = 1 << 20
	const last = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
	for _, tt := range []struct {
		name, request string
		at            downstreamconn.State
		meanwhile     func(*TestServer)
	}{
		{"of the last response", last, downstreamconn.Lingering, func(*TestServer) {}},
		{"between requests", "GET / HTTP/1.1\r\nHost: a\r\n\r\n", downstreamconn.Idle, func(b *TestServer) { b.Front.Retire() }},
		{"of the last response, and weir ends", last, downstreamconn.Lingering, func(b *TestServer) { b.Server.Drain() }},
		{"between requests, and weir ends", "GET / HTTP/1.1\r\nHost: a\r\n\r\n", downstreamconn.Idle, func(b *TestServer) { b.Server.Drain() }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b, c := slowBed(t, size, EntrypointOptions{})
			b.PauseTimers()
			set := b.Set
			set.KeepAliveTimeout = 20 * time.Millisecond // from the next request on
			b.Front.Set(set)
			Send(t, c, tt.request)
			weirtest.Eventually(t, Patience, func() bool { return b.inState(tt.at) == 1 && b.unsent() > 0 }, "all is said")
			b.Elapse(time.Minute) // longer than either timeout would let it live
			tt.meanwhile(b)
			_, body, _ := strings.Cut(Rest(t, c, false), "\r\n\r\n")
			if len(body) != size {
				t.Errorf("%d bytes came of %d", len(body), size)
			}
		})
	}
}

// But not for ever: a client that takes nothing is cut off, by a reset, as in the middle of a response.
func TestReaderThatStopsAtTheLastBytes(t *testing.T) {
	for _, tt := range []struct {
		request string
		at      downstreamconn.State
	}{
		{"GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n", downstreamconn.Lingering},
		{"GET / HTTP/1.1\r\nHost: a\r\n\r\n", downstreamconn.Idle},
	} {
		b, c := slowBed(t, 1<<20, EntrypointOptions{ReadTimeout: Long})
		Send(t, c, tt.request)
		weirtest.Eventually(t, Patience, func() bool { return b.inState(tt.at) == 1 && b.unsent() > 0 }, "all is said")
		b.ElapseUntil(Long, func() bool { return b.open() == 0 }, "the connection is closed")
		Rest(t, c, true)
	}
}

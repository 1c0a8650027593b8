package exchange_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	xhttp2 "golang.org/x/net/http2"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

// fill sets the memory budget of a server with one loop to a level.
func fill(b *TestServer, level memory.Level) *memory.Budget {
	const room = 1 << 40
	budget := b.Loops[0].Memory().Budget
	budget.AllowRefusing(true)
	budget.Adjust(room, room/100*int64(level.Threshold()+1))
	return budget
}

func awaitNothingCharged(b *TestServer) {
	b.T.Helper()
	b.Server.Drain()
	weirtest.Eventually(b.T, Patience, func() bool {
		b.OnLoops(func(int) { b.Loops[0].Memory().Flush() })
		return b.Loops[0].Memory().Charged() == 0
	}, "all charges are returned")
}

func TestBodiesSpillToDisk(t *testing.T) {
	half := strings.Repeat("0123456789", 10_000)
	for name, parts := range map[string][2]string{
		"length":  {"Content-Length: 200000\r\n\r\n" + half, half},
		"chunked": {"Transfer-Encoding: chunked\r\n\r\n" + Chunk(half), Chunk(half) + "0\r\n\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			b := NewTestServer(t, Setup{
				Backends:    []netip.AddrPort{Backend(t, Echo)},
				Middlewares: []*Middleware{buffering(t, middleware.BufferingOptions{MemRequest: 1 << 20})},
			})
			b.Loops[0].Memory().Spills.SetDirs(t.TempDir())
			c := b.Dial()
			Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\n"+parts[0])
			weirtest.Eventually(t, Patience, func() bool { return b.KeptBytes() >= len(half) }, "the body is in memory")
			budget := fill(b, memory.Shrink)
			b.Server.SpillBodies()
			weirtest.Eventually(t, Patience, func() bool { return b.KeptBytes() < 16<<10 }, "the body has left memory")
			if n := budget.Counted(memory.Spilled); n != 1 {
				t.Errorf("%d spills are counted", n)
			}
			Send(t, c, parts[1])
			resp, err := http.ReadResponse(bufio.NewReader(c), nil)
			if err != nil {
				t.Fatal(err)
			}
			if seen, _ := io.ReadAll(resp.Body); !strings.HasSuffix(string(seen), `te=[] body="`+half+half+`"`) {
				t.Errorf("the server saw %d bytes: %.100s", len(seen), seen)
			}
			c.Close()
			awaitNothingCharged(b)
		})
	}
}

func TestOverloadRefusesOnlyNewRequestsToServers(t *testing.T) {
	arrived, release := make(chan struct{}), make(chan struct{})
	ping := &Middleware{Name: "ping", Request: func(x *Exchange) Action {
		if string(x.Head().Path()) != "/ping" {
			return Next
		}
		x.Answer(200, nil, "OK")
		return Answered
	}}
	b := NewTestServer(t, Setup{Middlewares: []*Middleware{ping}, Backends: []netip.AddrPort{Backend(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			close(arrived)
			<-release
		}
	})}})
	c := b.Dial()
	Send(t, c, "GET /slow HTTP/1.1\r\nHost: a\r\n\r\n")
	<-arrived
	fill(b, memory.Refuse)
	close(release)
	Has(t, ReadUntil(t, c, "\r\n\r\n"), "200 OK")
	if status, _ := b.Get("/"); status != 503 {
		t.Errorf("a new request got %d", status)
	}
	if status, _ := b.Get("/ping"); status != 200 {
		t.Errorf("a probe got %d", status)
	}
	if n := b.Svc.Stats().Requests[5]; n != 0 {
		t.Errorf("%d refused requests count as errors of the service", n)
	}
	fill(b, memory.DropStalled)
	if status, _ := b.Get("/"); status != 200 {
		t.Errorf("a request after the overload got %d", status)
	}
	Has(t, strings.Join(b.Records(4), ""), "weir is short of memory", "engine.maxMemoryBytes")
}

// endless responds with a body that never ends.
func endless(w http.ResponseWriter, _ *http.Request) {
	for piece := make([]byte, 32<<10); ; {
		if _, err := w.Write(piece); err != nil {
			return
		}
	}
}

func TestStalledClientsAreDropped(t *testing.T) {
	for name, stall := range map[string]func(b *TestServer) net.Conn{
		"unfinished head": func(b *TestServer) net.Conn {
			c := b.Dial()
			Send(b.T, c, "GET / HTTP/1.1\r\nHost: a\r\nX: "+strings.Repeat("x", 6000))
			return c
		},
		"unfinished body": func(b *TestServer) net.Conn {
			c := b.Dial()
			Send(b.T, c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 20000\r\n\r\n"+strings.Repeat("x", 10000))
			return c
		},
		"unfinished HTTP/2 head": func(b *TestServer) net.Conn {
			c := b.DialH2C()
			_ = c.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 1, BlockFragment: make([]byte, 10000)})
			return c.Conn
		},
		"unread HTTP/2 stream": func(b *TestServer) net.Conn {
			c := b.DialH2C(xhttp2.Setting{ID: xhttp2.SettingInitialWindowSize, Val: 0})
			_ = c.SendGet(1, "/")
			return c.Conn
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := NewTestServer(t, Setup{
				Backends:    []netip.AddrPort{Backend(t, endless)},
				Middlewares: []*Middleware{buffering(t, middleware.BufferingOptions{MemRequest: 1 << 20})},
			})
			idle, budget := b.Dial(), b.Loops[0].Memory().Budget
			stalled := stall(b)
			weirtest.Eventually(t, Patience, func() bool {
				eventloop.DropStalled(b.Loops, b.Server.Stalled(20*time.Millisecond), 1<<30)
				return budget.Counted(memory.DroppedStalled) > 0
			}, "the stalled client is dropped")
			if n := b.RequestsWaiting(); n != 0 {
				t.Errorf("%d requests are still in progress", n)
			}
			if n := b.Svc.Stats().Requests[5]; n != 0 {
				t.Errorf("%d dropped requests count as errors of the service", n)
			}
			Send(t, idle, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
			Has(t, ReadUntil(t, idle, "\r\n"), "200 OK")
			idle.Close()
			stalled.Close()
			awaitNothingCharged(b)
		})
	}
}

func TestIdleConnectionsAreClosed(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Backend(t, func(http.ResponseWriter, *http.Request) {})}})
	one, two, busy := b.Dial(), b.DialH2C(), b.Dial()
	Send(t, one, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	ReadUntil(t, one, "\r\n\r\n")
	_ = two.SendGet(1, "/")
	two.WantResponse(1, "200", "")
	Send(t, busy, "GET / HTTP/1.1\r\n")
	weirtest.Eventually(t, Patience, func() bool { return len(b.InProgress()) == 1 }, "the last request has begun")

	budget := b.Loops[0].Memory().Budget
	b.Server.CloseIdleFor(time.Hour)
	if budget.Counted(memory.ClosedIdle) != 0 {
		t.Error("a connection was closed before it had been idle long enough")
	}
	b.PauseTimers() // the second GOAWAY must wait for the client
	b.Server.CloseIdleFor(0)
	if rest := Rest(t, one, false); rest != "" {
		t.Errorf("the idle connection got %q", rest)
	}

	if n := b.Server.UpstreamConns(); n != 0 {
		t.Errorf("%d connections to the server are left", n)
	}
	two.WantGracefulGoAway(3)
	Send(t, busy, "Host: a\r\n\r\n")
	Has(t, ReadUntil(t, busy, "\r\n"), "200 OK")
}

// Input that would be buffered waits while the budget is nearly full. Neither closing idle connections nor a drain
// loses it.
func TestInputIsPostponed(t *testing.T) {
	b := NewTestServer(t, Setup{
		Backends:    []netip.AddrPort{Backend(t, func(http.ResponseWriter, *http.Request) {})},
		Middlewares: []*Middleware{buffering(t, middleware.BufferingOptions{MemRequest: 1 << 20})},
	})
	const get = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
	idle, upload, h2 := b.Dial(), b.Dial(), b.DialH2C()
	Send(t, idle, get)
	ReadUntil(t, idle, "\r\n\r\n")
	_ = h2.SendGet(1, "/")
	h2.WantResponse(1, "200", "")
	Send(t, upload, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nx")
	weirtest.Eventually(t, Patience, func() bool { return b.KeptBytes() == 1 }, "the upload has begun")

	budget := b.Loops[0].Memory().Budget
	b.OnLoops(func(int) { budget.Adjust(100<<30, 89<<30) })
	Send(t, idle, get)
	Send(t, upload, "x")
	_ = h2.SendGet(3, "/")
	weirtest.Eventually(t, Patience, func() bool { return PostponedConns(b.Server) == 3 }, "all input is postponed")
	b.Server.CloseIdleFor(0)
	budget.Adjust(0, 0)
	h2.WantResponse(3, "200", "")
	Has(t, ReadUntil(t, upload, "\r\n\r\n"), "200 OK")
	Has(t, ReadUntil(t, idle, "\r\n\r\n"), "200 OK")

	h2.Conn.Close()
	b.OnLoops(func(int) { budget.Adjust(100<<30, 89<<30) })
	Send(t, idle, get)
	weirtest.Eventually(t, Patience, func() bool { return PostponedConns(b.Server) == 1 }, "the request is postponed")
	b.Server.Drain()
	budget.Adjust(0, 0)
	Has(t, Rest(t, idle, false), "200 OK", "Connection: close")
}

func TestSentBodyIsNotKeptWhenMemoryIsShort(t *testing.T) {
	body := strings.Repeat("0123456789", 3000)
	for level, want := range map[memory.Level]int{memory.Shrink: len(body), memory.DropStalled: 0} {
		received := make(chan []byte)
		b := NewTestServer(t, Setup{
			Middlewares: []*Middleware{buffering(t, middleware.BufferingOptions{MemRequest: 1 << 20})},
			Backends: []netip.AddrPort{Backend(t, func(_ http.ResponseWriter, r *http.Request) {
				all, _ := io.ReadAll(r.Body)
				received <- all
				<-received
			})},
		})
		fill(b, level).Spills.SetDirs(t.TempDir())
		Send(t, b.Dial(), "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 30000\r\n\r\n"+body)
		if got := <-received; string(got) != body || b.KeptBytes() != want {
			t.Errorf("at the level %s, %d bytes were sent and %d are kept", level, len(got), b.KeptBytes())
		}
		close(received)
	}
}

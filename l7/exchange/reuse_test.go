package exchange

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// moody answers some requests of a connection and then closes it at a moment of its own: right behind an answer, a little
// later, or when the next request has come, unread.
func moody(chance *rand.Rand, served *sync.Map) func(net.Conn) {
	return func(c net.Conn) {
		r := bufio.NewReader(c)
		for range 1 + chance.IntN(4) {
			req, err := http.ReadRequest(r)
			if err != nil {
				return
			}
			_, _ = io.Copy(io.Discard, req.Body)
			n, _ := served.LoadOrStore(req.URL.Path, new(atomic.Int64))
			n.(*atomic.Int64).Add(1)
			_, _ = io.WriteString(c, OKResponse)
		}
		if chance.IntN(2) == 0 {
			_, _ = r.Peek(1) // a request has come, and meets a closed door
			if chance.IntN(2) == 0 {
				weirtest.Reset(c)
			}
		}
	}
}

// Servers close connections that rest whenever they like. What may be repeated never fails for that; what may not is never
// sent twice.
func TestServersThatCloseIdleConnections(t *testing.T) {
	var served sync.Map
	o := weirtest.Serve(t, moody(random.New(t), &served))
	b := NewTestServer(t, Setup{loops: 2, Backends: []netip.AddrPort{o.AddrPort()}})
	var clients sync.WaitGroup
	var posts, failed atomic.Int64
	for i := range 8 {
		clients.Go(func() {
			client := &http.Client{Timeout: Patience, Transport: &http.Transport{}}
			defer client.CloseIdleConnections()
			for j := range 60 {
				path := fmt.Sprintf("http://%s/%d/%d", b.Addr, i, j)
				method, body := "GET", io.Reader(nil)
				if j%3 == 0 {
					method, body = "POST", strings.NewReader("x")
					posts.Add(1)
				}
				req, err := http.NewRequest(method, path, body)
				if err != nil {
					t.Error(err)
					return
				}
				resp, err := client.Do(req)
				if err != nil {
					t.Errorf("%s: %v", method, err)
					return
				}
				_, _ = io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
				switch {
				case resp.StatusCode == 200:
				case method == "POST" && resp.StatusCode == 502:
					failed.Add(1)
				default:
					t.Errorf("%s: status %d", method, resp.StatusCode)
				}
			}
		})
	}
	clients.Wait()
	served.Range(func(path, n any) bool {
		var i, j int
		_, _ = fmt.Sscanf(path.(string), "/%d/%d", &i, &j)
		if times := n.(*atomic.Int64).Load(); j%3 == 0 && times != 1 {
			t.Errorf("POST %s reached the server %d times", path, times)
		}
		return true
	})
	t.Logf("%d of %d POSTs met a closed door", failed.Load(), posts.Load())
}

// A POST that is sent on a connection of which the server has gone already is not sent there at all.
func TestPostMeetsNoClosedConnection(t *testing.T) {
	closeNow, closed := make(chan struct{}), make(chan struct{})
	var once sync.Once
	o := NewRecordingServer(t, func(c net.Conn) {
		first := false
		once.Do(func() { first = true })
		RespondWith(OKResponse)(&untilClosed{c, closeNow, closed, first})
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
	if status, _ := b.Get("/"); status != 200 {
		t.Fatal(status)
	}
	// The loop is kept busy while the server closes, so that it does not hear of it before the POST comes.
	c := b.Dial()
	b.idle(1)
	b.Server.each(func(*worker) {
		close(closeNow)
		<-closed
		Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\nConnection: close\r\n\r\nhi")
	})
	Has(t, Rest(t, c, false), "HTTP/1.1 200 ")
	if n := o.CountRequests("POST"); n != 1 {
		t.Errorf("POST was sent %d times", n)
	}
}

// untilClosed is a connection whose second request never comes: it closes when it is told to.
type untilClosed struct {
	net.Conn
	now, done chan struct{}
	first     bool
}

func (c *untilClosed) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if c.first {
		<-c.now
		_ = c.Conn.Close()
		close(c.done)
	}
	return n, err
}

// kept waits until the pool has as many idle connections as wanted.
func (b *TestServer) kept(want int64) {
	b.T.Helper()
	weirtest.Eventually(b.T, Patience, func() bool { return b.Server.Idle(b.Pool.Backends()[0]) == want }, fmt.Sprint(want, " idle connections"))
}

// at sends n requests at one time and waits for all answers.
func (b *TestServer) at(n int, goOn chan struct{}) {
	b.T.Helper()
	var all []net.Conn
	for range n {
		c := b.Dial()
		Send(b.T, c, "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
		all = append(all, c)
	}
	weirtest.Eventually(b.T, Patience, func() bool { return b.inPhase(waiting) == n }, "all are waiting")
	for range n {
		goOn <- struct{}{}
	}
	for _, c := range all {
		Has(b.T, Rest(b.T, c, false), "HTTP/1.1 200 ")
	}
}

func onWord(goOn chan struct{}) func(net.Conn) {
	return func(c net.Conn) {
		r := bufio.NewReader(c)
		for {
			if _, err := http.ReadRequest(r); err != nil {
				return
			}
			<-goOn
			_, _ = io.WriteString(c, OKResponse)
		}
	}
}

func TestIdlePoolLimits(t *testing.T) {
	t.Parallel()
	goOn := make(chan struct{})
	o := weirtest.Serve(t, onWord(goOn))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Transport: upstreamconn.Transport{MaxIdle: 2, MaxRequests: 3}})
	b.at(5, goOn)
	b.kept(2) // after a sweep
	if n := o.Accepted(); n != 5 {
		t.Errorf("%d connections for 5 requests at a time", n)
	}
	b.at(2, goOn)
	if n := o.Accepted(); n != 5 {
		t.Errorf("%d connections: the idle ones were not used", n)
	}
	b.at(2, goOn) // the third of each
	b.kept(0)
}

// TestSpareLinks: what is above the number that may rest does for a moment, so that requests that come by the hundred at one
// time find the connections that those before them have used.
func TestSpareLinks(t *testing.T) {
	for _, tt := range []struct {
		name    string
		count   int
		rested  time.Duration
		crowded bool
		spare   bool
	}{
		{"few, for long", 2, time.Minute, false, false},
		{"few, for too long", 2, time.Hour, false, true},
		{"more, since now", 3, 0, false, false},
		{"more, for half a sweep", 3, upstreamconn.SweepEvery / 2, false, false},
		{"more, for a sweep", 3, upstreamconn.SweepEvery, false, true},
		{"few, since now, all run out", 1, 0, true, false},
		{"few, for a sweep, all run out", 1, upstreamconn.SweepEvery, true, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			now := time.Now()
			p := new(upstreamconn.Pool)
			p.Count = tt.count
			l := &upstreamconn.Conn{Transport: &upstreamconn.Transport{MaxIdle: 2, IdleTimeout: 90 * time.Second}, IdleSince: now.Add(-tt.rested)}
			if spare := p.Spare(l, now, tt.crowded); spare != tt.spare {
				t.Errorf("spare: %v", spare)
			}
		})
	}
}

func TestIdleTimeoutOfLinks(t *testing.T) {
	goOn := make(chan struct{})
	o := weirtest.Serve(t, onWord(goOn))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Transport: upstreamconn.Transport{IdleTimeout: Short}})
	resume := b.PauseTimers()
	b.at(1, goOn)
	b.kept(1)
	resume()
	b.kept(0) // after the idle timeout
	weirtest.Eventually(t, Patience, func() bool { return o.Active() == 0 }, "the server's connections are closed")
}

// A connection that rests and says anything, or ends, is not kept.
func TestRestingConnectionsThatSpeak(t *testing.T) {
	for _, text := range []string{"x", OKResponse, ""} {
		speak := make(chan struct{})
		o := weirtest.Serve(t, func(c net.Conn) {
			if _, req := headOf(t, c); req != nil {
				_, _ = io.WriteString(c, OKResponse)
				<-speak
				_, _ = io.WriteString(c, text)
			}
		})
		b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
		b.Get("/")
		b.kept(1)
		close(speak)
		b.kept(0)
	}
}

// Connections made in another way are not used again.
func TestTransportChanges(t *testing.T) {
	o := weirtest.Serve(t, RespondWith(repeat(OKResponse, 10)...))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
	b.Get("/")
	b.Get("/")
	if n := o.Accepted(); n != 1 {
		t.Fatalf("%d connections", n)
	}
	other := *b.Lb.Transport
	lb := *b.Lb
	lb.Transport = &other
	b.Svc.Set(&lb)
	b.Get("/")
	if n := o.Accepted(); n != 2 {
		t.Errorf("%d connections", n)
	}
	b.kept(1)
}

// Without an idle timeout connections stay; those to a backend that is being drained do not.
func TestIdleConnectionsToADrainingBackend(t *testing.T) {
	o := weirtest.Serve(t, RespondWith(repeat(OKResponse, 10)...))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
	b.Get("/")
	b.kept(1)
	b.Pool.Backends()[0].SetDraining(true, time.Now())
	b.Elapse(2 * upstreamconn.SweepEvery)
	b.kept(0)
}

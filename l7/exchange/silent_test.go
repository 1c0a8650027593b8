package exchange

import (
	"io"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// silence makes the first server of the pool one that is down and does not answer at all. What comes next goes to the others.
func (b *TestServer) silence(others ...netip.AddrPort) *upstream.Backend {
	b.T.Helper()
	silent := b.Pool.Backends()[0]
	silent.SetHealth(upstream.Down, time.Now())
	silent.SetSilent()
	members := []*upstream.Backend{silent}
	for _, addr := range others {
		members = append(members, upstream.NewBackend("svc", upstream.Endpoint{Addr: addr, Weight: 1}))
	}
	b.Pool.Update(b.Pool.Options(), members, time.Now())
	b.Server.LeaveSilent(silent)
	return silent
}

// impatient has the loops wait a short time only for servers that are down and silent.
func (b *TestServer) impatient() { b.Server.each(func(w *worker) { w.patience = Short }) }

// A server that is down and does not answer at all gives its requests to another one where they may be sent again, and else ends
// them at once, or, where an answer has begun, when it does not go on.
func TestLeaveSilent(t *testing.T) {
	for _, s := range stages() {
		t.Run(s.name, func(t *testing.T) {
			first := weirtest.Serve(t, func(c net.Conn) {
				r, req := headOf(t, c)
				if req == nil {
					return
				}
				if s.serve != nil {
					s.serve(c, r, req)
				}
				_, _ = io.Copy(io.Discard, r)
			})
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{first.AddrPort()}})
			b.impatient()
			c := b.Dial()
			Send(t, c, s.request)
			ReadUntil(t, c, s.want)
			weirtest.Eventually(t, Patience, func() bool { return b.inPhase(waiting)+b.inPhase(answering)+b.inPhase(switched) == 1 }, "it is there")
			silent := b.silence(weirtest.Serve(t, RespondWith(OKResponse)).AddrPort())
			switch status := statusOf(s.want); {
			case s.name == "waiting for a response":
				ReadUntil(t, c, "\r\n\r\nok")
				if e := b.Ended(1, 200, "weir", "done"); e.RetryAttempts != 1 {
					t.Errorf("%d retries", e.RetryAttempts)
				}
			case s.name == "in a tunnel": // which may be silent for reasons of its own
				_ = c.Close()
				b.Entries(1)
			case status == 499:
				ReadUntil(t, c, "HTTP/1.1 504 ")
				b.Ended(1, 504, "backend", "backend-down")
			default:
				Rest(t, c, true)
				b.Ended(1, status, "backend", "backend-down")
			}
			if n := silent.Active(); n != 0 {
				t.Errorf("%d requests count on it", n)
			}
		})
	}
}

// Where there is no other server, all requests end at once.
func TestLeaveSilentWithNowhereToGo(t *testing.T) {
	o := weirtest.Serve(t, hold(""))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
	c := b.Dial()
	Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	weirtest.Eventually(t, Patience, func() bool { return b.inPhase(waiting) == 1 }, "it is there")
	b.silence()
	ReadUntil(t, c, "HTTP/1.1 504 ")
	b.Ended(1, 504, "backend", "backend-down")
}

// An answer that goes on is left alone, however long it takes, until it stands still.
func TestLeaveSilentLeavesDownloadsAlone(t *testing.T) {
	more := make(chan string)
	o := weirtest.Serve(t, func(c net.Conn) {
		if _, req := headOf(t, c); req == nil {
			return
		}
		_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n")
		for text := range more {
			_, _ = io.WriteString(c, text)
		}
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
	defer close(more)
	c := b.Dial()
	Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	ReadUntil(t, c, "\r\n\r\n")
	b.silence()
	var s *stall
	b.Server.each(func(w *worker) { w.eachExchange(func(x *Exchange) { s = newStall(x) }) })
	look := func() { b.Server.each(func(*worker) { s.Expired(nil) }) }
	for _, text := range []string{"one", "two", "three"} {
		more <- text
		ReadUntil(t, c, text)
		look()
	}
	if n := b.inPhase(answering); n != 1 {
		t.Fatal("it was cut while it went on")
	}
	look()
	Rest(t, c, true)
	b.Ended(1, 200, "backend", "backend-down")
}

// A request that is sent to such a server all the same, because health is ignored, does not wait for the usual time.
func TestRequestsToSilentServersAreShort(t *testing.T) {
	o := weirtest.Serve(t, hold(""))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Pool: upstream.Options{PanicThreshold: 50}, Transport: upstreamconn.Transport{ResponseTimeout: time.Hour}})
	b.impatient()
	b.silence()
	Has(t, b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"), "HTTP/1.1 504 ")
	b.Ended(1, 504, "backend", "response-timeout")
}

package exchange

import (
	"io"
	"net/http"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// TestLinksRunOut: requests for which there is no connection any more are told so at once, no backend is blamed for it, and
// those that come when others have ended are served.
func TestLinksRunOut(t *testing.T) {
	goOn := make(chan struct{})
	o := weirtest.Serve(t, onWord(goOn))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, maxConns: 2})
	b.PauseTimers() // near the limit, a sweep closes idle connections
	first, second := b.Dial(), b.Dial()
	const get = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
	Send(t, first, get)
	Send(t, second, get)
	weirtest.Eventually(t, Patience, func() bool { return b.inPhase(waiting) == 2 }, "both are waiting")
	Has(t, b.Exchange(get), "HTTP/1.1 503 ")
	if e := b.Ended(1, 503, "weir", "limit"); e.Detail != "server-connections" {
		t.Errorf("detail %q", e.Detail)
	}
	if n := b.Pool.Backends()[0].Stats().ConnectFailures; n != 0 {
		t.Errorf("%d failures are counted against the backend", n)
	}
	goOn <- struct{}{}
	goOn <- struct{}{}
	Has(t, Rest(t, first, false), "HTTP/1.1 200 ")
	Has(t, Rest(t, second, false), "HTTP/1.1 200 ")
	b.at(2, goOn)
	if n := b.Server.UpstreamConns(); n != 2 {
		t.Errorf("%d connections are counted, want the 2 that rest", n)
	}
	b.Server.CloseBackend(b.Pool.Backends()[0], 0)
	if n := b.Server.UpstreamConns(); n != 0 {
		t.Errorf("%d connections are counted, and there is none", n)
	}
}

// TestOthersTakeOfTheLinks: what others have of the descriptors is not HTTP's, but for a quarter.
func TestOthersTakeOfTheLinks(t *testing.T) {
	goOn := make(chan struct{})
	o := weirtest.Serve(t, onWord(goOn))
	var others atomic.Int64
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, maxConns: 8, otherConns: others.Load})
	const get = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
	open := 0
	for _, tt := range []struct{ others, most int }{{1000, 2}, {6, 2}, {5, 3}, {0, 8}} {
		others.Store(int64(tt.others))
		for ; open < tt.most; open++ {
			Send(t, b.Dial(), get)
		}
		weirtest.Eventually(t, Patience, func() bool { return b.inPhase(waiting) == tt.most }, "those are waiting that may")
		Has(t, b.Exchange(get), "HTTP/1.1 503 ")
	}
	for range open {
		goOn <- struct{}{}
	}
}

// TestIdleLinksMakeRoom: two backends in turn, and one connection that there may be.
func TestIdleLinksMakeRoom(t *testing.T) {
	one, two := weirtest.Serve(t, RespondWith(repeat(OKResponse, 10)...)), weirtest.Serve(t, RespondWith(repeat(OKResponse, 10)...))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{one.AddrPort(), two.AddrPort()}, maxConns: 1})
	for range 6 {
		if status, body := b.Get("/"); status != http.StatusOK {
			t.Fatalf("%d %s", status, body)
		}
	}
	if a, b := one.Accepted(), two.Accepted(); a != 3 || b != 3 {
		t.Errorf("%d and %d connections, want 3 each", a, b)
	}
}

// TestIdleHTTP2ConnsMakeRoom: a connection that speaks HTTP/2 is given up after a moment without requests.
func TestIdleHTTP2ConnsMakeRoom(t *testing.T) {
	ok := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") }
	one, _ := server2(t, 100, ok)
	two, _ := server2(t, 100, ok)
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{one, two}, maxConns: 1, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2}})
	b.PauseTimers()
	if status, _ := b.Get("/"); status != http.StatusOK {
		t.Fatal(status)
	}
	if status, _ := b.Get("/"); status != http.StatusServiceUnavailable {
		t.Fatalf("%d over a second connection", status)
	}
	b.ElapseUntil(upstreamconn.H2Tick, func() bool { return b.Server.UpstreamConns() == 0 }, "the idle one has gone")
	for range 2 {
		if status, _ := b.Get("/"); status != http.StatusOK {
			t.Fatal(status)
		}
		b.ElapseUntil(upstreamconn.H2Tick, func() bool { return b.Server.UpstreamConns() == 0 }, "the idle one has gone")
	}
}

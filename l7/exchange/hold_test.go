package exchange

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/upstream"
)

// heldServer returns a server whose only backend refuses connections, and a function that lets it accept them and ends its suspension,
// as the health check does.
func heldServer(t *testing.T, holdFor time.Duration) (b *TestServer, back func()) {
	t.Helper()
	addr := weirtest.FreeAddr(t)
	b = NewTestServer(t, Setup{
		Backends: []netip.AddrPort{netip.MustParseAddrPort(addr)},
		Pool:     upstream.Options{HoldFor: holdFor, Queue: upstream.QueueOptions{Limit: 1, Timeout: holdFor}},
	})
	return b, func() {
		weirtest.ServeAt(t, addr, weirtest.Answer("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"))
		b.Pool.Resume(b.Pool.Backends()[0])
	}
}

// Requests that the only server refuses wait until it is back. The queue bounds their number.
func TestRefusedRequestsAreHeld(t *testing.T) {
	b, back := heldServer(t, time.Minute)
	first := make(chan int, 1)
	go func() {
		status, _ := b.Get("/")
		first <- status
	}()
	weirtest.Eventually(t, time.Minute, func() bool { return b.Pool.Stats().Waiting == 1 }, "the request waits")
	if status, _ := b.Get("/"); status != 503 {
		t.Errorf("beyond the queue's limit the status is %d", status)
	}
	back()
	if status := <-first; status != 200 {
		t.Errorf("the held request got %d", status)
	}
}

// Large requests do not fill the memory while they wait.
func TestHeldRequestsAreBoundedInBytes(t *testing.T) {
	b, back := heldServer(t, time.Minute)
	o := b.Pool.Options()
	o.Queue.MaxBytes = 4000
	b.Pool.Update(o, b.Pool.Backends(), time.Now())
	if status, _ := b.Get("/" + strings.Repeat("x", 5000)); status != 503 {
		t.Errorf("a request beyond the limit gets %d", status)
	}
	small := make(chan int, 1)
	go func() {
		status, _ := b.Get("/")
		small <- status
	}()
	weirtest.Eventually(t, time.Minute, func() bool { return b.Pool.Stats().Waiting == 1 }, "the small request waits")
	back()
	if status := <-small; status != 200 {
		t.Errorf("the small request gets %d", status)
	}
}

func TestHoldEnds(t *testing.T) {
	b, _ := heldServer(t, 50*time.Millisecond)
	if status, _ := b.Get("/"); status != 503 {
		t.Errorf("status %d", status)
	}
	if b.Pool.Stats().Waiting != 0 {
		t.Error("the request still waits")
	}
}

// A gRPC call that is held ends at its deadline, and leaves the queue.
func TestHeldCallKeepsItsDeadline(t *testing.T) {
	b, _ := heldServer(t, time.Minute)
	w := b.DialH2C()
	w.SendHead(1, false, ":method", "POST", ":scheme", "http", ":authority", "a", ":path", "/", "content-type", "application/grpc", "te", "trailers", "grpc-timeout", "200m")
	_ = w.WriteData(1, true, []byte("\x00\x00\x00\x00\x00"))
	if a := w.Response(1); FieldOf(a.Fields, "grpc-status") != "4" {
		t.Errorf("%+v", a)
	}
	weirtest.Eventually(t, time.Minute, func() bool { return b.Pool.Stats().Waiting == 0 }, "the call has left the queue")
}

// A client with a sticky session on a server that refuses connections gets another server at once.
func TestStickyClientsAreNotHeldForTheirServer(t *testing.T) {
	b := NewTestServer(t, Setup{
		Backends: []netip.AddrPort{netip.MustParseAddrPort(weirtest.Refused(t)), named(t, "two", 200)},
		Pool:     upstream.Options{HoldFor: time.Minute, Queue: upstream.QueueOptions{Limit: 10, Timeout: Patience}},
	})
	lb := *b.Lb
	lb.Sticky = b.sticky("svc", Cookie{Name: "at"})
	b.Svc.Set(&lb)
	x := &Exchange{worker: b.Server.workers[0]}
	_ = x.response.head.SetStatus(200, "OK")
	_ = b.Server.workers[0].Loop.Call(func() { lb.Sticky.set(x, b.Pool.Backends()[0].ID()) })
	cookie, _ := x.response.head.Get("Set-Cookie")
	if who, set := b.Visit(pair(string(cookie))); who != "two" || len(set) != 1 {
		t.Errorf("%s, Set-Cookie: %q", who, set)
	}
}

package middleware_test

import (
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

// stallingBackend sends the beginning of a response.
func stallingBackend(t *testing.T) netip.AddrPort {
	return Backend(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", "500000")
		_, _ = io.WriteString(w, strings.Repeat("x", 10_000))
		<-r.Context().Done()
	})
}

func TestCompressFollowsTheBudget(t *testing.T) {
	b := serverWith(t, stallingBackend(t), middleware.NewEncoders(1).Compress("zip", compressDefaults))
	b.Loops[0].Memory().Adjust(2<<20, 0) // one encoder takes half
	for _, want := range []bool{true, false} {
		c := b.Dial()
		defer c.Close()
		Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\n\r\n")
		if got := ReadUntil(t, c, "\r\n\r\n"); strings.Contains(got, "gzip") != want {
			t.Errorf("want compression: %t, got %.200q", want, got)
		}
	}
}

// The encoder is what makes an unread response large, even if the kernel has accepted all of its output.
func TestUnreadCompressedResponseIsStalled(t *testing.T) {
	b := serverWith(t, Backend(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		size := map[string]int64{"/idle": 2000, "/unread": 500_000}[r.URL.Path]
		_, _ = io.CopyN(w, rand.NewChaCha8([32]byte{}), size)
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}), middleware.NewEncoders(1).Compress("zip", compressDefaults))
	for _, path := range []string{"/idle", "/unread"} {
		c := b.Dial()
		defer c.Close()
		_ = c.(*net.TCPConn).SetReadBuffer(64 << 10)
		Send(t, c, "GET "+path+" HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\n\r\n")
		Has(t, ReadUntil(t, c, "\r\n\r\n"), "gzip")
	}
	weirtest.Eventually(t, Patience, func() bool {
		eventloop.DropStalled(b.Loops, b.Server.Stalled(100*time.Millisecond), 1<<30)
		return b.Loops[0].Memory().Counted(memory.DroppedStalled) > 0
	}, "a response is dropped")
	Has(t, strings.Join(b.Records(1), ""), "/unread")
	if n := b.Loops[0].Memory().Counted(memory.DroppedStalled); n != 1 {
		t.Errorf("%d responses were dropped, want only the unread one", n)
	}
}

func TestHandlerBuffersAreShed(t *testing.T) {
	b := serverWith(t, stallingBackend(t), middleware.RewriteBody("r", middleware.RewriteBodyOptions{MaxBody: 1 << 20}))
	budget := b.Loops[0].Memory().Budget
	Send(t, b.Dial(), "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	weirtest.Eventually(t, Patience, func() bool {
		eventloop.DropStalled(b.Loops, b.Server.Stalled(time.Millisecond), 1)
		return budget.Counted(memory.DroppedStalled) == 1
	}, "the stalled response is dropped")
	budget.AllowRefusing(true) // or new connections would wait
	budget.Adjust(100<<30, (memory.CongestedPercent+1)<<30)
	if status, _ := b.Get("/"); status != 503 {
		t.Errorf("a large response got %d", status)
	}
	Has(t, strings.Join(b.Records(2), ""), "weir is short of memory")
}

// A refused buffer is never allocated, so it must not cause weir to refuse other clients.
func TestRefusedBufferIsNotCharged(t *testing.T) {
	b := serverWith(t, stallingBackend(t), middleware.RewriteBody("r", middleware.RewriteBodyOptions{MaxBody: 1 << 20}))
	budget := b.Loops[0].Memory().Budget
	budget.Adjust(1<<20, 0)
	var raised atomic.Bool
	budget.OnRise(func() { raised.Store(true) })
	if status, _ := b.Get("/"); status != 503 || raised.Load() {
		t.Errorf("status %d, overload level raised: %t", status, raised.Load())
	}
}

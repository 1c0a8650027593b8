package middleware_test

import (
	"io"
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

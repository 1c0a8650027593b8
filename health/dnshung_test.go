package health

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestDNSQueriesDoNotPileUp(t *testing.T) {
	for _, peers := range []*Peers{nil, new(Peers)} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err, "")
		t.Cleanup(func() { listener.Close() })
		addr := netip.MustParseAddrPort(listener.Addr().String())
		p := newProber(t, "dns", Params{DNS: DNS{TCP: true}, Role: RoleCheck{Peers: peers}})
		t.Cleanup(p.(statefulProber).follow(addr, func() {}))
		plain, _ := p.(dnsProber)
		if comparing, ok := p.(comparingDNSProber); ok {
			plain = comparing.dnsProber
		}
		h := plain.hung.of(addr)
		kept := func() net.Conn {
			h.since = time.Now().Add(-time.Hour)
			h.until = time.Now().Add(time.Hour)
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			defer cancel()
			if err := p.Probe(ctx, addr); !isTimeout(err) {
				t.Errorf("got %v, want a timeout", err)
			}
			return h.conn
		}
		weirtest.Eventually(t, time.Minute, func() bool { return kept() != nil }, "an unanswered query stays open")
		if first := h.conn; kept() != first {
			t.Error("the next probe has sent another query")
		}
	}
}

package l4

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/upstream"
)

func TestProbeDelay(t *testing.T) {
	for _, tt := range []struct {
		server        string
		timeout, want time.Duration
	}{
		{"192.0.2.1:5432", 0, 0},
		{"192.0.2.1:5432", time.Hour, 58 * time.Minute},
		{"192.0.2.1:22", 0, 118 * time.Minute},
		{"192.0.2.1:22", 2 * time.Minute, 0},
	} {
		c := &downstreamConn{settings: new(settings), upstreamState: new(upstreamState)}
		c.settings.OfflineTimeout = tt.timeout
		c.Backend = upstream.NewBackend("s", upstream.Endpoint{Addr: netip.MustParseAddrPort(tt.server)})
		for _, h := range []eventloop.ProbeDelayer{c, offloadCandidate{c}, offloadHandler{c}} {
			if got := h.ProbeDelay(); got != tt.want {
				t.Errorf("%T, %s, timeout %v: got %v, want %v", h, tt.server, tt.timeout, got, tt.want)
			}
		}
	}
}

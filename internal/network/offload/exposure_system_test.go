//go:build system

package offload_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/offload"
)

// After a pause, weir accepts the queued clients of an address that the kernel or another node has taken away.
func TestEndedLeaseIsNoSetupFault(t *testing.T) {
	inScene(t, 0, func(s *scene) {
		present, removed := ip(false, front, 1), ip(false, front, 100)
		loop := s.server.EventLoops()[0]
		for name, tt := range map[string]struct {
			called netip.Addr
			lease  time.Duration
			fault  bool
		}{
			"server on another interface": {present, time.Hour, true},
			"expired lease":               {present, -time.Second, false},
			"removed address":             {removed, time.Hour, false},
		} {
			v := &offload.VirtualIP{Addrs: []netip.Addr{tt.called}}
			v.Lease.Store(&offload.Lease{Until: time.Now().Add(tt.lease)})
			s.engine.SetVirtualIPs(map[netip.Addr]*offload.VirtualIP{tt.called: v})
			var x offload.Exposure
			check(t, loop.Call(func() {
				s.engine.Worker(loop).MovableSource(tt.called, netip.Addr{}, netip.AddrPortFrom(ip(false, back, 2), 80), &x)
			}))
			if got := s.engine.SetupFault(); (got != "") != tt.fault {
				t.Errorf("%s: got the fault %q", name, got)
			}
			x.End()
		}
	})
}

//go:build system

package nat

import (
	"net/netip"
	"testing"
	"time"
)

// TestUnresponsiveServers checks that clients whose connections a server has not accepted when it is taken out get another one a little later.
func TestUnresponsiveServers(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	f, both := s.forwarder("weir_test"), serviceTo("tcp", serverA, serverB)
	down := serviceTo("tcp", serverB)
	down.Kept, down.Down = []netip.AddrPort{serverA}, []netip.AddrPort{serverA}
	for _, tt := range []struct {
		service Service
		left    [2]int // connections to the first server, at once and later
	}{
		{down, [2]int{2, 1}},
		{both, [2]int{2, 2}}, // it is up again
		{serviceTo("tcp", serverB), [2]int{3, 1}},
	} {
		now := time.Now()
		s.unanswered = true
		s.connect(f, both, s.host.Addr, serverA)
		if s.last == 1 {
			s.unanswered = false
			s.connect(f, both, s.host.Addr, serverA)
		}
		f.Set([]Service{tt.service})
		for i, after := range []time.Duration{0, 2 * time.Second} {
			s.host.Do(func() { f.step(now.Add(after)) })
			if n := s.open(f, both, serverA); n != tt.left[i] {
				t.Errorf("%d connections are left after %v of %+v, want %d", n, after, tt.service, tt.left[i])
			}
		}
	}
}

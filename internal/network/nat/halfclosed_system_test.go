//go:build system

package nat

import (
	"net"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestHalfClosedConnectionsAreProlonged(t *testing.T) {
	t.Parallel()
	for _, a := range tierFamilies {
		s := newTier(t)
		f := s.load(a.service(Source))
		s.sh(s.balancer, "sysctl -qw net.netfilter.nf_conntrack_tcp_timeout_close_wait=600")
		ends := s.connections(a, 1)[0]
		_ = ends[0].(*net.TCPConn).CloseWrite()
		entry := func() (found flow) {
			s.balancer.Do(func() { _ = eachFlow(func(fl *flow) { found = *fl }) })
			return found
		}
		weirtest.Eventually(t, time.Minute, func() bool { return entry().state == closeWait }, "the FIN is acknowledged")
		s.sh(s.balancer, "sysctl -qw net.netfilter.nf_conntrack_tcp_timeout_close_wait=1200") // as if it had been idle
		s.balancer.Do(func() { f.step(time.Now().Add(time.Hour)) })
		if left := entry().timeout; left < 4*24*3600 {
			t.Errorf("%v: the connection expires in %d s, want five days", a.virtual, left)
		}
		passes(t, ends[1], ends[0])
	}
}

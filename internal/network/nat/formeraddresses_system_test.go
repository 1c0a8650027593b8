//go:build system

package nat

import (
	"net/netip"
	"testing"
)

// TestFormerAddresses checks that datagrams for an address that an entrypoint no longer has do not reach its servers.
func TestFormerAddresses(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	service := serviceTo("udp", serverA)
	open := func(f *Forwarder, want int, addrs ...netip.AddrPort) {
		t.Helper()
		service.Addrs = addrs
		f.Set([]Service{service})
		s.step(f)
		if n := s.open(f, service, serverA); n != want {
			t.Errorf("%d flows are left with %v, want %d", n, addrs, want)
		}
	}
	f := s.forwarder("weir_test")
	open(f, 0, addr("10.99.0.1:80"), addr("10.99.0.1:81"))
	s.connect(f, service, s.host.Addr, serverA) // to port 80
	open(f, 1, addr("0.0.0.0:80"))
	open(f, 0, addr("10.99.0.1:81"))
	s.connect(f, service, s.host.Addr, serverA)
	open(s.forwarder("weir_test"), 0, addr("10.99.0.1:82")) // the next process
}

package discovery

import (
	"errors"
	"net/netip"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"
)

func ownAddress(addr string) func(*ResolverOptions) {
	return func(o *ResolverOptions) { o.IsOwn = func(a netip.AddrPort) bool { return a.String() == addr } }
}

func TestOwnServerIsNeverQueried(t *testing.T) {
	own, other := serve(t, refuse(dns.RcodeServerFailure)), serve(t, zone(address("a", "10.0.0.1")))
	_, err := resolver(t, ownAddress(own.Addr), own.Addr, other.Addr).LookupHost(t.Context(), "a.example.test")
	if err != nil || len(own.queries()) > 0 {
		t.Errorf("got %v after %d queries to weir itself", err, len(own.queries()))
	}
	alone := resolver(t, ownAddress(own.Addr), own.Addr)
	if _, err := alone.LookupHost(t.Context(), "a.example.test"); !errors.Is(err, errOwnServer) {
		t.Errorf("got %v, want %v", err, errOwnServer)
	}
	alone.options.ForwardsTo = func(addr netip.AddrPort) []netip.AddrPort {
		return []netip.AddrPort{addr, netip.MustParseAddrPort(other.Addr)}
	}
	if _, err := alone.LookupHost(t.Context(), "a.example.test"); err != nil || len(own.queries()) > 0 {
		t.Errorf("got %v after %d queries to weir itself", err, len(own.queries()))
	}
}

func TestReplacedStubUsesItsUplinks(t *testing.T) {
	r := resolver(t, ownAddress("127.0.0.53:53"), "127.0.0.53")
	r.uplinks.conf.file.path = filepath.Join(t.TempDir(), "resolv.conf")
	writeFile(t, r.uplinks.conf.file.path, "nameserver 192.0.2.1\nnameserver 127.0.0.53\n")
	if got := r.Servers(); len(got) != 1 || got[0].Addr.String() != "192.0.2.1:53" {
		t.Errorf("got %+v, want only 192.0.2.1:53", got)
	}
}

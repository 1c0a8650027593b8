package kernel

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/upstream"
)

// TestKernelAddrs checks that the kernel takes what arrives at an entrypoint, and nothing else.
func TestKernelAddrs(t *testing.T) {
	all := netip.AddrPort{}
	for _, tt := range []struct{ configured, bound, want netip.AddrPort }{
		{all, netip.MustParseAddrPort("[::]:5432"), netip.AddrPortFrom(netip.Addr{}, 5432)},
		{netip.MustParseAddrPort("[::]:0"), netip.MustParseAddrPort("[::]:5432"), netip.MustParseAddrPort("[::]:5432")},
		{netip.MustParseAddrPort("0.0.0.0:5432"), netip.MustParseAddrPort("0.0.0.0:5432"), netip.MustParseAddrPort("0.0.0.0:5432")},
	} {
		if got := matchAddrs([]netip.AddrPort{tt.bound}, []netip.AddrPort{tt.configured}); !slices.Equal(got, []netip.AddrPort{tt.want}) {
			t.Errorf("%s bound to %s: the kernel takes %v, want %v", tt.configured, tt.bound, got, tt.want)
		}
	}
}

// TestKernelFlowsOfUDP checks that only clients of UDP leave a backend that is down or drained.
func TestKernelFlowsOfUDP(t *testing.T) {
	for _, tt := range []struct {
		status upstream.Status
		udp    bool
	}{
		{upstream.Status{Health: upstream.Up}, true},
		{upstream.Status{Health: upstream.Down}, false},
		{upstream.Status{Health: upstream.Up, Draining: true}, false},
		{upstream.Status{Health: upstream.Up, EjectedUntil: time.Now()}, false},
	} {
		if tcp, udp := keepsFlows(false, tt.status), keepsFlows(true, tt.status); !tcp || udp != tt.udp {
			t.Errorf("%+v keeps connections: %t, flows of UDP: %t", tt.status, tcp, udp)
		}
	}
}

// TestKernelTable checks that the next process finds the rules of this one, and no other weir does.
func TestKernelTable(t *testing.T) {
	name := func(file string, paths ...string) string {
		cfg, err := config.LoadTexts([]config.Text{{File: file, Data: []byte("entryPoints: { web: { address: \":80\" } }")}})
		if err != nil {
			t.Fatal(err)
		}
		return TableName(paths, cfg)
	}
	if before, after := name("/etc/weir/weir.yaml", "/etc/weir"), name("/etc/weir/added.yaml", "/etc/weir"); before != after {
		t.Errorf("table %s, and %s after a file was added to the directory", before, after)
	}
	if a, b := name("/etc/weir/weir.yaml", "/etc/weir"), name("/etc/weir2/weir.yaml", "/etc/weir2"); a == b {
		t.Errorf("two weirs have the table %s", a)
	}
}

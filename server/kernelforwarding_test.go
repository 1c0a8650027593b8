package server

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/network/nat"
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
		e := &entrypoint{addrs: []netip.AddrPort{tt.bound}}
		if got := e.kernelAddrs([]netip.AddrPort{tt.configured}); !slices.Equal(got, []netip.AddrPort{tt.want}) {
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
		if tcp, udp := keepsKernelFlows(false, tt.status), keepsKernelFlows(true, tt.status); !tcp || udp != tt.udp {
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
		return kernelTable(Options{Config: cfg, paths: paths})
	}
	if before, after := name("/etc/weir/weir.yaml", "/etc/weir"), name("/etc/weir/added.yaml", "/etc/weir"); before != after {
		t.Errorf("table %s, and %s after a file was added to the directory", before, after)
	}
	if a, b := name("/etc/weir/weir.yaml", "/etc/weir"), name("/etc/weir2/weir.yaml", "/etc/weir2"); a == b {
		t.Errorf("two weirs have the table %s", a)
	}
}

// TestKernelFlowsOutliveAChange checks that connections go on in the kernel when a reload makes the process relay new ones, and until the service
// is removed.
func TestKernelFlowsOutliveAChange(t *testing.T) {
	with := func(forwarding, router string) *plan {
		return mustCompile(t, `
entryPoints: { db: { address: "127.0.0.1:0", forwarding: `+forwarding+` } }
tcp:
  routers: { all: { rule: "HostSNI(`+"`*`"+`)", service: db }`+router+` }
  services: { db: { loadBalancer: { servers: [ { address: "10.0.0.1:5432" } ], healthCheck: {} } } }
`)
	}
	before := with("auto", "")
	named := with("auto", ", named: { rule: \"HostSNI(`a.test`)\", service: db, tls: { passthrough: true } }")
	if before.entrypoints["db"].kernel == nil || named.entrypoints["db"].kernel != nil {
		t.Fatal("the kernel does not forward where it can, and only there")
	}
	named.keepKernelFlows(before)
	if k := named.entrypoints["db"].kernel; k == nil || !k.former {
		t.Errorf("after a router with a name was added, the plan for the kernel is %+v", k)
	}
	relay := with("relay", "")
	relay.keepKernelFlows(named)
	if k := relay.entrypoints["db"].kernel; k == nil || !k.former {
		t.Errorf("after a further reload, it is %+v", k)
	}
	again := with("kernel", "")
	if again.keepKernelFlows(relay); again.entrypoints["db"].kernel.former {
		t.Error("the kernel does not get new connections again")
	}
}

// TestPinMessagesShareTheDatagrams checks that the cluster carries messages about pins, and that the code which gets them on a node of an older
// release ignores them.
func TestPinMessagesShareTheDatagrams(t *testing.T) {
	message := slices.Concat([]byte{'f', 1}, make([]byte, 15), []byte{4, 0, 0, 0, 60, 192, 0, 2, 9, 1, 0, 192, 0, 2, 1, 0, 80, 10, 0, 0, 2, 0, 80})
	if err := nat.New("weir_test", nil).ReceivePins(message); err != nil || !nat.IsPinMessage(message) || nat.MaxPinMessage > cluster.MaxDatagram {
		t.Fatalf("the message is not valid, or may be too large: %v", err)
	}
	if err := limit.NewCluster(cluster.MaxDatagram).Receive(message, time.Unix(1e9, 0)); err != nil {
		t.Error(err)
	}
}

//go:build system

package ecmp

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/nft"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestSavedRulesetLoads(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	host, rebooted := network.Host(), network.Host()
	weirtest.Run(rebooted.T(t), "ip", "link", "delete", "eth0") // like a bond early in the boot
	var at *net.Interface
	var err error
	host.Do(func() { at, err = net.InterfaceByName("eth0") })
	if err != nil {
		t.Fatal(err)
	}
	for _, ip := range []netip.Addr{netip.MustParseAddr("192.0.2.10"), netip.MustParseAddr("2001:db8::10")} {
		addrs := []netip.Addr{ip}
		ports := []Ports{{ip, 53, 53}, {First: 500, Last: 600}}
		for i, r := range []rules{
			{entering: true},
			{next: ip.Next(), hops: 2, loose: true, parked: true, holdsConnections: true, holdsFlows: true},
		} {
			r.Settings = Settings{
				Router: ip.Prev(), Addrs: addrs, Unserved: addrs, Stateless: ports, OneWay: ports, OneShot: ports,
				Patience: time.Hour,
			}
			r.linkIndex, r.linkName = at.Index, at.Name
			r.neighbors = []neighbor{{ip.Next(), []byte{2, 0, 0, 0, 0, 1}}}
			loaded := newTables(fmt.Sprint("node", i), nft.FamilyOf(ip), nil)
			t.Cleanup(loaded.host.Close)
			host.Do(func() { err = loaded.load(r) })
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	weirtest.CopyRuleset(t, host, rebooted)
	weirtest.ReloadRuleset(t, host)
}

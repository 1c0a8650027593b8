//go:build system

package linux

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"testing"

	"github.com/weirlb/weir/internal/network/nft"
	"github.com/weirlb/weir/internal/network/vip/internal/core"
	"github.com/weirlb/weir/internal/network/vip/internal/wire"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestSavedRulesetLoads(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	node, rebooted := network.Host(), network.Host()
	n := NewHost(slog.New(slog.DiscardHandler), "", nil)
	defer n.Close()
	var at *net.Interface
	var err error
	node.Do(func() { at, err = net.InterfaceByName("eth0") })
	if err != nil {
		t.Fatal(err)
	}
	load := func(ip netip.Addr, previous wire.MAC, drains bool) error {
		flows := []wire.Flow{{Client: netip.AddrPortFrom(ip.Next(), 40000), Local: netip.AddrPortFrom(ip, 80)}}
		list := &wire.SessionList{IP: ip, MAC: wire.MAC{2, 2}, TCP: flows, UDP: flows}
		f := core.Forwarding{Previous: previous, Lists: []*wire.SessionList{list}}
		return n.tableFor(core.Address{IP: ip}).Load(func(c *nft.Contents) {
			r := rules{c, nft.FamilyOf(ip), ip, *at}
			if drains {
				r.drain(f, flows, ip.Next())
			} else {
				r.forward(f, flows)
			}
		})
	}
	ips := []netip.Addr{netip.MustParseAddr("10.99.0.200"), netip.MustParseAddr("2001:db8:99::200")}
	node.Do(func() {
		err = n.WithholdResets(ips)
		for _, ip := range ips {
			err = errors.Join(err,
				load(ip.Prev(), wire.MAC{2, 1}, true),
				load(ip, wire.MAC{2, 1}, false),
				load(ip.Next(), wire.MAC{}, false))
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	weirtest.Run(node.T(t), "nft", "add element netdev", tableOf(ips[0]), targetsSet, "{ 0x020100000000 }")
	weirtest.CopyRuleset(t, node, rebooted)
	weirtest.ReloadRuleset(t, node)
}

//go:build system

package portfilter

import (
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestSavedRulesetLoads(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	node, rebooted := network.Host(), network.Host()
	var all []Address
	for _, ip := range []netip.Addr{netip.MustParseAddr("192.0.2.10"), netip.MustParseAddr("2001:db8::10")} {
		ports := []Port{{syscall.IPPROTO_TCP, 81}, {syscall.IPPROTO_UDP, 53}}
		local := []Listener{{Port{syscall.IPPROTO_TCP, 80}, 61080}}
		all = append(all,
			Address{IP: ip, Local: local, Translated: ports, Closed: ports, Refused: ports},
			Address{IP: ip.Next(), Routed: true, Unassigned: true})
	}
	f := New("weir_test", nil)
	defer f.Close()
	var err error
	node.Do(func() { _, err = f.Set(all, time.Now()) })
	if err != nil {
		t.Fatal(err)
	}
	weirtest.CopyRuleset(t, node, rebooted)
	weirtest.ReloadRuleset(t, node)
}

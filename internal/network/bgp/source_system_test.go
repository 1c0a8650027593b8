//go:build system

package bgp

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestRouterKnowsOnlyTheOlderAddress(t *testing.T) {
	t.Parallel()
	n := weirtest.NewNetwork(t)
	at, node := n.Host(), n.Host()
	weirtest.Run(at.T(t), "ip", "address", "add", "fd00::1/64", "dev", "eth0", "nodad")
	for _, own := range []string{"fd00::12/64", "fd00::2/64"} {
		weirtest.Run(node.T(t), "ip", "address", "add", own, "dev", "eth0", "nodad")
	}
	r := startBIRD(t, at, birdHead+`
protocol bgp lb { local fd00::1 as 64500; neighbor fd00::12 as 64512; passive on; bfd on; ipv6 { import all; export none; }; }
`)
	peer := Peer{Addr: netip.MustParseAddrPort("[fd00::1]:179"), AS: 64500, BFD: BFD{Interval: time.Second, Multiplier: 3}}
	startSpeakerWith(t, node, speakerOptions{Options: Options{AS: 64512, ID: node.Addr, HoldTime: time.Minute, Peers: []Peer{peer}}})
	weirtest.Eventually(t, time.Minute, func() bool {
		return r.shows("show protocols", "Established") && r.shows("show bfd sessions", "fd00::12", "Up")
	}, "BGP and BFD are up")
}

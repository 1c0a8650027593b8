package announce

import (
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/bgp"
	"github.com/weirlb/weir/server/internal/parttest"
)

func TestBFDHops(t *testing.T) {
	for hops, want := range map[string]bgp.Hops{"{}": bgp.AnyHops, "{hops: single}": bgp.SingleHop, "{hops: multi}": bgp.Multihop} {
		cfg := parttest.Parse(t, "bgp: { as: 64512, addresses: [ 192.0.2.10 ], peers: [ { address: 10.0.0.1, as: 64500, bfd: "+hops+" } ] }")
		if o, err := speakerOptions(cfg.BGP); err != nil || o.Peers[0].BFD.Hops != want {
			t.Errorf("bfd: %s: %+v, %v", hops, o.Peers, err)
		}
	}
}

// TestBGPPassword checks that a reload takes a new password from its file, and leaves the sessions alone otherwise.
func TestBGPPassword(t *testing.T) {
	router, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer router.Close()
	file := filepath.Join(t.TempDir(), "password")
	s := newAnnouncer(false)
	defer s.Close()
	reload := func(password string) *bgp.Speaker {
		if err := os.WriteFile(file, []byte(password), 0o600); err != nil {
			t.Fatal(err)
		}
		s.configureBGP(&config.BGP{
			AS: 64512, HoldTime: config.Duration(9 * time.Second), Addresses: []string{"192.0.2.10"},
			Peers: []config.BGPPeer{{Address: router.Addr().String(), AS: 64500, PasswordFile: file}},
		})
		return s.routes.speaker
	}
	first := reload("one")
	if first == nil || reload("one") != first {
		t.Error("a reload without a change interrupts the session")
	}
	second := reload("two")
	if second == first {
		t.Error("a reload does not take the new password")
	}
	if reload("") != second {
		t.Error("a password file that is empty by mistake ends the session")
	}
}

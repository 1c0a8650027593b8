package bgp

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// loopback returns an address that other test processes do not use: BFD has fixed ports.
func loopback(host byte) netip.Addr {
	return netip.AddrFrom4([4]byte{127, byte(os.Getpid()>>8) | 1, byte(os.Getpid()), host})
}

// bfdOnly starts a speaker whose peer refuses BGP.
func bfdOnly(t *testing.T, local, peer netip.Addr, hops Hops) *Speaker {
	s := NewSpeaker(Options{AS: 64512, HoldTime: 9 * time.Second, Log: slog.New(slog.DiscardHandler), Peers: []Peer{{
		Addr: netip.AddrPortFrom(peer, 1), AS: 64500, Local: local, BFD: BFD{Interval: 20 * time.Millisecond, Multiplier: 255, Hops: hops},
	}}})
	t.Cleanup(s.Close)
	return s
}

// TestBFDWithoutBGP lets two speakers play node and router.
func TestBFDWithoutBGP(t *testing.T) {
	for i, tt := range []struct{ node, router Hops }{{AnyHops, SingleHop}, {AnyHops, Multihop}, {Multihop, Multihop}} {
		a, b := loopback(byte(2*i+1)), loopback(byte(2*i+2))
		node := bfdOnly(t, a, b, tt.node)
		state := func() *BFDState { return node.States()[0].BFD }
		weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(state().Error, "no response") }, "the state says that nobody answers")
		router := bfdOnly(t, b, a, tt.router)
		weirtest.Eventually(t, time.Minute, func() bool { return state().Up }, "BFD is up")
		if got := state(); got.Multihop != (tt.router == Multihop) || got.Error != "" || node.States()[0].Up {
			t.Errorf("%+v: %+v", tt, got)
		}
		router.Close()
		weirtest.Eventually(t, time.Minute, func() bool { return !state().Up }, "BFD is down")
		if got := state(); got.Failures > 0 || got.Error != errDisabled.Error() {
			t.Errorf("%+v, after the router has disabled BFD: %+v", tt, got)
		}
	}
}

// TestBFDForgetsASilentPeer checks that the next session of a router is not addressed by the discriminator of its last one.
func TestBFDForgetsASilentPeer(t *testing.T) {
	settings, now := BFD{Interval: time.Second, Multiplier: 3}, time.Unix(1e9, 0)
	s, router := newBFDSession(settings), newBFDSession(settings)
	router.state = stateAdminDown
	if _, err := s.receive(router.packet(false), now); err != nil || s.remoteID == 0 {
		t.Fatalf("%v, discriminator %d", err, s.remoteID)
	}
	if err := s.expire(now.Add(time.Minute)); err != nil || s.remoteID != 0 {
		t.Errorf("%v, discriminator %d", err, s.remoteID)
	}
}

// TestSettingsOfEarlierReleases checks that sessions of earlier releases continue after an upgrade.
func TestSettingsOfEarlierReleases(t *testing.T) {
	s := session{speaker: &Speaker{options: Options{AS: 64512, HoldTime: 9 * time.Second}}, peer: Peer{
		Addr: netip.MustParseAddrPort("10.0.0.1:179"), AS: 64500, BFD: BFD{Interval: 300 * time.Millisecond, Multiplier: 3},
	}}
	want := sha256.Sum256([]byte(`64512 invalid IP 9s [] 10.0.0.1:179 64500 invalid IP "" {300ms 3}`))
	if got := s.fingerprint(); got != fmt.Sprintf("%x", want) {
		t.Errorf("got %s, want %x", got, want)
	}
}

// TestInheritedRoutesStay checks that an inherited session withdraws nothing before the first Announce.
func TestInheritedRoutesStay(t *testing.T) {
	s := NewSpeaker(Options{})
	defer s.Close()
	c := &connection{session: &session{speaker: s}, sent: map[netip.Addr]Preference{netip.MustParseAddr("192.0.2.10"): Normal}}
	if err := c.update(); err != nil || len(c.sent) != 1 {
		t.Errorf("%v, routes %v", err, c.sent)
	}
}

package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/memberlist"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// resolver returns a resolver that uses a map.
func resolver(t *testing.T, names map[string][]netip.AddrPort) func(context.Context, string) ([]netip.AddrPort, error) {
	t.Helper()
	return func(_ context.Context, name string) ([]netip.AddrPort, error) {
		if addrs, ok := names[name]; ok {
			return addrs, nil
		}
		return nil, fmt.Errorf("%s does not exist", name)
	}
}

// If a name cannot be resolved, its last addresses are used.
func TestLookup(t *testing.T) {
	answer, failure := []netip.AddrPort{netip.MustParseAddrPort("10.0.0.7:0")}, error(nil)
	var reported []error
	s := &rejoiner{
		found:   map[string][]netip.AddrPort{},
		report:  func(err error) { reported = append(reported, err) },
		resolve: func(context.Context, string) ([]netip.AddrPort, error) { return answer, failure },
	}
	want := []netip.AddrPort{netip.MustParseAddrPort("10.0.0.7:7946")}
	if got := s.lookup(t.Context(), "lb"); !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
	answer, failure = nil, errors.New("no answer")
	if got := s.lookup(t.Context(), "lb"); !slices.Equal(got, want) {
		t.Errorf("after a failure: %v", got)
	}
	failure = nil
	if got := s.lookup(t.Context(), "lb"); !slices.Equal(got, want) {
		t.Errorf("after an empty answer: %v", got)
	}
	if len(reported) != 1 || !strings.Contains(reported[0].Error(), `resolving "lb"`) {
		t.Errorf("reported %v", reported)
	}
}

// A node that starts a moment before all others finds them before it acts alone.
func TestFirstNodeFindsTheOthersInTime(t *testing.T) {
	for _, profile := range []Profile{LAN, WAN} {
		weirtest.Bubble(t, func(t *testing.T) {
			timing, _ := profile.timing()
			began, members := time.Now(), newMemberList("self", time.Minute)
			ctx, cancel := context.WithCancel(t.Context())
			s := &rejoiner{members: members, former: new(formerPeers), seeds: []string{"10.0.0.1:7"}, join: func(netip.AddrPort) error {
				if time.Since(began) < timing.settle/10 {
					return errors.New("connection refused")
				}
				members.set(&memberlist.Node{Name: "other", Addr: net.IPv4(10, 0, 0, 1), Port: 7}, time.Now())
				cancel()
				return nil
			}}
			s.run(ctx, timing.rejoin, func() {})
			if took := time.Since(began); took > timing.settle/2 {
				t.Errorf("%s: alone for %v, and it acts alone after %v", profile, took, timing.settle)
			}
		})
	}
}

// Nodes that failed and nodes from the state file are looked for, those that left are not.
func TestRemembered(t *testing.T) {
	r := newMemberList("self", time.Minute)
	for i, name := range []string{"alive", "failed", "left"} {
		r.set(&memberlist.Node{Name: name, Addr: net.IPv4(10, 0, 0, byte(i+1)), Port: 7}, start)
	}
	r.markGone("failed", start)
	r.markGone("left", start)
	r.markLeft("left", 1)
	s := &rejoiner{members: r, savedPeers: []netip.AddrPort{netip.MustParseAddrPort("10.0.0.3:7"), netip.MustParseAddrPort("10.0.0.9:7")}}
	var got []string
	for _, addr := range s.remembered() {
		got = append(got, addr.String())
	}
	if diff := cmp.Diff([]string{"10.0.0.1:7", "10.0.0.2:7", "10.0.0.9:7"}, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	missing := s.missing()
	if missing(netip.MustParseAddrPort("10.0.0.1:7")) || !missing(netip.MustParseAddrPort("10.0.0.2:7")) {
		t.Error("a live member counts as missing")
	}
}

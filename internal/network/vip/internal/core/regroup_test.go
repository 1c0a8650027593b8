//go:build !race

package core

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/vip/internal/wire"
)

func TestRegroupingKeepsSessions(t *testing.T) {
	joined := []Address{{IP: ip1, Secondary: []netip.Addr{ip6}}}
	swapped := []Address{{IP: ip6, Secondary: []netip.Addr{ip1}}}
	split := []Address{{IP: ip1}, {IP: ip6}} // at a start, each node takes one
	for name, tt := range map[string]struct{ before, after []Address }{
		"swap": {joined, swapped}, "split": {joined, split}, "merge": {split, joined}, "drop the first": {joined, split[1:]},
	} {
		for first := range 2 {
			s := newSim(t, 1, 2, tt.before...)
			s.run(4*time.Second, nil)
			holder := s.nodes[slices.IndexFunc(s.nodes, func(n *simNode) bool { return n.Has(ip6) })]
			holder.sessions = true
			for _, n := range []*simNode{s.nodes[first], s.nodes[1-first]} {
				n.Set(tt.after, s.now)
				if (n == holder && !n.Has(ip6)) || slices.ContainsFunc(n.out.States, func(h HostState) bool { return h.Has(ip6) }) {
					t.Errorf("%s: %s resets the sessions", name, n.name)
				}
				s.run(400*time.Millisecond, func() {
					if !holder.Has(ip6) || s.others(holder)[0].find(ip6).exclusive() {
						t.Fatalf("%s: the sessions end after the reload of %s", name, n.name)
					}
				})
			}
			s.addrs = tt.after
			s.run(10*time.Second, nil)
			s.settled()
			if !s.serves(holder, holder.find(ip6).IP) {
				t.Errorf("%s: the sessions get no packets", name)
			}
		}
	}
}

func TestRegroupingListsNoForeignFlow(t *testing.T) {
	s := newSim(t, 1, 2, Address{IP: ip1, Secondary: []netip.Addr{ip6}})
	s.run(4*time.Second, nil)
	former := s.node(s.settled()[0])
	former.sessions = true
	s.moveTo(s.others(former)[0])
	foreign := wire.Flow{Client: netip.AddrPortFrom(ip6.Next(), 5000), Local: netip.AddrPortFrom(ip6, 53)}
	former.find(ip6).Drain.Flows.exclude([]wire.Flow{foreign})

	former.Set([]Address{{IP: ip1}, {IP: ip6}}, s.now)
	if d := former.find(ip6).Drain; !d.serving() || !d.Flows.excludes(foreign) {
		t.Errorf("the new group has the state %s and the filter %+v, want a drain that excludes %v", d.State, d.Flows, foreign)
	}
}

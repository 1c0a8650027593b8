package nat

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// AllowLists admit the clients that are in every list. An empty list admits no client.
type AllowLists [][]netip.Prefix

func (a AllowLists) admit(client netip.Addr) bool {
	for _, list := range a {
		if !slices.ContainsFunc(list, func(p netip.Prefix) bool { return p.Contains(client) }) {
			return false
		}
	}
	return true
}

func (a AllowLists) equal(b AllowLists) bool { return slices.EqualFunc(a, b, slices.Equal) }

// mayDenyMore reports whether a service has allow lists that it did not have before.
func (s Service) mayDenyMore(before Service) bool {
	return len(s.Allowed) > 0 && !before.Allowed.equal(s.Allowed)
}

func (f family) allowSetName(s Service, list int) string {
	return fmt.Sprintf("allowed_%s_%d_%s", f.name, list, encode(s.Name))
}

// addAllowSets adds the sets that ifDenied uses.
func (b *batch) addAllowSets(s Service, f family) {
	for i, list := range s.Allowed {
		set := &nftables.Set{Table: b.Table, Name: f.allowSetName(s, i), KeyType: f.addr, Interval: true}
		b.AddSet(set, f.intervals(list))
	}
}

// ifDenied adds rules that run an action if a service denies the address that load puts at reg0.
func (b *batch) ifDenied(chain *nftables.Chain, s Service, f family, load, action []expr.Any) {
	for i := range s.Allowed {
		missing := &expr.Lookup{SourceRegister: reg0, SetName: f.allowSetName(s, i), Invert: true}
		b.Rule(chain, load, []expr.Any{missing}, action)
	}
}

// skipDeniedDSR leaves denied clients to the process, in a chain of direct server return.
func (b *batch) skipDeniedDSR(chain *nftables.Chain, s Service, f family) {
	b.ifDenied(chain, s, f, []expr.Any{f.loadSource()}, verdict(expr.VerdictAccept))
}

// dropToDenied keeps a UDP server from reopening the flow of a denied client; see addFailoverRules.
func (b *batch) dropToDenied(s Service, f family) {
	if s.Network != "udp" || !s.canFailOver() || len(s.Allowed) == 0 {
		return
	}
	for _, t := range f.targets(s.Targets) {
		fromServer := equals(loadCT(expr.CtKeyMARK), native32(b.markOf(s, t))...)
		client := slices.Concat(f.match(), fromServer, []expr.Any{f.loadDest()})
		b.ifDenied(b.midstreamChain(), s, f, client, verdict(expr.VerdictDrop))
	}
}

// intervals returns the elements of an interval set with the networks of a family. The kernel refuses overlaps.
func (f family) intervals(networks []netip.Prefix) (elements []nftables.SetElement) {
	var own []netip.Prefix
	for _, p := range networks {
		if f.has(p.Addr()) {
			own = append(own, p.Masked())
		}
	}
	slices.SortFunc(own, func(a, b netip.Prefix) int { return cmp.Or(a.Addr().Compare(b.Addr()), a.Bits()-b.Bits()) })
	var end netip.Addr // of the latest interval, exclusive
	for _, p := range own {
		switch {
		case p.Addr().Less(end): // inside the previous network
			continue
		case p.Addr() == end:
			elements = elements[:len(elements)-1]
		default:
			elements = append(elements, nftables.SetElement{Key: p.Addr().AsSlice()})
		}
		end = lastAddr(p).Next()
		if !end.IsValid() { // the interval includes the highest address
			break
		}
		elements = append(elements, nftables.SetElement{Key: end.AsSlice(), IntervalEnd: true})
	}
	return elements
}

func lastAddr(p netip.Prefix) netip.Addr {
	b := p.Addr().AsSlice()
	for bit := p.Bits(); bit < 8*len(b); bit++ {
		b[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(b)
	return last
}

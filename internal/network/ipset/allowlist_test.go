package ipset

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/test/random"
)

func TestComplement(t *testing.T) {
	for _, tt := range []struct {
		networks []string
		want     string
	}{
		{nil, "[0.0.0.0/0 ::/0]"},
		{[]string{"0.0.0.0/0", "::/0"}, "[]"},
		{[]string{"::/0", "64.0.0.0/2", "65.0.0.1/32"}, "[0.0.0.0/2 128.0.0.0/1]"},
		{[]string{"8000::/1"}, "[0.0.0.0/0 ::/1]"},
	} {
		var networks []netip.Prefix
		for _, text := range tt.networks {
			networks = append(networks, netip.MustParsePrefix(text))
		}
		if got := fmt.Sprint(Complement(networks)); got != tt.want {
			t.Errorf("%v: got %s, want %s", tt.networks, got, tt.want)
		}
	}
}

// sparseAddr returns an address with few set bits, so that random networks often overlap.
func sparseAddr(r *rand.Rand) netip.Addr {
	b := make([]byte, 4+12*r.IntN(2))
	for range r.IntN(4) {
		b[r.IntN(len(b))] |= 1 << r.IntN(8)
	}
	addr, _ := netip.AddrFromSlice(b)
	return addr
}

func TestComplementHasExactlyTheOtherAddresses(t *testing.T) {
	r := random.New(t)
	for range 200 {
		var networks []netip.Prefix
		limit := 2
		for range r.IntN(8) {
			addr := sparseAddr(r)
			networks = append(networks, netip.PrefixFrom(addr, r.IntN(addr.BitLen()+1)))
			limit += networks[len(networks)-1].Bits()
		}
		rest := Complement(networks)
		if len(rest) > limit {
			t.Fatalf("the complement of %v has %d networks, want at most %d", networks, len(rest), limit)
		}
		set := New(rest)
		for range 200 {
			addr := sparseAddr(r)
			listed := slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(addr) })
			if set.Contains(addr) == listed {
				t.Fatalf("%v is in both or neither of %v and its complement", addr, networks)
			}
		}
	}
}

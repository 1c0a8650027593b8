package nat

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func targets(weights ...int) (all []Target) {
	for i, w := range weights {
		all = append(all, Target{netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 80), w})
	}
	return all
}

func shares(slots []int, n int) []int {
	counts := make([]int, n)
	for _, i := range slots {
		counts[i]++
	}
	return counts
}

func TestWeightedSlots(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ weights, want []int }{
		{[]int{1}, []int{1}},
		{[]int{100, 100, 100}, []int{1, 1, 1}},
		{[]int{500, 300, 200}, []int{5, 3, 2}},
		{[]int{100, 37}, []int{100, 37}},
		{[]int{6553500, 100}, []int{4096, 1}},
	} {
		if got := shares(slotsOf(targets(tt.weights...), Random), len(tt.weights)); !slices.Equal(got, tt.want) {
			t.Errorf("weights %v: shares %v, want %v", tt.weights, got, tt.want)
		}
	}
	if got := slotsOf(nil, Source); got != nil {
		t.Errorf("without targets: %v", got)
	}
}

// TestRendezvousSlots checks with random weights that shares are as the weights say, and that a target which leaves moves only its own slots.
func TestRendezvousSlots(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		weights, sum := make([]int, 2+random.IntN(20)), 0
		for i := range weights {
			weights[i] = 1 + random.IntN(5)
			sum += weights[i]
		}
		all := targets(weights...)
		slots := slotsOf(all, Source)
		for i, n := range shares(slots, len(all)) {
			if want := hashSlots * weights[i] / sum; n < want*7/10-20 || n > want*13/10+20 {
				t.Errorf("weights %v: target %d has %d slots, want about %d", weights, i, n, want)
			}
		}
		gone := random.IntN(len(all))
		left := slotsOf(slices.Delete(slices.Clone(all), gone, gone+1), Source)
		for slot, was := range slots {
			is := left[slot]
			if is >= gone {
				is++
			}
			if was != gone && is != was {
				t.Fatalf("weights %v: slot %d moves from %d to %d, although %d has left", weights, slot, was, is, gone)
			}
		}
	}
}

func TestEncode(t *testing.T) {
	t.Parallel()
	seen := make(map[string]string)
	for _, name := range []string{"db", "d_b", "d-b", "d_2db", "", "web@docker", "ü", strings.Repeat("x", 300), strings.Repeat("x", 301), strings.Repeat("\x00", 90)} {
		got := encode(name)
		if other, taken := seen[got]; taken || len(got) > 128 || strings.ContainsFunc(got, func(r rune) bool { return (r != '_' && r < '0') || r > 'z' }) {
			t.Errorf("%s becomes %q, like %q", fmt.Sprintf("%.20q", name), got, other)
		}
		seen[got] = name
	}
}

func TestMarks(t *testing.T) {
	t.Parallel()
	m := newMarks("weir_test")
	a, b := server{"db", addr("10.0.0.1:1")}, server{"db", addr("10.0.0.2:1")}
	m.restore(a, markOwner|keepClientFlag|numberMask)
	m.last = numberMask - 1
	m.restore(b, 7) // of somebody else
	if first, second := m.of(a), m.of(b); first != markOwner|numberMask || second != markOwner|1 || m.of(b) != second {
		t.Errorf("marks %x and %x", first, second)
	}
}

// TestWarnPortExhaustion checks that the log names a server once before the ports for it run out.
func TestWarnPortExhaustion(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	f := New("weir_test", slog.New(slog.NewTextHandler(&log, nil)))
	for _, n := range []int{100, 60000, 60000, 50000, 100, 60000} {
		c := make(portCount)
		for range n {
			c.add(&flow{protocol: unix.IPPROTO_UDP, server: addr("10.0.0.1:53")})
			c.add(&flow{protocol: unix.IPPROTO_UDP, server: addr("10.0.0.2:53"), mark: keepClientFlag})
			c.add(&flow{protocol: unix.IPPROTO_TCP, server: addr("10.0.0.3:53"), state: timeWait})
		}
		f.reconciler.warnPortExhaustion(c)
	}
	if strings.Count(log.String(), "10.0.0.1:53") != 2 || strings.Count(log.String(), "\n") != 2 {
		t.Errorf("want two lines: %s", log.String())
	}
}

func addr(text string) netip.AddrPort { return netip.MustParseAddrPort(text) }

// TestHashAddrs checks that services with different ports on the same hosts can agree on the host of each slot.
func TestHashAddrs(t *testing.T) {
	web, mail, aliases := targets(1, 1, 2), targets(1, 1, 2), make(map[netip.AddrPort]netip.AddrPort)
	for i := range web {
		host := netip.AddrPortFrom(web[i].Addr.Addr(), 0)
		mail[i].Addr = netip.AddrPortFrom(host.Addr(), 25)
		aliases[web[i].Addr], aliases[mail[i].Addr] = host, host
	}
	sameHost := func(a, b netip.AddrPort) bool { return a.Addr() == b.Addr() && a.Port() == 80 && b.Port() == 25 }
	for _, m := range []map[netip.AddrPort]netip.AddrPort{aliases, nil} {
		agree := slices.EqualFunc(serversBySlot(web, Source, m), serversBySlot(mail, Source, m), sameHost)
		if agree != (m != nil) {
			t.Errorf("with the aliases %v, the services agree: %t", m, agree)
		}
	}
}

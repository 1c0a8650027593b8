//go:build system

package nat

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func addrs(all ...string) (list []netip.AddrPort) {
	for _, text := range all {
		list = append(list, addr(text))
	}
	return list
}

// loadOnce loads the rules like a process that then exits.
func loadOnce(services []Service, m *marks, from sources) error {
	l := newLoader("weir_test", nil)
	defer l.host.Close()
	return l.load(services, m, from)
}

// TestTable checks the rules as nftables shows them, and that the next process knows the marks.
func TestTable(t *testing.T) {
	t.Parallel()
	host := weirtest.NewNetwork(t).Host()
	services := []Service{
		{
			Name: "db", Network: "tcp", Addrs: []netip.AddrPort{netip.AddrPortFrom(netip.Addr{}, 5432), addr("[2001:db8::1]:5432")},
			Targets: []Target{{addr("10.0.0.1:5432"), 200}, {addr("10.0.0.2:5432"), 100}, {addr("[2001:db8::2]:5432"), 100}},
		},
		{Name: "dns-1", Network: "udp", Addrs: []netip.AddrPort{addr("10.99.0.1:53")}, Targets: []Target{{addr("10.0.0.3:5353"), 1}, {addr("10.0.0.4:5353"), 1}}, Hash: Source, KeepClient: true},
		{Name: "four", Network: "tcp", Addrs: []netip.AddrPort{addr("0.0.0.0:7")}, Targets: []Target{{addr("10.0.0.5:7"), 1}}},
		{Name: "six", Network: "tcp", Addrs: []netip.AddrPort{addr("[::]:7")}, Targets: []Target{{addr("[2001:db8::5]:7"), 1}}},
		{Name: "ends", Network: "tcp", Inactive: []netip.AddrPort{addr("10.0.0.4:1")}},
	}
	before, after := newMarks("weir_test"), newMarks("weir_test")
	var err error
	for range 2 { // the second time in the place of the first one
		host.Do(func() { err = loadOnce(services, before, nil) })
		if err != nil {
			t.Fatal(err)
		}
	}
	out, err := host.Command("nft", "-a", "list", "ruleset").CombinedOutput()
	rules := string(out)
	for _, want := range []string{"dnat", "masquerade", "10.0.0.1", "numgen random mod 3", "jhash"} {
		if err != nil || !strings.Contains(rules, want) {
			t.Errorf("no %s in the rules, %v", want, err)
		}
	}
	for version, want := range map[string]string{"any_ip4": "tcp . 7 : goto to_four", "any_ip6": "tcp . 7 : goto to_six"} {
		out, err := host.Command("nft", "list", "map", "inet", "weir_test", version).CombinedOutput()
		if text := string(out); err != nil || !strings.Contains(text, want) || strings.Count(text, ". 7 :") != 1 {
			t.Errorf("want only %q, got %v: %s", want, err, text)
		}
	}
	services[0].Targets = services[0].Targets[:1] // the others may have open connections
	host.Do(func() {
		err = errors.Join(loadOnce(services, before, nil), readMarks("weir_test", after))
	})
	if err != nil || len(before.numbers) != 7 {
		t.Errorf("%v, %v", before.numbers, err)
	}
	for s, mark := range before.numbers {
		if after.numbers[s] != mark {
			t.Errorf("%v has the mark %d after a restart, and had %d", s, after.numbers[s], mark)
		}
	}
	host.Do(func() { err = newLoader("weir_test", nil).remove() })
	if out, _ := host.Command("nft", "list", "ruleset").CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("left after remove: %s, %v", out, err)
	}
	if t.Failed() {
		t.Log(rules[:min(len(rules), 5000)])
	}
}

// TestManyServices checks that the kernel's answers about the rules of a hundred services do not get lost.
func TestManyServices(t *testing.T) {
	t.Parallel()
	var services []Service
	for i := range 100 {
		services = append(services, Service{
			Name: fmt.Sprint(i), Network: "tcp", Addrs: []netip.AddrPort{netip.AddrPortFrom(netip.Addr{}, uint16(1000+i))}, Targets: []Target{{serverA, 1}},
		})
	}
	weirtest.NewNetwork(t).Host().Do(func() {
		if err := loadOnce(services, newMarks("weir_test"), nil); err != nil {
			t.Error(err)
		}
	})
}

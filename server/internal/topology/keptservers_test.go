package topology

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

func TestKeptServers(t *testing.T) {
	t.Parallel()
	// A letter is a server, a capital one passes its health check.
	set := func(letters string) (list []upstream.Endpoint) {
		for _, l := range strings.ToLower(letters) {
			list = append(list, upstream.Endpoint{Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(l)}), 80)})
		}
		return list
	}
	for _, c := range []struct{ inUse, answer, kept, why string }{
		{"AB", "", "ab", "none is left"},
		{"Ab", "", "a", "one is down anyway"},
		{"ab", "", "", "none passes a health check"},
		{"ABC", "A", "", "one that works is left, as when a service is scaled down"},
		{"aBC", "a", "bc", "the one that is left is down"},
		{"ABC", "e", "abc", "the new one does not work yet"},
		{"ABC", "E", "", "a new one works"},
		{"ABC", "ABC", "", "nothing has changed"},
		{"", "AB", "", "the first answer"},
		{"", "", "", "still none"},
	} {
		works := func(a netip.AddrPort) bool {
			return strings.ContainsRune(c.inUse+c.answer, rune(a.Addr().As4()[3])-'a'+'A')
		}
		if got, want := fmt.Sprint(keptServers(set(c.inUse), set(c.answer), works)), fmt.Sprint(set(c.kept)); got != want {
			t.Errorf("%s: of %q, %q keeps %s; want %s", c.why, c.inUse, c.answer, got, want)
		}
	}
}

// A provider's servers that stay in use although its last result lacks them are passed to the next process.
func TestKeptProvidedServersAreInherited(t *testing.T) {
	topo, closeAll := openTopology(t)
	defer closeAll()
	text := "tcp: { services: { app: { loadBalancer: { servers: [ { address: '127.0.0.1:1' } ], healthCheck: { type: tcp } } } } }"
	if _, err := topo.Apply(mustCompile(t, text), time.Now()); err != nil {
		t.Fatal(err)
	}
	kept := []upstream.Endpoint{{Addr: netip.MustParseAddrPort("127.0.0.2:1"), Weight: 1}}
	from := &source{plan: plan.Source{Provided: &plan.ProvidedService{Provider: "consul"}}, kept: kept}
	for _, p := range topo.Pools() {
		p.sources = append(p.sources, from)
	}
	state := topo.inheritedState()
	from.kept = nil
	topo.inheritServers(state)
	if m := topo.Pool(plan.TCP.Key("app")).find(kept[0].Addr); m == nil || m.Checker() == nil {
		t.Errorf("the kept server is not in use and checked: %+v", m)
	}
}

func TestDatabaseLeavesFormerAddressOfItsName(t *testing.T) {
	for check, want := range map[string]int{"type: tcp": 2, "type: redis": 1, "type: redis, role: primary": 2} {
		topo, closeAll := openTopology(t)
		text := `resolvers: { default: { nameservers: [ "127.0.0.1:1" ] } }
tcp: { services: { app: { loadBalancer: { servers: [ { address: "db.weir.test:1" } ], healthCheck: { ` + check + ` } } } } }`
		now := time.Now()
		if _, err := topo.Apply(mustCompile(t, text), now); err != nil {
			t.Fatal(err)
		}
		p := topo.pools[plan.TCP.Key("app")]
		resolve(topo, p, now, "127.0.0.1:1")
		p.backends[0].live.SetHealth(upstream.Up, now)
		resolve(topo, p, now, "[::1]:1")
		if len(p.backends) != 2 {
			t.Errorf("%s: an address of another IP version has replaced the server", check)
		}
		resolve(topo, p, now, "127.0.0.2:1")
		if len(p.backends) != want {
			t.Errorf("%s: %d servers, want %d", check, len(p.backends), want)
		}
		closeAll()
	}
}

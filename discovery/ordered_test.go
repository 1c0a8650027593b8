package discovery

import (
	"net/netip"
	"path/filepath"
	"testing"
	"time"

	"github.com/miekg/dns"
)

func TestResolvConfIsUsedInOrder(t *testing.T) {
	first, second := serve(t, zone(address("a", "10.0.0.1"))), serve(t, zone(address("a", "10.0.0.2")))
	r := resolver(t, func(o *ResolverOptions) { o.ResolvConf = filepath.Join(t.TempDir(), "resolv.conf") })
	r.conf = nil // the file cannot name ports
	r.use([]netip.AddrPort{netip.MustParseAddrPort(first.Addr), netip.MustParseAddrPort(second.Addr)})
	r.servers[0].rtt = time.Second
	q := question{"a.example.test.", dns.TypeA}
	expect := func(step, want string) {
		t.Helper()
		a, err := r.ask(t.Context(), q, lookupOptions{})
		if (err != nil) != (want == "") || (err == nil && (len(a.addrs) != 1 || a.addrs[0].String() != want)) {
			t.Fatalf("%s: got %v and %v, want %q", step, a.addrs, err, want)
		}
	}
	expect("the first is slower", "10.0.0.1")
	first.handle(refuse(dns.RcodeServerFailure))
	expect("brief failure", "")
	r.origins.all[q] = origin{r.servers[0], true, time.Now().Add(-fallbackDelay)}
	second.handle(zone())
	expect("the fallback lacks the name", "")
	second.handle(zone(address("a", "10.0.0.2")))
	expect("long failure", "10.0.0.2")
	first.handle(zone(address("a", "10.0.0.1")))
	expect("recovery", "10.0.0.1")
}

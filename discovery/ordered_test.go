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

func TestFallbackCannotEmptyNewSource(t *testing.T) {
	first, second := serve(t, zone()), serve(t, zone())
	r := resolver(t, func(o *ResolverOptions) { o.ResolvConf = filepath.Join(t.TempDir(), "resolv.conf") })
	r.conf = nil // the file cannot name ports
	r.use([]netip.AddrPort{netip.MustParseAddrPort(first.Addr), netip.MustParseAddrPort(second.Addr)})
	source, err := NewHost(r, HostOptions{Name: "a.example.test", Port: 1})
	if err != nil {
		t.Fatal(err)
	}
	expect := func(want Outcome) {
		t.Helper()
		if got := source.(*refresher).look(t.Context(), lookupOptions{}); got.outcome != want {
			t.Fatalf("got %v (%v), want %v", got.outcome, got.err, want)
		}
	}
	expect(Empty)
	first.handle(refuse(dns.RcodeServerFailure))
	expect(Failed)
	second.handle(zone(address("a", "10.0.0.2")))
	expect(OK)
	second.handle(zone())
	expect(Empty)
}

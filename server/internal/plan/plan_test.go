package plan

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestWildcardEntrypointsHaveAFamily(t *testing.T) {
	for listen, want := range map[netip.Addr][2]bool{{}: {true, true}, netip.IPv4Unspecified(): {true, false}, netip.IPv6Unspecified(): {false, true}} {
		p := Entrypoint{Addrs: []netip.AddrPort{netip.AddrPortFrom(listen, 80)}}
		if got := [2]bool{p.ListensOn(netip.MustParseAddr("192.0.2.10")), p.ListensOn(netip.MustParseAddr("2001:db8::10"))}; got != want {
			t.Errorf("%v listens at IPv4 and IPv6: %v, want %v", listen, got, want)
		}
	}
}

func TestAutoForwardsOnlyWithoutServerNames(t *testing.T) {
	with := func(forwarding, router string) *Plan {
		return mustCompile(t, `
entryPoints: { db: { address: "127.0.0.1:0", forwarding: `+forwarding+` } }
tcp:
  routers: { all: { rule: "HostSNI(`+"`*`"+`)", service: db }`+router+` }
  services: { db: { loadBalancer: { servers: [ { address: "10.0.0.1:5432" } ], healthCheck: {} } } }
`)
	}
	before := with("auto", "")
	named := with("auto", ", named: { rule: \"HostSNI(`a.test`)\", service: db, tls: { passthrough: true } }")
	if before.Entrypoints["db"].Kernel == nil || named.Entrypoints["db"].Kernel != nil {
		t.Fatal("the kernel does not forward where it can, and only there")
	}
}

func TestRouterEntrypoints(t *testing.T) {
	p := &Plan{Entrypoints: map[string]Entrypoint{
		"a": {Routers: []string{"one", "two"}, HTTP: &HTTPEntrypoint{Routes: []HTTPRoute{
			{Router: "shop", Middlewares: []string{"calm"}}, {Router: "shop", TLSKey: "default", Middlewares: []string{"strict"}}, {Router: "pages"},
		}}},
		"b": {Routers: []string{"two"}, HTTP: &HTTPEntrypoint{Routes: []HTTPRoute{{Router: "shop", TLSKey: "default", Middlewares: []string{"strict"}}}}},
	}}
	got := NewRouterEntrypoints(p)
	if diff := cmp.Diff(map[string][]string{"one": {"a"}, "two": {"a", "b"}}, got.TCP); diff != "" {
		t.Errorf("TCP: -want +got:\n%s", diff)
	}
	want := map[string]*HTTPRouterEntrypoints{
		"shop":  {Entrypoints: []string{"a", "b"}, Middlewares: []string{"strict"}, TLS: true},
		"pages": {Entrypoints: []string{"a"}},
	}
	if diff := cmp.Diff(want, got.HTTP, cmp.AllowUnexported(HTTPRouterEntrypoints{})); diff != "" {
		t.Errorf("HTTP: -want +got:\n%s", diff)
	}
}

// Services that many others use are looked at once, not once for each way that leads to them.
func TestUsersOfSharedServices(t *testing.T) {
	const levels = 40
	p := &Plan{Services: map[ServiceKey]Service{TCP.Key("other"): {}}}
	for i := range levels {
		next := []Child{{Service: fmt.Sprint("a", i+1), Weight: 1}, {Service: fmt.Sprint("b", i+1), Weight: 1}}
		p.Services[TCP.Key(fmt.Sprint("a", i))], p.Services[TCP.Key(fmt.Sprint("b", i))] = Service{Weighted: next}, Service{Weighted: next}
	}
	last := TCP.Key(fmt.Sprint("a", levels))
	p.Services[last] = Service{}
	if users := p.Dependents([]ServiceKey{last}); len(users) != 2*levels+1 {
		t.Errorf("%d services lead to the last one, not %d", len(users), 2*levels+1)
	}
	if below := p.Reachable(TCP.Key("a0")); len(below) != 2*levels+1 || below[TCP.Key("b0")] || below[TCP.Key("other")] {
		t.Errorf("%d services are below the first one, not %d", len(below)-1, 2*levels)
	}
}

package gateway

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
)

// TestOwnAddresses checks that gateways with addresses of their own have nothing to do with each other.
func TestOwnAddresses(t *testing.T) {
	const more = `
kind: Gateway
metadata: { name: second, namespace: shop, creationTimestamp: 2030-01-01T00:00:00Z }
spec: { gatewayClassName: weir, listeners: [ { name: a, port: 80, protocol: HTTP }, { name: b, port: 53, protocol: UDP } ] }
---
`
	c := parse(t, base+more+rules("a", "", "{ }")+strings.Replace(rules("b", "", "{ }"), "name: edge", "name: second", 1))
	o := options()
	o.Entrypoints, o.Pool = nil, []netip.Prefix{netip.MustParsePrefix("192.0.2.7/32"), netip.MustParsePrefix("2001:db8::/126")}
	r := Translate(c, o)
	got := flat(r.Items)
	for _, line := range []string{
		"entryPoints.shop/edge:80.address=192.0.2.7:80", "entryPoints.shop/second:80.address=[2001:db8::]:80", "entryPoints.shop/second:53/udp.address=[2001:db8::]:53/udp",
		"http.routers.shop/a/0/0/shop/edge:80/*.entryPoints[0]=shop/edge:80", "http.routers.shop/b/0/0/shop/second:80/*.entryPoints[0]=shop/second:80",
	} {
		if !strings.Contains(got, line+"\n") {
			t.Errorf("no %s in\n%s", line, got)
		}
	}
	o.Previous = r.Addresses
	first := c.Gateways
	c.Gateways = c.Gateways[:1] // second
	if got := flat(Translate(c, o).Items); !strings.Contains(got, "entryPoints.shop/second:80.address=[2001:db8::]:80") {
		t.Errorf("a gateway without a status has lost its address when another one went:\n%s", got)
	}
	c.Gateways, o.Previous = first, nil
	apply(c, r.Updates)
	c.Gateways[1].Metadata.CreationTimestamp = c.Gateways[1].Metadata.CreationTimestamp.AddDate(9, 0, 0)
	if got := flat(Translate(c, o).Items); !strings.Contains(got, "entryPoints.shop/edge:80.address=192.0.2.7:80") {
		t.Errorf("a gateway has lost its address:\n%s", got)
	}
}

func TestAddressesThatCannotBeUsed(t *testing.T) {
	wanted := func(address string) string {
		return strings.Replace(base, "gatewayClassName: weir,", "gatewayClassName: weir, addresses: [ { value: "+address+" } ],", 1)
	}
	for _, tt := range []struct{ name, manifests, want string }{
		{"its choice", wanted("192.0.2.2"), "Accepted Programmed"},
		{"not of the pool", wanted("192.0.2.9"), "Accepted Programmed=False/AddressNotUsable"},
		{"not of the machine", wanted("192.0.2.1"), "Accepted Programmed=False/AddressNotUsable"},
		{"too many gateways", base + strings.NewReplacer("edge", "b", "3", "1").Replace(base) + strings.NewReplacer("edge", "c").Replace(base) +
			strings.NewReplacer("edge", "a").Replace(base) + strings.NewReplacer("edge", "d").Replace(base), "Accepted Programmed=False/AddressNotAssigned"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := options()
			o.Pool = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/30")}
			o.Usable = func(a netip.AddrPort, _ bool) error {
				if a.Addr() == netip.MustParseAddr("192.0.2.1") {
					return errors.New("not here")
				}
				return nil
			}
			for _, u := range Translate(parse(t, tt.manifests), o).Updates {
				if conditions, ok := u.Status["conditions"].([]Condition); ok && u.Object.Meta().Name == "edge" && short(conditions) != tt.want {
					t.Errorf("got %s, want %s", short(conditions), tt.want)
				}
			}
		})
	}
}

func TestHolderKeepsItsAddress(t *testing.T) {
	const rival = `
kind: Gateway
metadata: { name: a, namespace: bank }
spec: { gatewayClassName: weir, addresses: [ { value: 192.0.2.0 } ], listeners: [ { name: a, port: 80, protocol: HTTP } ] }
`
	for _, inStatus := range []bool{false, true} {
		c, o := parse(t, base), options()
		o.Pool = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/30")}
		r := Translate(c, o)
		if inStatus {
			apply(c, r.Updates)
		} else {
			o.Previous = r.Addresses
		}
		c.Gateways = append(parse(t, rival).Gateways, c.Gateways...)
		got, want := flat(Translate(c, o).Items), "entryPoints.shop/edge:80.address=192.0.2.0:80"
		if !strings.Contains(got, want) || strings.Contains(got, "bank/") {
			t.Errorf("got\n%s\nwant only %s", got, want)
		}
	}
}

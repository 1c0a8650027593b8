package config

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestBGP(t *testing.T) {
	cfg := mustParse(t, "bgp.yaml", `entryPoints: { web: { address: ":80" }, slow: { address: ":81", transport: { lifeCycle: { requestAcceptGraceTimeout: 5s } } } }
bgp: { as: 64512, addresses: [ 192.0.2.10 ], peers: [ { address: 10.0.0.1, as: 4200000000, bfd: {} } ] }
`)
	if got := cfg.BGP.HoldTime; got != Duration(9*time.Second) {
		t.Errorf("hold time %v", got)
	}
	if got := *cfg.BGP.Peers[0].BFD; got != (BFD{Interval: Duration(300 * time.Millisecond), Multiplier: 3}) {
		t.Errorf("BFD %+v", got)
	}
	for name, want := range map[string]time.Duration{"web": 2 * time.Second, "slow": 5 * time.Second} {
		if got := cfg.EntryPoints[name].Transport.LifeCycle.RequestAcceptGraceTimeout; got != Duration(want) {
			t.Errorf("%s accepts connections for %v", name, got)
		}
	}
	_, err := Parse("bgp.yaml", []byte(`bgp:
  as: 64512
  routerID: "2001:db8::1"
  communities: [ "64512:100", "70000:1", no ]
  addresses: [ 192.0.2.10, 192.0.2.10, 192.0.2.0/24, 127.0.0.1, "2001:db8::10" ]
  peers: [ { address: 10.0.0.1, as: 64500 }, { address: "10.0.0.1:180", as: 64500 }, { address: router, as: 64500 } ]
`))
	want := []string{
		`bgp.routerID: "2001:db8::1" is not an IPv4 address`,
		`bgp.communities[1]: "70000:1" is not a community`,
		`bgp.communities[2]: "no" is not a community`,
		`bgp.addresses[1]: 192.0.2.10 duplicates addresses[0]`,
		`bgp.addresses[2]: "192.0.2.0/24" is not an IP address`,
		`bgp.addresses[3]: routers do not forward to 127.0.0.1`,
		`bgp.addresses[4]: no peer learns of 2001:db8::10`,
		`bgp.peers[1].address: 10.0.0.1 duplicates peers[0]`,
		`bgp.peers[2].address: "router" is not the address of a router`,
	}
	problems := problemsOf(t, err)
	for _, w := range want {
		if !slices.ContainsFunc(problems, func(p Problem) bool { return strings.Contains(p.Error(), w) }) {
			t.Errorf("missing: %s", w)
		}
	}
	if len(problems) != len(want) {
		t.Errorf("%d problems, want %d:\n%v", len(problems), len(want), err)
	}
}

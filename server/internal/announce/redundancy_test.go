package announce

import (
	"bytes"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/problem"
)

// testPair is what the owner a knows about its standby b.
type testPair struct {
	owner, standby offer
	others         map[string]string
	heartbeats     map[string]string
	bgp, older     bool
}

func (p *testPair) problems() (text string) {
	transmit := func(o *offer) offers { return decodeOffers(bytes.Join(encodeOffers([]*offer{o}), nil)) }
	all := map[string]offers{"a": transmit(&p.owner), "b": transmit(&p.standby), "c": transmit(&p.owner)}
	if p.older {
		delete(all, "b")
	}
	virtual := make(map[netip.Addr]vip.Candidates)
	for _, ip := range p.owner.Addrs {
		if !p.bgp {
			virtual[ip] = vip.Candidates{Owner: "a", Obstacles: p.heartbeats}
		}
	}
	var l problem.List
	newRedundancy("a", p.others, all, virtual).diagnose(&l, p.owner.Addrs)
	for _, f := range l.Finish(new(problem.List), time.Now()).Problems {
		text += f.Object + ": " + f.Reason + "\n"
	}
	return text
}

func TestRedundancy(t *testing.T) {
	healthy := offer{Ports: []string{"53/udp", "5432/tcp"}, Served: 2}
	for ip := netip.MustParseAddr("2001:db8::1"); len(healthy.Addrs) < vip.MaxAddresses; ip = ip.Next() {
		healthy.Addrs = append(healthy.Addrs, ip)
	}
	degraded := offer{Addrs: healthy.Addrs, Ports: healthy.Ports, Served: 1, Missing: []string{"db"}}
	for name, tt := range map[string]struct {
		change func(*testPair)
		want   string
	}{
		"healthy":    {func(*testPair) {}, ""},
		"one node":   {func(p *testPair) { p.others = nil }, ""},
		"third node": {func(p *testPair) { p.others["c"] = "was stopped" }, ""},
		"stopped":    {func(p *testPair) { p.others["b"] = "was stopped" }, "and 511 more: no other node could take over: b was stopped"},
		"address":    {func(p *testPair) { p.standby.Addrs = healthy.Addrs[1:] }, "::1: no other node could take over: b does not have"},

		"address, of three": {
			func(p *testPair) { p.standby.Addrs, p.others["c"] = healthy.Addrs[2:], "" },
			"node b: its configuration lacks virtual IP 2001:db8::1 and 1 more",
		},
		"no address, of three": {func(p *testPair) { p.standby.Addrs, p.others["c"] = nil, "" }, ""},

		"port":           {func(p *testPair) { p.standby.Ports = healthy.Ports[:1] }, "b does not listen on port 5432/tcp"},
		"port, of three": {func(p *testPair) { p.standby.Ports, p.others["c"] = nil, "" }, "node b: unlike a"},
		"route":          {func(p *testPair) { p.standby.Unrouted = []string{"IPv6"} }, "b has no IPv6 default route"},
		"owner's route":  {func(p *testPair) { p.owner.Unrouted = []string{"IPv6"} }, "node a: unlike b, it has no IPv6"},
		"owner's port":   {func(p *testPair) { p.owner.Blocked = []string{"53/udp"} }, "node a: unlike b, it has a firewall"},
		"ICMPv6":         {func(p *testPair) { p.standby.Blocked = []string{"ICMPv6"} }, "b has a firewall that blocks ICMPv6"},
		"no routes":      {func(p *testPair) { p.owner.Unrouted, p.standby.Unrouted = []string{"IPv6"}, []string{"IPv6"} }, ""},
		"router":         {func(p *testPair) { p.standby.Served = 1 }, "b serves only 1 of 2"},
		"servers":        {func(p *testPair) { p.standby = degraded }, "b has no usable server of service db"},
		"shared outage":  {func(p *testPair) { p.owner, p.standby = degraded, degraded }, ""},
		"fault":          {func(p *testPair) { p.standby.Fault = "no endpoint" }, "b reports: no endpoint"},
		"no heartbeats":  {func(p *testPair) { delete(p.heartbeats, "b") }, "UDP"},
		"older":          {func(p *testPair) { p.older = true }, ""},
		"older, unfit":   {func(p *testPair) { p.older, p.heartbeats["b"] = true, "is not ready" }, "b is not ready"},
		"BGP":            {func(p *testPair) { p.bgp = true }, ""},
		"BGP, older":     {func(p *testPair) { p.bgp, p.older = true, true }, "earlier release"},
		"BGP, session":   {func(p *testPair) { p.bgp, p.owner.Fault = true, "no session" }, "a reports: no session"},
		"BGP, servers":   {func(p *testPair) { p.bgp, p.owner = true, degraded }, "a has no usable server"},
	} {
		p := testPair{
			owner: healthy, standby: healthy, others: map[string]string{"b": ""}, heartbeats: map[string]string{"a": "", "b": "", "c": ""},
		}
		tt.change(&p)
		if got := p.problems(); !strings.Contains(got, tt.want) || strings.Count(got, "\n") != min(len(tt.want), 1) {
			t.Errorf("%s: got the problems %q, want %q", name, got, tt.want)
		}
	}
}

func FuzzDecodeOffers(f *testing.F) {
	valid := encodeOffers([]*offer{{Addrs: []netip.Addr{netip.IPv6Loopback()}, Served: 1}})[0]
	f.Add(valid)
	f.Fuzz(func(t *testing.T, b []byte) {
		decodeOffers(b)
		if got := decodeOffers(append(bytes.Clone(valid), b...)); len(got) != 1 {
			t.Errorf("with the records of a longer version: got %v, want one offer", got)
		}
	})
}

func TestHintForAForgottenNode(t *testing.T) {
	virtual := map[netip.Addr]vip.Candidates{netip.MustParseAddr("192.0.2.10"): {Owner: "lb1"}}
	var l problem.List
	newRedundancy("lb1", map[string]string{"lb2": node.StillInJoin}, nil, virtual).diagnose(&l, nil)
	got := l.Finish(new(problem.List), time.Now()).Problems
	if len(got) != 1 || !strings.Contains(got[0].Hint, `cluster.join, then run "weir upgrade"`) {
		t.Errorf("got %+v, want a hint that activates cluster.join", got)
	}
}

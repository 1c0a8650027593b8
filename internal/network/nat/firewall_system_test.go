//go:build system

package nat

import (
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func hostChain(policy, rules string) string {
	return "nft 'table inet host { chain passing { type filter hook forward priority 10; policy " + policy + "; " + rules + " }; }'"
}

// TestProbes checks what the probes find, that their remedies work, and that neither they nor the firewall's replies leave the host.
func TestProbes(t *testing.T) {
	t.Parallel()
	const opens, continues = "relays new connections", "after a failover"
	for name, tt := range map[string]struct{ firewall, want string }{
		"none":         {"true", ""},
		"by interface": {hostChain("drop", "iifname front oifname back accept; iifname back oifname front accept;"), ""},
		"by port":      {hostChain("drop", "th dport 80 accept; th sport 80 accept;"), ""},
		"legacy":       {"iptables-legacy -P FORWARD DROP; ip6tables-legacy -P FORWARD DROP", opens},
		"reject":       {hostChain("accept", "reject;"), opens},
		"reset":        {hostChain("accept", "meta l4proto tcp reject with tcp reset; drop;"), opens},
		"as firewalld": {hostChain("accept", "ct state established,related accept; ct status dnat accept; iifname lo accept; reject;"), continues},
		"as Docker":    {"for p in iptables ip6tables; do $p -P FORWARD DROP; $p -N DOCKER-USER; $p -A FORWARD -j DOCKER-USER; done", opens},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newTier(t)
			s.sh(s.balancer, tt.firewall+"\n"+`nft 'table inet watch { counter left {}; chain last { type filter hook postrouting priority 1000;
				icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert, nd-router-solicit, mld2-listener-report } accept; counter name left; }; }'`)
			var services []Service
			for _, a := range tierFamilies {
				udp := a.service(Source)
				udp.Network = "udp"
				services = append(services, a.service(Source), udp)
			}
			s.load(services[0], services[2])
			var lacks []Problem
			s.balancer.Do(func() { lacks = CheckFirewall(services) })
			if (len(lacks) == 0) != (tt.want == "") {
				t.Fatalf("findings: %v", lacks)
			}
			for _, l := range lacks {
				s.sh(s.balancer, l.Fix)
				if !strings.Contains(l.Text, tt.want) {
					t.Errorf("finding %q, want %q", l.Text, tt.want)
				}
			}
			s.balancer.Do(func() { lacks = CheckFirewall(services) })
			if len(lacks) > 0 {
				t.Errorf("findings after the remedy: %v", lacks)
			}
			if out := s.sh(s.balancer, "nft list counter inet watch left; ip link; nft list tables"); !strings.Contains(out, "packets 0 ") ||
				strings.Contains(out, "weir_probe") || strings.Contains(out, ": weir") {
				t.Errorf("packets have left the host, or the prober has left something behind:\n%s", out)
			}
		})
	}
}

// TestFirewallThatChanges checks that the process gets new connections while a firewall blocks them, unless it only blocks unknown clients.
func TestFirewallThatChanges(t *testing.T) {
	t.Parallel()
	s, a := newTier(t), tierFamilies[0]
	serveEcho(t, s.balancer, a.virtual.String()) // the relay
	service := a.service(Source)
	service.Floating = false
	f := s.load(service)
	defer s.balancer.Do(f.firewall.closeProber)
	probe := func(firewall string, blocked bool) {
		t.Helper()
		s.sh(s.balancer, "nft flush ruleset;"+firewall)
		s.balancer.Do(func() { f.firewall.round(time.Now()); f.step(time.Now()) })
		if problem := f.FirewallProblem(service.Name); (problem != "") != blocked {
			t.Fatalf("with %s, the problem is %q", firewall, problem)
		}
	}
	probe(hostChain("accept", "reject;"), true)
	s.sh(s.client, "ip link set front down") // probes are now lost before the firewall, which says nothing about it
	probe(hostChain("accept", "reject;"), true)
	s.sh(s.client, "ip link set front up")
	weirtest.Eventually(t, time.Minute, func() bool {
		return strings.Contains(s.sh(s.balancer, "ip link show front"), "state UP") &&
			strings.Contains(s.sh(s.client, "ip link show front"), "state UP")
	}, "the link is up")
	echoes(t, s.client, "tcp", a.virtual.String(), 10)
	probe("true", false)
	probe("nft 'table inet firewalld_policy_drop { chain c { type filter hook forward priority 9; policy drop; }; }'", false)
	probe("true", false)
	s.connections(a, 1)
	onlyClient := hostChain("drop", "ct state established accept; ip saddr 192.0.2.9 accept;")
	probe(onlyClient, false)

	s.sh(s.balancer, "conntrack -F") // as at the first start
	clear(f.firewall.clients)
	probe(onlyClient, true)
	weirtest.Eventually(t, time.Minute, func() bool {
		echoes(t, s.client, "tcp", a.virtual.String(), 10)
		s.balancer.Do(func() { f.firewall.round(time.Now()) })
		return f.FirewallProblem(service.Name) == ""
	}, "the probes use the address of a real client")
}

// Discovery finds the first servers after the first probes, and after the first rules.
func TestLateServersAreProbedFirst(t *testing.T) {
	t.Parallel()
	s, a := newTier(t), tierFamilies[0]
	serveEcho(t, s.balancer, a.virtual.String()) // the relay
	service := a.service(Source)
	service.Floating = false
	empty := service
	empty.Targets, empty.Nominal = nil, nil
	f := s.load(empty)
	defer s.balancer.Do(f.firewall.closeProber)
	f.firewall.running = true
	s.sh(s.balancer, hostChain("accept", "reject;"))
	s.balancer.Do(func() {
		f.firewall.round(time.Now())
		f.Set([]Service{service})
		f.step(time.Now())
	})
	echoes(t, s.client, "tcp", a.virtual.String(), 10)

	s.sh(s.balancer, "nft flush ruleset")
	s.balancer.Do(func() { f.firewall.round(time.Now()); f.step(time.Now()) })
	s.connections(a, 1)
}

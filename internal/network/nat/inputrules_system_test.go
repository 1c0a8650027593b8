//go:build system

package nat

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"
)

func inputRules(policy, rules string) string {
	return `nft 'table inet host { set banned { type ipv4_addr; }; chain open { accept; }; chain empty { counter; }
		chain in { type filter hook input priority 0; policy ` + policy + "; " + rules + "; }; }'"
}

func TestInputRules(t *testing.T) {
	t.Parallel()
	restricts := map[string]bool{
		"true": false,
		inputRules("accept", "tcp dport 80 ip saddr != 192.0.2.9 drop"):                                   true,
		inputRules("accept", "ip6 saddr 2001:db8::7 reject"):                                              true,
		inputRules("accept", "ip saddr @banned drop"):                                                     true,
		inputRules("accept", "tcp dport 80 limit rate over 9/second drop"):                                true,
		inputRules("accept", "tcp dport < 1024 drop"):                                                     true,
		inputRules("accept", "tcp dport != { 22, 80 } drop; udp dport 80 drop; tcp dport 81-90 drop"):     false,
		inputRules("accept", "ct state invalid drop; iif != lo ip daddr 127.0.0.0/8 drop"):                false,
		inputRules("accept", "ct state new tcp flags & (syn|ack) != syn drop"):                            false,
		inputRules("accept", "ip saddr . tcp dport { 192.0.2.9 . 22 } drop"):                              false,
		inputRules("accept", "ip saddr . tcp dport { 192.0.2.0/24 . 70-90 } drop"):                        true,
		inputRules("drop", "ct state vmap { established : accept, invalid : drop }; tcp dport 80 accept"): false,
		inputRules("drop", "tcp dport { 22, 70-80, 443 } accept"):                                         false,
		inputRules("drop", "tcp dport { 22, 70-79, 81-90 } accept"):                                       true,
		inputRules("drop", "meta l4proto . th dport { tcp . 80, udp . 53 } accept"):                       false,
		inputRules("drop", "jump empty; tcp dport vmap { 22 : drop, 80 : jump open }"):                    false,
		inputRules("drop", "goto empty; accept"):                                                          true,
		inputRules("drop", "iifname eth0 tcp dport 80 accept"):                                            true,
		inputRules("drop", "tcp dport 80 socket transparent 1 accept"):                                    true,
		inputRules("drop", "counter") + "; nft 'add table inet host { flags dormant; }'":                  false,
	}
	for rule, want := range map[string]bool{"ip saddr 192.0.2.9 tcp dport 80 drop": true, "ip saddr 192.0.2.9 drop": false} {
		restricts[strings.Replace(inputRules("accept", rule), "hook input", "hook prerouting", 1)] = want
	}
	for _, program := range []string{"iptables-nft", "iptables-legacy", "ip6tables-nft", "ip6tables-legacy"} {
		client := "192.0.2.9"
		if strings.HasPrefix(program, "ip6") {
			client = "2001:db8::9"
		}
		for rules, want := range map[string]bool{
			"-A INPUT -p tcp --dport 80 -s " + client + " -j REJECT":                                       true,
			"-A INPUT -p tcp --dport 22 ! -s " + client + " -j DROP; -A INPUT -p udp -j DROP":              false,
			"-P INPUT DROP; -A INPUT -i lo -j ACCEPT; -A INPUT -m state --state ESTABLISHED -j ACCEPT":     true,
			"-P INPUT DROP; -A INPUT -p tcp --syn -m state --state NEW -m comment --comment web -j ACCEPT": false,
			"-P INPUT DROP; -N own; -A own -m addrtype --dst-type LOCAL -j RETURN; -A own -j DROP; -A INPUT -j own; " +
				"-A INPUT -m conntrack --ctstate INVALID -j DROP; -A INPUT; " +
				"-A INPUT -p tcp -m multiport --dports 22,70:90 -j ACCEPT": false,
		} {
			restricts[program+" -w "+strings.ReplaceAll(rules, ";", "; "+program+" -w")] = want
		}
	}
	service := Service{
		Name: "web", Network: "tcp", Addrs: []netip.AddrPort{netip.AddrPortFrom(netip.Addr{}, 80)},
		Inactive: []netip.AddrPort{serverA, addr("[2001:db8:2::2]:80")},
	}
	s := newTier(t)
	const reset = "nft flush ruleset; for p in iptables-legacy ip6tables-legacy; do $p -w -P INPUT ACCEPT; $p -w -F; $p -w -X; done\n"
	check := func(rules string, want bool) {
		s.sh(s.balancer, reset+rules)
		var got []Problem
		s.balancer.Do(func() { got = CheckInputRules([]Service{service}) })
		if (len(got) > 0) != want || strings.Contains(fmt.Sprint(got), "cannot read") {
			t.Errorf("%s\nproblems: %v; want a restriction: %t", rules, got, want)
		}
	}
	for rules, want := range restricts {
		check(rules, want)
	}
	service.Allowed = AllowLists{{netip.MustParsePrefix("192.0.2.0/25")}}
	check(inputRules("drop", "ip saddr 192.0.2.0/24 accept"), false)
	check(inputRules("drop", "ip saddr 192.0.2.0/26 accept"), true)
}

func TestRelayWhileInputRulesRestrict(t *testing.T) {
	t.Parallel()
	s, a := newTier(t), tierFamilies[0]
	serveEcho(t, s.balancer, a.virtual.String()) // the relay
	service := a.service(Source)
	f := s.load(service)
	defer s.balancer.Do(f.firewall.closeProber)
	change := func(firewall string, obeys bool, wantProblems int) {
		t.Helper()
		s.sh(s.balancer, firewall)
		service.ObeysInput = obeys
		f.Set([]Service{service})
		s.balancer.Do(func() { f.firewall.round(time.Now()); f.step(time.Now()) })
		if got := f.BypassedRules(); len(got) != wantProblems {
			t.Errorf("got the problems %v, want %d", got, wantProblems)
		}
	}
	change(inputRules("accept", "ip saddr 192.0.2.66 drop"), false, 1)
	s.connections(a, 1)
	change("true", true, 0)
	echoes(t, s.client, "tcp", a.virtual.String(), 10)
	change("nft delete table inet host", true, 0)
	s.connections(a, 1)
}

func TestLoopbackIsNotForwarded(t *testing.T) {
	t.Parallel()
	s := newTier(t)
	s.sh(s.client, "ip link set lo down; ip addr flush lo; sysctl -qw net.ipv4.conf.all.route_localnet=1; "+
		"ip route add 127.0.0.1 via 192.0.2.1")
	// The host would silently drop what weir leaves alone. This setting gives the client a response to wait for.
	s.sh(s.balancer, "sysctl -qw net.ipv4.conf.all.route_localnet=1")
	serveEcho(t, s.server, "10.0.0.2:80")
	f := s.load()
	for _, at := range []string{"127.0.0.1:80", "0.0.0.0:80"} {
		service := serviceTo("tcp", addr("10.0.0.2:80"))
		service.Addrs = []netip.AddrPort{addr(at)}
		f.Set([]Service{service})
		s.balancer.Do(func() { f.step(time.Now()) })
		if _, err := s.client.Dial(t.Context(), "tcp", "127.0.0.1:80"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("with an entrypoint at %s, a neighbor's connection to 127.0.0.1 returns %v, want a refusal", at, err)
		}
	}
	echoes(t, s.client, "tcp", "192.0.2.1:80", 10)
}

func TestBlockedNeighborDiscovery(t *testing.T) {
	t.Parallel()
	s := newTier(t)
	for rules, want := range map[string]bool{
		inputRules("accept", "meta l4proto ipv6-icmp drop"):                    true,
		inputRules("drop", "ct state established accept; tcp dport 80 accept"): true,
		inputRules("drop", "icmpv6 type nd-neighbor-solicit accept"):           false,
		inputRules("drop", "ct state untracked accept"):                        false,
		inputRules("accept", "ip6 saddr fd00::/8 drop"):                        false,
	} {
		s.sh(s.balancer, "nft flush ruleset; "+rules)
		s.balancer.Do(func() {
			if got := new(PortCheck).Blocked(ICMPv6, netip.AddrPort{}, false, time.Now()); got != want {
				t.Errorf("%s\nblocked: %t", rules, got)
			}
		})
	}
}

func TestPortCheckWithUsualRules(t *testing.T) {
	t.Parallel()
	blocks := map[string]bool{
		inputRules("drop", "iif lo accept; ct state established,related accept"): true,
		inputRules("accept", "ct status dnat accept; iifname lo accept; reject"): true,
		inputRules("drop", "iifname vmap { lo : accept, eth0 : jump empty }"):    true,
		inputRules("accept", "iif != lo drop"):                                   true,
		inputRules("drop", "iif != lo accept"):                                   false,
		inputRules("drop", "iifname { lo, eth0 } accept"):                        false,
		inputRules("drop", "iif 256 iifname wg0 accept"):                         false,
		inputRules("drop", `iifname "lo*" accept`):                               false,
	}
	for _, program := range []string{"ip6tables-nft", "ip6tables-legacy"} {
		for rule, want := range map[string]bool{
			"-i lo": true, "! -i lo": false, "-i lo+": false, "-i eth0": false,
			"-m state --state ESTABLISHED": true, "-m state --state NEW,UNTRACKED": false,
		} {
			blocks[fmt.Sprintf("%s -w -A INPUT %s -j ACCEPT; %[1]s -w -A INPUT -j DROP", program, rule)] = want
		}
	}
	s := newTier(t)
	check := func(rules string, redirected, want bool) {
		s.sh(s.balancer, "nft flush ruleset; ip6tables-legacy -w -F; "+rules)
		s.balancer.Do(func() {
			for _, network := range []string{"tcp", ICMPv6} {
				if got := new(PortCheck).Blocked(network, addr("[2001:db8::1]:80"), redirected, time.Now()); got != want {
					t.Errorf("%s\n%s is blocked: %t", rules, network, got)
				}
			}
		})
	}
	for rules, want := range blocks {
		check(rules, false, want)
	}
	check(inputRules("drop", "ct status dnat accept"), true, false)
}

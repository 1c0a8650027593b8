//go:build system

package kubetest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestServicesOnExternalTier(t *testing.T) {
	s := newSite(t)
	tier := s.addHost("tier")
	s.startWeir("targets: nodePorts, pools: { lan: { addresses: [ 10.99.0.32/28 ] } }", tier)
	cluster := s.expose("shop/cluster", "", "", s.pod.endpoint())
	local := s.expose("shop/local", "", "externalTrafficPolicy: Local", s.nodes[1].endpoint())
	for _, network := range []string{"tcp", "udp"} {
		s.client.awaitServer(network, cluster, "pod")
		s.client.awaitServer(network, local, "b")
	}
	s.api.setEndpoints("shop/local", s.nodes[2].endpoint())
	s.client.awaitServer("tcp", local, "c")
	s.network.SetPort(s.nodes[0].Port, false)
	tier.awaitProblem(hostPort(s.nodes[0].Addr.String(), s.api.service("shop/cluster").Spec.Ports[0].NodePort))
}

// The client is also the router.
func TestServicesWithBGP(t *testing.T) {
	s := newSite(t)
	config := "router id 10.99.0.2;\nprotocol device {}\nprotocol kernel { merge paths on; ipv4 { export all; }; }\n"
	for _, n := range s.nodes {
		config += fmt.Sprintf("protocol bgp node_%s { local %s as 64500; neighbor %s as 64512; passive on; "+
			"error wait time 1, 2; ipv4 { import all; export none; }; }\n", n.name, s.client.Addr, n.Addr)
	}
	file := writeFile(t, "bird.conf", config)
	s.client.run("sysctl -w net.ipv4.fib_multipath_hash_policy=1")
	s.client.Start("bird", []string{"-f", "-c", file, "-s", filepath.Join(t.TempDir(), "ctl")}, nil, started).RaisePriority()
	start := func(n *host) {
		n.startWeir(s.config(n, "onNode: true, pools: { routed: { protocol: bgp, addresses: [ 192.0.2.0/28 ] } }") +
			fmt.Sprintf("bgp: { as: 64512, peers: [ { address: %s, as: 64500 } ] }", s.client.Addr))
	}
	for _, n := range s.nodes {
		start(n)
	}
	awaitRoute := func(ip string, via ...*host) {
		t.Helper()
		weirtest.Await(t, soon, func() string {
			route, found := s.client.run("ip route show "+ip), 0
			for _, n := range via {
				found += strings.Count(route, "via "+n.Addr.String()+" ")
			}
			if found != len(via) || strings.Count(route, "via ") != found {
				return fmt.Sprintf("the route to %s is %q", ip, route)
			}
			return ""
		})
	}
	a, b, c := s.nodes[0], s.nodes[1], s.nodes[2]
	announced := s.expose("shop/announced", "", "", s.pod.endpoint())
	proxied := s.expose("shop/proxied", proxyMode, "", s.pod.endpoint())
	s.awaitKubeProxies(announced)
	for _, ip := range []string{announced, proxied} {
		awaitRoute(ip, a, b, c)
		s.client.awaitServer("tcp", ip, "pod")
	}
	for _, n := range s.nodes {
		await(t, n.name+" forwards packets for the new addresses", func() bool {
			return strings.Contains(n.run("nft list sets ip"), proxied)
		})
	}

	end := s.client.keepBusy("a rolling replacement", announced, announced, announced, announced)
	for _, n := range s.nodes {
		n.stopWeir()
		awaitRoute(announced, s.others(n)...)
		start(n)
		awaitRoute(announced, a, b, c)
	}
	c.stopWeir()
	c.kubeProxy.Kill()
	start(c)
	awaitRoute(proxied, a, b, c)
	awaitRoute(announced, a, b)
	end()

	end = s.client.keepBusy("another Service's change, or an upgrade", announced, proxied)
	local := s.expose("shop/local", "", "externalTrafficPolicy: Local", a.endpoint(), b.endpoint())
	awaitRoute(local, a, b)
	s.api.setEndpoints("shop/local", a.terminatingEndpoint(), b.endpoint())
	awaitRoute(local, b)
	s.client.awaitServer("tcp", local, "b")
	s.api.setEndpoints("shop/local")
	awaitRoute(local)
	a.upgradeWeir()
	end()

	c.stopWeir()
	s.client.awaitServer("udp", announced, "pod")
	s.client.awaitServer("udp", proxied, "pod") // an earlier flow would have delayed the stop
	if routes := c.run("ip route show table local"); strings.Contains(routes, proxied) {
		t.Errorf("the local routes outlive weir:\n%s", routes)
	}
}

//go:build system

package kubetest

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// The checks share a site, because an API server takes long to start.
func TestServiceContract(t *testing.T) {
	s := newSite(t)
	s.api.createService("shop/adopted", "", "")
	s.api.do(http.MethodPatch, servicePath("shop/adopted")+"/status", "status: { loadBalancer: { ingress: [ { ip: 10.99.0.77 } ] } }")
	s.api.createEndpoints("shop/adopted", "IPv4", s.pod.endpoint())
	passwords := "passwordDirectory: " + filepath.Dir(writeFile(t, "shop.redis", "secret")) + ", "
	const more = "one: { addresses: [ 10.99.0.20 ], autoAssign: false }, outside: { addresses: [ 10.97.0.1 ], autoAssign: false }, "
	s.startWeir(passwords+strings.Replace(defaultPools, "lan:", more+"lan:", 1), s.nodes...)
	s.client.awaitServer("tcp", "10.99.0.77", "pod")
	for _, check := range []func(*site){
		checkDualStack, checkLocalPolicy, checkSourceRanges, checkProxyMode, checkDatabaseRole, checkProblems, checkReports,
		checkIPVS, checkHostPorts, checkClosedPorts,
		checkUnassigned, checkOutsideSubnet, checkNoEndpoints, checkChangeOfMode, checkImpairedNodes, checkMembership,
	} {
		check(s)
	}
	if strings.Contains(s.nodes[0].weir.Log(), "reload failed") {
		t.Error("one Service has made a whole reload fail")
	}
}

func checkDualStack(s *site) {
	for mode, annotations := range map[string]string{"VIP": "", "Proxy": proxyMode} {
		key := "shop/dual-" + strings.ToLower(mode)
		s.api.createEndpoints(key, "IPv6", fmt.Sprintf("{ addresses: [ %q ] }", s.pod.addr6))
		ip := s.expose(key, annotations, "ipFamilyPolicy: RequireDualStack", s.pod.endpoint())
		ingress := s.api.service(key).Status.LoadBalancer.Ingress
		if len(ingress) != 2 || ingress[1].IPMode != mode {
			s.t.Fatalf("%s has the status %v", key, ingress)
		}
		s.client.awaitServer("udp", ip, "pod")
		for _, entry := range ingress {
			s.client.awaitServer("tcp", entry.IP, "pod")
			owner := &client{awaitOwners(s.nodes, entry.IP)[0]}
			owner.awaitServer("tcp", entry.IP, "pod")
		}
	}
}

func checkLocalPolicy(s *site) {
	b, c := s.nodes[1], s.nodes[2]
	ip := s.expose("shop/local", "", "externalTrafficPolicy: Local", b.endpoint())
	s.client.awaitServer("tcp", ip, "b")
	end := s.client.keepBusy("a terminating pod", ip)
	s.api.setEndpoints("shop/local", b.terminatingEndpoint(), c.endpoint())
	s.awaitOwner(ip, c)
	s.client.awaitServer("tcp", ip, "c")
	end()
	s.api.setEndpoints("shop/local")
	c.awaitProblem("shop/local has no ready endpoint on this node")
}

func checkSourceRanges(s *site) {
	allowed := &client{s.addHost("allowed")}
	for key, annotations := range map[string]string{"shop/ranges": "", "shop/ranges-proxy": proxyMode} {
		ip := s.expose(key, annotations, fmt.Sprintf("loadBalancerSourceRanges: [ %s/32 ]", allowed.Addr), s.pod.endpoint())
		for _, network := range []string{"tcp", "udp"} {
			allowed.awaitServer(network, ip, "pod")
			if s.client.ask(network, hostPort(ip, 80), attemptTimeout) != "" {
				s.t.Errorf("%s admits a %s client outside its ranges", key, network)
			}
		}
	}
	ip := s.expose("shop/annotated", "service.beta.kubernetes.io/load-balancer-source-ranges: 192.0.2.0/24", "", s.pod.endpoint())
	s.awaitKubeProxies(ip)
	awaitOwners(s.nodes, ip)
	s.client.expectClosed(ip, 80)
}

func checkProxyMode(s *site) {
	pods := map[string]*host{"one": s.addHost("one"), "two": s.addHost("two")}
	ip := s.expose("shop/sticky", proxyMode+", weirlb.github.io/hold-for: 1m", "sessionAffinity: ClientIP",
		pods["one"].endpoint(), pods["two"].endpoint())
	awaitOwners(s.nodes, ip)
	first := s.client.ask("tcp", hostPort(ip, 80), soon)
	for _, network := range []string{"tcp", "udp", "tcp", "udp"} {
		if got := s.client.ask(network, hostPort(ip, 80), soon); got != first || pods[got] == nil {
			s.t.Fatalf("with session affinity, %s reaches %q after %q", network, got, first)
		}
	}

	pods["one"].server.Behave(func(conn net.Conn) {
		header, _ := bufio.NewReader(conn).ReadString('\n')
		if strings.HasPrefix(header, "PROXY TCP4 "+s.client.Addr.String()+" ") && strings.HasSuffix(header, " 80\r\n") {
			weirtest.Who("client's address")(conn)
		}
	})
	pods["two"].server.Refuse()
	ip = s.expose("shop/checked", proxyMode+", weirlb.github.io/proxy-protocol.tcp: '1', weirlb.github.io/health-check.tcp: tcp", "",
		pods["one"].endpoint(), pods["two"].endpoint())
	s.client.awaitServer("tcp", ip, "client's address")
	s.nodes[0].awaitProblem("server-down")
}

func checkProblems(s *site) {
	ip := s.expose("shop/only", "metallb.io/address-pool: one", "")
	s.api.createService("shop/exhausted", "metallb.universe.tf/address-pool: one", "")
	s.api.createService("blog/rival", "kube-vip.io/loadbalancerIPs: "+ip, "")
	s.api.createService("blog/invalid", proxyMode+", weirlb.github.io/strategy: fastest", "")
	s.api.createService("blog/foreign-password", redisPrimary, "")
	for key, text := range map[string]string{
		"shop/exhausted": "has a free IPv4 address", "blog/rival": "in use in another namespace", "blog/invalid": "fastest",
		"shop/annotated": "all clients are refused", "blog/foreign-password": "blog.redis",
	} {
		s.api.awaitEvent(key, text)
		s.nodes[0].awaitProblem(text)
	}
	s.api.do(http.MethodPatch, servicePath("shop/only"), "spec: { type: ClusterIP }")
	await(s.t, "the status is cleared", func() bool {
		former := s.api.service("shop/only")
		return former.address() == "" && len(former.Status.Conditions) == 0
	})
}

// checkIPVS adds an address as kube-proxy does in IPVS mode, which not every kernel has.
func checkIPVS(s *site) {
	n := s.nodes[0]
	n.run("ip link add kube-ipvs0 type bridge")
	n.run("ip address add 10.99.0.99/32 dev kube-ipvs0")
	n.run("sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2")
	ip := s.expose("shop/ipvs", "", "loadBalancerIP: 10.99.0.99", s.pod.endpoint())
	s.move(ip, n)
	s.client.awaitServer("tcp", ip, "pod")
}

func checkClosedPorts(s *site) {
	const key, ssh = "shop/dual-proxy", 22
	n := s.nodes[0] // in iptables mode, node ports are open on all local addresses
	weirtest.ServeAt(n.T(s.t), fmt.Sprint(":", ssh), weirtest.Who("the node's server"))
	service := s.api.service(key)
	for i, own := range []string{n.Addr.String(), n.addr6} {
		ip := service.Status.LoadBalancer.Ingress[i].IP
		s.move(ip, n)
		s.client.awaitServer("tcp", ip, "pod")
		for _, port := range []int{ssh, service.Spec.Ports[0].NodePort} {
			if s.client.ask("tcp", hostPort(own, port), soon) == "" {
				s.t.Errorf("port %d of the node's address %s is closed", port, own)
			}
			s.client.expectClosed(ip, port)
		}
	}

	n.run("nft delete table inet weir_services_weir")
	await(s.t, "the filter is restored", func() bool { return strings.Contains(n.run("nft list tables"), "weir_services") })
	s.client.expectClosed(service.address(), ssh)

	s.api.do(http.MethodPatch, servicePath("shop/dual-proxy"), "spec: { ports: [ { name: tcp, port: 22 } ] }")
	ip := s.api.awaitAddress("shop/dual-proxy")
	await(s.t, "the Service has the port too", func() bool {
		name := s.client.ask("tcp", hostPort(ip, ssh), attemptTimeout)
		if name != "" && name != "pod" {
			s.t.Fatalf("a Service's port reaches %s", name)
		}
		return name == "pod"
	})
	s.awaitOwner(ip, n)
}

const redisPrimary = proxyMode + `, weirlb.github.io/health-check.tcp: redis, weirlb.github.io/health-check-role.tcp: primary,
  weirlb.github.io/health-check-password.tcp: redis`

func checkDatabaseRole(s *site) {
	primary, replica := s.addHost("primary"), s.addHost("replica")
	for _, h := range []*host{primary, replica} {
		h.server.Stop()
		args := []string{"--bind", h.Addr.String(), "--port", fmt.Sprint(podPort), "--requirepass", "secret"}
		if h == replica {
			args = append(args, "--masterauth", "secret", "--replicaof", primary.Addr.String(), fmt.Sprint(podPort))
		}
		s.t.Cleanup(h.Start("redis-server", args, nil, started).Kill)
	}
	ip := s.expose("shop/redis", redisPrimary, "", replica.endpoint(), primary.endpoint())
	served := 0
	await(s.t, "four clients have reached the primary", func() bool {
		role, _ := s.client.Command("redis-cli", "-h", ip, "-p", "80", "-a", "secret", "role").Output() // refused at first
		if strings.HasPrefix(string(role), "slave") {
			s.t.Fatal("a client reaches the replica")
		}
		served += strings.Count(string(role), "master")
		return served >= 4
	})
}

//go:build system

package kubetest

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"syscall"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// checkUnassigned uses the Service of checkDualStack.
func checkUnassigned(s *site) {
	for _, entry := range s.api.service("shop/dual-vip").Status.LoadBalancer.Ingress {
		owner := awaitOwners(s.nodes, entry.IP)[0]
		if addrs := owner.run("ip address"); strings.Contains(addrs, " "+entry.IP+"/") {
			s.t.Errorf("%s has the address %s:\n%s", owner.name, entry.IP, addrs)
		}
		s.client.run(fmt.Sprintf("ip neighbor replace %s dev eth0 lladdr %s nud probe", entry.IP, owner.mac))
		await(s.t, "a unicast request for "+entry.IP+" is answered", func() bool {
			return strings.Contains(s.client.run("ip neighbor show "+entry.IP), "REACHABLE")
		})
	}
}

// checkHostPorts gives the Services' port to a server of the Node, and to a rule like the one for a pod's hostPort.
func checkHostPorts(s *site) {
	n := s.nodes[1]
	weirtest.ServeAt(n.T(s.t), ":80", weirtest.Who("the node's server"))
	n.run("iptables -t nat -I PREROUTING -p tcp --dport 80 -m addrtype --dst-type LOCAL -j DNAT --to " + hostPort(n.Addr.String(), podPort))
	s.client.awaitServer("tcp", n.Addr.String(), n.name)
	for _, key := range []string{"shop/dual-vip", "shop/dual-proxy"} {
		ip := s.api.awaitAddress(key)
		s.move(ip, n)
		s.client.awaitServer("tcp", ip, "pod")
	}
}

func checkOutsideSubnet(s *site) {
	s.client.run("ip route add 10.97.0.0/24 dev eth0")
	s.client.awaitServer("tcp", s.expose("shop/outside", "weirlb.github.io/pool: outside", "", s.pod.endpoint()), "pod")
}

func checkNoEndpoints(s *site) {
	ip := s.expose("shop/empty", "", "")
	for _, network := range []string{"tcp", "udp"} {
		await(s.t, "a client is refused over "+network, func() bool {
			_, _, err := s.client.connect(network, hostPort(ip, 80), attemptTimeout)
			return errors.Is(err, syscall.ECONNREFUSED)
		})
	}
	s.api.setEndpoints("shop/empty", s.pod.endpoint())
	s.client.awaitServer("tcp", ip, "pod")
}

func checkChangeOfMode(s *site) {
	const key = "shop/empty"
	ip := s.api.awaitAddress(key)
	for _, mode := range []string{"proxy", "announce"} {
		s.api.do(http.MethodPatch, servicePath(key), "metadata: { annotations: { weirlb.github.io/mode: "+mode+" } }")
		await(s.t, "the owner is in the mode "+mode, func() bool {
			return strings.Contains(awaitOwners(s.nodes, ip)[0].run("ip address"), " "+ip+"/") == (mode == "proxy")
		})
		s.client.awaitServer("tcp", ip, "pod")
	}
}

// checkImpairedNodes gives each node a fault, and the address must go to the node with the mildest. It ends the site.
func checkImpairedNodes(s *site) {
	a, b, c := s.nodes[0], s.nodes[1], s.nodes[2]
	ip := s.api.awaitAddress("shop/adopted")
	s.move(ip, a)
	end := s.client.keepBusy("faults of the nodes", ip)
	c.run("iptables -I OUTPUT -p tcp --dport 6443 -j REJECT --reject-with tcp-reset")
	b.kubeProxy.Kill()
	s.setNetworkUnavailable(a, "True")
	a.awaitProblem("NetworkUnavailable")
	b.awaitProblem("kube-proxy fails its health check")
	c.awaitProblem("it cannot read the API server")
	s.awaitOwner(ip, c)
	s.setNetworkUnavailable(a, "False")
	s.awaitOwner(ip, a)
	end()
}

func (s *site) setNetworkUnavailable(n *host, status string) {
	s.api.do(http.MethodPatch, "/api/v1/nodes/"+n.name+"/status",
		"status: { conditions: [ { type: NetworkUnavailable, status: '"+status+"' } ] }")
}

// checkCrash kills the weir of an address's owner. The Node's connections must work before its weir returns.
func checkCrash(s *site, ip string) {
	owner := awaitOwners(s.nodes, ip)[0]
	end := s.client.keepBusy("a crash", ip)
	owner.weir.Kill()
	awaitOwners(s.others(owner), ip)
	end()
	s.startWeir(defaultPools, owner)
}

// checkRollingReplacement replaces the weir of each node while 40 connections are busy, and 40 are idle.
func checkRollingReplacement(s *site) {
	var addrs []string
	for i := range 4 {
		addrs = append(addrs, s.expose(fmt.Sprint("shop/rolling", i), "", "", s.pod.endpoint()))
	}
	for i, ip := range addrs {
		s.awaitKubeProxies(ip)
		s.move(ip, s.nodes[i%len(s.nodes)])
	}
	idle := s.client.open(addrs...)
	end := s.client.keepBusy("a rolling replacement", addrs...)
	for i, n := range s.nodes {
		n.stopWeir()
		if tables := n.run("nft list tables"); strings.Contains(tables, "weir") {
			s.t.Errorf("tables outlive weir:\n%s", tables)
		}
		owner := awaitOwners(s.others(n), addrs...)[0]
		if i == 0 { // this image takes long to pull
			for _, want := range []bool{true, false} {
				await(s.t, fmt.Sprint("withholding resets for the stopped node is ", want), func() bool {
					out, _ := owner.Command("nft", "list sets inet").Output() // fails while a table is being deleted
					return strings.Contains(string(out), addrs[0]+" expires") == want
				})
			}
		}
		s.startWeir(defaultPools, n)
		s.move(addrs[3], n)
	}
	end()
	for _, conn := range idle {
		if err := echo(conn); err != nil {
			s.t.Fatalf("a rolling replacement has broken an idle connection: %v", err)
		}
		conn.Close()
	}
}

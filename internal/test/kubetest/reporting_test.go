//go:build system

package kubetest

import (
	"fmt"
	"net/http"
	"strings"
)

// awaitCondition waits until a condition and an Event have a text.
func (a *apiServer) awaitCondition(key, text string) {
	a.t.Helper()
	await(a.t, key+" has a condition with "+text, func() bool {
		return strings.Contains(fmt.Sprint(a.service(key).Status.Conditions), text)
	})
	a.awaitEvent(key, text)
}

// checkReports uses the Services of earlier checks.
func checkReports(s *site) {
	s.pod.run("ip address add 10.99.0.240/24 dev eth0")
	s.expose("shop/taken", "", "loadBalancerIP: 10.99.0.240")
	const ip = "10.99.0.77"
	s.api.awaitCondition("shop/adopted", ip+" is announced by Node "+awaitOwners(s.nodes, ip)[0].name)
	s.api.awaitCondition("shop/local", "no ready endpoint")
	s.api.awaitEvent("blog/invalid", "port 80/TCP is closed: the annotation weirlb.github.io/strategy")
	s.api.awaitCondition("shop/taken", "another host answers for the address")
	s.api.do(http.MethodDelete, servicePath("shop/taken"), "")
	const want = `weir_address_pool_used_addresses{pool="lan",family="IPv6"} 2`
	if _, metrics := s.nodes[0].weir.Get("/metrics"); !strings.Contains(metrics, want) {
		s.t.Errorf("the metrics lack %s", want)
	}
}

// checkMembership adds a Node that finds its peers without DNS, and deletes it after a crash.
func checkMembership(s *site) {
	a, added := s.nodes[0], s.addHost("added")
	s.api.do(http.MethodPost, "/api/v1/nodes", "metadata: { name: added }")
	s.api.createEndpoints("shop/members", "IPv4", a.endpoint())
	s.api.do(http.MethodPatch, slicePath("shop/members", "IPv4"), "ports: [ { name: weir, port: 7946 } ]")
	seeds := fmt.Sprintf("%s, %s", a.Addr, s.nodes[1].Addr)
	added.startWeir(strings.Replace(s.config(added, defaultPools), seeds, "srv+_weir._tcp.members.shop.svc", 1))
	isKnown := func() bool {
		_, members := a.weir.Get("/api/v1/members")
		return strings.Contains(members, `"added"`)
	}
	await(s.t, "the new Node has joined", isKnown)
	added.weir.Kill()
	s.api.do(http.MethodDelete, "/api/v1/nodes/added", "")
	await(s.t, "the deleted Node is forgotten", func() bool { return !isKnown() })
}

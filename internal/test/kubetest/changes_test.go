//go:build system

package kubetest

import (
	"net/http"
	"strings"
	"syscall"
	"testing"
)

const proxyMode = "weirlb.github.io/mode: proxy"

func (h *host) stopWeir() {
	h.t.Helper()
	h.weir.Signal(syscall.SIGTERM)
	h.awaitExit()
}

func (h *host) awaitExit() {
	h.t.Helper()
	if code := h.weir.ExitCode(2 * soon); code != 0 {
		h.t.Fatalf("weir on %s has exited with %d", h.name, code)
	}
}

func (h *host) upgradeWeir() {
	h.t.Helper()
	before := h.weir.Serving()
	h.weir.Signal(syscall.SIGUSR2)
	h.weir.AwaitServing(before)
	h.awaitExit()
}

func TestPlannedChangesKeepServiceConnections(t *testing.T) {
	s := newSite(t)
	a, b, c := s.nodes[0], s.nodes[1], s.nodes[2]
	s.startWeir(defaultPools, a)
	announced := s.expose("shop/announced", "", "", s.pod.endpoint())
	proxied := s.expose("shop/proxied", proxyMode, "", s.pod.endpoint())
	s.awaitKubeProxies(announced)
	s.client.awaitServer("tcp", announced, "pod")
	s.client.awaitServer("tcp", proxied, "pod")
	during := func(what string, change func()) {
		t.Helper()
		end := s.client.keepBusy(what, announced, proxied)
		change()
		end()
	}
	moveTo := func(n *host) {
		t.Helper()
		s.move(announced, n)
		s.move(proxied, n)
	}

	during("a joining node", func() { s.startWeir(defaultPools, b, c) })
	checkRollingReplacement(s)
	checkCrash(s, announced)
	moveTo(a)
	during("an upgrade", a.upgradeWeir)
	during("a new pool", func() {
		settings := strings.Replace(defaultPools, "lan:", "more: { addresses: [ 10.99.0.20 ] }, lan:", 1)
		for _, n := range s.nodes {
			n.weir.Write(s.config(n, settings))
		}
		s.client.awaitServer("tcp", s.expose("shop/more", "weirlb.github.io/pool: more", "", s.pod.endpoint()), "pod")
	})
	during("a move and its reversal", func() {
		moveTo(b)
		during("a move back", func() { moveTo(a) })
	})
	during("the exclusion of a Node", func() {
		s.api.do(http.MethodPatch, "/api/v1/nodes/a", "metadata: { labels: { node.kubernetes.io/exclude-from-external-load-balancers: '' } }")
		awaitOwners(s.others(a), announced, proxied)
		awaitOwners(s.nodes, announced, proxied)
	})
	s.client.awaitServer("udp", announced, "pod")

	owner := awaitOwners(s.nodes, announced)[0]
	end := s.client.keepBusy("the stop of a cordoned Node", announced)
	s.api.do(http.MethodPatch, "/api/v1/nodes/"+owner.name, "spec: { unschedulable: true }")
	awaitOwners(s.others(owner), announced)
	owner.weir.Signal(syscall.SIGTERM)
	await(t, "the stop waits", func() bool { return strings.Contains(owner.weir.Log(), `kube-proxy carries" connections=`) })
	s.client.awaitServer("tcp", announced, "pod")
	end()
	owner.awaitExit()
	if tables := owner.run("nft list tables"); strings.Contains(tables, "weir_services") {
		t.Errorf("the port filter outlives weir:\n%s", tables)
	}
}

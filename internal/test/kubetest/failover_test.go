//go:build system

package kubetest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// fail cuts a node off and kills its weir, as a power failure would. It returns a time before the failure.
func (s *site) fail(n *host) time.Time {
	began := time.Now()
	s.network.SetPort(n.Port, false)
	n.weir.Kill()
	return began
}

func checkFailoverTime(t *testing.T, what string, began time.Time) {
	t.Helper()
	took := time.Since(began).Round(time.Millisecond)
	t.Logf("failover of %s: %v", what, took)
	if weirtest.Soak() && took > 1500*time.Millisecond {
		t.Error("the failover took more than 1.5 s")
	}
}

// awaitDatagrams returns as soon as each address has responded to a datagram.
func (c *client) awaitDatagrams(addrs []string) {
	c.t.Helper()
	var conn *net.UDPConn
	var err error
	c.Do(func() { conn, err = net.ListenUDP("udp4", nil) })
	if err != nil {
		c.t.Fatal(err)
	}
	defer conn.Close()
	silent := slices.Clone(addrs)
	weirtest.Eventually(c.t, soon, func() bool {
		for _, ip := range silent {
			_, _ = conn.WriteToUDPAddrPort([]byte("?"), netip.MustParseAddrPort(hostPort(ip, 80))) // it is repeated
		}
		_ = conn.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
		for len(silent) > 0 {
			_, from, err := conn.ReadFromUDPAddrPort(make([]byte, 16))
			if err != nil {
				return false
			}
			silent = slices.DeleteFunc(silent, func(ip string) bool { return ip == from.Addr().String() })
		}
		return true
	}, "all addresses respond")
}

func TestServicesFailOverWithoutAPIServer(t *testing.T) {
	s := newSite(t)
	s.startWeir(defaultPools, s.nodes...)
	addrs := make([]string, 200)
	for i := range addrs {
		s.api.createEndpoints(fmt.Sprintf("shop/s%03d", i), "IPv4", s.pod.endpoint())
		s.api.createService(fmt.Sprintf("shop/s%03d", i), "", "")
	}
	for i := range addrs {
		addrs[i] = s.api.awaitAddress(fmt.Sprintf("shop/s%03d", i))
	}
	if n := len(slices.Compact(slices.Sorted(slices.Values(addrs)))); n != len(addrs) {
		t.Fatalf("%d Services have %d addresses", len(addrs), n)
	}
	// A watcher that has received the last status has also received all earlier statuses.
	last := s.expose("shop/last", "", "", s.pod.endpoint())
	s.awaitKubeProxies(last)
	for _, n := range s.nodes {
		s.move(last, n)
	}
	reachAll := func() {
		t.Helper()
		for _, ip := range addrs {
			s.client.awaitServer("tcp", ip, "pod")
		}
	}
	reachAll()
	owners := awaitOwners(s.nodes, addrs...)
	victim := owners[0]
	var lost []string
	for i, ip := range addrs {
		if owners[i] == victim {
			lost = append(lost, ip)
		}
	}

	s.api.Kill()
	began := s.fail(victim)
	s.client.awaitDatagrams(lost)
	checkFailoverTime(t, fmt.Sprint(len(lost), " of 200 Services"), began)
	reachAll()

	// A node that restarts during the outage has its saved addresses, and takes all of them over.
	rest := s.others(victim)
	end := s.client.keepBusy("a stop with many addresses", addrs[:10]...)
	rest[0].weir.Signal(syscall.SIGTERM)
	awaitOwners(rest[1:], addrs...)
	awaitOwners(rest, addrs...)
	end()
	rest[0].awaitExit()
	rest[0].restartWeir()
	s.move(last, rest[0])
	awaitOwners(rest[1:], addrs...)
	began = s.fail(rest[1])
	s.client.awaitDatagrams(addrs)
	checkFailoverTime(t, "all 200 Services", began)
	reachAll()
}

func TestGatewayOnVirtualIP(t *testing.T) {
	const ip = "10.99.0.100"
	s, control := newHosts(t)
	api := weirtest.StartKubernetes(t)
	api.Apply(`
{ apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: { name: weir }, spec: { controllerName: github.com/weirlb/weir } }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: edge, namespace: shop }
spec: { gatewayClassName: weir, listeners: [ { name: http, port: 80, protocol: HTTP } ] }
`)
	var ln net.Listener
	var err error
	control.Do(func() { ln, err = net.Listen("tcp", ":80") })
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: api}
	go func() { _ = server.Serve(ln) }()
	defer server.Close()
	for _, n := range s.nodes {
		n.startWeir(s.clusterConfig(n, "addresses: [ { address: "+ip+" } ]") +
			fmt.Sprintf("providers: { kubernetesGateway: { endpoint: 'http://%s', addresses: [ %s/32 ] } }", control.Addr, ip))
		if !strings.Contains(n.run("ss -ltn"), ip+":80") {
			t.Fatalf("%s does not listen on the Gateway's address", n.name)
		}
	}
	await(t, "the status has the address", func() bool {
		gateway := api.Object("/apis/gateway.networking.k8s.io/v1/namespaces/shop/gateways/edge")
		return strings.Contains(fmt.Sprint(gateway["status"]), "value:"+ip)
	})
	accepts := func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		conn, err := s.client.Dial(ctx, "tcp", ip+":80")
		if err == nil {
			conn.Close()
		}
		return err == nil
	}
	weirtest.Eventually(t, soon, accepts, "the Gateway accepts connections")
	server.Close()
	began := s.fail(awaitOwners(s.nodes, ip)[0])
	weirtest.Eventually(t, soon, accepts, "the Gateway accepts connections again")
	checkFailoverTime(t, "a Gateway", began)
}

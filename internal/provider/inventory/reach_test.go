package inventory

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/weirlb/weir/internal/provider"
)

var compareAddrs = cmpopts.EquateComparable(netip.Addr{}, netip.AddrPort{})

func TestShare(t *testing.T) {
	node := netip.MustParseAddr("10.0.0.1")
	bridge := provider.Network{Name: "bridge", Addr: netip.MustParseAddr("172.17.0.2")}
	mesh := provider.Network{Name: "mesh", Addr: netip.MustParseAddr("10.9.0.7")}
	host := provider.Network{Name: "host", Addr: netip.MustParseAddr("127.0.0.1")}
	at := func(number uint16, published string) provider.Port {
		p := provider.Port{Number: number}
		if published != "" {
			p.Host = netip.MustParseAddrPort(published)
		}
		return p
	}
	public := func(number uint16, published string) provider.Port {
		p := at(number, published)
		p.Public = true
		return p
	}
	for _, tt := range []struct {
		name        string
		networks    []string // of all nodes
		object      provider.Object
		here, there provider.Object
		shared      bool
	}{
		{"published at all addresses", nil,
			provider.Object{Networks: []provider.Network{bridge}, Ports: []provider.Port{at(80, "0.0.0.0:8080"), at(80, "[::]:8080"), at(9000, "")}},
			provider.Object{Networks: []provider.Network{bridge}, Ports: []provider.Port{public(80, "10.0.0.1:8080"), at(9000, "")}},
			provider.Object{Ports: []provider.Port{public(80, "10.0.0.1:8080"), at(9000, "")}}, true},
		{"published at the node's address, and another one", nil,
			provider.Object{Ports: []provider.Port{at(80, "127.0.0.1:80"), at(80, "10.0.0.1:81")}},
			provider.Object{Ports: []provider.Port{public(80, "10.0.0.1:81")}}, provider.Object{Ports: []provider.Port{public(80, "10.0.0.1:81")}}, true},
		{"published on loopback, on a bridge, and by IPv6 only", nil,
			provider.Object{Networks: []provider.Network{bridge}, Ports: []provider.Port{at(80, "127.0.0.1:80"), at(81, "172.17.0.1:81"), at(82, "[::]:82")}},
			provider.Object{Networks: []provider.Network{bridge}, Ports: []provider.Port{at(80, "127.0.0.1:80"), at(81, "172.17.0.1:81"), at(82, "[::]:82")}},
			provider.Object{Ports: []provider.Port{at(80, ""), at(81, ""), at(82, "")}}, false},
		{"on a network of all nodes", []string{"mesh"},
			provider.Object{Networks: []provider.Network{bridge, mesh}, Ports: []provider.Port{at(80, "0.0.0.0:8080")}},
			provider.Object{Networks: []provider.Network{mesh}, Ports: []provider.Port{at(80, "")}},
			provider.Object{Networks: []provider.Network{mesh}, Ports: []provider.Port{at(80, "")}}, true},
		{"with the machine's network", nil,
			provider.Object{Networks: []provider.Network{host}}, provider.Object{Networks: []provider.Network{host}}, provider.Object{}, false},
		{"with the machine's network, which all reach", []string{"host"},
			provider.Object{Networks: []provider.Network{host}}, provider.Object{Networks: []provider.Network{{Name: "host", Addr: node}}},
			provider.Object{Networks: []provider.Network{{Name: "host", Addr: node}}}, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tt.object.Name, tt.there.Name, tt.here.Name = "container a", "container a", "container a at lb-1"
			here, there, shared := Reach{Node: "lb-1", Addr: node, Networks: tt.networks}.Share(tt.object)
			if diff := cmp.Diff(tt.here, here, compareAddrs, cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("here (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(tt.there, there, compareAddrs, cmpopts.EquateEmpty()); diff != "" || shared != tt.shared {
				t.Errorf("there, shared is %t (-want +got):\n%s", shared, diff)
			}
		})
	}
}

// TestSeveralPublishedPorts joins a container with a page and an SSH server, whose labels name the ports in the container, as its own node and
// another one see it.
func TestSeveralPublishedPorts(t *testing.T) {
	o := provider.Object{
		Name: "container git", Base: "git", Ready: true,
		Labels: map[string]string{
			"traefik.http.routers.git.rule": "Host(`git.example`)", "traefik.http.services.git.loadbalancer.server.port": "3000",
			"traefik.tcp.routers.ssh.rule": "HostSNI(`*`)", "traefik.tcp.services.ssh.loadbalancer.server.port": "22",
		},
		Networks: []provider.Network{{Name: "bridge", Addr: netip.MustParseAddr("172.17.0.2")}},
		Ports: []provider.Port{
			{Number: 22, Host: netip.MustParseAddrPort("0.0.0.0:20022")}, {Number: 3000, Host: netip.MustParseAddrPort("0.0.0.0:20080")}, {Number: 9000},
		},
	}
	here, there, _ := Reach{Node: "lb-1", Addr: netip.MustParseAddr("10.0.0.1")}.Share(o)
	there.Remote = true
	options := provider.Options{Provider: "docker", DefaultRule: func(provider.Object) (string, error) { return "", nil }}
	for _, o := range []provider.Object{here, there} {
		servers := make(map[string]string)
		items, refused := provider.Join([]provider.Object{o}, options)
		for _, i := range items {
			if service, ok := i.Value.(map[string]any)["loadBalancer"].(map[string]any); ok {
				servers[i.Path] = fmt.Sprint(service["servers"])
			}
		}
		want := map[string]string{"http.services.git@docker": "[map[url:http://10.0.0.1:20080]]", "tcp.services.ssh@docker": "[map[address:10.0.0.1:20022]]"}
		if diff := cmp.Diff(want, servers); diff != "" || len(refused) > 0 {
			t.Errorf("%s: refused %v (-want +got):\n%s", o.Name, refused, diff)
		}
	}

	// Only its own node reaches a port that is not published, and says so.
	there.Labels = map[string]string{"traefik.http.services.git.loadbalancer.server.port": "9000"}
	if _, refused := provider.Join([]provider.Object{there}, options); len(refused) == 0 || !strings.Contains(refused[0].Reason, "port 9000") {
		t.Errorf("refused %v", refused)
	}
}

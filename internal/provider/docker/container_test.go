package docker

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

// TestNetworksOfContainers has containers as a daemon lists them.
func TestNetworksOfContainers(t *testing.T) {
	const bridge = `"HostConfig": {"NetworkMode": "default"}, "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2", "Gateway": "172.17.0.1"}}}`
	for _, test := range []struct {
		name, list string // the last container counts
		want       string
	}{
		{"on a bridge", `[{` + bridge + `, "Ports": [{"PrivatePort": 80, "Type": "tcp"}]}]`, "bridge 172.17.0.2; 80"},
		{"with the network of another one", `[{"Id": "vpn", ` + bridge + `, "Ports": [{"IP": "0.0.0.0", "PrivatePort": 80, "PublicPort": 8000, "Type": "tcp"}]},
			{"Id": "app", "HostConfig": {"NetworkMode": "container:vpn"}, "Ports": []}]`, "bridge 172.17.0.2; 80 at 0.0.0.0:8000 shared"},
		{"with the network of one that is gone", `[{"HostConfig": {"NetworkMode": "container:vpn"}}]`, ""},
		{"with its own network", `[{"Id": "a", "HostConfig": {"NetworkMode": "container:a"}}]`, ""},
		{"published by Podman", `[{"Ports": [{"IP": "", "PrivatePort": 80, "PublicPort": 8000, "Type": "tcp"}]}]`, "80 at 0.0.0.0:8000"},
		{"IPv6 only", `[{"NetworkSettings": {"Networks": {"six": {"IPAddress": "", "GlobalIPv6Address": "fd00::2"}}}}]`, "six fd00::2"},
		{"with the network of the machine", `[{"HostConfig": {"NetworkMode": "host"}, "NetworkSettings": {"Networks": {"host": {"IPAddress": ""}}}}]`, "host 127.0.0.1"},
	} {
		var list []container
		if err := json.Unmarshal([]byte(test.list), &list); err != nil {
			t.Fatal(err)
		}
		byID := make(map[string]*container)
		for i := range list {
			list[i].Names = []string{"/name"}
			byID[list[i].ID] = &list[i]
		}
		o := list[len(list)-1].object(byID, locationOf(nil, netip.Addr{}))
		var parts []string
		for _, n := range o.Networks {
			parts = append(parts, fmt.Sprint(n.Name, " ", n.Addr))
		}
		for _, p := range o.Ports {
			text := fmt.Sprint(p.Number)
			if p.Host.IsValid() {
				text += " at " + p.Host.String()
			}
			if p.Shared {
				text += " shared"
			}
			parts = append(parts, text)
		}
		if got := strings.Join(parts, "; "); got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

// From inside a container, 127.0.0.1 is that container, not the machine.
func TestPlaceOf(t *testing.T) {
	var self container
	if err := json.Unmarshal([]byte(`{"NetworkSettings": {"Networks": {"a": {"Gateway": ""}, "b": {"Gateway": "172.18.0.1"}}}}`), &self); err != nil {
		t.Fatal(err)
	}
	if p := locationOf(&self, netip.Addr{}); p.host != netip.MustParseAddr("172.18.0.1") || !p.networks["a"] || !p.networks["b"] {
		t.Errorf("got %+v", p)
	}
	self.HostConfig.NetworkMode = "host"
	if p := locationOf(&self, netip.Addr{}); !p.host.IsLoopback() {
		t.Errorf("in the network of the machine: %+v", p)
	}
}

package docker

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/provider"
)

const (
	swarmNetworks = `[{"Id":"n1","Name":"stack_default"},{"Id":"n2","Name":"proxy"},{"Id":"n3","Name":"ingress","Ingress":true}]`
	swarmNodes    = `[{"ID":"m1","Status":{"Addr":"0.0.0.0"},"ManagerStatus":{"Addr":"192.0.2.1:2377"}},{"ID":"m2","Status":{"Addr":"192.0.2.2"}}]`
)

// swarmTask returns a task of the service web in its states, with the last byte of its addresses.
func swarmTask(id int, desired, state string) string {
	return fmt.Sprintf(`{"ID":"t%d","ServiceID":"web","NodeID":"m%d","DesiredState":%q,"Status":{"State":%q},"NetworksAttachments":[
		{"Network":{"ID":"n3","Spec":{"Name":"ingress","Ingress":true}},"Addresses":["10.0.0.%[1]d/24"]},
		{"Network":{"ID":"n1","Spec":{"Name":"stack_default"}},"Addresses":["10.0.1.%[1]d/24"]},
		{"Network":{"ID":"n2","Spec":{"Name":"proxy"}},"Addresses":["10.0.2.%[1]d/24"]}]}`, id, (id+1)%2+1, desired, state)
}

// onHost puts a task into the network of its node, where it has no address of its own.
func onHost(task string) string {
	before, _, _ := strings.Cut(task, `"NetworksAttachments"`)
	return before + `"NetworksAttachments":[{"Network":{"ID":"other","Spec":{"Name":"host"}},"Addresses":null}]}`
}

func swarmService(labels map[string]string, virtual string) string {
	text, _ := json.Marshal(labels)
	return fmt.Sprintf(`[{"ID":"web","CreatedAt":"2026-01-02T03:04:05.678Z","Spec":{"Name":"stack_web","Labels":%s},"Endpoint":{
		"Ports":[{"Protocol":"tcp","TargetPort":80,"PublishedPort":8080,"PublishMode":"ingress"}],"VirtualIPs":[%s]}}]`, text, virtual)
}

func TestSwarmObjects(t *testing.T) {
	const virtual = `{"NetworkID":"n3","Addr":"10.0.0.9/24"},{"NetworkID":"n2","Addr":"10.0.2.9/24"}`
	running := "[" + swarmTask(1, "running", "running") + "," + swarmTask(2, "running", "running") + "]"
	for _, tt := range []struct {
		name, services, tasks string
		own                   string // network of weir
		want                  string
	}{
		{"tasks", swarmService(nil, virtual), running, "", "proxy 10.0.2.1, proxy 10.0.2.2"},
		{"a network of weir", swarmService(nil, virtual), running, "stack_default", "stack_default 10.0.1.1, stack_default 10.0.1.2"},
		{"tasks that start, stop or wait", swarmService(nil, ""), "[" + swarmTask(1, "running", "starting") + "," + swarmTask(2, "shutdown", "running") + "]", "", "none"},
		{"no tasks", swarmService(nil, virtual), "[]", "", "none"},
		{"the node's network", swarmService(nil, ""), "[" + onHost(swarmTask(1, "running", "running")) + "," + onHost(swarmTask(2, "running", "running")) + "]", "", "host 192.0.2.1, host 192.0.2.2"},
		{"virtual address", swarmService(map[string]string{"traefik.swarm.lbswarm": "true"}, virtual), running, "", "proxy 10.0.2.9"},
		{"virtual address without tasks", swarmService(map[string]string{"traefik.swarm.lbswarm": "true"}, virtual), "[]", "", "none"},
		{"dnsrr has no virtual address", swarmService(map[string]string{"traefik.swarm.lbswarm": "true"}, ""), running, "", "proxy 10.0.2.1, proxy 10.0.2.2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := cluster{own: map[string]bool{tt.own: true}}
			for text, into := range map[string]any{tt.services: &c.services, tt.tasks: &c.tasks, swarmNodes: &c.nodes, swarmNetworks: &c.networks} {
				if err := json.Unmarshal([]byte(text), into); err != nil {
					t.Fatal(err)
				}
			}
			var got []string
			for _, o := range c.objects()["web"] {
				if !strings.HasPrefix(o.Name, "service stack_web") || o.Base != "stack-web" || o.Created.IsZero() {
					t.Errorf("%+v", o)
				}
				if o.Ready {
					got = append(got, fmt.Sprint(o.Networks[0].Name, " ", o.Networks[0].Addr))
				} else {
					got = append(got, "none")
				}
			}
			if got := strings.Join(got, ", "); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

func TestSwarmLabelsAndPorts(t *testing.T) {
	c := cluster{}
	labels := map[string]string{"traefik.swarm.network": "stack_default", "traefik.http.services.web.loadbalancer.server.port": "80"}
	for text, into := range map[string]any{swarmService(labels, ""): &c.services, "[" + swarmTask(1, "running", "running") + "]": &c.tasks, swarmNodes: &c.nodes, swarmNetworks: &c.networks} {
		if err := json.Unmarshal([]byte(text), into); err != nil {
			t.Fatal(err)
		}
	}
	for published, want := range map[bool]string{false: "http://10.0.1.1:80", true: "http://192.0.2.1:8080"} {
		items, refused := provider.Join(c.objects()["web"], provider.Options{
			Provider: "swarm", HostPorts: published, Network: "proxy", DefaultRule: func(provider.Object) (string, error) { return "Host(`a`)", nil },
		})
		if text := fmt.Sprint(items); len(refused) > 0 || !strings.Contains(text, want) {
			t.Errorf("got %s without %s, refused %v", text, want, refused)
		}
	}
}

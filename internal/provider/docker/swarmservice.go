package docker

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/provider"
)

// cluster is the state of a Swarm, as a manager reports it.
type cluster struct {
	services   []service
	tasks      []task // tasks whose desired state is running
	nodes      []node
	networks   []network
	containers []container     // on the manager's node
	own        map[string]bool // names of the networks that this process is connected to
}

type service struct {
	entry
	CreatedAt time.Time
	Spec      struct {
		Name   string
		Labels map[string]string
	}
	Endpoint struct {
		Ports      []publishedPort
		VirtualIPs []struct{ NetworkID, Addr string }
	}
	UpdateStatus struct{ State string }
}

type publishedPort struct {
	Protocol                  string
	TargetPort, PublishedPort uint16
	PublishMode               string // "ingress" for every node, "host" for the task's node
}

type task struct {
	entry
	ServiceID, NodeID string
	DesiredState      string
	Status            struct {
		State           string
		ContainerStatus struct{ ContainerID string }
		PortStatus      struct{ Ports []publishedPort }
	}
	NetworksAttachments []struct {
		Network struct {
			Spec struct {
				Name    string
				Ingress bool
			}
		}
		Addresses []string // in CIDR notation
	}
}

type node struct {
	entry
	Status        struct{ Addr string }
	ManagerStatus struct{ Addr string } // with a port
}

type network struct {
	entry
	Name    string
	Ingress bool
}

// networksOf returns the networks of a process that runs in a container on the manager's node, or as a task anywhere.
func (c cluster) networksOf(id *identity) map[string]bool {
	names := id.find(c.containers).networkSource(indexByID(c.containers)).networkNames()
	for _, t := range c.tasks {
		if id.is(t.Status.ContainerStatus.ContainerID) {
			for _, a := range t.NetworksAttachments {
				names[a.Network.Spec.Name] = true
			}
		}
	}
	return names
}

// faults returns an object for each entry that could not be decoded.
func (c cluster) faults() (all []provider.Object) {
	add := func(e entry, kind, name string) {
		if e.fault != "" {
			all = append(all, e.report(kind, name))
		}
	}
	for _, s := range c.services {
		add(s.entry, "service", s.Spec.Name)
	}
	for _, t := range c.tasks {
		add(t.entry, "task", "")
	}
	for _, n := range c.nodes {
		add(n.entry, "node", "")
	}
	for _, n := range c.networks {
		add(n.entry, "network", n.Name)
	}
	for _, k := range c.containers {
		add(k.entry, "container", k.name())
	}
	return all
}

// objects converts the running tasks. A service without any becomes an object that is not ready.
func (c cluster) objects() (all []provider.Object) {
	running := make(map[string][]*task) // by service
	for i := range c.tasks {
		if t := &c.tasks[i]; t.fault == "" && t.DesiredState == "running" && t.Status.State == "running" {
			running[t.ServiceID] = append(running[t.ServiceID], t)
		}
	}
	for i := range c.services {
		s := &c.services[i]
		if s.fault != "" {
			continue
		}
		tasks := running[s.ID]
		if virtual := c.virtual(s); len(virtual) > 0 {
			o := s.object()
			o.Ready, o.Waiting, o.Networks = len(tasks) > 0, "no task runs", virtual
			all = append(all, o)
			continue
		}
		for _, t := range tasks {
			all = append(all, c.object(s, t))
		}
		if len(tasks) == 0 {
			all = append(all, s.object())
		}
	}
	return all
}

func (s service) updating() bool {
	return slices.Contains([]string{"updating", "rollback_started"}, s.UpdateStatus.State)
}

// starting reports whether a task is about to run. A pending task is not, because it may wait for a node forever.
func (t task) starting() bool {
	return slices.Contains([]string{"assigned", "accepted", "preparing", "ready", "starting"}, t.Status.State)
}

// object returns a service without addresses.
func (s *service) object() provider.Object {
	name := s.Spec.Name
	return provider.Object{
		Name: "service " + name, Base: provider.Normalized(name), Labels: s.labels(), Created: s.CreatedAt,
	}
}

// labels returns the service's labels, with swarm.network copied to docker.network.
func (s *service) labels() map[string]string {
	labels := maps.Clone(s.Spec.Labels)
	for name, value := range s.Spec.Labels {
		if prefix, key, _ := strings.Cut(name, "."); strings.EqualFold(key, "swarm.network") {
			labels[prefix+".docker.network"] = value
		}
	}
	return labels
}

// virtual returns a service's virtual IPs if the label lbswarm is set. The endpoint mode dnsrr has none.
func (c cluster) virtual(s *service) (all []provider.Network) {
	asks := false
	for name, value := range s.Spec.Labels {
		_, key, _ := strings.Cut(name, ".")
		on, _ := strconv.ParseBool(value)
		asks = asks || on && (strings.EqualFold(key, "swarm.lbswarm") || strings.EqualFold(key, "docker.lbswarm"))
	}
	for _, v := range s.Endpoint.VirtualIPs {
		i := slices.IndexFunc(c.networks, func(n network) bool { return n.ID == v.NetworkID && !n.Ingress })
		if prefix, err := netip.ParsePrefix(v.Addr); err == nil && i >= 0 && asks {
			all = append(all, provider.Network{Name: c.networks[i].Name, Addr: prefix.Addr()})
		}
	}
	sortNetworks(all, c.own)
	return all
}

func (c cluster) object(s *service, t *task) provider.Object {
	o := s.object()
	o.Name += fmt.Sprintf(" (task %.12s)", t.ID)
	o.Ready = true
	host := c.host(t.NodeID)
	for _, a := range t.NetworksAttachments {
		name := a.Network.Spec.Name
		if name == "host" {
			o.Networks = append(o.Networks, provider.Network{Name: name, Addr: host})
		}
		if a.Network.Spec.Ingress { // only the nodes themselves can reach the ingress network
			continue
		}
		for _, text := range a.Addresses {
			if prefix, err := netip.ParsePrefix(text); err == nil {
				o.Networks = append(o.Networks, provider.Network{Name: name, Addr: prefix.Addr()})
				break
			}
		}
	}
	sortNetworks(o.Networks, c.own)
	for _, p := range slices.Concat(s.Endpoint.Ports, t.Status.PortStatus.Ports) {
		if p.PublishedPort != 0 {
			published := netip.AddrPortFrom(host, p.PublishedPort)
			o.Ports = append(o.Ports, provider.Port{Number: p.TargetPort, UDP: p.Protocol == "udp", Host: published})
		}
	}
	return o
}

// host returns the address of a node. Some managers report 0.0.0.0, and have the real address in their manager status.
func (c cluster) host(id string) netip.Addr {
	for _, n := range c.nodes {
		if n.ID != id {
			continue
		}
		if addr, err := netip.ParseAddr(n.Status.Addr); err == nil && !addr.IsUnspecified() {
			return addr
		}
		addr, _ := netip.ParseAddrPort(n.ManagerStatus.Addr)
		return addr.Addr()
	}
	return netip.Addr{}
}

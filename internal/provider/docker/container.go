package docker

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/provider"
)

// container holds the fields of a container list entry that weir uses.
type container struct {
	entry
	Names           []string
	Labels          map[string]string
	State           string // such as "running"
	Status          string // such as "Up 5 seconds (healthy)"; before API 1.52, lists have the health only here
	Health          health
	Created         int64
	HostConfig      struct{ NetworkMode string }
	Ports           []port
	NetworkSettings struct{ Networks map[string]attachment }

	// These fields are known only if the container has been inspected.
	hostname     string
	exactCreated time.Time
	checkPassed  bool // its last health check has passed
}

// health is the status of a container's health check. It is empty or "none" if there is no check.
type health string

// UnmarshalJSON accepts the status either as a string or as the field Status of an object.
func (h *health) UnmarshalJSON(data []byte) error {
	if data[0] == '"' {
		return json.Unmarshal(data, (*string)(h))
	}
	var object struct{ Status string }
	err := json.Unmarshal(data, &object)
	*h = health(object.Status)
	return err
}

// attachment is a container's connection to a network.
type attachment struct{ IPAddress, GlobalIPv6Address, Gateway string }

// addr returns the container's address, preferably IPv4. It is invalid if there is none.
func (a attachment) addr() netip.Addr {
	return cmp.Or(parseAddr(a.IPAddress), parseAddr(a.GlobalIPv6Address))
}

// parseAddr parses an IP address, which some daemons send with a prefix length. On an error, the result is invalid.
func parseAddr(text string) netip.Addr {
	text, _, _ = strings.Cut(text, "/")
	addr, _ := netip.ParseAddr(text)
	return addr
}

type port struct {
	IP          string
	PrivatePort uint16
	PublicPort  uint16
	Type        string
}

// expose adds a port unless the container publishes it.
func (c *container) expose(number uint16, protocol string) {
	if !slices.ContainsFunc(c.Ports, func(p port) bool { return p.PrivatePort == number && p.Type == protocol }) {
		c.Ports = append(c.Ports, port{PrivatePort: number, Type: protocol})
	}
}

// routable reports whether a container takes part in routing: it runs, or it keeps its routers while stopped.
func (c *container) routable() bool {
	switch c.State {
	case "created", "configured", "initialized", "exited", "stopped", "dead", "removing":
		return provider.KeepsRouters(c.Labels)
	}
	return true
}

// whyNotReady returns why the container is not ready, or "" if it is.
func (c *container) whyNotReady() string {
	switch {
	case c.State == "paused" && provider.KeepsRouters(c.Labels):
		return "it is paused, and has allowNonRunning"
	case c.State == "paused":
		return provider.Paused
	case c.State != "running":
		return "it is " + c.State
	case c.Health == "starting" || strings.HasSuffix(c.Status, "(health: starting)"):
		return "its health check has not passed yet"
	case c.unhealthy() && !c.checkPassed:
		return "its health check fails"
	}
	return ""
}

func (c *container) unhealthy() bool {
	return !slices.Contains([]health{"", "none", "starting", "healthy"}, c.Health) ||
		strings.HasSuffix(c.Status, "(unhealthy)")
}

// location describes the network location of this process.
type location struct {
	networks map[string]bool // networks of its container; empty outside a container
	host     netip.Addr      // the address at which it reaches the host machine
}

var localhost = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// locationOf returns the location of a process in the network of the container self, which is nil outside a container.
// machine is the address of host.docker.internal, if known.
func locationOf(self *container, machine netip.Addr) location {
	p := location{networks: self.networkNames(), host: localhost}
	if self == nil || self.HostConfig.NetworkMode == "host" {
		return p
	}
	for _, name := range slices.Sorted(maps.Keys(self.NetworkSettings.Networks)) {
		machine = cmp.Or(machine, parseAddr(self.NetworkSettings.Networks[name].Gateway))
	}
	p.host = cmp.Or(machine, localhost)
	return p
}

// objects converts containers. It also returns the location of this process, on which all objects depend.
func objects(list []container, id *identity) ([]provider.Object, location) {
	byID := indexByID(list)
	self := id.find(list)
	here := locationOf(self.networkSource(byID), id.machine)
	var all []provider.Object
	for i := range list {
		o := list[i].object(byID, here)
		o.Self = &list[i] == self
		all = append(all, o)
	}
	slices.SortStableFunc(all, provider.ByName)
	return all, here
}

func indexByID(list []container) map[string]*container {
	byID := make(map[string]*container, len(list))
	for i := range list {
		byID[list[i].ID] = &list[i]
	}
	return byID
}

// networkNames returns the container's networks. c may be nil.
func (c *container) networkNames() map[string]bool {
	names := make(map[string]bool)
	if c != nil {
		for name := range c.NetworkSettings.Networks {
			names[name] = true
		}
	}
	return names
}

func (c *container) object(byID map[string]*container, here location) provider.Object {
	name := c.name()
	if c.fault != "" {
		return c.report("container", name)
	}
	o := provider.Object{
		Name: "container " + name, Base: provider.Normalized(name), Labels: c.Labels, Created: c.created(),
		Waiting: c.whyNotReady(),
	}
	o.Ready = o.Waiting == ""
	service, project := c.Labels["com.docker.compose.service"], c.Labels[provider.ComposeProject]
	if service != "" && project != "" {
		o.Base = provider.Normalized(service + "_" + project)
	}
	of := c.networkSource(byID)
	o.Ports = of.ports()
	for i := range o.Ports {
		o.Ports[i].Shared = of != c
	}
	o.Networks = of.networks(here)
	return o
}

// networkSource returns the container whose network c uses, usually c itself. c may be nil. Docker allows no chains.
func (c *container) networkSource(byID map[string]*container) *container {
	if c == nil {
		return nil
	}
	if other, ok := strings.CutPrefix(c.HostConfig.NetworkMode, "container:"); ok && byID[other] != nil {
		return byID[other]
	}
	return c
}

func (c *container) ports() (all []provider.Port) {
	for _, p := range c.Ports {
		port := provider.Port{Number: p.PrivatePort, UDP: p.Type == "udp"}
		// Podman gives no address for a port that is published on all interfaces.
		if ip, err := netip.ParseAddr(cmp.Or(p.IP, "0.0.0.0")); err == nil && p.PublicPort != 0 {
			port.Host = netip.AddrPortFrom(ip, p.PublicPort)
		}
		all = append(all, port)
	}
	slices.SortFunc(all, func(a, b provider.Port) int {
		return cmp.Or(cmp.Compare(a.Number, b.Number), a.Host.Compare(b.Host))
	})
	return all
}

// name returns the container's name without the leading slash. Its other names are links from other containers.
func (c *container) name() string {
	if len(c.Names) == 0 {
		return c.shortID()
	}
	shortest := slices.MinFunc(c.Names, func(a, b string) int {
		return cmp.Or(strings.Count(a, "/")-strings.Count(b, "/"), cmp.Compare(a, b))
	})
	return strings.TrimPrefix(shortest, "/")
}

// networks returns the container's addresses in order of preference.
func (c *container) networks(here location) (all []provider.Network) {
	if c.HostConfig.NetworkMode == "host" {
		return []provider.Network{{Name: "host", Addr: here.host}}
	}
	for name, n := range c.NetworkSettings.Networks {
		if ip := n.addr(); ip.IsValid() {
			all = append(all, provider.Network{Name: name, Addr: ip})
		}
	}
	sortNetworks(all, here.networks)
	return all
}

// sortNetworks puts the networks that this process is connected to first, and then sorts by name.
func sortNetworks(networks []provider.Network, own map[string]bool) {
	rank := map[bool]int{true: 0, false: 1}
	slices.SortFunc(networks, func(a, b provider.Network) int {
		return cmp.Or(rank[own[a.Name]]-rank[own[b.Name]], cmp.Compare(a.Name, b.Name))
	})
}

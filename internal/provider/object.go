// Package provider converts Traefik's labels, tags, key-value pairs and documents to routers, services and middlewares.
// It opens no connections: its subpackages discover the objects, one package per system.
package provider

import (
	"cmp"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Object is a workload with labels, such as a container.
type Object struct {
	Name    string // for messages, such as "container shop-web-1"
	Base    string // default name of its router and service, such as "web-shop"
	Labels  map[string]string
	Ready   bool   // it may receive requests
	Waiting string // why it is not ready, such as "its health check fails"; may be empty
	Remote  bool   // it runs on another node, and is reachable only through Networks and Ports
	Self    bool   // this process runs in it
	Created time.Time
	Fault   string // why it could not be read; empty if it could

	Networks []Network // in order of preference
	Ports    []Port
}

// Paused is the value of Object.Waiting for an object whose kernel queues requests until it continues. Such an object
// remains a server for its sticky clients, or if its service has no other.
const Paused = "it is paused"

// ByName orders objects by name.
func ByName(a, b Object) int { return cmp.Compare(a.Name, b.Name) }

// equal reports whether two objects are equal. It is much faster than reflect.DeepEqual.
func (o *Object) equal(other *Object) bool {
	sharedLabels := reflect.ValueOf(o.Labels).UnsafePointer() == reflect.ValueOf(other.Labels).UnsafePointer()
	return o.Name == other.Name && o.Base == other.Base && o.Ready == other.Ready && o.Waiting == other.Waiting &&
		o.Remote == other.Remote && o.Self == other.Self && o.Created.Equal(other.Created) && o.Fault == other.Fault &&
		(sharedLabels || maps.Equal(o.Labels, other.Labels)) &&
		equalSlices(o.Networks, other.Networks) && equalSlices(o.Ports, other.Ports)
}

// equalSlices is like slices.Equal, but does not read the elements of identical slices.
func equalSlices[T comparable](a, b []T) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0] || slices.Equal(a, b))
}

// Network is a network that an object is connected to.
type Network struct {
	Name string
	Addr netip.Addr
	Host string // a host name, if there is no Addr
}

// Port is a port on which an object listens.
type Port struct {
	Number uint16
	UDP    bool
	Host   netip.AddrPort // the address at which the host publishes the port; invalid if it does not
	Public bool           // every node of the cluster can reach Host
	Shared bool           // it belongs to a container whose network the object shares; only a label selects it
}

// Options are the settings for all objects of a provider.
type Options struct {
	Provider        string                       // the suffix of all names, such as docker
	DefaultRule     func(Object) (string, error) // for HTTP routers without a rule
	Constraint      *Constraint                  // nil selects all objects
	HiddenByDefault bool                         // use only objects with the label traefik.enable=true
	NeedsLabel      bool                         // an object without any label of weir or Traefik gets a service, but no router
	Network         string                       // preferred network, unless a label names another
	HostPorts       bool                         // connect to the ports that the host publishes
	UnreadyLast     bool                         // routers without a ready object come after all other routers
}

// Item is one object of the configuration. Snapshots store its JSON, so changing that requires a new snapshot format.
type Item struct {
	Path  string `json:"path"`           // such as http.routers.shop@docker
	From  string `json:"from"`           // the objects that define it
	Value any    `json:"value"`          // a map[string]any, []any or string, with keys in any letter case
	Else  *Item  `json:"else,omitempty"` // another definition, used if this one is invalid; may be nil
}

// ByPath orders items by path.
func ByPath(a, b Item) int { return strings.Compare(a.Path, b.Path) }

// Find returns the index of a path in items, which must be sorted by path.
func Find(items []Item, path string) (index int, found bool) {
	return slices.BinarySearchFunc(items, path, func(i Item, path string) int { return strings.Compare(i.Path, path) })
}

// Refusal explains why a part of the configuration is not used.
type Refusal struct {
	Path, From, Reason string
	Idle               bool // the refusal is temporary: a service has no server
}

// MissingNetwork returns the network that the labels name if the object is not connected to it, and "" otherwise. weir
// falls back to another network, on which the object may be unreachable.
func (o *Object) MissingNetwork() string {
	var weir, traefik string
	for label, value := range o.Labels {
		if strings.EqualFold(label, "weir.docker.network") {
			weir = value
		} else if strings.EqualFold(label, "traefik.docker.network") {
			traefik = value
		}
	}
	name := cmp.Or(weir, traefik)
	published := slices.ContainsFunc(o.Ports, func(p Port) bool { return p.Public })
	connected := slices.ContainsFunc(o.Networks, func(n Network) bool { return n.Name == name })
	if published || connected || len(o.Networks) == 0 {
		return ""
	}
	return name
}

// Uses reports whether the options and the object's labels select the object.
func (options Options) Uses(o *Object) bool {
	labels, _ := parseLabels(o.Labels)
	return options.uses(o, labels)
}

func (options Options) uses(o *Object, labels *tree) bool {
	enable := labels.text("enable")
	if on, _ := isTrue(enable); (enable == "" && options.HiddenByDefault) || (enable != "" && !on) {
		return false
	}
	return options.Constraint == nil || options.Constraint.matches(o.Labels)
}

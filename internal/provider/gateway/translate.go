package gateway

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/provider"
)

// Provider is the name after the @ of all objects.
const Provider = "kubernetesgateway"

// Controller is the controllerName of the gateway classes that weir serves.
const Controller = "github.com/weirlb/weir"

// Options are what the translation needs to know of this weir.
type Options struct {
	Entrypoints []Entrypoint
	Address     StatusAddress
	TLS         map[string]any                         // settings of listeners that need some of their own; they have those of the files, too
	Pool        []netip.Prefix                         // each gateway gets an address of its own from these; none = all share the entrypoints
	Usable      func(a netip.AddrPort, udp bool) error // returns why weir cannot listen on an address of the pool; port 0 = any
	Had         map[string]netip.Addr                  // Addresses of the last result
	Namespace   string                                 // of this weir
	Host        string                                 // of this weir; its pod has the same name
	Now         time.Time

	ExternalNames bool // services of the type ExternalName have that name as their server

	CrossProvider []string // namespaces whose objects may refer to those of files and other providers; nil = all
	ForIngresses  IngressOptions
}

// checkCrossProvider returns an error unless a namespace may refer to an object of the files or of another provider.
func (o *Options) checkCrossProvider(namespace, name string) error {
	if o.CrossProvider == nil || slices.Contains(o.CrossProvider, namespace) {
		return nil
	}
	return fmt.Errorf("%s belongs to another provider: add the namespace %s to crossProviderNamespaces", name, namespace)
}

// Entrypoint is an entrypoint with one port.
type Entrypoint struct {
	Name string
	UDP  bool
	Port int
}

// StatusAddress is where clients reach weir: an address, a host name or a service. Everything may be empty.
type StatusAddress struct {
	IP, Hostname       string
	Namespace, Service string
}

// Result is what the objects of a cluster amount to.
type Result struct {
	Items     []provider.Item       // by path
	Refused   []provider.Refusal    // what is not used, and why
	Updates   []Update              // of statuses that have changed
	Addresses map[string]netip.Addr // of gateways that have one of their own

	made *translator // see remains
}

// translator holds what the steps of a translation share.
type translator struct {
	*Cluster
	Options
	provider   string              // after the @ of all objects
	services   map[string]*Service // by namespace and name
	slices     map[string][]*EndpointSlice
	secrets    map[string]*Secret
	namespaces map[string]*Namespace
	configMaps map[string]*ConfigMap
	passwords  map[string]*Password
	gateways   map[string]*gateway // those that weir serves
	sets       map[string]*listenerSet
	zone       string             // of this weir; empty = unknown
	policies   map[string]*policy // by what they are for; see target
	ordered    []*policy
	listeners  []*listener // of these, those that work, and those that keep everybody out of their hosts
	items      map[string]provider.Item
	refused    []provider.Refusal
	pools      []pool
	routers    []ranked
	taken      map[string]bool // what TCP, TLS and UDP routes serve already
}

// Translate returns the configuration and the statuses of a cluster. It depends on nothing else, and not on the order of the objects.
func Translate(c *Cluster, o Options) *Result {
	t := newTranslator(c, o, Provider)
	t.readPolicies()
	t.listen()
	routes := slices.Clone(c.Routes)
	slices.SortStableFunc(routes, func(a, b *Route) int { return cmp.Or(older(&a.Base, &b.Base), cmp.Compare(a.Kind, b.Kind)) })
	r := new(Result)
	for _, route := range routes {
		parents := t.attach(route)
		if len(parents) > 0 {
			t.route(route, parents)
		}
		r.Updates = append(r.Updates, t.routeStatus(route, parents)...)
	}
	for _, l := range t.listeners {
		t.answer(l)
	}
	t.rank()
	r.Updates = slices.Concat(t.gatewayStatuses(), r.Updates, t.policyStatuses())
	t.finish(r)
	r.Addresses = make(map[string]netip.Addr)
	for _, g := range t.gateways {
		if g.address.IsValid() {
			r.Addresses[g.String()] = g.address
		}
	}
	return r
}

func newTranslator(c *Cluster, o Options, name string) *translator {
	t := &translator{
		Cluster: c, Options: o, provider: name, passwords: byName(c.Passwords), items: make(map[string]provider.Item), taken: make(map[string]bool),
		services: byName(c.Services), secrets: byName(c.Secrets), namespaces: byName(c.Namespaces), configMaps: byName(c.ConfigMaps),
	}
	t.readSlices()
	return t
}

// readSlices groups the endpoints by their service, and looks for the zone of this weir.
func (t *translator) readSlices() {
	t.slices = make(map[string][]*EndpointSlice, len(t.Slices))
	for _, s := range t.Slices {
		t.zone = cmp.Or(t.zone, s.zoneOf(t.Namespace, t.Host))
		at := s.Metadata.Namespace + "/" + s.Service
		t.slices[at] = append(t.slices[at], s)
	}
}

// finish puts what has been defined into the result.
func (t *translator) finish(r *Result) {
	for _, at := range slices.Sorted(maps.Keys(t.items)) {
		r.Items = append(r.Items, t.items[at])
	}
	r.Refused, r.made = t.refused, t.remains()
}

// route adds the routers of a route.
func (t *translator) route(r *Route, parents []*parent) {
	switch r.Kind {
	case "HTTPRoute", "GRPCRoute":
		t.httpRoute(r, parents)
	default:
		t.streamRoute(r, parents)
	}
}

// add defines an object once. Several routes may need the same one.
func (t *translator) add(path, from string, value map[string]any) (name string) {
	section, name, _ := strings.Cut(path, ".")
	if section != "entryPoints" {
		_, name, _ = strings.Cut(name, ".")
	}
	path += "@" + t.provider
	if _, has := t.items[path]; !has {
		t.items[path] = provider.Item{Path: path, From: from, Value: value}
	}
	return name + "@" + t.provider
}

func (t *translator) has(path string) bool {
	_, has := t.items[path+"@"+t.provider]
	return has
}

func (t *translator) refuse(r *Route, rule int, format string, args ...any) {
	t.refused = append(t.refused, provider.Refusal{Path: fmt.Sprintf("spec.rules[%d]", rule), From: r.String(), Reason: fmt.Sprintf(format, args...)})
}

// String returns the kind and name of a route, for people.
func (r *Route) String() string {
	return r.Kind + " " + r.Metadata.Namespace + "/" + r.Metadata.Name
}

// String returns the name of a gateway, for people.
func (g *gateway) String() string { return "Gateway " + g.Metadata.Namespace + "/" + g.Metadata.Name }

// texts returns a list as an Item has it.
func texts(list ...string) []any {
	all := make([]any, len(list))
	for i, s := range list {
		all[i] = s
	}
	return all
}

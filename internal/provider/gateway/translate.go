// Package gateway translates Kubernetes objects to routers, services and middlewares, and computes their status.
//
// It opens no connections. [Kinds] lists the resources to watch. [Translate] handles the Gateway API,
// [TranslateIngresses] handles Ingresses, and [TranslateCustoms] handles Traefik's custom resources.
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
	"github.com/weirlb/weir/internal/provider/dynamic"
)

// Provider is the provider name for the Gateway API.
const Provider = "kubernetesgateway"

// Controller is the controllerName of the gateway classes that weir serves.
const Controller = "github.com/weirlb/weir"

// Options describe this node to a translation.
type Options struct {
	Entrypoints []Entrypoint
	Address     StatusAddress
	TLS         dynamic.Tree                           // default TLS options, which mTLS listeners extend
	Pool        []netip.Prefix                         // addresses for gateways; if empty, they share the entrypoints
	Usable      func(a netip.AddrPort, udp bool) error // checks that weir can listen at an address; port 0 means any
	Previous    map[string]netip.Addr                  // Addresses of the previous result
	Namespace   string                                 // the namespace of this process
	Host        string                                 // the host name, which is also the name of the pod
	Now         time.Time

	ExternalNames bool // allow Services of the type ExternalName

	CrossProvider []string // namespaces that may refer to files and other providers; nil means all
	ForIngresses  IngressOptions
}

// checkCrossProvider returns an error unless a namespace may refer to an object of the files or of another provider.
func (o *Options) checkCrossProvider(namespace, name string) error {
	if o.CrossProvider == nil || slices.Contains(o.CrossProvider, namespace) {
		return nil
	}
	return fmt.Errorf("%s belongs to another provider: add the namespace %s to crossProviderNamespaces",
		name, namespace)
}

// Entrypoint is an entrypoint with one port.
type Entrypoint struct {
	Name string
	UDP  bool
	Port int
}

// StatusAddress is where clients reach weir: an IP address, a host name or a Service. All fields are optional.
type StatusAddress struct {
	IP, Hostname       string
	Namespace, Service string
}

// Result is the outcome of a translation.
type Result struct {
	Items     []provider.Item       // sorted by path
	Refused   []provider.Refusal    // ignored objects, with the reasons
	Updates   []Update              // statuses that have changed
	Addresses map[string]netip.Addr // addresses assigned to gateways
	Secrets   map[string]bool       // the Secrets that the result depends on, by namespace and name

	state *translator // see refreshState
}

// translator holds the state of a translation.
type translator struct {
	*Cluster
	Options
	provider   string              // the suffix of all names
	services   map[string]*Service // by namespace and name
	slices     map[string][]*EndpointSlice
	secrets    secretIndex
	namespaces map[string]*Namespace
	configMaps map[string]*ConfigMap
	gateways   map[string]*gateway // the gateways that weir serves
	sets       map[string]*listenerSet
	zone       string             // the zone of this process; empty if unknown
	policies   map[string]*policy // by target
	ordered    []*policy
	listeners  []*listener              // usable listeners, and closed ones that block their hosts
	items      map[string]provider.Item // by path; the values are types of package dynamic until finish
	refused    []provider.Refusal
	pools      []pool
	poolIndex  map[string]int // by path
	pinned     []string       // Services whose endpoints are also used outside pools
	routers    []ranked
	taken      map[string]bool // connections that a TCP, TLS or UDP route already serves
}

// Translate translates the Gateway API. The result depends only on its arguments, and not on the order of the objects.
func Translate(c *Cluster, o Options) *Result {
	t := newTranslator(c, o, Provider)
	t.readPolicies()
	t.readGateways()
	routes := slices.Clone(c.Routes)
	slices.SortStableFunc(routes, func(a, b *Route) int { return cmp.Or(older(a, b), cmp.Compare(a.Kind, b.Kind)) })
	r := new(Result)
	for _, route := range routes {
		parents := t.attach(route)
		switch {
		case len(parents) == 0:
		case sectionOf[route.Kind] == "http":
			t.httpRoute(route, parents)
		default:
			t.streamRoute(route, parents)
		}
		r.Updates = append(r.Updates, t.routeStatus(route, parents)...)
	}
	for _, l := range t.listeners {
		t.addCatchAll(l)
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
		Cluster: c, Options: o, provider: name, items: make(map[string]provider.Item), taken: make(map[string]bool),
		services: byName(c.Services), secrets: newSecretIndex(c), poolIndex: make(map[string]int),
		namespaces: byName(c.Namespaces), configMaps: byName(c.ConfigMaps),
	}
	t.readSlices()
	return t
}

// readSlices groups the slices by Service, and finds the zone of this process.
func (t *translator) readSlices() {
	t.slices = make(map[string][]*EndpointSlice, len(t.Slices))
	for _, s := range t.Slices {
		t.zone = cmp.Or(t.zone, s.zoneOf(t.Namespace, t.Host))
		at := s.Metadata.Namespace + "/" + s.Service
		t.slices[at] = append(t.slices[at], s)
	}
}

// finish encodes the defined objects and stores them in the result.
func (t *translator) finish(r *Result) {
	for _, at := range slices.Sorted(maps.Keys(t.items)) {
		item := t.items[at]
		item.Value = dynamic.Encode(item.Value)
		r.Items = append(r.Items, item)
	}
	r.Refused, r.Secrets, r.state = t.refused, t.secrets.used, t.refreshState()
}

// add defines an object, unless its path is taken, and returns its full name. Several routes may need the same one.
func (t *translator) add(path, from string, value any) (name string) {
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
	path, reason := fmt.Sprintf("spec.rules[%d]", rule), fmt.Sprintf(format, args...)
	t.refused = append(t.refused, provider.Refusal{Path: path, From: r.String(), Reason: reason})
}

// String returns the kind and name for messages.
func (r *Route) String() string { return r.Kind + " " + r.Metadata.Key() }

func (g *gateway) String() string { return "Gateway " + g.Metadata.Key() }

// pool is a service whose servers are the endpoints of a port.
type pool struct {
	path     string
	service  *Service
	port     ServicePort
	settings dynamic.LoadBalancer // without servers; Scheme is empty for TCP and UDP
}

// Refresh updates a result for a cluster in which only endpoints have changed, the most common change by far. It
// returns nil if anything else has changed. r may be nil.
func (r *Result) Refresh(c *Cluster) *Result {
	// an address of the pool may have become usable
	if r == nil || len(r.state.Pool) > 0 || !r.state.sameButEndpoints(c) {
		return nil
	}
	changed := changedServices(r.state.Slices, c.Slices)
	if changed[r.state.Address.Namespace+"/"+r.state.Address.Service] { // weir's own Service maps ports to entrypoints
		return nil
	}
	if slices.ContainsFunc(r.state.pinned, func(name string) bool { return changed[name] }) {
		return nil
	}
	t := r.state.refreshState()
	t.Cluster, t.zone = c, ""
	if t.readSlices(); t.zone != r.state.zone {
		return nil
	}
	next := *r
	next.Items, next.state = slices.Clone(r.Items), t.refreshState()
	for i := range t.pools {
		if p := &t.pools[i]; changed[p.service.Metadata.Key()] {
			at, _ := provider.Find(next.Items, p.path+"@"+t.provider)
			next.Items[at].Value = dynamic.Encode(t.loadBalancer(p))
		}
	}
	return &next
}

// refreshState returns the part of a translator that Refresh needs.
func (t *translator) refreshState() *translator {
	return &translator{
		Cluster: t.Cluster, Options: t.Options, provider: t.provider, zone: t.zone, pools: t.pools, pinned: t.pinned,
	}
}

// sameButEndpoints reports whether only the slices differ. Objects are immutable, so it compares pointers.
func (c *Cluster) sameButEndpoints(o *Cluster) bool {
	return slices.Equal(c.Classes, o.Classes) && slices.Equal(c.Gateways, o.Gateways) &&
		slices.Equal(c.Routes, o.Routes) && slices.Equal(c.Grants, o.Grants) && slices.Equal(c.Sets, o.Sets) &&
		slices.Equal(c.Services, o.Services) && slices.Equal(c.Secrets, o.Secrets) &&
		slices.Equal(c.ConfigMaps, o.ConfigMaps) && slices.Equal(c.Policies, o.Policies) &&
		slices.Equal(c.Namespaces, o.Namespaces) && slices.Equal(c.Passwords, o.Passwords) &&
		slices.Equal(c.Ingresses, o.Ingresses) && slices.Equal(c.IngressClasses, o.IngressClasses) &&
		slices.Equal(c.Customs, o.Customs) && slices.Equal(c.DataMaps, o.DataMaps)
}

// changedServices returns the services, by namespace and name, whose slices differ.
func changedServices(before, after []*EndpointSlice) map[string]bool {
	old := make(map[*EndpointSlice]bool, len(before))
	for _, s := range before {
		old[s] = true
	}
	changed := make(map[string]bool)
	note := func(s *EndpointSlice) { changed[s.Metadata.Namespace+"/"+s.Service] = true }
	for _, s := range after {
		if !old[s] {
			note(s)
		}
		delete(old, s)
	}
	for s := range old {
		note(s)
	}
	return changed
}

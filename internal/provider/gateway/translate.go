// Package gateway translates Kubernetes objects to routers, services and middlewares, and computes their status.
//
// It opens no connections. [Kinds] lists the resources to watch. [Translate] handles the Gateway API,
// [TranslateIngresses] handles Ingresses, and [TranslateCustoms] handles Traefik's custom resources.
package gateway

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/objectid"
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

// translator holds the state of a translation.
type translator struct {
	*Cluster
	Options
	objects
	deps         *dependencies
	provider     string              // the suffix of all names
	gateways     map[string]*gateway // the gateways that weir serves
	sets         map[string]*listenerSet
	zone         string             // the zone of this process; empty if unknown
	policies     map[string]*policy // by target
	ordered      []*policy
	listeners    []*listener              // usable listeners, and closed ones that block their hosts
	items        map[string]provider.Item // by path; the values are types of package dynamic
	pools        map[string]*pool         // by path
	poolSettings *dynamic.LoadBalancer    // of the last pool; the next one usually shares them
	ruleBytes    map[string]int           // by namespace; see maxRuleBytes
	taken        map[string]bool          // connections that a TCP, TLS or UDP route already serves
}

// Translate translates the Gateway API. The result depends only on its arguments, and not on the order of the objects.
func Translate(c *Cluster, o Options) *Result { return translateAll(c, o, Provider, translateRoutes) }

func translateRoutes(t *translator) {
	t.readPolicies()
	t.readGateways()
	routes := slices.Clone(t.Routes)
	slices.SortStableFunc(routes, func(a, b *Route) int { return cmp.Or(older(a, b), cmp.Compare(a.Kind, b.Kind)) })
	for _, route := range routes {
		t.deps.enter(route)
		parents := t.attach(route)
		switch {
		case len(parents) == 0:
		case sectionOf[route.Kind] == "http":
			t.httpRoute(route, parents)
		default:
			t.streamRoute(route, parents)
		}
		t.deps.update(t.routeStatus(route, parents))
	}
	t.deps.enter(nil)
	for _, l := range t.listeners {
		t.addCatchAll(l)
	}
	t.deps.update(slices.Concat(t.gatewayStatuses(), t.policyStatuses()))
}

func assignedAddresses(t *translator) map[string]netip.Addr {
	all := make(map[string]netip.Addr)
	for _, g := range t.gateways {
		if g.address.IsValid() {
			all[g.String()] = g.address
		}
	}
	return all
}

// add defines an object, unless its path is taken, and returns its full name. Several routes may need the same one.
// Routes that may define a path with different values must share a fact.
func (t *translator) add(path, from string, value any) (name string) {
	path += "@" + t.provider
	item, has := t.items[path]
	if !has {
		item = provider.Item{Path: path, From: from, Value: value}
		t.items[path] = item
	}
	t.deps.define(item.Path)
	return objectid.Parse(path).Name
}

func (t *translator) has(path string) bool {
	_, has := t.items[path+"@"+t.provider]
	return has
}

func (t *translator) refuse(r *Route, rule int, format string, args ...any) {
	path, reason := fmt.Sprintf("spec.rules[%d]", rule), fmt.Sprintf(format, args...)
	t.deps.refuse(provider.Refusal{Path: path, From: r.String(), Reason: reason})
}

// String returns the kind and name for messages.
func (r *Route) String() string { return r.Kind + " " + r.Metadata.Key() }

func (g *gateway) String() string { return "Gateway " + g.Metadata.Key() }

// pool is a service whose servers are the endpoints of a port.
type pool struct {
	path     string
	service  *Service
	port     ServicePort
	settings *dynamic.LoadBalancer // shared and immutable, without servers; Scheme is empty for TCP and UDP
}

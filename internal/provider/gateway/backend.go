package gateway

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// maxWeight is the largest weight in weir's configuration. The Gateway API allows a million.
const maxWeight = 65535

func (p *ServicePort) udp() bool { return p.Protocol == "UDP" }

// number returns the endpoints' port for a port of their Service, or 0 if they have none.
func (s *EndpointSlice) number(of ServicePort) int {
	for _, p := range s.Ports {
		if p.Name == of.Name && cmp.Or(p.Protocol, "TCP") == cmp.Or(of.Protocol, "TCP") {
			return p.Port
		}
	}
	return 0
}

// backend defines the service for a backendRef and returns its name. A failure is also recorded in the parents.
func (t *translator) backend(r *Route, ref *BackendReference, parents []*parent) (name string, v verdict) {
	defer func() {
		for _, p := range parents {
			p.resolved = cmp.Or(p.resolved, v)
		}
	}()
	namespace := or(ref.Namespace, r.Metadata.Namespace)
	at := namespace + "/" + ref.Name
	if !ref.isCore("Service") {
		v.fail("InvalidKind", "%s %s is not a Service", or(ref.Kind, "Service"), at)
		return "", v
	}
	if !t.permits(r.Kind, r.Metadata.Namespace, "Service", namespace, ref.Name) {
		v.fail("RefNotPermitted", noGrant, r.Kind, r.Metadata.Namespace, "Service", at)
		return "", v
	}
	s := t.services.get(at)
	if s == nil {
		v.fail("BackendNotFound", "there is no Service %s", at)
		return "", v
	}
	udp := r.Kind == "UDPRoute"
	i := slices.IndexFunc(s.Spec.Ports, func(p ServicePort) bool { return p.Port == ref.Port && p.udp() == udp })
	if i < 0 {
		v.fail("BackendNotFound", "the Service %s has no port %d for a %s", at, ref.Port, r.Kind)
		return "", v
	}
	port := s.Spec.Ports[i]
	name = fmt.Sprintf("%s:%d", at, ref.Port)
	if len(parents) > 0 && parents[0].terminates {
		return t.terminatedPool(name, s, port, parents), v
	}
	if section := sectionOf[r.Kind]; section != "http" {
		return t.pool(section+".services."+name, s, port, dynamic.LoadBalancer{}), v
	}
	scheme, encrypted := schemeOf(port.AppProtocol)
	tls := t.policyFor(s, port, parents)
	switch {
	case tls != nil && !tls.accepted.ok():
		return t.invalidBackend(), v
	case tls != nil:
		name, transport := tls.transportAs(name+"/https", parents[0].clientCert()) // the same for all parents
		return t.pool("http.services."+name, s, port, dynamic.LoadBalancer{Scheme: "https", Transport: transport}), v
	case encrypted:
		v.fail("UnsupportedProtocol",
			"port %d of the Service %s has the appProtocol %s, and no BackendTLSPolicy", ref.Port, at, port.AppProtocol)
		return "", v
	case r.Kind == "GRPCRoute":
		scheme = "h2c"
	}
	if scheme = cmp.Or(scheme, "http"); scheme != "http" {
		name += "/" + scheme
	}
	return t.pool("http.services."+name, s, port, dynamic.LoadBalancer{Scheme: scheme}), v
}

// invalidBackend defines the service that replaces invalid backends, and returns its name.
func (t *translator) invalidBackend() string { return t.reply("500") }

// reply defines a service that responds with a fixed status, and returns its name.
func (t *translator) reply(status string) string {
	return t.add("http.services."+status, "the provider", dynamic.Service{Reply: &dynamic.Reply{Status: status}})
}

// sectionOf maps the kinds of routes to their sections of the configuration.
var sectionOf = map[string]string{
	"HTTPRoute": "http", "GRPCRoute": "http", "TLSRoute": "tcp", "TCPRoute": "tcp", "UDPRoute": "udp",
}

// pool defines a service with the endpoints of a port, and returns its name.
func (t *translator) pool(path string, s *Service, p ServicePort, settings dynamic.LoadBalancer) string {
	var value any
	if !t.has(path) {
		if !reflect.DeepEqual(t.poolSettings, &settings) {
			t.poolSettings = &settings
		}
		t.pools[path] = &pool{path, s, p, t.poolSettings}
		value = t.loadBalancer(t.pools[path])
	}
	if defined := t.pools[path]; defined != nil {
		t.deps.current.pools = append(t.deps.current.pools, defined)
	}
	return t.add(path, "Service "+s.Metadata.Key(), value)
}

// loadBalancer returns a pool as a service with its current endpoints.
func (t *translator) loadBalancer(p *pool) dynamic.Service {
	b := *p.settings
	b.Extra = maps.Clone(b.Extra)
	perServer := b.Extra.Pick("tls") // an IngressRouteTCP sets it for the service
	dynamic.Take[string](b.Extra, "tls")
	for _, e := range t.endpoints(p.service, p.port) {
		server := dynamic.Server{Extra: perServer, Address: e.address, Priority: bit(e.remote)}
		if b.Scheme != "" {
			server.Address, server.URL = "", b.Scheme+"://"+e.address
		}
		if e.terminating { // it keeps its existing connections
			server.Weight = new(0)
		}
		b.Servers = append(b.Servers, server)
	}
	return dynamic.Service{LoadBalancer: &b}
}

type endpoint struct {
	address     string
	terminating bool // it is terminating, but still serving
	remote      bool // it is hinted for other zones, and is used only as a fallback
}

// family returns the first of a Service's IP families that has endpoints, so that a dual-stack pod counts only once.
func (s *Service) family(own []*EndpointSlice) string {
	families := s.Spec.IPFamilies
	if len(families) == 0 {
		families = []string{"IPv4", "IPv6"}
	}
	for _, f := range families {
		if slices.ContainsFunc(own, func(e *EndpointSlice) bool { return e.AddressType == f && len(e.Endpoints) > 0 }) {
			return f
		}
	}
	return families[0]
}

// endpoints returns the ready and the terminating endpoints. If none is ready, the terminating ones count as ready.
func (t *translator) endpoints(s *Service, p ServicePort) (all []endpoint) {
	if s.Spec.Type == externalName {
		name := strings.TrimSuffix(s.Spec.ExternalName, ".")
		if !t.ExternalNames || name == "" {
			return nil
		}
		return []endpoint{{address: net.JoinHostPort(name, strconv.Itoa(p.Port))}}
	}
	own := t.slices[s.Metadata.Key()]
	family := s.family(own)
	ready, near, hinted := 0, 0, true
	for _, slice := range own {
		number := slice.number(p)
		if number == 0 || slice.AddressType != family {
			continue
		}
		for i := range slice.Endpoints {
			e := &slice.Endpoints[i]
			if len(e.Addresses) == 0 || (!e.ready() && !e.terminating()) {
				continue
			}
			// further addresses belong to the same server
			one := endpoint{net.JoinHostPort(e.Addresses[0], strconv.Itoa(number)), !e.ready(), !e.isFor(t.zone)}
			all = append(all, one)
			if e.ready() {
				ready++
				hinted = hinted && len(e.Hints.ForZones) > 0
				if !one.remote {
					near++
				}
			}
		}
	}
	// An endpoint appears in two slices while it moves between them.
	slices.SortFunc(all, func(a, b endpoint) int {
		return cmp.Or(cmp.Compare(a.address, b.address), bit(a.terminating)-bit(b.terminating))
	})
	all = slices.CompactFunc(all, func(a, b endpoint) bool { return a.address == b.address })
	for i := range all {
		all[i].terminating = all[i].terminating && ready > 0
		all[i].remote = all[i].remote && hinted && near > 0
	}
	return all
}

// share is a backend of a rule, with its weight and its own filters.
type share struct {
	name    string
	weight  int
	filters []Filter
}

// shares returns the backends of a rule that get requests, and the total weight of the invalid ones.
func (t *translator) shares(r *Route, rule int, parents []*parent) (all []share, invalid int) {
	for i := range r.Spec.Rules[rule].BackendRefs {
		ref := &r.Spec.Rules[rule].BackendRefs[i]
		weight := or(ref.Weight, 1)
		name, problem := t.backend(r, ref, parents)
		switch {
		case weight == 0:
		case !problem.ok():
			invalid += weight
		default:
			all = append(all, share{name, weight, ref.Filters})
		}
	}
	return all, invalid
}

// weighted returns a weighted service, with the weights scaled down to maxWeight.
func weighted(all []share) dynamic.Service {
	most := 0
	for _, s := range all {
		most = max(most, s.weight)
	}
	divisor := (most + maxWeight - 1) / maxWeight
	services := make([]dynamic.WeightedService, len(all))
	for i, s := range all {
		services[i] = dynamic.WeightedService{Name: s.name, Weight: max(1, s.weight/max(1, divisor))}
	}
	return dynamic.Service{Weighted: &dynamic.Weighted{Services: services}}
}

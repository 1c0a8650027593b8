package gateway

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// streamRoute adds the routers of a TLSRoute, TCPRoute or UDPRoute, which has one rule without matches.
func (t *translator) streamRoute(r *Route, parents []*parent) {
	if len(r.Spec.Rules) == 0 {
		return
	}
	section, name := sectionOf[r.Kind], r.Metadata.Key()
	t.deps.share(objectFact.of(name))
	plain, invalid := t.shares(r, 0, parents)
	if invalid > 0 && len(plain) > 0 {
		t.refuse(r, 0, "the share of services that cannot be used goes to the others")
	}
	plainService := t.streamService(section, name, r, plain)
	if plainService == "" {
		return // datagrams are dropped
	}
	for _, p := range parents {
		for _, l := range p.listeners {
			if !l.usable() {
				continue
			}
			service := plainService
			if r.Kind == "TLSRoute" && !l.passthrough() {
				service = cmp.Or(t.policyService(r, l, plain), plainService)
			}
			for _, host := range l.hosts {
				if r.Kind == "TLSRoute" && l.shadowed(host) {
					continue
				}
				t.streamRouter(section, name, r, service, l.listener, host)
			}
		}
	}
}

// streamService defines a route's service and returns its name. It returns "" for a UDPRoute without a valid backend.
func (t *translator) streamService(section, name string, r *Route, all []share) string {
	switch len(all) {
	case 0:
		if section == "tcp" {
			return t.emptyService(section)
		}
		return ""
	case 1:
		return all[0].name
	}
	return t.add(section+".services."+name, r.String(), weighted(all))
}

// policyService defines the service of a TLSRoute at a listener that terminates TLS, and returns its name. It returns ""
// if no backend has a BackendTLSPolicy.
func (t *translator) policyService(r *Route, l attachment, plain []share) string {
	all, _ := t.shares(r, 0, []*parent{{listeners: []attachment{l}, terminates: true}})
	if slices.EqualFunc(all, plain, func(a, b share) bool { return a.name == b.name }) {
		return ""
	}
	return t.streamService("tcp", r.Metadata.Key()+"/tls/"+l.gateway.Metadata.Key(), r, all)
}

// terminatedPool defines the service for a port that gets decrypted connections, and returns its name.
func (t *translator) terminatedPool(name string, s *Service, port ServicePort, parents []*parent) string {
	tls := t.policyFor(s, port, parents)
	switch {
	case tls == nil:
		return t.pool("tcp.services."+name, s, port, dynamic.LoadBalancer{})
	case !tls.accepted.ok():
		return t.emptyService("tcp")
	}
	name, transport := tls.transportAs(name+"/tls", parents[0].clientCert())
	settings := dynamic.LoadBalancer{TCPTransport: &dynamic.TCPTransport{TLS: &transport.ServerTLS}}
	return t.pool("tcp.services."+name, s, port, settings)
}

// streamRouter adds a router for a listener, unless an older route already serves the same connections.
func (t *translator) streamRouter(section, name string, r *Route, service string, l *listener, host string) {
	taken := fmt.Sprintf("%s %s %s", section, l.place, host)
	path := fmt.Sprintf("%s.routers.%s/%s", section, name, l.place)
	if r.Kind == "TLSRoute" {
		path += "/" + cmp.Or(host, "*")
	}
	t.deps.share(hostFact.of(taken))
	if t.has(path) || t.taken[taken] {
		return
	}
	t.taken[taken] = true
	router := l.router("", service)
	if section == "tcp" {
		router.Rule = serverNameRule(host)
	}
	if r.Kind == "TLSRoute" {
		router.TLS = &dynamic.RouterTLS{Options: l.tlsOptions, Passthrough: new(l.passthrough())}
		t.rank(router, precedence{host: hostPrecedence(host)}, taken)
	}
	t.add(path, r.String(), router)
}

// serverNameRule returns the rule for a TLS server name. The empty host matches all connections.
func serverNameRule(host string) string {
	if host == "" {
		return matcher("HostSNI", "*").String()
	}
	return joined(hostTerms(host, "HostSNI")).String()
}

// emptyService defines a service without servers, which closes connections, and returns its name.
func (t *translator) emptyService(section string) string {
	return t.add(section+".services.none", "the provider", dynamic.Service{LoadBalancer: new(dynamic.LoadBalancer)})
}

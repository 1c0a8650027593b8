package config

import (
	"maps"
	"slices"

	"github.com/weirlb/weir/internal/appproto"
	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/internal/rule"
)

// PublicDNSEntryPoints returns the sorted names of the entrypoints that may have public clients, and would refuse them
// DNS recursion for lack of an allow list.
func (c *Config) PublicDNSEntryPoints() []string {
	found := make(map[string]bool)
	add := func(entryPoints []string, text string, servers nameServers) {
		if expr, err := rule.Parse(text); servers.seeClients || (err == nil && rule.ListsClients(expr)) {
			return
		}
		for _, name := range entryPoints {
			e := c.EntryPoints[name]
			if e == nil || e.KeepClientAddress || e.DirectServerReturn || ipset.IsPrivate(e.Listen().Addr) {
				continue
			}
			if servers.found || appproto.DNS.HasPort(e.Listen().First) {
				found[name] = true
			}
		}
	}
	for _, r := range c.TCP.Routers {
		isList := func(name string) bool { m := c.TCP.Middlewares[name]; return m != nil && m.IPAllowList != nil }
		if !slices.ContainsFunc(r.Middlewares, isList) {
			add(r.EntryPoints, r.Rule, c.TCP.nameServers(r.Service, make(map[string]bool)))
		}
	}
	for _, r := range c.udp().Routers {
		isList := func(name string) bool { m := c.UDP.Middlewares[name]; return m != nil && m.IPAllowList != nil }
		if !slices.ContainsFunc(r.Middlewares, isList) {
			add(r.EntryPoints, r.Rule, c.UDP.nameServers(r.Service, make(map[string]bool)))
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// nameServers is what the configuration shows about the servers of a service.
type nameServers struct {
	found      bool // some are name servers
	seeClients bool // all get the clients' addresses in PROXY headers
}

func (t *TCP) nameServers(service string, seen map[string]bool) nameServers {
	s := t.Services[service]
	switch {
	case s == nil:
		return nameServers{}
	case s.LoadBalancer == nil:
		return nameServersOf(serviceRefs("", s.Weighted, s.Failover), seen, t.nameServers)
	}
	l, transport := s.LoadBalancer, t.Transport(s.LoadBalancer)
	return nameServers{servesDNS(l.HealthCheck, l.Servers, l.Discovery), transport != nil && transport.ProxyProtocol != nil}
}

func (u *UDP) nameServers(service string, seen map[string]bool) nameServers {
	s := u.Services[service]
	switch {
	case s == nil:
		return nameServers{}
	case s.LoadBalancer == nil:
		return nameServersOf(serviceRefs("", s.Weighted, s.Failover), seen, u.nameServers)
	}
	l, transport := s.LoadBalancer, u.Transport(s.LoadBalancer)
	found := l.Protocol == "dns" || servesDNS(l.HealthCheck, l.Servers, l.Discovery)
	return nameServers{found, transport != nil && transport.ProxyProtocol != nil}
}

// nameServersOf combines the results for the children of a service.
func nameServersOf(children []uncheckedRef, seen map[string]bool, of func(string, map[string]bool) nameServers) nameServers {
	all := nameServers{seeClients: true}
	for _, child := range children {
		if !seen[*child.name] {
			seen[*child.name] = true
			one := of(*child.name, seen)
			all = nameServers{all.found || one.found, all.seeClients && one.seeClients}
		}
	}
	return all
}

// servesDNS applies the signs of DNS over UDP, which are the same over TCP.
func servesDNS(h *HealthCheck, servers []Server, discovery Discovery) bool {
	return writtenProtocol("udp", h, servers, discovery) == appproto.DNS
}

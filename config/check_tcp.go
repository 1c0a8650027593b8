package config

import (
	"fmt"
	"net/netip"
	"strconv"
)

func (t *TCP) check(c *checker) {
	for _, name := range sortedKeys(t.Routers) {
		t.Routers[name].check(c, "tcp.routers."+name)
	}
	c.sameRules("tcp")
	checkServerNames(c)
	for _, name := range sortedKeys(t.Middlewares) {
		c.one("tcp.middlewares."+name, t.Middlewares[name])
		c.checkMembers("tcp.middlewares."+name, t.Middlewares[name])
	}
	next := make(map[string][]checkedRef, len(t.Services))
	for _, name := range sortedKeys(t.Services) {
		s, at := t.Services[name], "tcp.services."+name
		c.one(at, s)
		if s.LoadBalancer != nil {
			s.LoadBalancer.check(c, at+".loadBalancer")
		}
		s.checkMySQL(c, at, name)
		next[name] = checkReferences(c, "tcp.services", t.Services, serviceRefs(at, s.Weighted, s.Failover))
	}
	c.cycles(sortedKeys(t.Services), func(name string) []checkedRef { return next[name] })
}

// checkPassthrough rejects client certificates for a router that does not terminate TLS, and so cannot check them.
func (t *RouterTLS) checkPassthrough(c *checker, at string) {
	if t != nil && t.Passthrough && t.Options != "" && t.Options != "default" && c.cfg.TLS.Options[t.Options] != nil && c.tlsOptionsRestrict(t.Options) {
		c.fail(at+".tls.options", "requires client certificates, which weir cannot check with passthrough", "remove passthrough, or let the server check them and remove this key")
	}
}

func (l *LoadBalancer) check(c *checker, at string) {
	checkServers(c, at, l.Servers, l.Discovery, l.HealthCheck != nil)
	if l.HealthCheck != nil {
		l.HealthCheck.check(c, at+".healthCheck", "TCP")
		l.checkRole(c, at)
	}
	l.OnDemand.check(c, at, l.HoldFor, l.Queue)
	ref := &l.ServersTransport
	checkReference(c, at+".serversTransport", &ref.Name, "tcp.serversTransports", c.cfg.TCP.ServersTransports)
}

// checkStartTLS checks that a router fits the protocols of its entrypoints.
func (r *TCPRouter) checkStartTLS(c *checker, at string) {
	for _, name := range r.EntryPoints {
		e := c.cfg.EntryPoints[name]
		switch {
		case e == nil || e.Protocol == "":
		case r.TLS == nil:
			c.failf(at+".tls", "missing: with protocol: %s, all connections of entryPoints.%s use TLS", e.Protocol, name)
		case e.Protocol == "rdp" && !r.TLS.Passthrough:
			c.fail(at+".tls", "cannot end the TLS of RDP, to which the login is bound", "write passthrough: true")
		case e.Protocol == "ftp" && !r.TLS.Passthrough:
			c.fail(at+".tls", "cannot end the TLS of FTP, whose transfers the server has to encrypt, too", "write passthrough: true")
		}
	}
}

// checkServers checks the servers of a service and its discovery sources.
func checkServers(c *checker, at string, servers []Server, discovery Discovery, checked bool) {
	discovery.check(c, at+".discovery")
	if len(servers) == 0 && len(discovery) == 0 && !c.cfg.likeTraefik() && !c.brokenWithin(at) {
		c.fail(at+".servers", "the service has no servers", `add one, such as { address: "10.0.0.1:5432" }, or write discovery`)
	}
	first := map[string]int{}
	for i := range servers {
		here := fmt.Sprintf("%s.servers[%d].address", at, i)
		if servers[i].Address == "" {
			continue // reported as missing
		}
		p, wrong := parseServerAddress(servers[i].Address)
		if wrong != nil {
			c.fail(here, wrong.message, wrong.hint)
			continue
		}
		if j, twice := first[p.String()]; twice {
			c.failf(here, "%s duplicates servers[%d]", servers[i].Address, j)
			continue
		}
		first[p.String()] = i
		checkHealthPort(c, fmt.Sprintf("%s.servers[%d].checkPort", at, i), servers[i].CheckPort, p.path != "", checked)
	}
}

// checkHealthPort checks the port for health checks of one server. checked says whether its service has any.
func checkHealthPort(c *checker, at string, port int, socket, checked bool) {
	switch {
	case port == 0:
	case socket:
		c.fail(at, "a Unix socket has no port", "remove the key")
	case !checked && !c.brokenWithin(at):
		c.warn(at, "has no effect: the service has no health check", "add healthCheck: {}")
	}
}

// zoneError returns an error if the zone of a server's address cannot be used.
// Only interface numbers are supported: weir passes them to the kernel and does
// not look up names.
func zoneError(ip netip.Addr) *valueError {
	zone := ip.Zone()
	number, err := strconv.ParseUint(zone, 10, 32)
	switch {
	case zone == "":
		return nil
	case !ip.IsLinkLocalUnicast():
		message := fmt.Sprintf("%q has a zone, which only a link-local address has", abbreviated(ip.String()))
		return &valueError{message, "remove the % and what follows it"}
	case err != nil || number == 0 || strconv.FormatUint(number, 10) != zone:
		message := fmt.Sprintf("the zone %q is not the number of an interface", abbreviated(zone))
		return &valueError{message, "write its number, which ip link shows"}
	}
	return nil
}

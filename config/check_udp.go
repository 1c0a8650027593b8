package config

import (
	"fmt"
	"slices"
	"strings"
)

func (u *UDP) check(c *checker) {
	if u == nil {
		return
	}
	for _, name := range sortedKeys(u.Routers) {
		u.Routers[name].check(c, "udp.routers."+name)
	}
	c.sameRules("udp")
	for _, name := range sortedKeys(u.Middlewares) {
		c.one("udp.middlewares."+name, u.Middlewares[name])
		c.checkMembers("udp.middlewares."+name, u.Middlewares[name])
	}
	for _, name := range sortedKeys(u.ServersTransports) {
		u.ServersTransports[name].check(c, "udp.serversTransports."+name)
	}
	next := make(map[string][]checkedRef, len(u.Services))
	for _, name := range sortedKeys(u.Services) {
		s, at := u.Services[name], "udp.services."+name
		c.one(at, s)
		if s.LoadBalancer != nil {
			s.LoadBalancer.check(c, at+".loadBalancer")
		}
		next[name] = checkReferences(c, "udp.services", u.Services, serviceRefs(at, s.Weighted, s.Failover))
	}
	c.cycles(sortedKeys(u.Services), func(name string) []checkedRef { return next[name] })
	u.checkDefaultRouters(c)
	leaders := u.checkModes(c, next)
	u.checkFlowLimits(c, leaders)
	u.checkRulesHaveFlows(c, leaders)
	u.setDefaultResponses(c, next)
}

func (l *UDPLoadBalancer) check(c *checker, at string) {
	checkServers(c, at, l.Servers, l.Discovery, l.HealthCheck != nil)
	for i := range l.Servers {
		if l.Servers[i].Socket() != "" {
			c.fail(fmt.Sprintf("%s.servers[%d].address", at, i), "is a Unix socket, which only TCP servers can have", "")
		}
	}
	if l.HealthCheck != nil {
		l.HealthCheck.check(c, at+".healthCheck", "UDP")
	}
	ref := &l.ServersTransport
	checkReference(c, at+".serversTransport", &ref.Name, "udp.serversTransports", c.cfg.UDP.ServersTransports)
	ref.Inline.check(c, at+".serversTransport")
	l.checkAffinity(c, at)
	l.normalize()
}

// checkAffinity checks the keys that apply only with, or only without, flows.
func (l *UDPLoadBalancer) checkAffinity(c *checker, at string) {
	switch {
	case c.brokenAt(at + ".affinity"): // the allowed keys depend on it
	case l.Affinity == "none" && l.Protocol == "tftp":
		c.fail(at+".protocol", "needs affinity: source", "a file takes many datagrams, all of one server")
	case l.Affinity == "none":
		if l.Responses > 0 {
			c.fail(at+".responses", "has no effect with affinity none", "there are no flows; remove the key")
		}
		if l.KeepPort {
			c.fail(at+".keepPort", "cannot be used with affinity none", "which sends the datagrams of all clients through one socket; remove one of the keys")
		}
		if l.Protocol == "oneWay" && l.QueryTimeout > 0 {
			c.fail(at+".queryTimeout", "has no effect with protocol oneWay", "there are no responses; remove the key")
		}
	default:
		const hint = "only with affinity: none"
		if l.Protocol == "tftp" && l.Responses > 0 {
			c.fail(at+".responses", "cannot be used with protocol tftp", "a file takes many datagrams; remove the key")
		}
		if l.Protocol != "" && l.Protocol != "tftp" {
			c.fail(at+".protocol", "has no effect with affinity source", hint)
		}
		if l.QueryTimeout > 0 {
			c.fail(at+".queryTimeout", "has no effect with affinity source", hint)
		}
	}
}

const dnsPort = 53

// setDefaultResponses sets the default of responses to 1 for DNS. Resolvers use a new
// source port for each query; if flows stayed open after the response, a resolver
// would soon reach the limit of flows per source.
func (u *UDP) setDefaultResponses(c *checker, next map[string][]checkedRef) {
	dns, others := map[string]bool{}, map[string]bool{} // services reached through port 53, and through other ports
	for _, r := range u.Routers {
		for _, name := range r.EntryPoints {
			if e := c.cfg.EntryPoints[name]; e != nil && e.Listen().First == dnsPort && e.Listen().Last == dnsPort {
				addReachable(dns, r.Service, next)
			} else {
				addReachable(others, r.Service, next)
			}
		}
	}
	for name, s := range u.Services {
		l, at := s.LoadBalancer, "udp.services."+name+".loadBalancer.responses"
		if l == nil || l.Affinity == "none" || !(dns[name] && !others[name] || l.servesDNS()) {
			continue
		}
		if !c.written(at) {
			l.Responses = 1
		} else if l.Responses == 0 {
			c.warn(at, "keeps a flow for each query until udp.timeout: resolvers use a new port for each query and soon reach udp.maxSessionsPerSource",
				"set 1, or use affinity: none instead")
		}
	}
}

// addReachable adds a service and all services that it refers to.
func addReachable(all map[string]bool, name string, next map[string][]checkedRef) {
	if all[name] {
		return
	}
	all[name] = true
	for _, r := range next[name] {
		addReachable(all, r.name, next)
	}
}

// servesDNS reports whether the servers are DNS servers, by their ports or health check.
func (l *UDPLoadBalancer) servesDNS() bool {
	if l.HealthCheck != nil && l.HealthCheck.Type == "dns" {
		return true
	}
	other := func(s Server) bool { return !strings.HasSuffix(s.Address, ":53") }
	return len(l.Servers) > 0 && !slices.ContainsFunc(l.Servers, other)
}

// check checks the transport settings; t may be nil.
func (t *UDPServersTransport) check(c *checker, at string) {
	if t != nil && t.ProxyProtocol != nil && t.ProxyProtocol.Version == 1 {
		c.fail(at+".proxyProtocol.version", "version 1 has no header for datagrams", "write 2, or remove the key")
	}
}

// checkDefaultRouters reports UDP entrypoints with several routers without a rule.
func (u *UDP) checkDefaultRouters(c *checker) {
	owner := map[string]string{} // of each entrypoint, its first router
	for _, name := range filesFirst(u.Routers) {
		if u.Routers[name].Rule != "" {
			continue
		}
		at := "udp.routers." + name + ".entryPoints"
		for i, e := range u.Routers[name].EntryPoints {
			other, taken := owner[e]
			switch {
			case !taken:
				owner[e] = name
			case other != name:
				here := at
				if c.written(at) {
					here = fmt.Sprintf("%s[%d]", at, i)
				}
				file, line, col := c.cfg.Position("udp.routers." + other)
				c.fail(here, fmt.Sprintf("%q has a router already, udp.routers.%s at %s:%d:%d", e, other, file, line, col),
					"use separate entrypoints for each router; QUIC connections can also be told apart by a rule with HostSNI")
			}
		}
	}
}

// checkRulesHaveFlows reports services without flows at entrypoints whose routers have rules: only the first datagrams of a
// connection have what a rule is about.
func (u *UDP) checkRulesHaveFlows(c *checker, leaders map[string]string) {
	ruled := map[string]string{} // for each entrypoint, its first router with a rule
	for _, name := range filesFirst(u.Routers) {
		for _, e := range u.Routers[name].EntryPoints {
			if u.Routers[name].Rule != "" && ruled[e] == "" {
				ruled[e] = name
			}
		}
	}
	for _, name := range sortedKeys(u.Routers) {
		r := u.Routers[name]
		leader := leaders[r.Service]
		if leader == "" || u.Services[leader].LoadBalancer.Affinity != "none" {
			continue
		}
		for _, e := range r.EntryPoints {
			if addTo(&c.flowless, e, true); ruled[e] != "" {
				c.fail(blamed("udp.routers."+name+".service", "udp.routers."+ruled[e]+".rule", "udp.services."+leader+".loadBalancer"),
					fmt.Sprintf("udp.services.%s has no flows (affinity none), but udp.routers.%s has a rule at the same entrypoint, %s", leader, ruled[e], e),
					"write affinity: source, or use another entrypoint")
				break
			}
		}
	}
}

// udpMode is how a load balancer distributes datagrams. It must be the same for
// all datagrams of an entrypoint.
type udpMode struct {
	affinity, protocol string
	queryTimeout       Duration
}

func (l *UDPLoadBalancer) mode() udpMode { return udpMode{l.Affinity, l.Protocol, l.QueryTimeout} }

func (m udpMode) String() string {
	words := []string{"affinity " + m.affinity}
	if m.protocol != "" {
		words = append(words, "protocol "+m.protocol)
	}
	if m.queryTimeout > 0 {
		words = append(words, "queryTimeout "+m.queryTimeout.String())
	}
	return strings.Join(words, ", ")
}

// checkModes reports load balancers below one service whose modes differ. It
// returns for each service the first valid load balancer at or below it, or "".
// next holds the references of each service.
func (u *UDP) checkModes(c *checker, next map[string][]checkedRef) map[string]string {
	services := u.Services
	leaders := make(map[string]string, len(services))
	var visit func(string) string
	visit = func(name string) string {
		if leader, seen := leaders[name]; seen {
			return leader
		}
		leaders[name] = "" // ends cycles, which are reported elsewhere
		if services[name].LoadBalancer != nil && modeKnown(c, name) {
			leaders[name] = name
		}
		for _, r := range next[name] {
			first, other := leaders[name], visit(r.name)
			switch {
			case first == "" || other == "":
				leaders[name] = orDefault(first, other)
			case services[first].LoadBalancer.mode() != services[other].LoadBalancer.mode():
				at := blamed(r.at, "udp.services."+other+".loadBalancer", "udp.services."+first+".loadBalancer")
				c.fail(at, fmt.Sprintf("udp.services.%s has %s, but udp.services.%s has %s", other,
					services[other].LoadBalancer.mode(), first, services[first].LoadBalancer.mode()),
					"these settings must be the same for all servers behind a service")
			}
		}
		return leaders[name]
	}
	for _, name := range sortedKeys(services) {
		visit(name)
	}
	return leaders
}

// modeKnown reports whether the keys that make up the mode are valid.
func modeKnown(c *checker, service string) bool {
	at := "udp.services." + service + ".loadBalancer"
	return !c.brokenAt(at+".affinity") && !c.brokenAt(at+".protocol") && !c.brokenAt(at+".queryTimeout")
}

// checkFlowLimits reports flow limits on the way to a service without flows. They would
// have no effect, which could go unnoticed.
func (u *UDP) checkFlowLimits(c *checker, leaders map[string]string) {
	for _, name := range sortedKeys(u.Routers) {
		r := u.Routers[name]
		leader := leaders[r.Service]
		if leader == "" || u.Services[leader].LoadBalancer.Affinity != "none" {
			continue
		}
		for i, m := range r.Middlewares {
			if m := u.Middlewares[m]; m != nil && m.MaxSessionsPerSource != nil {
				c.fail(blamed(fmt.Sprintf("udp.routers.%s.middlewares[%d]", name, i), "udp.services."+leader+".loadBalancer"),
					fmt.Sprintf("limits flows, but udp.services.%s has none (affinity none)", leader), "write a rateLimit, which counts datagrams")
			}
		}
		for _, listens := range r.EntryPoints {
			if e := c.cfg.EntryPoints[listens]; e != nil && e.UDP != nil && e.UDP.MaxAmplification > 0 {
				c.fail(blamed("entryPoints."+listens+".udp.maxAmplification", "udp.services."+leader+".loadBalancer", "udp.routers."+name),
					fmt.Sprintf("limits flows, but udp.services.%s has none (affinity none)", leader),
					"have the servers limit their responses, or write affinity: source there")
			}
		}
	}
}

package config

import (
	"fmt"

	"github.com/weirlb/weir/internal/rule"
)

// UDP is the routing of UDP datagrams.
type UDP struct {
	Routers           map[string]*UDPRouter           `yaml:"routers" doc:"UDP routers by name. A router selects the service for the datagrams on its entrypoints."`
	Middlewares       map[string]*UDPMiddleware       `yaml:"middlewares" doc:"UDP middlewares by name. A middleware checks a datagram before it is forwarded."`
	Services          map[string]*UDPService          `yaml:"services" doc:"UDP services by name. A service forwards datagrams to its servers or to other services."`
	ServersTransports map[string]*UDPServersTransport `yaml:"serversTransports" doc:"Reusable settings for connections to servers, by name."`
}

func (u *UDP) check(c *checker) {
	if u == nil {
		return
	}
	for _, name := range sortedKeys(u.Routers) {
		u.Routers[name].check(c, "udp.routers."+name)
	}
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
	u.checkQUICLB(c)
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
				if c.cfg.Written(at) {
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
	ruled := u.ruledEntryPoints()
	for name, r := range sorted(u.Routers) {
		leader := leaders[r.Service]
		if leader == "" || u.Services[leader].LoadBalancer.Affinity != "none" {
			continue
		}
		for _, e := range r.EntryPoints {
			addTo(&c.flowless, e, true)
			if ruled[e] != "" {
				c.fail(blamed("udp.routers."+name+".service", "udp.routers."+ruled[e]+".rule", "udp.services."+leader+".loadBalancer"),
					fmt.Sprintf("udp.services.%s has no flows (affinity none), but udp.routers.%s has a rule at the same entrypoint, %s", leader, ruled[e], e),
					"write affinity: source, or use another entrypoint")
				break
			}
		}
	}
}

// ruledEntryPoints returns the first router with a rule for each entrypoint that has such a router.
func (u *UDP) ruledEntryPoints() map[string]string {
	ruled := map[string]string{}
	for _, name := range filesFirst(u.Routers) {
		for _, e := range u.Routers[name].EntryPoints {
			if u.Routers[name].Rule != "" && ruled[e] == "" {
				ruled[e] = name
			}
		}
	}
	return ruled
}

// checkFlowLimits reports flow limits on the way to a service without flows. They would
// have no effect, which could go unnoticed.
func (u *UDP) checkFlowLimits(c *checker, leaders map[string]string) {
	for name, r := range sorted(u.Routers) {
		leader := leaders[r.Service]
		if leader == "" || u.Services[leader].LoadBalancer.Affinity != "none" {
			continue
		}
		for i, m := range r.Middlewares {
			if m := u.Middlewares[m]; m != nil && m.MaxSessionsPerSource != nil {
				c.fail(blamed(fmt.Sprintf("udp.routers.%s.middlewares[%d]", name, i), "udp.services."+leader+".loadBalancer"),
					fmt.Sprintf("limits flows, but udp.services.%s has none (affinity none)", leader), "write a rateLimit, which limits datagrams")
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

// UDPRouter routes datagrams of its entrypoints to a service. In a loaded Config EntryPoints is never
// empty, and an entrypoint has at most one router without a rule.
type UDPRouter struct {
	EntryPoints []string `yaml:"entryPoints" secret:"no" provider:"yes" kernel:"yes" doc:"UDP entrypoints that the router uses. An entrypoint may have only one router without a rule. Default: all UDP entrypoints."`
	Rule        string   `yaml:"rule" secret:"rule" provider:"yes" kernel:"no" doc:"Rule that selects the router's QUIC connections. It combines the matchers HostSNI, HostSNIRegexp, ClientIP and ALPN with &&, ||, ! and parentheses. A router without a rule gets the traffic that no other router on the entrypoint matches."`
	Priority    int      `yaml:"priority" provider:"yes" kernel:"yes" doc:"Routers with a higher priority are tried first. 0 means that the priority is the length of the rule."`
	Middlewares []string `yaml:"middlewares" secret:"no" provider:"yes" kernel:"checked" doc:"Names of UDP middlewares, in the order in which they run."`
	Service     string   `yaml:"service" need:"true" secret:"no" provider:"yes" kernel:"checked" doc:"Name of the UDP service for the datagrams."`
}

func (r *UDPRouter) check(c *checker, at string) {
	c.routerEntryPoints(at, &r.EntryPoints, "udp")
	if r.Rule != "" {
		c.rule(at+".rule", r.Rule, rule.TCP, true)
		if readsPostgres(r.Rule) {
			c.fail(at+".rule", "matches only PostgreSQL, which does not use UDP", "use a TCP router")
		}
	} else if r.Priority != 0 {
		c.fail(at+".priority", "has no effect without a rule", "add a rule, or remove the key: without a rule, the router gets what no other router matches")
	}
	checkReference(c, at+".service", &r.Service, "udp.services", c.cfg.UDP.Services)
	checkNames(c, at+".middlewares", r.Middlewares, "udp.middlewares", c.cfg.UDP.Middlewares)
}

// UDPMiddleware has exactly one member set.
type UDPMiddleware struct {
	IPAllowList          *IPAllowList          `yaml:"ipAllowList" provider:"yes" restricts:"yes" doc:"Accepts only datagrams from the listed client addresses."`
	IPDenyList           *IPDenyList           `yaml:"ipDenyList" provider:"yes" restricts:"yes" doc:"Rejects datagrams from the listed client addresses."`
	RateLimit            *RateLimit            `yaml:"rateLimit" provider:"yes" doc:"Limits the rate of datagrams per client address."`
	MaxSessionsPerSource *MaxSessionsPerSource `yaml:"maxSessionsPerSource" provider:"yes" doc:"Limits the number of flows per client address. Cannot be used for services with affinity none."`

	CrowdSec *ConnCrowdSec `yaml:"crowdSec" restricts:"yes" provider:"yes" doc:"Rejects datagrams from clients that CrowdSec has banned."`
	GeoBlock *ConnGeoBlock `yaml:"geoBlock" restricts:"yes" provider:"yes" doc:"Allows or rejects datagrams by the client's country."`
}

// MaxSessionsPerSource limits the flows of each client address.
type MaxSessionsPerSource struct {
	Amount int `yaml:"amount" need:"true" min:"1" provider:"yes" doc:"Maximum number of flows per client address."`
}

// UDPService has exactly one member set. Weighted and Failover refer to other services and nest
// without cycles. All load balancers at or below one service have the same Affinity, Protocol
// and QueryTimeout.
type UDPService struct {
	LoadBalancer *UDPLoadBalancer `yaml:"loadBalancer" provider:"yes" doc:"Balances datagrams across servers."`
	Weighted     *Weighted        `yaml:"weighted" provider:"yes" doc:"Distributes datagrams across other services by weight."`
	Failover     *Failover        `yaml:"failover" provider:"yes" doc:"Uses a fallback service while the primary service has no usable server."`
}

// UDPServersTransportRef is the name of an entry of udp.serversTransports, or the settings
// themselves; UDP.Transport resolves it. The zero value is neither.
type UDPServersTransportRef struct {
	Name   string               `yaml:",scalar" doc:"Name of an entry of udp.serversTransports."`
	Inline *UDPServersTransport `yaml:",object" doc:"Connection settings for the servers."`
}

// UDPServersTransport has the settings for datagrams to servers.
type UDPServersTransport struct {
	ProxyProtocol *SendProxyProtocol `yaml:"proxyProtocol" toggle:"bool" provider:"yes" kernel:"no" doc:"Prepends a PROXY protocol header with the client address to each datagram. Requires version 2."`
}

func (t *UDPServersTransport) check(c *checker, at string) {
	if t == nil || t.ProxyProtocol == nil {
		return
	}
	if t.ProxyProtocol.TLVs != nil {
		c.fail(at+".proxyProtocol.tlvs", "has no effect for UDP", "remove the key")
	}
	if t.ProxyProtocol.Version == 1 {
		c.fail(at+".proxyProtocol.version", "version 1 has no header for datagrams", "write 2, or remove the key")
	}
}

// Transport returns the connection settings for the servers of lb, with references resolved. In a
// loaded Config it never returns nil.
func (u *UDP) Transport(lb *UDPLoadBalancer) *UDPServersTransport {
	if lb.ServersTransport.Inline != nil {
		return lb.ServersTransport.Inline
	}
	if named := u.ServersTransports[lb.ServersTransport.Name]; named != nil {
		return named
	}
	return &UDPServersTransport{}
}

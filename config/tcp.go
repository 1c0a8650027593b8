package config

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/rule"
)

// TCP is the routing of TCP connections.
type TCP struct {
	Routers           map[string]*TCPRouter           `yaml:"routers" doc:"TCP routers by name. A router selects the service for the connections that match its rule."`
	Middlewares       map[string]*TCPMiddleware       `yaml:"middlewares" doc:"TCP middlewares by name. A middleware checks a connection before it is forwarded."`
	Services          map[string]*TCPService          `yaml:"services" doc:"TCP services by name. A service forwards connections to its servers or to other services."`
	ServersTransports map[string]*TCPServersTransport `yaml:"serversTransports" doc:"Reusable settings for connections to servers, by name."`
}

func (t *TCP) check(c *checker) {
	for _, name := range sortedKeys(t.Routers) {
		t.Routers[name].check(c, "tcp.routers."+name)
	}
	for name, transport := range sorted(t.ServersTransports) {
		transport.ProxyProtocol.check(c, "tcp.serversTransports."+name)
	}
	for _, s := range c.cfg.serverTLS() {
		c.serverName(s.at+".serverName", s.value.ServerName)
	}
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
			s.LoadBalancer.checkMongoDB(c, at+".loadBalancer", name)
		}
		s.checkMySQL(c, at, name)
		next[name] = checkReferences(c, "tcp.services", t.Services, serviceRefs(at, s.Weighted, s.Failover))
	}
	c.cycles(sortedKeys(t.Services), func(name string) []checkedRef { return next[name] })
}

// TCPRouter routes the connections that its rule matches to a service. In a loaded Config
// EntryPoints is never empty, and names have no "@file" suffix.
type TCPRouter struct {
	EntryPoints []string   `yaml:"entryPoints" secret:"no" provider:"yes" kernel:"yes" doc:"Entrypoints that the router uses. Default: the entrypoints with asDefault, or else all TCP entrypoints."`
	Rule        string     `yaml:"rule" need:"true" secret:"rule" provider:"yes" kernel:"checked" doc:"Rule that selects the router's connections. It combines the matchers HostSNI, HostSNIRegexp, ClientIP, ALPN, PostgresDatabase and PostgresUser with &&, ||, ! and parentheses."`
	RuleSyntax  string     `yaml:"ruleSyntax" enum:"v3" provider:"yes" kernel:"yes" doc:"Version of the rule syntax. v2 is also accepted, and weir converts such rules to v3."`
	Priority    int        `yaml:"priority" provider:"yes" kernel:"yes" doc:"Routers with a higher priority are tried first. 0 means that the priority is the length of the rule."`
	Middlewares []string   `yaml:"middlewares" secret:"no" provider:"yes" kernel:"checked" doc:"Names of TCP middlewares, in the order in which they run."`
	Service     string     `yaml:"service" need:"true" secret:"no" provider:"yes" kernel:"checked" doc:"Name of the TCP service for the matching connections."`
	TLS         *RouterTLS `yaml:"tls" toggle:"bool" provider:"yes" kernel:"offload" doc:"Makes the router accept only TLS connections. weir terminates TLS unless passthrough is set."`
}

func (r *TCPRouter) check(c *checker, at string) {
	c.routerEntryPoints(at, &r.EntryPoints, "tcp")
	c.rule(at+".rule", r.Rule, rule.TCP, r.TLS != nil || c.brokenAt(at+".tls"))
	checkReference(c, at+".service", &r.Service, "tcp.services", c.cfg.TCP.Services)
	checkNames(c, at+".middlewares", r.Middlewares, "tcp.middlewares", c.cfg.TCP.Middlewares)
	if r.TLS != nil && (r.TLS.Options != "" || !r.TLS.Passthrough) {
		c.tlsOptionsName(at+".tls.options", &r.TLS.Options)
	}
	r.checkStartTLS(c, at)
	r.TLS.checkPassthrough(c, at)
	if r.TLS != nil && r.TLS.Passthrough && readsPostgres(r.Rule) {
		c.fail(at+".tls.passthrough", "hides the user and the database, which the rule needs",
			"remove passthrough, so that weir terminates TLS")
	}
}

// checkStartTLS checks that a router fits the protocols of its entrypoints.
func (r *TCPRouter) checkStartTLS(c *checker, at string) {
	for _, name := range r.EntryPoints {
		e := c.cfg.EntryPoints[name]
		switch {
		case e == nil || e.Protocol == "":
		case readsPostgres(r.Rule):
			c.failf(at+".rule", "matches only PostgreSQL, but entryPoints.%s has protocol: %s", name, e.Protocol)
		case r.TLS == nil:
			c.failf(at+".tls", "missing: with protocol: %s, all connections of entryPoints.%s use TLS", e.Protocol, name)
		case e.Protocol == "rdp" && !r.TLS.Passthrough:
			c.fail(at+".tls", "cannot terminate TLS for RDP, because the login is bound to the TLS session", "write passthrough: true")
		case e.Protocol == "ftp" && !r.TLS.Passthrough:
			c.fail(at+".tls", "cannot terminate TLS for FTP, because the server must also encrypt the data connections", "write passthrough: true")
		}
	}
}

// RouterTLS makes a router accept only TLS connections. TLS is terminated unless
// Passthrough is set.
type RouterTLS struct {
	Passthrough  bool        `yaml:"passthrough" provider:"yes" doc:"Forwards the encrypted connection to the server instead of terminating TLS."`
	Options      string      `yaml:"options" secret:"no" provider:"yes" doc:"Name of the entry of tls.options to use. Default: the entry named default."`
	CertResolver string      `yaml:"certResolver" secret:"no" provider:"yes" doc:"Name of the entry of certificatesResolvers that obtains the certificate."`
	Domains      []TLSDomain `yaml:"domains" provider:"yes" doc:"Certificates that certResolver obtains. Default: one certificate for the hosts in the rule."`
}

// checkPassthrough rejects client certificates for a router that does not terminate TLS, and so cannot check them.
func (t *RouterTLS) checkPassthrough(c *checker, at string) {
	if t != nil && t.Passthrough && t.Options != "" && t.Options != "default" && c.cfg.TLS.Options[t.Options] != nil && c.tlsOptionsRestrict(t.Options) {
		c.fail(at+".tls.options", "requires client certificates, which weir cannot check with passthrough", "remove passthrough, or let the server check them and remove this key")
	}
}

// TCPMiddleware has exactly one member set.
type TCPMiddleware struct {
	IPAllowList  *IPAllowList  `yaml:"ipAllowList" provider:"yes" restricts:"yes" doc:"Accepts only connections from the listed client addresses."`
	IPDenyList   *IPDenyList   `yaml:"ipDenyList" provider:"yes" restricts:"yes" doc:"Rejects connections from the listed client addresses."`
	InFlightConn *InFlightConn `yaml:"inFlightConn" provider:"yes" doc:"Limits the number of open connections per client address."`
	RateLimit    *RateLimit    `yaml:"rateLimit" provider:"yes" doc:"Limits the rate of new connections per client address."`

	CrowdSec *ConnCrowdSec `yaml:"crowdSec" restricts:"yes" provider:"yes" doc:"Rejects connections from clients that CrowdSec has banned."`
	GeoBlock *ConnGeoBlock `yaml:"geoBlock" restricts:"yes" provider:"yes" doc:"Allows or rejects connections by the client's country."`
}

// IPAllowList accepts only clients from the listed networks.
type IPAllowList struct {
	SourceRange []netip.Prefix `yaml:"sourceRange" need:"true" provider:"yes" doc:"Client addresses or networks to accept."`
}

// IPDenyList rejects TCP or UDP clients from the listed networks.
type IPDenyList struct {
	SourceRange []netip.Prefix `yaml:"sourceRange" need:"true" provider:"yes" doc:"Client addresses or networks to reject. At most 1,000."`
}

// maxDeniedNetworks limits the size of the allow list that a deny list is compiled to.
const maxDeniedNetworks = 1000

func (l *IPDenyList) check(c *checker, at string) {
	if len(l.SourceRange) > maxDeniedNetworks {
		c.fail(at+".sourceRange", fmt.Sprintf("has %d entries, but the limit is %d", len(l.SourceRange), maxDeniedNetworks),
			"list networks instead of single addresses, or use a firewall or the middleware crowdSec")
	}
}

// InFlightConn limits the open connections of each client address.
type InFlightConn struct {
	Amount int    `yaml:"amount" need:"true" min:"1" provider:"yes" doc:"Maximum number of open connections per client address. Connections from before the middleware was added do not count."`
	Scope  string `yaml:"scope" enum:"node|cluster" provider:"yes" doc:"Whether the limit applies to each node separately or to the whole cluster."`
}

func (l *InFlightConn) setDefaults() { l.Scope = ScopeNode }

func (l *InFlightConn) check(c *checker, at string) { c.scope(at, l.Scope) }

// RateLimit is a token bucket for each client address. It allows Average new connections,
// datagrams or requests per Period, and Burst at once.
type RateLimit struct {
	Average int      `yaml:"average" need:"true" min:"1" provider:"yes" doc:"Average number of new connections or datagrams allowed per period and client address."`
	Burst   int      `yaml:"burst" min:"1" provider:"yes" doc:"Maximum number of new connections or datagrams allowed in a burst."`
	Period  Duration `yaml:"period" min:"1ms" provider:"yes" doc:"Time period to which average refers."`
	Scope   string   `yaml:"scope" enum:"node|cluster" provider:"yes" doc:"Whether the limit applies to each node separately or to the whole cluster."`
}

func (r *RateLimit) setDefaults() {
	*r = RateLimit{Burst: 1, Period: Duration(time.Second), Scope: ScopeNode}
}

func (r *RateLimit) check(c *checker, at string) { c.scope(at, r.Scope) }

// TCPService has exactly one member set. Weighted and Failover refer to other services and
// nest without cycles.
type TCPService struct {
	LoadBalancer *LoadBalancer `yaml:"loadBalancer" provider:"yes" doc:"Balances connections across servers."`
	Weighted     *Weighted     `yaml:"weighted" provider:"yes" doc:"Distributes connections across other services by weight."`
	Failover     *Failover     `yaml:"failover" provider:"yes" doc:"Uses a fallback service while the primary service has no usable server."`
}

// Weighted distributes traffic over other services.
type Weighted struct {
	Services    []WeightedService `yaml:"services" need:"true" provider:"yes" doc:"Services that share the traffic, with their weights."`
	HealthCheck *EmptyObject      `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Accepted for compatibility with Traefik, and has no effect. weir always skips services that have no usable server."`
}

// WeightedService is an entry of a list of weighted services.
type WeightedService struct {
	Name   string `yaml:"name" need:"true" secret:"no" provider:"yes" doc:"Name of the service."`
	Weight int    `yaml:"weight" min:"0" max:"65535" provider:"yes" doc:"Relative weight of the service. With 0, the service gets no traffic."`
}

func (w *WeightedService) setDefaults() { w.Weight = 1 }

// Failover uses Fallback while Service has no usable server.
type Failover struct {
	Service     string       `yaml:"service" need:"true" secret:"no" provider:"yes" doc:"Name of the primary service."`
	Fallback    string       `yaml:"fallback" need:"true" secret:"no" provider:"yes" doc:"Name of the service to use while the primary service has no usable server."`
	HealthCheck *EmptyObject `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Accepted for compatibility with Traefik, and has no effect. weir always considers the health of nested services."`
}

// EmptyObject is the value of Traefik's healthCheck: {} for services that refer to others.
// It has no effect, because weir always considers the health of nested services.
type EmptyObject struct{}

// serviceRefs returns the references of a weighted and of a failover service.
// Either may be nil.
func serviceRefs(at string, w *Weighted, f *Failover) []uncheckedRef {
	var out []uncheckedRef
	if w != nil {
		out = append(out, weightedRefs(at+".weighted", w.Services)...)
	}
	if f != nil {
		out = append(out, uncheckedRef{at + ".failover.service", &f.Service}, uncheckedRef{at + ".failover.fallback", &f.Fallback})
	}
	return out
}

func weightedRefs(at string, services []WeightedService) []uncheckedRef {
	var out []uncheckedRef
	for i := range services {
		out = append(out, uncheckedRef{fmt.Sprintf("%s.services[%d].name", at, i), &services[i].Name})
	}
	return out
}

package plan

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plugins"
)

// compileTCP compiles the tcp section.
func (c *compiler) compileTCP() {
	for name, m := range c.cfg.TCP.Middlewares {
		c.plan.Middlewares[TCP.Key(name)] = c.connPlugin("tcp.middlewares."+name, tcpMiddlewareOf(m), m.CrowdSec, m.GeoBlock)
	}
	for _, name := range control.SortedKeys(c.cfg.TCP.Services) {
		s := c.cfg.TCP.Services[name]
		p := compositeService(s.Weighted, s.Failover)
		if s.LoadBalancer != nil {
			p = Service{Pool: c.tcpPool(name, s.LoadBalancer)}
		}
		c.plan.Services[TCP.Key(name)] = p
	}
	c.plan.Routers = compileEach(c.cfg.TCP.Routers, c.tcpRouter)
}

func (c *compiler) tcpRouter(name string, r *config.TCPRouter) Router {
	p := Router{
		Text: r.Rule, Rank: c.cfg.Providers.Rank(name), Middlewares: slices.Clone(r.Middlewares),
		Service: TCP.Key(r.Service), ruleHash: hashRule(r.Rule),
	}
	p.Rule, p.Priority = c.rule("tcp.routers."+name, r.Rule, r.Priority)
	switch {
	case p.Rule == nil || r.TLS == nil:
	case r.TLS.Passthrough:
		p.TLS = l4.Passthrough
	default:
		p.TLS, p.TLSKey = l4.Terminate, c.routerTLS(r.TLS.Options, p.Rule)
	}
	return p
}

// compositeService compiles a TCP or UDP service that consists of other services.
func compositeService(w *config.Weighted, f *config.Failover) (p Service) {
	if w != nil {
		p.Weighted = childrenOf(w.Services)
	} else if f != nil {
		p.Failover = &Failover{f.Service, f.Fallback}
	}
	return p
}

// Middleware is a middleware for TCP connections or UDP flows. One of allow, inFlight, rate and plugin is set.
type Middleware struct {
	plugin   *plugins.Middleware
	allow    []netip.Prefix
	denyList bool // allow is the complement of a deny list, and may be empty
	inFlight int
	rate     *rate
	cluster  bool // the limit applies to all nodes together
}

type rate struct {
	average, burst int
	period         time.Duration
}

func tcpMiddlewareOf(m *config.TCPMiddleware) Middleware {
	switch {
	case m.IPAllowList != nil:
		return Middleware{allow: slices.Clone(m.IPAllowList.SourceRange)}
	case m.IPDenyList != nil:
		return denyListOf(m.IPDenyList)
	case m.InFlightConn != nil:
		return Middleware{inFlight: m.InFlightConn.Amount, cluster: m.InFlightConn.Scope == config.ScopeCluster}
	case m.RateLimit != nil:
		return rateMiddlewareOf(m.RateLimit)
	}
	return Middleware{}
}

func udpMiddlewareOf(m *config.UDPMiddleware) Middleware {
	switch {
	case m.IPAllowList != nil:
		return Middleware{allow: slices.Clone(m.IPAllowList.SourceRange)}
	case m.IPDenyList != nil:
		return denyListOf(m.IPDenyList)
	case m.MaxSessionsPerSource != nil:
		return Middleware{inFlight: m.MaxSessionsPerSource.Amount}
	case m.RateLimit != nil:
		return rateMiddlewareOf(m.RateLimit)
	}
	return Middleware{}
}

// denyListOf returns the allow list of all other clients, which every data path can apply.
func denyListOf(l *config.IPDenyList) Middleware {
	return Middleware{allow: ipset.Complement(l.SourceRange), denyList: true}
}

func rateMiddlewareOf(r *config.RateLimit) Middleware {
	return Middleware{rate: &rate{r.Average, r.Burst, time.Duration(r.Period)}, cluster: r.Scope == config.ScopeCluster}
}

// NewMiddleware creates a TCP or UDP middleware. key is its key in Plan.Middlewares.
func NewMiddleware(key MiddlewareKey, p Middleware, c *limit.Cluster, now time.Time) l4.Middleware {
	name := key.Name // identifies a cluster-wide limit to other nodes, which expect a suffix only for UDP
	if key.Protocol == UDP {
		name = key.String()
	}
	switch {
	case p.plugin != nil:
		return p.plugin.Conn
	case p.rate != nil && p.cluster:
		return l4.NewClusterRateLimit(c, name, p.rate.average, p.rate.burst, p.rate.period, now)
	case p.rate != nil:
		return l4.NewRateLimit(p.rate.average, p.rate.burst, p.rate.period, now)
	case p.inFlight > 0 && p.cluster:
		return l4.NewClusterInFlightConn(c, name, p.inFlight)
	case p.inFlight > 0:
		return l4.NewInFlightConn(p.inFlight)
	case p.denyList:
		return l4.NewIPDenyList(p.allow)
	}
	return l4.NewIPAllowList(p.allow)
}

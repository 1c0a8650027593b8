package plan

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/l4"
)

func (c *compiler) router(name string) Router {
	r := c.cfg.TCP.Routers[name]
	at := "tcp.routers." + name
	p := Router{Text: r.Rule, Priority: r.Priority, Rank: c.cfg.Providers.Rank(name), Middlewares: slices.Clone(r.Middlewares), Service: TCP.Key(r.Service),
		Postgres: c.cfg.TCP.HasPostgres(r.Service)}
	expr, err := rule.Parse(r.Rule)
	if err != nil {
		c.fail(at+".rule", err.Error(), "")
		return p
	}
	p.Rule = expr
	if p.Priority == 0 {
		p.Priority = rule.Priority(r.Rule, expr)
	}
	switch {
	case r.TLS == nil:
	case r.TLS.Passthrough:
		p.TLS = l4.Passthrough
	default:
		p.TLS = l4.Terminate
		p.TLSKey = c.routerTLS(r.TLS.Options, expr)
	}
	return p
}

func (c *compiler) service(name string) Service {
	s := c.cfg.TCP.Services[name]
	var p Service
	switch {
	case s.LoadBalancer != nil:
		p.Pool = c.pool("tcp.services."+name+".loadBalancer", s.LoadBalancer)
	case s.Weighted != nil:
		p.Weighted = childrenOf(s.Weighted.Services)
	case s.Failover != nil:
		p.Failover = &Failover{s.Failover.Service, s.Failover.Fallback}
	}
	return p
}

// Middleware is a middleware for TCP connections or UDP flows. One field is set.
type Middleware struct {
	allow    []netip.Prefix
	inFlight int
	rate     *ratePlan
	cluster  bool // the limit counts on all nodes together
}

type ratePlan struct {
	average, burst int
	period         time.Duration
}

func middlewareOf(m *config.TCPMiddleware) Middleware {
	switch {
	case m.IPAllowList != nil:
		return Middleware{allow: slices.Clone(m.IPAllowList.SourceRange)}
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
	case m.MaxSessionsPerSource != nil:
		return Middleware{inFlight: m.MaxSessionsPerSource.Amount}
	case m.RateLimit != nil:
		return rateMiddlewareOf(m.RateLimit)
	}
	return Middleware{}
}

func rateMiddlewareOf(r *config.RateLimit) Middleware {
	return Middleware{rate: &ratePlan{r.Average, r.Burst, time.Duration(r.Period)}, cluster: r.Scope == config.ScopeCluster}
}

// NewMiddleware builds the middleware with a key in the plan.
func NewMiddleware(key MiddlewareKey, p Middleware, c *limit.Cluster, now time.Time) l4.Middleware {
	name := key.Name // identifies a cluster-wide limit to other nodes, which expect a suffix only for UDP
	if key.Protocol == UDP {
		name = key.String()
	}
	switch {
	case p.rate != nil && p.cluster:
		return l4.NewClusterRateLimit(c, name, p.rate.average, p.rate.burst, p.rate.period, now)
	case p.rate != nil:
		return l4.NewRateLimit(p.rate.average, p.rate.burst, p.rate.period, now)
	case p.inFlight > 0 && p.cluster:
		return l4.NewClusterInFlightConn(c, name, p.inFlight)
	case p.inFlight > 0:
		return l4.NewInFlightConn(p.inFlight)
	}
	return l4.NewIPAllowList(p.allow)
}

package plan

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

// Middlewares that limit clients by address, rate or concurrency.

type ipAllowListPlan struct {
	ranges       []netip.Prefix
	rejectStatus int
	strategy     middleware.IPStrategy
}

func ipAllowListPlanOf(l *config.HTTPIPAllowList) ipAllowListPlan {
	return ipAllowListPlan{slices.Clone(l.SourceRange), l.RejectStatusCode, ipStrategyOf(l.IPStrategy)}
}

func (p ipAllowListPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.IPAllowListBy(name, p.ranges, p.rejectStatus, p.strategy), nil
}

type ipDenyListPlan struct {
	ranges       []netip.Prefix
	rejectStatus int
	strategy     middleware.IPStrategy
}

func ipDenyListPlanOf(l *config.HTTPIPDenyList) ipDenyListPlan {
	return ipDenyListPlan{slices.Clone(l.SourceRange), l.RejectStatusCode, ipStrategyOf(l.IPStrategy)}
}

func (p ipDenyListPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.IPDenyList(name, p.ranges, p.rejectStatus, p.strategy), nil
}

type rateLimitPlan struct {
	rate    ratePlan
	source  middleware.SourceCriterion
	cluster bool // counts on all nodes together
}

func rateLimitPlanOf(r *config.HTTPRateLimit) rateLimitPlan {
	return rateLimitPlan{
		rate:    ratePlan{r.Average, r.Burst, time.Duration(r.Period)},
		source:  sourceCriterionOf(r.SourceCriterion, middleware.SourceCriterion{}),
		cluster: r.Scope == config.ScopeCluster,
	}
}

func (p rateLimitPlan) Build(name string, b MiddlewareBuild) (*exchange.Middleware, error) {
	if p.cluster {
		return middleware.ClusterRateLimit(b.Limits, name, p.rate.average, p.rate.burst, p.rate.period, p.source, b.Now), nil
	}
	return middleware.RateLimitBy(name, p.rate.average, p.rate.burst, p.rate.period, p.source, b.Now), nil
}

type inFlightPlan struct {
	amount  int
	source  middleware.SourceCriterion
	cluster bool // counts on all nodes together
}

func inFlightPlanOf(i *config.InFlightReq) inFlightPlan {
	return inFlightPlan{i.Amount, sourceCriterionOf(i.SourceCriterion, middleware.SourceCriterion{Host: true}), i.Scope == config.ScopeCluster}
}

func (p inFlightPlan) Build(name string, b MiddlewareBuild) (*exchange.Middleware, error) {
	if p.cluster {
		return middleware.ClusterInFlightReq(b.Limits, name, p.amount, p.source), nil
	}
	return middleware.InFlightReq(name, p.amount, p.source), nil
}

type timeoutPlan struct{ total time.Duration }

func (p timeoutPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.Timeout(name, p.total), nil
}

func ipStrategyOf(s *config.IPStrategy) middleware.IPStrategy {
	if s == nil {
		return middleware.IPStrategy{}
	}
	return middleware.IPStrategy{Depth: s.Depth, Excluded: slices.Clone(s.ExcludedIPs), IPv6Subnet: s.IPv6Subnet, TrustedProxies: s.TrustedProxies}
}

// sourceCriterionOf returns what identifies a client, byDefault if nothing is configured.
func sourceCriterionOf(s *config.SourceCriterion, byDefault middleware.SourceCriterion) middleware.SourceCriterion {
	switch {
	case s == nil || s.IPStrategy == nil && s.RequestHeaderName == "" && !s.RequestHost:
		return byDefault
	case s.RequestHost:
		return middleware.SourceCriterion{Host: true}
	case s.RequestHeaderName != "":
		return middleware.SourceCriterion{Header: s.RequestHeaderName}
	}
	return middleware.SourceCriterion{IP: ipStrategyOf(s.IPStrategy)}
}

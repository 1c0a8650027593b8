package server

import (
	"context"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/docker"
)

func swarmPlan(p *config.SwarmProvider) providerPlan {
	options := docker.Options{
		Endpoint: p.Endpoint, Username: p.Username, Password: p.Password, Timeout: time.Duration(p.HTTPClientTimeout), Once: !p.Watch,
	}
	if p.TLS != nil {
		options.TLS = p.TLS.Client
	}
	labels := provider.Options{
		HiddenByDefault: !p.ExposedByDefault, Network: p.Network, HostPorts: p.UseBindPortIP,
		DefaultRule: func(o provider.Object) (string, error) { return p.RuleOf(o.Base, o.Labels) },
	}
	if p.Constraints != "" {
		labels.Constraint, _ = provider.ParseConstraint(p.Constraints) // config has parsed it
	}
	plan := objectsPlan("swarm", p.Endpoint, p, labels, func(ctx context.Context, emit func([]provider.Object, error)) {
		docker.FollowSwarm(ctx, options, time.Duration(p.RefreshSeconds), emit)
	})
	plan.exact = true
	return plan
}

package server

import (
	"cmp"
	"context"
	"os"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/consul"
	"github.com/weirlb/weir/internal/provider/longpoll"
)

func consulCatalogPlans(p *config.ConsulCatalogProvider) []providerPlan {
	labels := provider.Options{
		HiddenByDefault: !p.ExposedByDefault,
		DefaultRule:     func(o provider.Object) (string, error) { return p.RuleOf(o.Base, o.Name, o.Labels) },
	}
	return byNamespace("consulcatalog", p.Namespaces, func(name, namespace string) providerPlan {
		options := consulOptions(p, namespace)
		return objectsPlan(name, options.API.Address, p, labels, func(ctx context.Context, emit func([]provider.Object, error)) {
			consul.Follow(ctx, options, emit)
		})
	})
}

func consulOptions(p *config.ConsulCatalogProvider, namespace string) consul.Options {
	e := &p.Endpoint
	o := consul.Options{
		API:   longpoll.Options{Address: e.URL(), TLS: e.TLS.Client, Wait: time.Duration(e.WaitTime)},
		Token: cmp.Or(e.Token, os.Getenv("CONSUL_HTTP_TOKEN")), Datacenter: e.Datacenter, Namespace: namespace, Cached: p.Cache,
		Tags:    tagsOf("consulcatalog", p.Prefix, p.Constraints, p.ExposedByDefault),
		Healthy: p.StrictChecks, Every: refreshInterval(p.Watch, p.RefreshInterval), Watch: p.Watch, ConnectByDefault: p.ConnectByDefault,
	}
	if e.HTTPAuth != nil {
		o.API.Username, o.API.Password = e.HTTPAuth.Username, e.HTTPAuth.Password
	}
	switch {
	case p.Stale:
		o.Mode = "stale"
	case p.RequireConsistent:
		o.Mode = "consistent"
	}
	return o
}

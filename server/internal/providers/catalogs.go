package providers

import (
	"cmp"
	"context"
	"crypto/tls"
	"os"
	"strconv"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/consul"
	"github.com/weirlb/weir/internal/provider/longpoll"
	"github.com/weirlb/weir/internal/provider/nomad"
)

// objectsPlan returns the plan of a provider that finds objects with labels. follow calls its function as providerPlan.watch does.
func objectsPlan(name, endpoint string, cfg any, labels provider.Options, follow func(context.Context, func([]provider.Object, error))) providerPlan {
	labels.Provider = name
	return providerPlan{
		name: name, endpoint: endpoint, config: cfg,
		watch: func(ctx context.Context, emit func([]provider.Item, []provider.Refusal, error)) {
			joiner := provider.Joiner{Options: labels}
			follow(ctx, func(objects []provider.Object, err error) {
				items, refused := joiner.Join(objects)
				emit(items, refused, err)
			})
		},
	}
}

// compareEvery is how often a provider that follows changes reads everything nevertheless.
const compareEvery = time.Minute

// byNamespace returns a plan for each namespace; without any, only one. What is found in a namespace has its name after the @.
func byNamespace(name string, namespaces []string, plan func(name, namespace string) providerPlan) (all []providerPlan) {
	if len(namespaces) == 0 {
		return []providerPlan{plan(name, "")}
	}
	for _, n := range namespaces {
		all = append(all, plan(name+"-"+n, n))
	}
	return all
}

// tagsOf returns how the tags of services are read.
func tagsOf(name, prefix, constraints string, exposed bool) provider.Tags {
	t := provider.Tags{Provider: name, Prefix: prefix, HiddenByDefault: !exposed}
	if constraints != "" {
		t.Constraint, _ = provider.ParseTagConstraint(constraints) // config has parsed it
	}
	return t
}

// refreshInterval returns the time between two requests for everything.
func refreshInterval(watch bool, interval config.Duration) time.Duration {
	if watch {
		return compareEvery
	}
	return time.Duration(interval)
}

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

func nomadPlans(p *config.NomadProvider) []providerPlan {
	labels := provider.Options{
		HiddenByDefault: !p.ExposedByDefault,
		DefaultRule:     func(o provider.Object) (string, error) { return p.RuleOf(o.Base, o.Name, o.Labels) },
	}
	return byNamespace("nomad", p.Namespaces, func(name, namespace string) providerPlan {
		options := nomadOptions(p, namespace)
		return objectsPlan(name, options.API.Address, p, labels, func(ctx context.Context, emit func([]provider.Object, error)) {
			nomad.Follow(ctx, options, emit)
		})
	})
}

// nomadOptions returns the options. What the configuration does not name comes from the environment variables of Nomad's own programs.
func nomadOptions(p *config.NomadProvider, namespace string) nomad.Options {
	e := &p.Endpoint
	return nomad.Options{
		API: longpoll.Options{
			Address: cmp.Or(e.URL(), os.Getenv("NOMAD_ADDR"), "http://127.0.0.1:4646"), TLS: nomadTLS(e.TLS), Wait: time.Duration(e.WaitTime),
		},
		Token:  cmp.Or(e.Token, os.Getenv("NOMAD_TOKEN")),
		Region: cmp.Or(e.Region, os.Getenv("NOMAD_REGION")), Namespace: cmp.Or(namespace, os.Getenv("NOMAD_NAMESPACE")), Stale: p.Stale,
		Tags:  tagsOf("nomad", p.Prefix, p.Constraints, p.ExposedByDefault),
		Every: refreshInterval(p.Watch, p.RefreshInterval), Gap: time.Duration(p.ThrottleDuration), Watch: p.Watch,
	}
}

func nomadTLS(t *config.ProviderTLS) func() (*tls.Config, error) {
	if t != nil {
		return t.Client
	}
	insecure, _ := strconv.ParseBool(os.Getenv("NOMAD_SKIP_VERIFY"))
	t = &config.ProviderTLS{
		CA: os.Getenv("NOMAD_CACERT"), Cert: os.Getenv("NOMAD_CLIENT_CERT"), Key: os.Getenv("NOMAD_CLIENT_KEY"), InsecureSkipVerify: insecure,
	}
	return func() (*tls.Config, error) {
		c, err := t.Client()
		if c != nil {
			c.ServerName = os.Getenv("NOMAD_TLS_SERVER_NAME")
		}
		return c, err
	}
}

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
	"github.com/weirlb/weir/internal/provider/consul/agent"
	"github.com/weirlb/weir/internal/provider/longpoll"
	"github.com/weirlb/weir/internal/provider/nomad"
)

// objectsFunc receives all labeled objects of a provider, such as its containers, or an error.
type objectsFunc = func([]provider.Object, error)

// labelsPlan returns the plan of a provider that converts labels. follow emits objects until its context ends.
func labelsPlan(
	name, endpoint string, cfg any, labels provider.Options, follow func(context.Context, objectsFunc),
) providerPlan {
	labels.Provider = name
	watch := func(ctx context.Context, emit emitFunc) {
		joiner := provider.Joiner{Options: labels}
		follow(ctx, func(objects []provider.Object, err error) {
			items, refused := joiner.Join(objects)
			emit(items, refused, err)
		})
	}
	return providerPlan{
		name: name, endpoint: endpoint, config: cfg, watch: watch,
		unreadyLast: labels.UnreadyLast, needsLabel: labels.NeedsLabel,
	}
}

// byNamespace returns a provider called NAME-NAMESPACE for each namespace, or a single provider if there are none.
func byNamespace(name string, namespaces []string,
	build func(name, namespace string) providerPlan) (all []providerPlan) {
	if len(namespaces) == 0 {
		return []providerPlan{build(name, "")}
	}
	for _, n := range namespaces {
		all = append(all, build(name+"-"+n, n))
	}
	return all
}

// tagOptions returns the options for converting the tags of services.
func tagOptions(name, prefix, constraints string, exposed bool) provider.Tags {
	t := provider.Tags{Provider: name, Prefix: prefix, HiddenByDefault: !exposed}
	if constraints != "" {
		t.Constraint, _ = provider.ParseTagConstraint(constraints) // config has validated it
	}
	return t
}

// refreshInterval returns the time between two complete listings. Even a provider that watches for changes makes them.
func refreshInterval(watch bool, interval config.Duration) time.Duration {
	if watch {
		return time.Minute
	}
	return time.Duration(interval)
}

// waitTime returns how long a blocking query waits. A stalled connection is only noticed after that time.
func waitTime(limit config.Duration) time.Duration {
	return min(time.Duration(limit), longpoll.MaxWait)
}

func consulCatalogPlans(cfg *config.Config) []providerPlan {
	c := cfg.Providers.ConsulCatalog
	if c == nil {
		return nil
	}
	const key = "providers.consulCatalog.endpoint.address"
	if address := agent.AddressFromEnvironment(); address != "" && !cfg.Written(key) {
		c = new(*c)
		c.Endpoint.Address = address
	}
	labels := provider.Options{
		HiddenByDefault: !c.ExposedByDefault,
		DefaultRule:     func(o provider.Object) (string, error) { return c.RuleOf(o.Base, o.Name, o.Labels) },
		UnreadyLast:     cfg.HasTraefikDefaults(),
		NeedsLabel:      needsLabel(cfg, "consulCatalog"),
	}
	return byNamespace("consulcatalog", c.Namespaces, func(name, namespace string) providerPlan {
		options := consulOptions(c, namespace)
		follow := func(ctx context.Context, emit objectsFunc) { consul.Follow(ctx, options, emit) }
		return labelsPlan(name, options.API.Address, c, labels, follow)
	})
}

func consulOptions(c *config.ConsulCatalogProvider, namespace string) consul.Options {
	e := &c.Endpoint
	o := consul.Options{
		API:   longpoll.Options{Address: e.URL(), TLS: providerTLS(e.TLS), Wait: waitTime(e.WaitTime)},
		Token: e.Token, Datacenter: e.Datacenter, Namespace: namespace,
		Tags: tagOptions("consulcatalog", c.Prefix, c.Constraints, c.ExposedByDefault), Healthy: c.StrictChecks,
		Every: refreshInterval(c.Watch, c.RefreshInterval), Watch: c.Watch,
		Cached: c.Cache, ConnectByDefault: c.ConnectByDefault,
	}
	if e.Scheme == "" {
		o.API.Address = agent.URL(e.Address, e.TLS != nil)
	}
	if e.HTTPAuth != nil {
		o.API.Username, o.API.Password = e.HTTPAuth.Username, e.HTTPAuth.Password
	}
	switch {
	case c.Stale:
		o.Mode = "stale"
	case c.RequireConsistent:
		o.Mode = "consistent"
	}
	return o
}

func nomadPlans(c *config.NomadProvider, needsLabel bool) []providerPlan {
	if c == nil {
		return nil
	}
	labels := provider.Options{
		HiddenByDefault: !c.ExposedByDefault,
		DefaultRule:     func(o provider.Object) (string, error) { return c.RuleOf(o.Base, o.Name, o.Labels) },
		NeedsLabel:      needsLabel,
	}
	return byNamespace("nomad", c.Namespaces, func(name, namespace string) providerPlan {
		options := nomadOptions(c, namespace)
		follow := func(ctx context.Context, emit objectsFunc) { nomad.Follow(ctx, options, emit) }
		return labelsPlan(name, options.API.Address, c, labels, follow)
	})
}

// nomadOptions takes the settings that the configuration omits from Nomad's own environment variables.
func nomadOptions(c *config.NomadProvider, namespace string) nomad.Options {
	e := &c.Endpoint
	address := cmp.Or(e.URL(), os.Getenv("NOMAD_ADDR"), "http://127.0.0.1:4646")
	return nomad.Options{
		API:   longpoll.Options{Address: address, TLS: nomadTLS(e.TLS), Wait: waitTime(e.WaitTime)},
		Token: cmp.Or(e.Token, os.Getenv("NOMAD_TOKEN")), Region: cmp.Or(e.Region, os.Getenv("NOMAD_REGION")),
		Namespace: cmp.Or(namespace, os.Getenv("NOMAD_NAMESPACE")), Stale: c.Stale,
		Tags:  tagOptions("nomad", c.Prefix, c.Constraints, c.ExposedByDefault),
		Every: refreshInterval(c.Watch, c.RefreshInterval), Gap: time.Duration(c.ThrottleDuration), Watch: c.Watch,
	}
}

func nomadTLS(t *config.ProviderTLS) func() (*tls.Config, error) {
	if t != nil {
		return t.Client
	}
	t = &config.ProviderTLS{
		CA: os.Getenv("NOMAD_CACERT"), Cert: os.Getenv("NOMAD_CLIENT_CERT"), Key: os.Getenv("NOMAD_CLIENT_KEY"),
	}
	t.InsecureSkipVerify, _ = strconv.ParseBool(os.Getenv("NOMAD_SKIP_VERIFY"))
	return func() (*tls.Config, error) {
		c, err := t.Client()
		if c != nil {
			c.ServerName = os.Getenv("NOMAD_TLS_SERVER_NAME")
		}
		return c, err
	}
}

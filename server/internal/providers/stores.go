package providers

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/httpclient/fetch"
	"github.com/weirlb/weir/internal/provider/consul/agent"
	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/consulkv"
	"github.com/weirlb/weir/internal/provider/store/document"
	"github.com/weirlb/weir/internal/provider/store/redis"
	"github.com/weirlb/weir/internal/provider/store/zookeeper"
)

// storePlan returns the plan of a provider that reads a whole configuration.
func (m *Manager) storePlan(name, endpoint string, cfg any, o store.Options) providerPlan {
	o.Provider = name
	p := providerPlan{name: name, endpoint: endpoint, config: cfg, fixedAddresses: true}
	p.watch = func(ctx context.Context, emit emitFunc) {
		previous := m.Latest().of(name)
		o.Known = previous.usable() && previous.settings == p.settingsSum() && len(previous.content.items) > 0
		store.Watch(ctx, o, emit)
	}
	return p
}

// keyValuePlan returns the plan of a provider that reads the keys below root from one of several endpoints.
func (m *Manager) keyValuePlan(name string, cfg any, root string, endpoints []string, open openFunc) providerPlan {
	o := store.Options{Root: root, Endpoints: endpoints, Open: open}
	return m.storePlan(name, strings.Join(endpoints, ", "), cfg, o)
}

type openFunc = func(ctx context.Context, endpoint string) (store.System, error)

// providerTLS returns a function that loads the TLS settings for each new connection, or nil if there are none.
func providerTLS(t *config.ProviderTLS) func() (*tls.Config, error) {
	if t == nil {
		return nil
	}
	return t.Client
}

func (m *Manager) consulPlans(cfg *config.Config) []providerPlan {
	c := cfg.Providers.Consul
	if c == nil {
		return nil
	}
	if address := agent.AddressFromEnvironment(); address != "" && !cfg.Written("providers.consul.endpoints") {
		c = new(*c)
		c.Endpoints = []string{address}
	}
	return byNamespace("consul", c.Namespaces, func(name, namespace string) providerPlan {
		o := consulkv.Options{Root: c.RootKey, Token: c.Token, Namespace: namespace, TLS: providerTLS(c.TLS)}
		open := func(_ context.Context, endpoint string) (store.System, error) { return consulkv.Open(endpoint, o) }
		return m.keyValuePlan(name, c, c.RootKey, c.Endpoints, open)
	})
}

func (m *Manager) redisPlan(c *config.RedisProvider) providerPlan {
	o := redis.Options{Root: c.RootKey, Username: c.Username, Password: c.Password, DB: c.DB, TLS: providerTLS(c.TLS)}
	if s := c.Sentinel; s != nil {
		o.Sentinel = &redis.Sentinel{
			Master: s.MasterName, Username: s.Username, Password: s.Password, Disconnected: s.UseDisconnectedReplicas,
			Replica: s.LatencyStrategy || s.RandomStrategy || s.ReplicaStrategy,
		}
	}
	open := func(ctx context.Context, endpoint string) (store.System, error) { return redis.Open(ctx, endpoint, o) }
	return m.keyValuePlan("redis", c, c.RootKey, c.Endpoints, open)
}

func (m *Manager) zooKeeperPlan(c *config.ZooKeeperProvider) providerPlan {
	o := zookeeper.Options{Root: c.RootKey, Username: c.Username, Password: c.Password}
	open := func(ctx context.Context, addr string) (store.System, error) { return zookeeper.Open(ctx, addr, o) }
	return m.keyValuePlan("zookeeper", c, c.RootKey, c.Endpoints, open)
}

func (m *Manager) httpDocumentPlan(c *config.HTTPProvider) providerPlan {
	o := document.Options{
		Interval: time.Duration(c.PollInterval), Timeout: time.Duration(c.PollTimeout), MaxBytes: c.MaxBytes(),
		Headers: make(http.Header), TLS: providerTLS(c.TLS), Parse: config.Document,
	}
	for name, value := range c.Headers {
		o.Headers.Set(name, value)
	}
	source := c.Endpoint
	if u, err := url.Parse(c.Endpoint); err == nil { // config has validated it
		source = fetch.Name(u)
	}
	return m.storePlan("http", source, c, store.Options{
		Endpoints: []string{c.Endpoint}, Polled: true, From: func(...string) string { return source },
		Open: func(_ context.Context, endpoint string) (store.System, error) {
			return document.Open(endpoint, o)
		},
	})
}

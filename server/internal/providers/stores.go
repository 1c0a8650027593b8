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
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/consul"
	"github.com/weirlb/weir/internal/provider/store/document"
	"github.com/weirlb/weir/internal/provider/store/etcd"
	"github.com/weirlb/weir/internal/provider/store/redis"
	"github.com/weirlb/weir/internal/provider/store/zookeeper"
)

// storePlan plans a provider that reads a whole configuration.
func (p *Manager) storePlan(name, endpoint string, config any, o store.Options) providerPlan {
	o.Provider = name
	plan := providerPlan{name: name, endpoint: endpoint, config: config, fixedAddresses: true}
	plan.watch = func(ctx context.Context, emit func([]provider.Item, []provider.Refusal, error)) {
		before := p.found.Load().of(name)
		o.Known = before.usable() && before.settings == plan.settingsSum() && len(before.content.items) > 0
		store.Watch(ctx, o, emit)
	}
	return plan
}

// providerTLS returns what loads the TLS settings for a new connection; nil = none are configured.
func providerTLS(t *config.ProviderTLS) func() (*tls.Config, error) {
	if t == nil {
		return nil
	}
	return t.Client
}

// consulPlans returns a provider for each namespace.
func (p *Manager) consulPlans(c *config.ConsulProvider) (all []providerPlan) {
	namespaces := c.Namespaces
	if len(namespaces) == 0 {
		namespaces = []string{""}
	}
	for _, namespace := range namespaces {
		name := "consul"
		if namespace != "" {
			name += "-" + namespace
		}
		options := consul.Options{Root: c.RootKey, Token: c.Token, Namespace: namespace, TLS: providerTLS(c.TLS)}
		all = append(all, p.storePlan(name, strings.Join(c.Endpoints, ", "), c, store.Options{
			Root: c.RootKey, Endpoints: c.Endpoints,
			Open: func(_ context.Context, endpoint string) (store.System, error) { return consul.Open(endpoint, options) },
		}))
	}
	return all
}

func (p *Manager) etcdPlan(e *config.EtcdProvider) providerPlan {
	options := etcd.Options{Root: e.RootKey, Username: e.Username, Password: e.Password, TLS: providerTLS(e.TLS)}
	return p.storePlan("etcd", strings.Join(e.Endpoints, ", "), e, store.Options{
		Root: e.RootKey, Endpoints: e.Endpoints,
		Open: func(_ context.Context, endpoint string) (store.System, error) { return etcd.Open(endpoint, options) },
	})
}

func (p *Manager) redisPlan(r *config.RedisProvider) providerPlan {
	options := redis.Options{Root: r.RootKey, Username: r.Username, Password: r.Password, DB: r.DB, TLS: providerTLS(r.TLS)}
	if sentinel := r.Sentinel; sentinel != nil {
		options.Sentinel = &redis.Sentinel{
			Master: sentinel.MasterName, Username: sentinel.Username, Password: sentinel.Password,
			Replica: sentinel.LatencyStrategy || sentinel.RandomStrategy || sentinel.ReplicaStrategy, Disconnected: sentinel.UseDisconnectedReplicas,
		}
	}
	return p.storePlan("redis", strings.Join(r.Endpoints, ", "), r, store.Options{
		Root: r.RootKey, Endpoints: r.Endpoints,
		Open: func(ctx context.Context, endpoint string) (store.System, error) {
			return redis.Open(ctx, endpoint, options)
		},
	})
}

func (p *Manager) zooKeeperPlan(z *config.ZooKeeperProvider) providerPlan {
	options := zookeeper.Options{Root: z.RootKey, Username: z.Username, Password: z.Password}
	return p.storePlan("zookeeper", strings.Join(z.Endpoints, ", "), z, store.Options{
		Root: z.RootKey, Endpoints: z.Endpoints,
		Open: func(ctx context.Context, endpoint string) (store.System, error) {
			return zookeeper.Open(ctx, endpoint, options)
		},
	})
}

func (p *Manager) httpDocumentPlan(h *config.HTTPProvider) providerPlan {
	headers := make(http.Header, len(h.Headers))
	for name, value := range h.Headers {
		headers.Set(name, value)
	}
	options := document.Options{
		Interval: time.Duration(h.PollInterval), Timeout: time.Duration(h.PollTimeout), Headers: headers, MaxBytes: h.MaxBytes(),
		TLS: providerTLS(h.TLS), Parse: config.Document,
	}
	source := h.Endpoint
	if u, err := url.Parse(h.Endpoint); err == nil { // config has parsed it
		source = fetch.Name(u)
	}
	return p.storePlan("http", source, h, store.Options{
		Endpoints: []string{h.Endpoint}, Polled: true, From: func(...string) string { return source },
		Open: func(_ context.Context, endpoint string) (store.System, error) {
			return document.Open(endpoint, options)
		},
	})
}

// Package agent sends requests to a Consul agent with Consul's official client, within the limits of package longpoll.
package agent

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/consul/api/v2"

	"github.com/weirlb/weir/internal/provider/longpoll"
)

// Options configure a [Client]. The CONSUL_ environment variables apply to the settings that are empty.
type Options struct {
	API        longpoll.Options // the address may lack its scheme
	Token      string
	Datacenter string
	Namespace  string
	Mode       string // consistency mode: stale, consistent, or empty for the default
	Cached     bool   // the agent may respond from its cache
}

// AddressFromEnvironment returns CONSUL_HTTP_ADDR, which may be empty.
func AddressFromEnvironment() string { return os.Getenv(api.HTTPAddrEnvName) }

// URL adds the scheme to an address that has none: https if secure or CONSUL_HTTP_SSL is true, and http otherwise.
func URL(address string, secure bool) string {
	switch {
	case strings.Contains(address, "://"):
		return address
	case secure:
		return "https://" + address
	}
	return api.DefaultConfig().Scheme + "://" + address
}

// Client is a connection to an agent. It is safe for concurrent use.
type Client struct {
	Namespace string // empty means the token's namespace

	consul *api.Client
	limits *longpoll.Client
	query  api.QueryOptions
}

// New returns a client. It reads the token file and the certificates, but does not connect yet.
func New(o Options) (*Client, error) {
	config := api.DefaultConfig()
	o.API.Address, o.API.AllowNoLeader = URL(o.API.Address, o.API.TLS != nil), o.Mode == "stale"
	if o.API.TLS == nil && strings.HasPrefix(o.API.Address, "https://") {
		o.API.TLS = func() (*tls.Config, error) { return api.SetupTLSConfig(&config.TLSConfig) }
	}
	limits, err := longpoll.New(o.API)
	if err != nil {
		return nil, err
	}
	config.HttpClient, config.Address = limits.HTTP()
	config.Scheme, config.Address, _ = strings.Cut(config.Address, "://")
	config.Token, config.Namespace = cmp.Or(o.Token, config.Token), cmp.Or(o.Namespace, config.Namespace)
	if o.API.Username != "" {
		config.HttpAuth = &api.HttpBasicAuth{Username: o.API.Username, Password: o.API.Password}
	}
	consul, err := api.NewClient(config)
	if err != nil {
		return nil, err
	}
	return &Client{config.Namespace, consul, limits, api.QueryOptions{
		Datacenter: o.Datacenter, Token: o.Token, UseCache: o.Cached,
		AllowStale: o.Mode == "stale", RequireConsistent: o.Mode == "consistent",
	}}, nil
}

// Close closes idle connections.
func (c *Client) Close() { c.limits.Close() }

// Get decodes the JSON at an unescaped path into a pointer.
func (c *Client) Get(ctx context.Context, path string, into any) error {
	return c.limits.Do(ctx, path, c.request(path, ""), into)
}

// Query returns a blocking query for an unescaped path. The filter expression may be empty.
func (c *Client) Query(path, filter string) *longpoll.Query {
	return c.limits.QueryWith(path, c.request(path, filter))
}

// Keys returns a blocking query for the keys with a prefix, and their values. Its method Next takes a *longpoll.Text.
func (c *Client) Keys(prefix string) *longpoll.Query {
	list := func(ctx context.Context, index uint64, wait time.Duration, _ any) error {
		_, _, err := c.consul.KV().List(prefix, c.options(ctx, index, wait))
		return err
	}
	return c.limits.QueryWith("/v1/kv/"+prefix, list)
}

// KeysIndex returns the index that a response to Keys would have. It transfers only the names on the first level.
func (c *Client) KeysIndex(ctx context.Context, prefix string) (uint64, error) {
	q := c.limits.QueryWith("/v1/kv/"+prefix, func(ctx context.Context, _ uint64, _ time.Duration, _ any) error {
		_, _, err := c.consul.KV().Keys(prefix, "/", c.options(ctx, 0, 0))
		return err
	})
	err := q.Next(ctx, nil)
	return q.Index(), err
}

func (c *Client) request(path, filter string) longpoll.Request {
	return func(ctx context.Context, index uint64, wait time.Duration, into any) error {
		if into == nil {
			into = new(json.RawMessage)
		}
		o := c.options(ctx, index, wait)
		o.Filter = filter
		_, err := c.consul.Raw().Query(path, into, o)
		return err
	}
}

func (c *Client) options(ctx context.Context, index uint64, wait time.Duration) *api.QueryOptions {
	o := c.query.WithContext(ctx) // a copy
	o.WaitIndex, o.WaitTime = index, wait
	return o
}

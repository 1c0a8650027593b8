// Package consul reads Consul's key-value store.
package consul

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/weirlb/weir/internal/provider/longpoll"
	"github.com/weirlb/weir/internal/provider/store"
)

// Options configure [Open].
type Options struct {
	Root      string // the root key
	Token     string
	Namespace string                      // for Consul Enterprise; empty means the token's namespace
	TLS       func() (*tls.Config, error) // nil means no TLS, unless the endpoint is an https URL
}

type client struct {
	root    string
	path    string
	values  url.Values
	http    *longpoll.Client
	changes *longpoll.Query
	waited  *store.Content // the content that Wait has received; nil once Read has returned it
	index   uint64         // index of the last response with keys; any change has a higher one
}

type pair struct {
	Key   string
	Value []byte
}

// Open returns a client for HOST:PORT or the URL of an agent. It does not connect yet.
func Open(endpoint string, o Options) (store.System, error) {
	options := longpoll.Options{Address: store.BaseURL(endpoint, o.TLS != nil), TLS: o.TLS, Wait: store.ResyncInterval}
	if o.Token != "" {
		options.Headers = http.Header{"X-Consul-Token": {o.Token}}
	}
	values := longpoll.Params(map[string]string{"ns": o.Namespace}, map[string]bool{"recurse": true})
	c := &client{root: strings.Trim(o.Root, "/") + "/", path: "/v1/kv/", values: values}
	for part := range strings.SplitSeq(strings.Trim(o.Root, "/"), "/") {
		c.path += url.PathEscape(part) + "/"
	}
	var err error
	if c.http, err = longpoll.New(options); err != nil {
		return nil, err
	}
	c.changes = c.http.Query(c.path, c.values)
	return c, nil
}

func (c *client) Close() { c.http.Close() }

func (c *client) Read(ctx context.Context) (*store.Content, error) {
	if c.waited == nil && c.changes.Index() == 0 {
		if err := c.Wait(ctx); err != nil { // the first query does not block
			return nil, err
		}
	}
	if content := c.waited; content != nil {
		c.waited = nil
		return content, nil
	}
	var pairs []pair
	now := c.http.Query(c.path, c.values)
	err := now.Next(ctx, &pairs)
	return c.content(pairs, now.Index(), err)
}

// Wait keeps the response for the next Read.
func (c *client) Wait(ctx context.Context) error {
	var pairs []pair
	err := c.changes.Next(ctx, &pairs)
	c.waited, err = c.content(pairs, c.changes.Index(), err)
	return err
}

// content converts a response. A missing root key means empty content.
func (c *client) content(pairs []pair, index uint64, err error) (*store.Content, error) {
	if err != nil && !errors.Is(err, longpoll.ErrNotFound) {
		return nil, c.withHint(err)
	}
	// Before Consul 1.11, this is the only sign that a token has lost its permissions.
	if len(pairs) == 0 && index > 0 && index <= c.index {
		return nil, c.withHint(longpoll.ErrFiltered)
	}
	if len(pairs) > 0 {
		c.index = index
	}
	content := new(store.Content)
	for _, p := range pairs {
		if err := content.Put(strings.TrimPrefix(p.Key, c.root), string(p.Value)); err != nil {
			return nil, err
		}
	}
	return content, nil
}

func (c *client) withHint(err error) error {
	if longpoll.Forbidden(err) || errors.Is(err, longpoll.ErrFiltered) {
		return fmt.Errorf("%w (the token needs key_prefix %q with policy read)", err, c.root)
	}
	return err
}

// Package consul reads the keys of Consul.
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

// Options say what is read.
type Options struct {
	Root      string // the keys are below it
	Token     string
	Namespace string                      // of Consul Enterprise; empty = that of the token
	TLS       func() (*tls.Config, error) // nil = none, unless the endpoint is https://HOST:PORT
}

// client is a session with an agent.
type client struct {
	root    string
	path    string
	values  url.Values
	http    *longpoll.Client
	changes *longpoll.Query
	waited  *store.Content // what Wait has received; nil = nothing new
	index   uint64         // of the last answer with keys; the next change has a higher one
}

// pair is a key with its value.
type pair struct {
	Key   string
	Value []byte
}

// Open prepares reading from HOST:PORT, or from the URL of an agent.
func Open(endpoint string, o Options) (store.System, error) {
	options := longpoll.Options{Address: strings.TrimSuffix(endpoint, "/"), TLS: o.TLS, Wait: store.CompareEvery}
	switch {
	case strings.Contains(endpoint, "://"):
	case o.TLS != nil:
		options.Address = "https://" + options.Address
	default:
		options.Address = "http://" + options.Address
	}
	if o.Token != "" {
		options.Headers = http.Header{"X-Consul-Token": {o.Token}}
	}
	c := &client{root: strings.Trim(o.Root, "/") + "/", path: "/v1/kv/", values: url.Values{"recurse": {""}}}
	for part := range strings.SplitSeq(strings.Trim(o.Root, "/"), "/") {
		c.path += url.PathEscape(part) + "/"
	}
	if o.Namespace != "" {
		c.values.Set("ns", o.Namespace)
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
		if err := c.Wait(ctx); err != nil { // the first answer comes at once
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

// Wait keeps the answer for the next Read.
func (c *client) Wait(ctx context.Context) error {
	var pairs []pair
	err := c.changes.Next(ctx, &pairs)
	c.waited, err = c.content(pairs, c.changes.Index(), err)
	return err
}

// content converts an answer. That there is no such key is one, too.
func (c *client) content(pairs []pair, index uint64, err error) (*store.Content, error) {
	if err != nil && !errors.Is(err, longpoll.ErrNotFound) {
		return nil, c.explained(err)
	}
	// Before Consul 1.11, this is all that shows that a token has lost its rights.
	if len(pairs) == 0 && index > 0 && index <= c.index {
		return nil, c.explained(longpoll.ErrFiltered)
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

// explained adds how to mend it.
func (c *client) explained(err error) error {
	if status, ok := errors.AsType[*longpoll.StatusError](err); ok && status.Code == http.StatusForbidden || errors.Is(err, longpoll.ErrFiltered) {
		return fmt.Errorf("%w (the token needs key_prefix %q with policy read)", err, c.root)
	}
	return err
}

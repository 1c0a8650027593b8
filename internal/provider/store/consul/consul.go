// Package consul reads Consul's key-value store.
package consul

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"github.com/weirlb/weir/internal/provider/consul/agent"
	"github.com/weirlb/weir/internal/provider/longpoll"
	"github.com/weirlb/weir/internal/provider/store"
)

// Options configure [Open].
type Options struct {
	Root      string // the root key
	Token     string
	Namespace string                      // for Consul Enterprise; empty means the token's namespace
	TLS       func() (*tls.Config, error) // nil means that the endpoint and the environment decide
}

type client struct {
	root    string
	agent   *agent.Client
	changes *longpoll.Query
	waited  *store.Content // the content that Wait has received; nil once Read has returned it
	index   uint64         // index of the last response with keys; any change has a higher one
}

// Open returns a client for HOST:PORT or the URL of an agent. It does not connect yet.
func Open(endpoint string, o Options) (store.System, error) {
	a, err := agent.New(agent.Options{
		API:   longpoll.Options{Address: endpoint, TLS: o.TLS, Wait: store.ResyncInterval},
		Token: o.Token, Namespace: o.Namespace,
	})
	if err != nil {
		return nil, err
	}
	root := strings.Trim(o.Root, "/") + "/"
	return &client{root: root, agent: a, changes: a.Keys(root)}, nil
}

func (c *client) Close() { c.agent.Close() }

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
	var pairs agent.Pairs
	now := c.agent.Keys(c.root)
	err := now.Next(ctx, &pairs)
	return c.content(pairs, now.Index(), err)
}

// Wait keeps the response for the next Read.
func (c *client) Wait(ctx context.Context) error {
	var pairs agent.Pairs
	previous := c.changes.Index()
	err := c.changes.Next(ctx, &pairs)
	if len(pairs) > 0 { // store.Watch paces changes; without keys, the index also follows writes outside the root
		c.changes.Refund(previous)
	}
	c.waited, err = c.content(pairs, c.changes.Index(), err)
	return err
}

// content converts a response. A missing root key means empty content.
func (c *client) content(pairs agent.Pairs, index uint64, err error) (*store.Content, error) {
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
		if p == nil {
			return nil, errors.New("the list of keys contains null")
		}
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

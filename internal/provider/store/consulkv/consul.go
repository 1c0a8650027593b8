// Package consulkv reads Consul's key-value store.
package consulkv

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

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

	pace time.Duration // see longpoll.Options; set by tests
}

type client struct {
	root    string
	agent   *agent.Client
	changes *longpoll.Query
	waited  *store.Content // the content that Wait has received; nil once Read has returned it
	index   uint64         // index of the last response with keys; any change has a higher one
	last    *store.Content // of the last response; nil if that had no keys
}

// Open returns a client for HOST:PORT or the URL of an agent. It does not connect yet.
func Open(endpoint string, o Options) (store.System, error) {
	a, err := agent.New(agent.Options{
		API:   longpoll.Options{Address: endpoint, TLS: o.TLS, Wait: store.ResyncInterval, Pace: o.pace},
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
	if c.last != nil && c.index > 1 { // the lowest index may come from a faulty server
		if index, err := c.agent.KeysIndex(ctx, c.root); err == nil && index == c.index {
			return c.last, nil
		}
	}
	return c.next(ctx, c.agent.Keys(c.root))
}

// Wait keeps the response for the next Read.
func (c *client) Wait(ctx context.Context) (err error) {
	previous := c.changes.Index()
	c.waited, err = c.next(ctx, c.changes)
	if c.last != nil { // store.Watch paces changes; without keys, the index also follows writes outside the root
		c.changes.Refund(previous)
	}
	return err
}

// next returns the next response to a query. A missing root key means empty content.
func (c *client) next(ctx context.Context, q *longpoll.Query) (*store.Content, error) {
	var text longpoll.Text
	content, err := new(store.Content), q.Next(ctx, &text)
	if err == nil {
		content, err = c.decode([]byte(text))
	}
	c.last = nil
	switch {
	case err != nil && !errors.Is(err, longpoll.ErrNotFound):
		return nil, c.withHint(err)
	case len(content.Keys) > 0:
		c.last, c.index = content, q.Index()
	case q.Index() > 0 && q.Index() <= c.index:
		// Before Consul 1.11, this is the only sign that a token has lost its permissions.
		return nil, c.withHint(longpoll.ErrFiltered)
	}
	return content, nil
}

func (c *client) decode(text []byte) (*store.Content, error) {
	var pairs []*struct {
		Key   string
		Value []byte
	}
	if err := json.Unmarshal(text, &pairs); err != nil {
		return nil, fmt.Errorf("the list of keys is not valid: %w", err)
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

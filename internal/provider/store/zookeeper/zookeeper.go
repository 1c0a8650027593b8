// Package zookeeper reads a tree of nodes from ZooKeeper.
//
// It implements the protocol itself. github.com/go-zookeeper/zk (v1.0.4) trusts the lengths in responses: 20 bytes can
// make it allocate 64 GB and crash the process. It also leaks a watch each time a node is read again.
package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/provider/store"
)

// Options configure [Open].
type Options struct {
	Root               string // name of the root node
	Username, Password string // for digest authentication
}

const (
	maxDepth = 32      // levels below the root
	maxLevel = 1 << 20 // nodes per level
)

type client struct {
	*session
	endpoint string
	root     string // path of the root node
}

// Open connects to HOST:PORT. The connection is closed when ctx ends.
func Open(ctx context.Context, endpoint string, o Options) (store.System, error) {
	s, err := connect(ctx, endpoint, o.Username, o.Password)
	if err != nil {
		return nil, err
	}
	return &client{s, endpoint, "/" + strings.Trim(o.Root, "/")}, nil
}

func (c *client) Close() { c.conn.Close() }

func (c *client) Wait(ctx context.Context) error {
	err := c.wait(store.ResyncInterval)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

func (c *client) Read(ctx context.Context) (*store.Content, error) {
	deadline, _ := ctx.Deadline()
	if deadline.IsZero() {
		deadline = time.Now().Add(dialTimeout)
	}
	if err := c.conn.SetDeadline(deadline); err != nil {
		return nil, err
	}
	c.changed = false
	content := new(store.Content)
	for level, depth := []string{c.root}, 0; len(level) > 0; depth++ {
		var err error
		if level, err = c.level(level, content); err == nil && (depth > maxDepth || len(level) > maxLevel) {
			err = fmt.Errorf("%s has more than %d levels, or one with more than %d nodes", c.root, maxDepth, maxLevel)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.endpoint, err)
		}
	}
	if len(content.Keys) == 0 {
		if err := c.awaitRoot(); err != nil {
			return nil, fmt.Errorf("%s: %w", c.endpoint, err)
		}
	}
	return content, nil
}

// level reads nodes into content and returns the paths of their children.
func (c *client) level(paths []string, content *store.Content) (below []string, err error) {
	requests := make([]request, 0, 2*len(paths))
	for _, path := range paths {
		requests = append(requests, request{opGetData, path}, request{opGetChildren, path})
	}
	var value string
	err = c.pipeline(requests, func(asked request, r *reader, err error) error {
		switch {
		case errors.Is(err, noNode): // the node has just been deleted, or the root does not exist yet
			value = ""
			return nil
		case err != nil:
			return fmt.Errorf("%s: %w", asked.path, err)
		case asked.kind == opGetData:
			value = r.readText()
			return nil
		}
		n := r.readInt32()
		// Nodes with children often have a meaningless value.
		if asked.path != c.root && (n == 0 || strings.EqualFold(value, "false")) {
			if err := content.Put(strings.TrimPrefix(asked.path, c.root+"/"), value); err != nil {
				return err
			}
		}
		for ; n > 0 && !r.bad; n-- {
			below = append(below, asked.path+"/"+r.readText())
		}
		if r.bad {
			return errors.New("the answer is not that of ZooKeeper")
		}
		return nil
	})
	return below, err
}

// awaitRoot sets a watch for the creation of the root. Only an exists request can watch a missing node.
func (c *client) awaitRoot() error {
	return c.pipeline([]request{{opExists, c.root}}, func(_ request, _ *reader, err error) error {
		if errors.Is(err, noNode) {
			return nil
		}
		return err
	})
}

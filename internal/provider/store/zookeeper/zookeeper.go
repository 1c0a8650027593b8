// Package zookeeper reads a tree of nodes from ZooKeeper.
//
// It implements the protocol itself. github.com/go-zookeeper/zk (v1.0.4) trusts the lengths in responses: 20 bytes can
// make it allocate 64 GB and crash the process. It also leaks a watch each time a node is read again.
package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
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
	maxDepth  = 32      // levels below the root
	maxLevel  = 1 << 20 // nodes per level
	maxRounds = 10      // of reading the nodes that have changed during a Read

	maxRead      = 10 * time.Minute
	resyncFactor = 100 // changes wait while all nodes are read, so that may take only a hundredth of the time
)

type client struct {
	*session
	endpoint string
	root     string // path of the root node

	content *store.Content // of the last Read; nil if all nodes must be read
	resync  time.Time      // the earliest time for reading all nodes again
}

// Open connects to HOST:PORT. The connection is closed when ctx ends.
func Open(ctx context.Context, endpoint string, o Options) (store.System, error) {
	s, err := connect(ctx, endpoint, o.Username, o.Password)
	if err != nil {
		return nil, err
	}
	return &client{session: s, endpoint: endpoint, root: "/" + strings.Trim(o.Root, "/")}, nil
}

func (c *client) Close() { c.conn.Close() }

func (c *client) Wait(ctx context.Context) error {
	err := c.wait(store.ResyncInterval)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if len(c.changed) == 0 && time.Now().After(c.resync) {
		c.content = nil // a change of permissions has no event
	}
	return err
}

// Read ignores the deadline of its context, because the 400,000 nodes of 50,000 services can take a minute. Instead,
// each batch of requests has a timeout.
func (c *client) Read(context.Context) (*store.Content, error) {
	began, all := time.Now(), c.content == nil
	defer time.AfterFunc(maxRead, c.Close).Stop()
	if err := c.update(); err != nil {
		c.content = nil
		return nil, fmt.Errorf("%s: %w", c.endpoint, err)
	}
	if all {
		c.resync = time.Now().Add(resyncFactor * time.Since(began))
	}
	return c.content, nil
}

// update reads the changed nodes. It repeats that while events arrive, because it may have read half a transaction.
func (c *client) update() error {
	if c.content == nil {
		c.watched, c.changed = map[string]bool{c.root: true}, map[string]bool{c.root: true}
	}
	err := c.ping(sessionTimeout)
	for round := 0; err == nil && len(c.changed) > 0 && round < maxRounds; round++ {
		err = c.readChanged()
	}
	return err
}

// readChanged applies the changed nodes and their new descendants to the content. A deleted descendant has its own
// event.
func (c *client) readChanged() (err error) {
	paths, found := slices.Collect(maps.Keys(c.changed)), new(store.Content)
	clear(c.changed)
	if slices.Contains(paths, c.root) {
		if err := c.awaitRoot(); err != nil {
			return err
		}
	}
	tooDeep := func(path string) bool { return strings.Count(path[len(c.root):], "/") > maxDepth }
	for level := paths; len(level) > 0; {
		if level, err = c.level(level, found); err != nil {
			return err
		}
		if len(level) > maxLevel || slices.ContainsFunc(level, tooDeep) {
			return fmt.Errorf("%s has more than %d levels, or one with more than %d nodes", c.root, maxDepth, maxLevel)
		}
	}
	if c.content == nil {
		c.content = found
		return nil
	}
	for i := range paths {
		paths[i] = strings.TrimPrefix(paths[i], c.root+"/")
	}
	c.content, err = c.content.Replace(slices.Values(paths), found)
	return err
}

// level reads nodes into content and returns the paths of their new children.
func (c *client) level(paths []string, content *store.Content) (below []string, err error) {
	requests := make([]request, 0, 2*len(paths))
	for _, path := range paths {
		requests = append(requests, request{opGetData, path}, request{opGetChildren, path})
	}
	var value string
	var exists bool
	err = c.pipeline(requests, func(asked request, r *reader, err error) error {
		switch {
		case errors.Is(err, noNode): // the node has just been deleted, or the root does not exist yet
			exists = false
			if asked.path != c.root {
				delete(c.watched, asked.path)
			}
			return nil
		case err != nil:
			return fmt.Errorf("%s: %w", asked.path, err)
		case asked.kind == opGetData:
			value, exists, c.watched[asked.path] = r.readText(), true, true
			return nil
		case !exists: // the node was created between the two requests, and an event follows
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
			if child := asked.path + "/" + r.readText(); !c.watched[child] {
				below = append(below, child)
			}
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

package docker

import (
	"maps"
	"slices"
	"sync"
)

// maxChanged limits the containers that are listed by ID. Beyond it, a full list is cheaper.
const maxChanged = 32

// changed is the set of containers that events have named. The zero value is ready to use.
type changed struct {
	mu  sync.Mutex
	ids map[string]bool
}

// add adds a container. An empty ID means that any container may have changed.
func (c *changed) add(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ids == nil {
		c.ids = make(map[string]bool)
	}
	c.ids[id] = true
}

// recent returns the changed containers, or nil if a full list is needed. If settled is true, it also clears the set.
func (c *changed) recent(settled bool) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	ids := slices.Sorted(maps.Keys(c.ids))
	if settled {
		c.ids = nil
	}
	if slices.Contains(ids, "") || len(ids) > maxChanged {
		return nil
	}
	return ids
}

// replace merges a fresh list of the given IDs into all, and drops those that it lacks. Nil ids means a full list.
func replace(all []container, ids []string, fresh []container) []container {
	if ids == nil {
		return fresh
	}
	all = slices.DeleteFunc(slices.Clone(all), func(c container) bool {
		return slices.Contains(ids, c.ID) || slices.ContainsFunc(fresh, func(f container) bool { return f.ID == c.ID })
	})
	return append(all, fresh...)
}

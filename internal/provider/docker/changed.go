package docker

import (
	"maps"
	"slices"
	"sync"
)

// maxChanged is how many containers are listed by their IDs. Beyond that, a list of all costs less.
const maxChanged = 32

// changed is the containers that events have named. The zero value is ready to use.
type changed struct {
	mu  sync.Mutex
	ids map[string]bool
}

// note adds a container; an empty ID means that any may have changed.
func (c *changed) note(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ids == nil {
		c.ids = make(map[string]bool)
	}
	c.ids[id] = true
}

// recent returns the containers since the last call with settled, or nil if all are to be listed.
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

// replace returns a list of all containers after those with the given IDs (nil = all) were listed anew. Those that are not in fresh have ended.
func replace(all []container, ids []string, fresh []container) []container {
	if ids == nil {
		return fresh
	}
	all = slices.DeleteFunc(slices.Clone(all), func(c container) bool {
		return slices.Contains(ids, c.ID) || slices.ContainsFunc(fresh, func(f container) bool { return f.ID == c.ID })
	})
	return append(all, fresh...)
}

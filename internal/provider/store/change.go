package store

import (
	"strings"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
)

// Objects in a store are often written key by key, and a router must not be served before the key with its middlewares
// has arrived. Waiting out such a writer takes long. So a change is accepted sooner if nothing suggests that it is
// incomplete, as after a transaction or the update of a single value.

// change is the content of a store after a change that looks complete.
type change struct {
	content *Content
	items   []provider.Item
	refused []provider.Refusal
	objects map[string]bool // the changed objects, as objectOf returns them
}

// objectOf returns the beginning of a key that identifies its object, such as http/routers/shop.
func objectOf(key string) string {
	end := 0
	for range 3 {
		i := strings.IndexByte(key[end:], '/')
		if i < 0 {
			return strings.ToLower(key)
		}
		end += i + 1
	}
	return strings.ToLower(key[:end-1])
}

// completeChange compares the content of a store with the active content. It returns nil if a writer may be in the
// middle of a change: an object other than a service has lost some of its keys, a new router lacks its rule or service,
// or a router's service or middleware has not been written yet or was removed first.
func (w *watcher) completeChange(now *Content, items []provider.Item, refused []provider.Refusal) *change {
	if w.content == nil || w.halfWritten(items) {
		return nil
	}
	c, shrunk := &change{now, items, refused, make(map[string]bool)}, make(map[string]bool)
	for key := range w.content.Keys {
		if _, stays := now.Keys[key]; !stays {
			object := objectOf(key)
			c.objects[object], shrunk[object] = true, !strings.Contains(object, "/services/")
		}
	}
	for key, value := range now.Keys {
		if old, was := w.content.Keys[key]; !was || old != value {
			c.objects[objectOf(key)] = true
		}
		if len(shrunk) > 0 && shrunk[objectOf(key)] {
			return nil
		}
	}
	known := w.dangling(w.items)
	for reference := range w.dangling(items) {
		if !known[reference] {
			return nil
		}
	}
	return c
}

// dangling returns the references of routers to services and middlewares that the store should have but does not.
func (w *watcher) dangling(items []provider.Item) map[[2]string]bool {
	found := make(map[[2]string]bool)
	for _, i := range items {
		protocol, rest, _ := strings.Cut(i.Path, ".")
		if !strings.HasPrefix(rest, "routers.") {
			continue
		}
		for _, reference := range [][2]string{{"service", ".services."}, {"middlewares", ".middlewares."}} {
			value := dynamic.AsTree(i.Value).GetFold(reference[0])
			list, isList := value.([]any)
			if !isList {
				list = []any{value}
			}
			for _, element := range list {
				text, _ := element.(string)
				for name := range strings.SplitSeq(text, ",") {
					path := protocol + reference[1] + name
					if _, exists := provider.Find(items, path); !exists && strings.HasSuffix(name, "@"+w.Provider) {
						found[[2]string{i.Path, path}] = true
					}
				}
			}
		}
	}
	return found
}

// keepsKeys reports whether the changed objects have neither gained nor lost a key in later content.
func (c *change) keepsKeys(later *Content) bool {
	within := func(a, b map[string]string) bool {
		for key := range a {
			if _, ok := b[key]; !ok && c.objects[objectOf(key)] {
				return false
			}
		}
		return true
	}
	return within(c.content.Keys, later.Keys) && within(later.Keys, c.content.Keys)
}

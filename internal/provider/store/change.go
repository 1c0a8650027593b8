package store

import (
	"reflect"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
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
	parts := strings.FieldsFunc(key, func(r rune) bool { return r == '/' })
	return strings.ToLower(strings.Join(parts[:min(len(parts), 3)], "/"))
}

// changedItems returns the items that are new or were converted again, and whether any item was removed.
func changedItems(old, now []provider.Item) (changed []provider.Item, removed bool) {
	address := func(i provider.Item) uintptr { return reflect.ValueOf(dynamic.AsTree(i.Value)).Pointer() }
	for _, item := range now {
		for len(old) > 0 && old[0].Path != item.Path && old[0].Path < item.Path { // != is faster for identical strings
			old, removed = old[1:], true
		}
		existed := len(old) > 0 && old[0].Path == item.Path
		if !existed || address(item) == 0 || address(item) != address(old[0]) {
			changed = append(changed, item)
		}
		if existed {
			old = old[1:]
		}
	}
	return changed, removed || len(old) > 0
}

// completeChange compares the content of a store with the active content. It returns nil if a writer may be in the
// middle of a change: an object other than a service has lost some of its keys, a new router lacks its rule or service,
// or a router's service or middleware has not been written yet or was removed first. now must be the content that
// define has converted last.
func (w *watcher) completeChange(now *Content, items []provider.Item, refused []provider.Refusal) *change {
	if w.content == nil || w.halfWritten(items) {
		return nil
	}
	c := &change{now, items, refused, make(map[string]bool)}
	for key := range now.changedKeys(w.content) {
		object := objectOf(key)
		if !now.has(key) && !strings.Contains(object, "/services/") && len(w.decoder.keys[object]) > 0 {
			return nil
		}
		c.objects[object] = true
	}
	suspects, removed := changedItems(w.items, items)
	if removed {
		suspects = items
	}
	for reference := range w.dangling(suspects, items) {
		i, existed := provider.Find(w.items, reference[0])
		if !existed || !w.dangling(w.items[i:i+1], w.items)[reference] {
			return nil
		}
	}
	return c
}

// dangling returns the references of some routers to services and middlewares that items should have but does not.
func (w *watcher) dangling(routers, items []provider.Item) map[[2]string]bool {
	found := make(map[[2]string]bool)
	for _, i := range routers {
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
					if _, exists := provider.Find(items, path); !exists && objectid.Named(name).Provider() == w.Provider {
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
	for key := range later.changedKeys(c.content) {
		if later.has(key) != c.content.has(key) && c.objects[objectOf(key)] {
			return false
		}
	}
	return true
}

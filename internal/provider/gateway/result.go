package gateway

import (
	"maps"
	"net/netip"
	"reflect"
	"slices"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/sorted"
)

// Result is the outcome of a translation. Later results share its content, so callers must not modify that.
type Result struct {
	Items     []provider.Item       // sorted by path
	Refused   []provider.Refusal    // ignored objects, with the reasons
	Updates   []Update              // statuses that have changed
	Addresses map[string]netip.Addr // addresses assigned to gateways
	Secrets   map[string]bool       // the Secrets that the result depends on, by namespace and name

	state *state
}

// replaceUnits replaces the output of some units. defined holds the items that have just been translated.
func (r *Result) replaceUnits(before, after []*unit, defined map[string]provider.Item) {
	r.replaceItems(before, defined)
	r.replaceSecrets(slices.Concat(before, after))
	silent := func(u *unit) bool { return len(u.refused)+len(u.updates) == 0 }
	before, after = slices.DeleteFunc(before, silent), slices.DeleteFunc(after, silent)
	if len(before)+len(after) == 0 {
		return
	}
	r.state.reporting = sorted.Patch(r.state.reporting, before, after, compareUnits)
	r.Refused, r.Updates = nil, slices.Grow([]Update(nil), len(r.Updates))
	for _, u := range r.state.reporting {
		r.Refused, r.Updates = append(r.Refused, u.refused...), append(r.Updates, u.updates...)
	}
}

// replaceItems encodes the defined items, and removes the items that no unit defines. Unchanged items keep their
// values, so that comparing two results is cheap.
func (r *Result) replaceItems(before []*unit, defined map[string]provider.Item) {
	paths := slices.Collect(maps.Keys(defined))
	for _, u := range before {
		paths = append(paths, u.paths...)
	}
	slices.Sort(paths)
	var removed, added []provider.Item
	for _, path := range slices.Compact(paths) {
		var old provider.Item
		at, existed := provider.Find(r.Items, path)
		if existed {
			old = r.Items[at]
		}
		if r.state.deps.definers[path] == 0 {
			removed = append(removed, old)
			continue
		}
		item := old
		if now, ok := defined[path]; ok {
			item = provider.Item{Path: path, From: now.From, Value: dynamic.Encode(now.Value)}
		}
		if u := r.state.deps.origin(path); u != nil && u.source != nil {
			item.From = u.source.String()
		}
		if !existed {
			added = append(added, item)
		} else if !reflect.DeepEqual(old, item) {
			removed, added = append(removed, old), append(added, item)
		}
	}
	r.Items = sorted.Patch(r.Items, removed, added, provider.ByPath)
}

// replaceSecrets updates whether the Secrets of some units are used.
func (r *Result) replaceSecrets(units []*unit) {
	cloned := false
	for _, u := range units {
		for _, key := range u.secrets {
			used := r.state.deps.readers.has(secretFact.of(key))
			if used == r.Secrets[key] {
				continue
			}
			if !cloned {
				r.Secrets, cloned = maps.Clone(r.Secrets), true
			}
			r.Secrets[key] = true
			if !used {
				delete(r.Secrets, key)
			}
		}
	}
}

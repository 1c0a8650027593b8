package store

import (
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/sorted"
)

// decoder is a [provider.Keys] that converts only the objects whose keys have changed since its last call.
type decoder struct {
	provider, root string

	content *Content // of the last call
	items   []provider.Item
	refused []provider.Refusal
	keys    map[string][]string // by objectOf
}

func (d *decoder) decode(c *Content) ([]provider.Item, []provider.Refusal) {
	if d.content == nil || !d.update(c) {
		d.items, d.refused = provider.Keys(d.provider, d.root, c.Keys)
		d.keys = make(map[string][]string)
		for key := range c.Keys {
			object := objectOf(key)
			d.keys[object] = append(d.keys[object], key)
		}
	}
	d.content = c
	return d.items, d.refused
}

// update converts the changed objects. It returns false if all keys must be converted: a refused key may belong to any
// router, and then blocks that router.
func (d *decoder) update(c *Content) bool {
	objects := make(map[string]bool)
	for key := range c.changedKeys(d.content) {
		object := objectOf(key)
		if len(d.refused) > 0 || strings.Count(object, "/") < 2 {
			return false
		}
		if !d.content.has(key) {
			d.keys[object] = append(d.keys[object], key)
		}
		objects[object] = true
	}
	removed, _ := d.convert(d.content, objects)
	added, refused := d.convert(c, objects)
	for object := range objects {
		gone := func(key string) bool { return !c.has(key) }
		if d.keys[object] = slices.DeleteFunc(d.keys[object], gone); len(d.keys[object]) == 0 {
			delete(d.keys, object)
		}
	}
	expected := len(d.items) - len(removed) + len(added) // differs if two objects have the same path
	d.items = sorted.Patch(d.items, removed, added, provider.ByPath)
	return len(refused) == 0 && len(d.items) == expected
}

func (d *decoder) convert(c *Content, objects map[string]bool) ([]provider.Item, []provider.Refusal) {
	pairs := make(map[string]string)
	for object := range objects {
		for _, key := range d.keys[object] {
			if c.has(key) {
				pairs[key] = c.Keys[key]
			}
		}
	}
	return provider.Keys(d.provider, d.root, pairs)
}

// documentDecoder is a [provider.Document] that converts only the objects that have changed since its last call.
type documentDecoder struct {
	provider string
	from     func(path ...string) string

	document dynamic.Tree // of the last call
	items    []provider.Item
	refused  []provider.Refusal
}

func (d *documentDecoder) decode(document dynamic.Tree) ([]provider.Item, []provider.Refusal) {
	if d.document == nil || len(d.refused) > 0 || !d.update(document) {
		d.items, d.refused = provider.Document(d.provider, document, d.from)
	}
	d.document = document
	return d.items, d.refused
}

// update is like decoder.update.
func (d *documentDecoder) update(document dynamic.Tree) bool {
	const levels = 3 // section, kind and name
	before, after := difference(d.document, document, levels)
	removed, _ := provider.Document(d.provider, before, d.from)
	added, refused := provider.Document(d.provider, after, d.from)
	expected := len(d.items) - len(removed) + len(added)
	d.items = sorted.Patch(d.items, removed, added, provider.ByPath)
	for _, item := range added {
		if i, _ := provider.Find(d.items, item.Path); i+1 < len(d.items) && d.items[i+1].Path == item.Path {
			return false // the order of two spellings decides
		}
	}
	return len(refused) == 0 && len(d.items) == expected
}

// difference returns two trees without the values that are equal in both. It does not divide the values at the last of
// the given levels.
func difference(a, b dynamic.Tree, levels int) (onlyA, onlyB map[string]any) {
	onlyA, onlyB = make(map[string]any), make(map[string]any)
	for key, value := range a {
		switch other, ok := b[key]; {
		case !ok:
			onlyA[key] = value
		case levels > 1 && a.Child(key) != nil && b.Child(key) != nil:
			onlyA[key], onlyB[key] = difference(a.Child(key), b.Child(key), levels-1)
		case !dynamic.Equal(value, other):
			onlyA[key], onlyB[key] = value, other
		}
	}
	for key, value := range b {
		if _, ok := a[key]; !ok {
			onlyB[key] = value
		}
	}
	return onlyA, onlyB
}

package provider

import (
	"cmp"
	"slices"
)

// Joiner is a [Join] that converts only the objects that have changed since its last call. Results share their items,
// so callers must not modify them.
type Joiner struct {
	Options
	calls     uint64
	objects   map[objectKey]*joinedObject
	paths     map[string]*joinedPath
	irregular map[string]*joinedPath // the paths with several definitions or with a refusal
	variants  []*variant             // of all paths, sorted by path
	claims    claimIndex
}

// objectKey identifies an object, even if its name is not unique.
type objectKey struct {
	name  string
	index int // among the objects with this name
}

type joinedObject struct {
	lastCall uint64 // the last call of Join that had the object
	object   Object
	defined  []*definition
	refused  []Refusal
}

// Join is like the function [Join]. If objects is nil, which means unknown, the results are nil too.
func (j *Joiner) Join(objects []Object) ([]Item, []Refusal) {
	if objects == nil {
		return nil, nil
	}
	if j.calls++; j.calls == 1 {
		j.objects = make(map[objectKey]*joinedObject, len(objects))
		j.paths, j.irregular = make(map[string]*joinedPath), make(map[string]*joinedPath)
		j.claims = claimIndex{make(map[claimKey][]*variant), make(map[claimKey]bool)}
	}
	removed, added, refused := j.updateObjects(objects)
	j.updateVariants(j.updatePaths(removed, added))

	conflicts := make(conflicts)
	for path, p := range j.irregular {
		if refused = append(refused, p.refused...); p.byObject != nil {
			conflicts[path] = p
		}
	}
	items := make([]Item, len(j.variants))
	for i, v := range j.variants {
		items[i] = conflicts.resolve(v.item, v.sources)
	}
	refused = append(refused, j.claims.demoteDuplicates(items)...)
	slices.SortFunc(refused, func(a, b Refusal) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.From, b.From), cmp.Compare(a.Reason, b.Reason))
	})
	return items, refused
}

// updateObjects converts the new and the changed objects. It returns the definitions that are gone and those that are
// new, and the refusals of all objects.
func (j *Joiner) updateObjects(objects []Object) (removed, added []*definition, refused []Refusal) {
	repeated := make(map[string]int)
	for i := range objects {
		key := objectKey{name: objects[i].Name}
		o := j.objects[key]
		if o != nil && o.lastCall == j.calls {
			repeated[key.name]++
			key.index = repeated[key.name]
			o = j.objects[key]
		}
		if o == nil || !o.object.equal(&objects[i]) {
			if o != nil {
				removed = append(removed, o.defined...)
			}
			o = &joinedObject{object: objects[i]}
			o.defined, o.refused = define(&o.object, j.Options)
			link(o.defined)
			j.objects[key], added = o, append(added, o.defined...)
		}
		o.lastCall, refused = j.calls, append(refused, o.refused...)
	}
	if len(j.objects) > len(objects) {
		for key, o := range j.objects {
			if o.lastCall != j.calls {
				removed = append(removed, o.defined...)
				delete(j.objects, key)
			}
		}
	}
	return removed, added, refused
}

// updatePaths joins the paths of some definitions again, and returns their previous and their new variants.
func (j *Joiner) updatePaths(removed, added []*definition) (stale, fresh []*variant) {
	changed, gone := make(map[string][]*definition), make(map[*definition]bool)
	for _, d := range removed {
		changed[d.path], gone[d] = nil, true
	}
	for _, d := range added {
		changed[d.path] = append(changed[d.path], d)
	}
	for path, defined := range changed {
		if old := j.paths[path]; old != nil {
			defined = slices.DeleteFunc(append(defined, old.defined...), func(d *definition) bool { return gone[d] })
			stale = append(stale, old.variants...)
			delete(j.paths, path)
			delete(j.irregular, path)
		}
		if len(defined) == 0 {
			continue
		}
		p := joinPath(path, defined)
		if j.paths[path] = p; len(defined) > 1 || len(p.refused) > 0 {
			j.irregular[path] = p
		}
		fresh = append(fresh, p.variants...)
	}
	return stale, fresh
}

// updateVariants replaces some variants by others.
func (j *Joiner) updateVariants(stale, fresh []*variant) {
	for _, v := range stale {
		v.stale = true
	}
	j.claims.update(stale, fresh)
	slices.SortFunc(fresh, byPath)
	kept := slices.DeleteFunc(j.variants, (*variant).isStale)
	j.variants = make([]*variant, 0, len(kept)+len(fresh))
	for _, v := range fresh {
		i, _ := slices.BinarySearchFunc(kept, v, byPath)
		j.variants, kept = append(append(j.variants, kept[:i]...), v), kept[i:]
	}
	j.variants = append(j.variants, kept...)
}

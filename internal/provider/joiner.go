package provider

import (
	"cmp"
	"slices"

	"github.com/weirlb/weir/internal/provider/sorted"
)

// Joiner is a [Join] that converts only the objects that have changed since its last call. Results share their items,
// so callers must not modify them.
type Joiner struct {
	Options
	objects   []*joinedObject // in the order of the last call
	changed   []*Object       // see Changed
	paths     map[string]*joinedPath
	irregular map[string]*joinedPath // the paths with a refusal, or with definitions from several Compose projects
	variants  []*variant             // of all paths, sorted by path
	items     []Item                 // the item of each variant; immutable
	claims    claimIndex
}

type joinedObject struct {
	object  Object
	defined []*definition
	refused []Refusal
}

// Join is like the function [Join]. If objects is nil, which means unknown, the results are nil too. Join is fastest
// if the objects are sorted by name.
func (j *Joiner) Join(objects []Object) ([]Item, []Refusal) {
	if objects == nil {
		return nil, nil
	}
	if j.paths == nil {
		j.items = []Item{}
		j.paths, j.irregular = make(map[string]*joinedPath), make(map[string]*joinedPath)
		j.claims = claimIndex{make(map[string][]*variant), make(map[string]bool)}
	}
	removed, added, refused := j.updateObjects(objects)
	j.updateVariants(j.updatePaths(removed, added))

	conflicts := make(conflicts)
	for path, p := range j.irregular {
		refused = append(refused, p.refused...)
		if p.byObject != nil {
			conflicts[path] = p
		}
	}
	items := j.items
	if len(conflicts)+len(j.claims.contested) > 0 {
		items = slices.Clone(items)
	}
	if len(conflicts) > 0 {
		for i, v := range j.variants {
			items[i] = conflicts.resolve(v.item, v.sources)
		}
	}
	refused = append(refused, j.claims.demoteDuplicates(items)...)
	slices.SortFunc(refused, func(a, b Refusal) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.From, b.From), cmp.Compare(a.Reason, b.Reason))
	})
	return items, refused
}

// Changed returns the objects that were new or had changed in the last Join.
func (j *Joiner) Changed() []*Object { return j.changed }

// updateObjects converts the new and the changed objects. It returns the definitions that are gone and those that are
// new, and the refusals of all objects.
func (j *Joiner) updateObjects(objects []Object) (removed, added []*definition, refused []Refusal) {
	var gone []*joinedObject
	j.objects, gone = matchObjects(j.objects, objects)
	for _, o := range gone {
		removed = append(removed, o.defined...)
	}
	j.changed = nil
	for i, o := range j.objects {
		if o == nil {
			o = &joinedObject{object: objects[i]}
			o.defined, o.refused = define(&o.object, j.Options)
			link(o.defined)
			if j.UnreadyLast {
				o.markYielding()
			}
			j.objects[i], j.changed, added = o, append(j.changed, &o.object), append(added, o.defined...)
		}
		refused = append(refused, o.refused...)
	}
	return removed, added, refused
}

// matchObjects returns an equal element of old, or nil, for each object. It also returns the rest of old.
func matchObjects(old []*joinedObject, objects []Object) (matched, gone []*joinedObject) {
	matched = make([]*joinedObject, len(objects))
	skipped := make(map[string][]*joinedObject) // by name, which need not be unique
	for i := 0; len(old) > 0; {
		switch o := &old[0].object; {
		case i < len(objects) && o.equal(&objects[i]):
			matched[i], old, i = old[0], old[1:], i+1
		case i < len(objects) && objects[i].Name < o.Name:
			i++
		default:
			skipped[o.Name], old = append(skipped[o.Name], old[0]), old[1:]
		}
	}
	for i := range objects {
		if matched[i] != nil {
			continue
		}
		named := skipped[objects[i].Name]
		if n := slices.IndexFunc(named, func(o *joinedObject) bool { return o.object.equal(&objects[i]) }); n >= 0 {
			matched[i] = named[n]
			skipped[objects[i].Name] = slices.Delete(named, n, n+1)
		}
	}
	for _, named := range skipped {
		gone = append(gone, named...)
	}
	return matched, gone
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
		project := defined[0].object.Labels[ComposeProject]
		otherProject := func(d *definition) bool { return d.object.Labels[ComposeProject] != project }
		j.paths[path] = p
		if len(p.refused) > 0 || slices.ContainsFunc(defined, otherProject) {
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
	j.variants = sorted.Patch(j.variants, stale, fresh, byPath)
	j.items = sorted.Patch(j.items, itemsOf(stale), itemsOf(fresh), ByPath)
}

func itemsOf(variants []*variant) []Item {
	items := make([]Item, len(variants))
	for i, v := range variants {
		items[i] = v.item
	}
	return items
}

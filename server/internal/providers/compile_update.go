package providers

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/plan"
)

// maxUpdated limits the objects that Update compiles. It compiles them twice, so Compile is faster for large changes.
const maxUpdated = 1000

// reference says that an HTTP object or an entrypoint of a provider may refer to the object with a name.
type reference struct{ path, name string }

// appendReferences appends the possible references of an object to objects of providers.
func appendReferences(all []reference, o *config.Provided) []reference {
	if protocol, _, _ := splitPath(o.Path); protocol != "http" && protocol != "entryPoints" {
		return all
	}
	for name := range o.Names() {
		if strings.Contains(name, "@") {
			all = append(all, reference{o.Path, name})
		}
	}
	return all
}

// Update returns what Compile would return for other objects, at a cost that depends on the change. It compiles only
// the changed HTTP routers, services and middlewares and those that depend on them, both as they were and as they are
// now, and applies the difference to the plan. It returns nil if that is not certain to give the same plan, such as for
// any change that involves an invalid object.
func (c *Compilation) Update(objects []*config.Provided, compile CompileFunc) *Compilation {
	if !c.updatable {
		return nil
	}
	next := *c
	next.objects = reconcile(objects)
	changed := make(map[string]bool)
	var added []reference
	for old, now := range differing(c.objects, next.objects) {
		if sameObject(old, now) {
			continue
		}
		if changed[cmp.Or(now, old).Path] = true; now != nil {
			added = appendReferences(added, now)
		}
	}
	paths := c.dependents(changed)
	scope, ok := c.scopeOf(paths)
	if !ok {
		return nil
	}
	var names []string // both excerpts get the same context
	for _, o := range slices.Concat(findObjects(c.objects, paths), findObjects(next.objects, paths)) {
		names = slices.AppendSeq(names, o.Names())
	}
	before, ok := c.excerpt(paths, names, compile)
	if !ok {
		return nil
	}
	after, ok := next.excerpt(paths, names, compile)
	if !ok {
		return nil
	}
	if next.Plan = c.Plan.Patch(scope, before, after); next.Plan == nil {
		return nil
	}
	next.references = make([]reference, 0, len(c.references)+len(added))
	for _, r := range c.references {
		if !changed[r.path] {
			next.references = append(next.references, r)
		}
	}
	next.references = append(next.references, added...)
	return &next
}

// dependents returns the sorted paths of the changed objects and of those that may refer to them, even indirectly. It
// stops at more than maxUpdated paths.
func (c *Compilation) dependents(changed map[string]bool) []string {
	all := maps.Clone(changed)
	for found := slices.Collect(maps.Keys(changed)); len(found) > 0 && len(all) <= maxUpdated; {
		names := make(map[string]bool)
		for _, path := range found {
			if _, kind, name := splitPath(path); kind != "routers" { // RoutersInteract covers references to routers
				names[name] = true
			}
		}
		if found = nil; len(names) == 0 {
			break
		}
		for _, r := range c.references {
			if names[r.name] && !all[r.path] {
				all[r.path], found = true, append(found, r.path)
			}
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// scopeOf divides sorted paths by their kind. ok is false if Update cannot handle one of the objects.
func (c *Compilation) scopeOf(paths []string) (scope plan.Scope, ok bool) {
	for _, path := range paths {
		switch protocol, kind, name := splitPath(path); {
		case protocol != "http", kind != "routers" && c.cfg.MayReferTo(name):
			return scope, false
		case kind == "routers" && !strings.Contains(name, "#"): // the routers that block for a broken router have a #
			scope.Routers = append(scope.Routers, name)
		case kind == "services":
			scope.Services = append(scope.Services, name)
		case kind == "middlewares":
			scope.Middlewares = append(scope.Middlewares, name)
		default:
			return scope, false
		}
	}
	return scope, len(paths) <= maxUpdated
}

// excerpt compiles the objects with some paths, and the objects with some names. ok is false if one has a problem.
func (c *Compilation) excerpt(paths, names []string, compile CompileFunc) (x plan.Excerpt, ok bool) {
	// Routers use entrypoints and default TLS options without naming them.
	objects := slices.Concat(findObjects(c.objects, paths),
		objectsBelow(c.objects, "entryPoints."), objectsBelow(c.objects, "tls.options.default@"))
	x.Config = c.cfg.Excerpt(objects, names, func(path string) *config.Provided { return findObject(c.objects, path) })
	if x.Config == nil || x.Config.RoutersInteract() {
		return x, false
	}
	var err error
	x.Plan, err = compile(x.Config)
	return x, err == nil
}

// findObjects returns the objects at the given paths, and skips paths without an object.
func findObjects(sorted []*config.Provided, paths []string) (found []*config.Provided) {
	for _, path := range paths {
		if o := findObject(sorted, path); o != nil {
			found = append(found, o)
		}
	}
	return found
}

// objectsBelow returns the objects whose paths have a prefix.
func objectsBelow(sorted []*config.Provided, prefix string) []*config.Provided {
	first, _ := slices.BinarySearchFunc(sorted, prefix, compareWithPath)
	end := first
	for end < len(sorted) && strings.HasPrefix(sorted[end].Path, prefix) {
		end++
	}
	return sorted[first:end]
}

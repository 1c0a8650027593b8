package providers

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/server/internal/plan"
)

const (
	// maxUpdated limits the objects that Update compiles. It compiles them twice, so Compile is faster for large changes.
	maxUpdated = 1000
	// maxHinted is the number of routers and services up to which Update leaves invalid objects to Compile. Only Compile
	// sees all names, and can suggest one in place of a misspelled name.
	maxHinted = 1000
)

// referencesOf returns the names of the providers' objects that an object may refer to, and parentKey for its parents.
func referencesOf(o *config.Provided) (keys []string) {
	if strings.HasPrefix(o.Path, "tls.") {
		return nil
	}
	child := hasParents(o)
	for name := range o.Names() {
		if objectid.HasProvider(name) {
			keys = append(keys, name)
		}
		if child {
			keys = append(keys, parentKey(name))
		}
	}
	return keys
}

// parentKey ignores the provider of a router's name, which parentRefs may omit.
func parentKey(router string) string {
	return "parent " + objectid.Named(router).Base()
}

// hasParents reports whether a router or one of its alternatives has parentRefs. o may be nil.
func hasParents(o *config.Provided) bool {
	if o == nil || !strings.HasPrefix(o.Path, "http.routers.") {
		return false
	}
	fields, _ := o.Value.(map[string]any)
	return fields[foldKey(fields, "parentRefs")] != nil || hasParents(o.Else)
}

// Update returns what Compile would return for other objects, at a cost that depends on the change. It compiles only
// the changed objects and those that depend on them, both as they were and as they are now, and applies the difference
// to the plan. It returns nil if that is not certain to give the same plan.
func (c *Compilation) Update(objects []*config.Provided, compile CompileFunc) *Compilation {
	return c.update(objects, compile, !c.isSmall())
}

// isSmall reports whether compiling the whole configuration takes little time.
func (c *Compilation) isSmall() bool {
	p := c.Plan
	return len(p.HTTP.Routers)+len(p.HTTP.Services)+len(p.Routers)+len(p.Services) <= maxHinted
}

// update implements Update. mayReject allows it to omit invalid objects.
func (c *Compilation) update(objects []*config.Provided, compile CompileFunc, mayReject bool) *Compilation {
	u := &updater{old: c, now: new(*c), compile: compile}
	var changes []change
	u.now.reconciled, changes = c.reconciled.update(objects)
	u.paths = u.dependents(changes)
	if !u.compileExcerpts() {
		return nil
	}
	if others := c.Plan.SameRules(u.paths, u.before.plan, u.after.plan); len(others) > 0 {
		u.paths = slices.Compact(slices.Sorted(slices.Values(append(others, u.paths...))))
		if !u.compileExcerpts() || len(c.Plan.SameRules(u.paths, u.before.plan, u.after.plan)) > 0 {
			return nil
		}
	}
	if len(u.after.problems) > 0 && !mayReject || !u.replaceRejections() {
		return nil
	}
	u.now.Plan = c.Plan.Patch(u.paths, u.before.plan, u.after.plan, u.after.cfg)
	if u.now.Plan == nil {
		return nil
	}
	u.now.references = c.references.update(changes, referencesOf)
	return u.now
}

// updater holds the state of one Update.
type updater struct {
	old, now      *Compilation
	compile       CompileFunc
	paths         []string // sorted; the objects to replace
	before, after excerpt
}

// excerpt is a compiled part of a configuration.
type excerpt struct {
	cfg      *config.Config
	plan     *plan.Plan
	problems config.Problems // of the objects to replace
}

// dependents returns the sorted paths of the changed objects and of those that may refer to them, even indirectly. It
// stops at more than maxUpdated paths.
func (u *updater) dependents(changes []change) []string {
	all := make(map[string]bool)
	var add func(path string)
	add = func(path string) {
		if all[path] || len(all) > maxUpdated {
			return
		}
		all[path] = true
		id := objectid.Parse(path)
		if id.IsRouter() || id.Kind == "certificates" || id.Kind == "claims" { // canReplace rules out parents
			return
		}
		for user := range u.old.references.find(id.Name) {
			if section := objectid.Parse(user).Protocol; section == id.Protocol || section == "entryPoints" || id.Protocol == "tls" {
				add(user)
			}
		}
	}
	for _, c := range changes {
		add(c.path())
	}
	if paths := slices.Collect(maps.Keys(all)); inSection(paths, "udp") { // UDP routers and services affect each other
		for _, o := range objectsBelow(u.now.objects, "udp.") {
			add(o.Path)
		}
	}
	return slices.Sorted(maps.Keys(all))
}

func inSection(paths []string, section string) bool {
	return slices.ContainsFunc(paths, func(path string) bool { return strings.HasPrefix(path, section+".") })
}

// canReplace reports whether an excerpt can show all effects of an object.
func (u *updater) canReplace(path string) bool {
	switch id := objectid.Parse(path); {
	case !u.old.updatable[id.Protocol], !objectid.HasProvider(id.Name), u.now.cfg.MayReferTo(id.Name):
		return false
	case id.Protocol == "tls":
		return id.Kind == "certificates" || id.Kind == "claims" || id.Kind == "options" && id.Base() != "default"
	case id.IsRouter(): // the routers that block for a broken router have a #
		return !id.IsNumbered() && len(slices.Collect(u.old.references.find(parentKey(id.Name)))) == 0 &&
			!hasParents(findObject(u.old.objects, path)) && !hasParents(findObject(u.now.objects, path))
	default:
		return id.Kind == "services" || id.Kind == "middlewares" || id.Kind == "serversTransports"
	}
}

// compileExcerpts compiles the objects to replace as they were and as they are. It reports whether that was possible.
func (u *updater) compileExcerpts() (ok bool) {
	if len(u.paths) > maxUpdated || slices.ContainsFunc(u.paths, func(path string) bool { return !u.canReplace(path) }) {
		return false
	}
	var names []string // both excerpts get the same context
	for _, o := range slices.Concat(findObjects(u.old.objects, u.paths), findObjects(u.now.objects, u.paths)) {
		names = slices.AppendSeq(names, o.Names())
	}
	if u.before, ok = u.excerpt(u.old, names); ok {
		u.after, ok = u.excerpt(u.now, names)
	}
	return ok
}

// excerpt compiles the objects to replace, and the objects with some names.
func (u *updater) excerpt(c *Compilation, names []string) (x excerpt, ok bool) {
	// Routers use entrypoints and default TLS options without naming them.
	paths := slices.Clone(u.paths)
	for _, prefix := range []string{"entryPoints.", "tls.options.default@"} {
		for _, o := range objectsBelow(c.objects, prefix) {
			paths = append(paths, o.Path)
		}
	}
	x.cfg, x.problems = c.cfg.Excerpt(paths, names, inSection(u.paths, "udp"),
		func(path string) *config.Provided { return findObject(c.objects, path) },
		func(cfg *config.Config) (err error) {
			x.plan, err = u.compile(cfg)
			return err
		})
	if x.cfg == nil {
		return x, false
	}
	x.problems = slices.DeleteFunc(x.problems, func(p config.Problem) bool { return !plan.Within(u.paths, p.Path) })
	for _, e := range x.cfg.EntryPoints { // what the kernel can forward depends on an entrypoint's other routers
		if e.ForwardsInKernel() && len(x.problems) > 0 && inSection(u.paths, "tcp") {
			return x, false
		}
	}
	interact := func(protocol string) bool { return inSection(u.paths, protocol) && x.cfg.RoutersInteract(protocol) }
	return x, !interact("http") && !interact("tcp")
}

// replaceRejections reports false if the old excerpt has other problems than the whole configuration had.
func (u *updater) replaceRejections() bool {
	expected := make(map[[2]string]bool)
	for _, p := range u.before.problems {
		expected[[2]string{p.Path, p.Message}] = true
	}
	u.now.Rejected = nil
	for _, r := range u.old.Rejected {
		if !plan.Within(u.paths, r.Path) {
			u.now.Rejected = append(u.now.Rejected, r)
		} else if !expected[[2]string{r.Path, r.Message}] {
			return false
		}
	}
	same := len(u.now.Rejected)+len(u.before.problems) == len(u.old.Rejected)
	u.now.reject(u.after.problems)
	return same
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

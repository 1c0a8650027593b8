package providers

import (
	"errors"
	"fmt"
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
// to the plan. If that is not certain to give the same plan, the error says why, and the caller has to call Compile.
func (c *Compilation) Update(objects []*config.Provided, compile CompileFunc) (*Compilation, error) {
	return c.update(objects, compile, !c.isSmall())
}

// isSmall reports whether compiling the whole configuration takes little time.
func (c *Compilation) isSmall() bool {
	p := c.Plan
	return len(p.HTTP.Routers)+len(p.HTTP.Services)+len(p.Routers)+len(p.Services) <= maxHinted
}

// update implements Update. mayReject allows it to omit invalid objects.
func (c *Compilation) update(objects []*config.Provided, compile CompileFunc, mayReject bool) (*Compilation, error) {
	u := &updater{old: c, now: new(*c), compile: compile}
	var changes []change
	u.now.reconciled, changes = c.reconciled.update(objects)
	u.paths = u.dependents(changes)
	if err := u.compileExcerpts(); err != nil {
		return nil, err
	}
	if err := u.includeSameRules(); err != nil {
		return nil, err
	}
	if len(u.after.problems) > 0 && !mayReject {
		return nil, errors.New("a changed object is invalid")
	}
	if !u.replaceRejections() {
		return nil, errors.New("the errors of the changed objects depend on other objects")
	}
	patched, err := c.Plan.Patch(u.paths, u.before.plan, u.after.plan, u.after.cfg)
	if err != nil {
		return nil, err
	}
	u.now.Plan = patched
	u.now.references = c.references.update(changes, referencesOf)
	return u.now, nil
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
		if id.IsRouter() || id.Kind == "certificates" || id.Kind == "claims" { // checkReplaceable rules out parents
			return
		}
		for user := range u.old.references.find(id.Name) {
			section := objectid.Parse(user).Protocol
			if section == id.Protocol || section == "entryPoints" || id.Protocol == "tls" {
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

// checkIndependent returns an error if the effect of a protocol's routers may depend on other routers.
func checkIndependent(cfg *config.Config, protocol string) error {
	switch {
	case !cfg.RoutersInteract(protocol):
		return nil
	case len(cfg.ForwardingChoices()) > 0:
		return errors.New("an entrypoint has forwarding: auto, which depends on all routers")
	}
	return fmt.Errorf("%s routers affect each other through a broken router, parentRefs or custom variables", protocol)
}

// checkReplaceable returns an error unless an excerpt can show all effects of an object.
func (u *updater) checkReplaceable(id objectid.ID) error {
	if err := u.old.obstacles[id.Protocol]; err != nil {
		return err
	}
	if id.Provider() == "" {
		return fmt.Errorf("the change affects %s in the files", id.Path())
	}
	if id.Provider() == objectid.LoadBalancer {
		return fmt.Errorf("%s may affect addresses or stick tables", id.Path())
	}
	if u.now.cfg.MayReferTo(id.Name) {
		return fmt.Errorf("the files refer to %s", id.Name)
	}
	switch id.Kind {
	case "services", "middlewares", "serversTransports", "certificates", "claims":
		return nil
	case "routers":
		return u.checkRouter(id)
	case "options":
		if id.Base() != "default" {
			return nil
		}
	}
	return fmt.Errorf("%s may affect any router", id.Path())
}

// checkRouter implements checkReplaceable for a router.
func (u *updater) checkRouter(id objectid.ID) error {
	path := id.Path()
	children := slices.Collect(u.old.references.find(parentKey(id.Name)))
	switch {
	case id.IsNumbered():
		return fmt.Errorf("%s is named like the routers that block for a broken router", path)
	case len(children) > 0:
		return fmt.Errorf("%s is a parent of %s", path, children[0])
	case hasParents(findObject(u.old.objects, path)), hasParents(findObject(u.now.objects, path)):
		return fmt.Errorf("%s has parentRefs", path)
	}
	return nil
}

// compileExcerpts compiles the objects to replace as they were and as they are.
func (u *updater) compileExcerpts() (err error) {
	if len(u.paths) > maxUpdated {
		return fmt.Errorf("the change affects more than %d objects", maxUpdated)
	}
	for _, path := range u.paths {
		if err := u.checkReplaceable(objectid.Parse(path)); err != nil {
			return err
		}
	}
	var names []string // both excerpts get the same context
	for _, o := range slices.Concat(findObjects(u.old.objects, u.paths), findObjects(u.now.objects, u.paths)) {
		names = slices.AppendSeq(names, o.Names())
	}
	u.before, err = u.excerpt(u.old, names)
	if err != nil {
		return err
	}
	u.after, err = u.excerpt(u.now, names)
	return err
}

// includeSameRules extends the excerpts by the routers that have the same rule as a changed router, because they cause
// a warning together.
func (u *updater) includeSameRules() error {
	others := u.old.Plan.SameRules(u.paths, u.before.plan, u.after.plan)
	if len(others) == 0 {
		return nil
	}
	u.paths = slices.Compact(slices.Sorted(slices.Values(append(others, u.paths...))))
	if err := u.compileExcerpts(); err != nil {
		return err
	}
	if more := u.old.Plan.SameRules(u.paths, u.before.plan, u.after.plan); len(more) > 0 {
		return fmt.Errorf("%s has the same rule as a changed router", more[0])
	}
	return nil
}

// excerpt compiles the objects to replace, and the objects with some names.
func (u *updater) excerpt(c *Compilation, names []string) (excerpt, error) {
	// Routers use entrypoints and default TLS options without naming them.
	paths := slices.Clone(u.paths)
	for _, prefix := range []string{"entryPoints.", "tls.options.default@"} {
		for _, o := range objectsBelow(c.objects, prefix) {
			paths = append(paths, o.Path)
		}
	}
	var x excerpt
	x.cfg, x.problems = c.cfg.Excerpt(paths, names, inSection(u.paths, "udp"),
		func(path string) *config.Provided { return findObject(c.objects, path) },
		func(cfg *config.Config) (err error) {
			x.plan, err = u.compile(cfg)
			return err
		})
	if x.cfg == nil {
		return x, errors.New("the changed objects cannot be checked without the rest of the files")
	}
	x.problems = slices.DeleteFunc(x.problems, func(p config.Problem) bool { return !plan.Within(u.paths, p.Path) })
	for _, e := range x.cfg.EntryPoints { // what the kernel can forward depends on an entrypoint's other routers
		if e.ForwardsInKernel() && len(x.problems) > 0 && inSection(u.paths, "tcp") {
			return x, errors.New("a changed TCP object is invalid, and an entrypoint uses kernel forwarding")
		}
	}
	for _, protocol := range []string{"http", "tcp"} {
		if err := checkIndependent(x.cfg, protocol); err != nil && inSection(u.paths, protocol) {
			return x, err
		}
	}
	return x, nil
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

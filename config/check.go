package config

import (
	"fmt"
	"iter"
	"reflect"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// checker does the checks that need more than one value: references, conflicts,
// combinations. It also sets defaults that depend on other keys.
type checker struct {
	*decoder
	cfg *Config

	// Results that later checks need.
	defaultTLS         defaultTLS
	skippedEntryPoints map[string][]string // by the path of the router
	namedAsParent      map[string]bool     // HTTP routers in the parentRefs of any router, even of a broken one
	hasLeftOutChild    map[string]bool     // HTTP routers in the parentRefs of a broken router
	ways               map[string]int      // number of ways to each HTTP router, see maxWays
	waysLeft           int
	flowless           map[string]bool // UDP entrypoints with a service that has no flows
	hints              int             // computed so far for missing references
}

// validate checks a decoded Config. The error lists every problem.
func validate(cfg *Config, d *decoder) (*Config, error) {
	c := &checker{decoder: d, cfg: cfg}
	cfg.Providers.checkConfinement(c)
	c.chooseDefaultTLS()
	checkEntryPoints(c)
	cfg.Admin.check(c)
	cfg.AccessLog.check(c)
	cfg.Tracing.check(c)
	cfg.TCP.check(c)
	cfg.UDP.check(c)
	cfg.UDP.checkQUICLB(c)
	cfg.HTTP.check(c)
	checkConfinedHosts(c)
	checkCopiedTransports(c)
	c.blockers()
	checkForwarding(c)
	checkCertificatesResolvers(c)
	cfg.TLS.check(c)
	checkResolvers(c)
	cfg.Cluster.check(c)
	cfg.BGP.check(c)
	cfg.Providers.check(c)
	if cfg.ConflictTLSOptions() != "" {
		c.internalObject(unavailable, "tls.options")
	}
	addStandIns(c)
	c.applyDefaultTLS()
	cfg.warnings = append(cfg.warnings, d.warnings...)
	if err := asError(d.problems); err != nil {
		return nil, err
	}
	return cfg, nil
}

// fail reports a problem with the value at a path, unless that value was
// rejected before.
func (c *checker) fail(at, message, hint string) {
	if c.brokenAt(at) {
		return
	}
	c.report(tree.Path{Text: at}, c.positionOf(at), message, hint)
}

func (c *checker) positionOf(at string) tree.Position {
	file, line, col := c.cfg.Position(at)
	return tree.Position{File: file, Line: line, Col: col}
}

func (c *checker) failf(at, format string, args ...any) {
	c.fail(at, fmt.Sprintf(format, args...), "")
}

// checkReference checks that a section has an entry of that name, and removes
// Traefik's "@file" suffix from the name.
func checkReference[V any](c *checker, at string, name *string, section string, known map[string]V) {
	if *name == "" || c.brokenAt(section) || !c.mayReference(at, *name, section) {
		return
	}
	if _, ok := known[*name]; ok {
		return
	}
	plain, provider, qualified := strings.Cut(*name, "@")
	if _, ok := known[plain]; ok && provider == "file" {
		*name = plain
		return
	}
	// Hints compare all names, so thousands of missing references would take quadratic time.
	names := func() []string {
		if c.hints++; c.hints > maxProblems {
			return nil
		}
		return sortedKeys(known)
	}
	if qualified && provider != "file" {
		c.referenceToProvider(at, *name, section, names)
		return
	}
	hint := ""
	if all := names(); all != nil || len(known) == 0 {
		hint = missingHint(plain, section, all)
	}
	c.fail(at, fmt.Sprintf("no %q in %s", abbreviated(*name), section), hint)
}

// missingHint returns the hint for a name that a section does not have.
func missingHint(name, section string, names []string) string {
	switch hint := suggestion(name, names); {
	case hint != "":
		return hint
	case len(names) == 0:
		return section + " is empty"
	case len(names) <= 8:
		return "there are " + strings.Join(names, ", ")
	}
	return ""
}

// one checks that exactly one member of an object with a name is set.
func (c *checker) one(at string, choice any) { c.oneOf(at, choice, "give each its own name") }

// oneOf checks that exactly one member of choice is set. hint says how to
// configure several.
func (c *checker) oneOf(at string, choice any, hint string) {
	v := reflect.ValueOf(choice).Elem()
	var all, given []string
	for _, f := range keysOf(v.Type()) {
		all = append(all, f.key)
		if !v.Field(f.index).IsNil() {
			given = append(given, f.key)
		}
	}
	switch {
	case len(given) == 0 && !c.brokenWithin(at):
		c.fail(at, "is empty", "write one of "+strings.Join(all, ", "))
	case len(given) > 1:
		c.fail(at, strings.Join(given, " and ")+" are mutually exclusive", hint)
	}
}

// members returns the members of an object that are set and implement I, with their keys.
func members[I any](object any) iter.Seq2[string, I] {
	return func(yield func(string, I) bool) {
		v := reflect.ValueOf(object).Elem()
		for _, f := range keysOf(v.Type()) {
			if member := v.Field(f.index); member.Kind() == reflect.Pointer && !member.IsNil() {
				if m, ok := member.Interface().(I); ok && !yield(f.key, m) {
					return
				}
			}
		}
	}
}

// checkMembers checks the members of a middleware or of the section providers. A member needs no registration: it is
// checked if its type has a check method.
func (c *checker) checkMembers(at string, object any) {
	for key, member := range members[interface{ check(c *checker, at string) }](object) {
		member.check(c, at+"."+key)
	}
}

// brokenWithin reports whether something inside the value at the path was
// rejected, such as an unknown key.
func (c *checker) brokenWithin(at string) bool {
	if c.broken[at+".servers"] { // of every service of a provider: the search below would be quadratic
		return true
	}
	for p := range c.broken {
		if strings.HasPrefix(p, at+".") {
			return true
		}
	}
	return false
}

// cycles reports objects that refer to themselves through others. next returns
// the references of an object.
func (c *checker) cycles(names []string, next func(string) []checkedRef) {
	const (
		entered = 1
		left    = 2
	)
	state := map[string]int{}
	var trail, by []string // names, and the paths of the references to them
	var visit func(name, at string)
	visit = func(name, at string) {
		state[name] = entered
		trail, by = append(trail, name), append(by, at)
		for _, r := range next(name) {
			switch state[r.name] {
			case 0:
				visit(r.name, r.at)
			case entered:
				from := len(trail) - 1
				for trail[from] != r.name {
					from--
				}
				c.failf(blamed(r.at, by[from+1:]...), "reference cycle: %s", strings.Join(append(trail[from:len(trail):len(trail)], r.name), " -> "))
			}
		}
		trail, by = trail[:len(trail)-1], by[:len(by)-1]
		state[name] = left
	}
	for _, name := range names {
		if state[name] == 0 {
			visit(name, "")
		}
	}
}

// checkedRef is a reference to an object that exists, and the path where it is
// written.
type checkedRef struct{ at, name string }

// uncheckedRef is a reference as written in the file, and its path.
type uncheckedRef struct {
	at   string
	name *string
}

// serviceRefs returns the references of a weighted and of a failover service.
// Either may be nil.
func serviceRefs(at string, w *Weighted, f *Failover) []uncheckedRef {
	var out []uncheckedRef
	if w != nil {
		out = append(out, weightedRefs(at+".weighted", w.Services)...)
	}
	if f != nil {
		out = append(out, uncheckedRef{at + ".failover.service", &f.Service}, uncheckedRef{at + ".failover.fallback", &f.Fallback})
	}
	return out
}

func weightedRefs(at string, services []WeightedService) []uncheckedRef {
	var out []uncheckedRef
	for i := range services {
		out = append(out, uncheckedRef{fmt.Sprintf("%s.services[%d].name", at, i), &services[i].Name})
	}
	return out
}

// checkReferences reports references to objects that do not exist and returns
// the others.
func checkReferences[V any](c *checker, section string, known map[string]V, named []uncheckedRef) []checkedRef {
	var out []checkedRef
	for _, m := range named {
		checkReference(c, m.at, m.name, section, known)
		if _, ok := known[*m.name]; ok {
			out = append(out, checkedRef{m.at, *m.name})
		}
	}
	return out
}

// written reports whether the value at the path comes from a file, not from a
// default.
func (c *checker) written(at string) bool {
	_, ok := c.cfg.origin.at[at]
	return ok
}

package config

import (
	"fmt"
	"iter"
	"reflect"
	"slices"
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
	listeners          *listeners      // nil until a server is checked
	variables          customVariables
	hints              hintCache
	defaultsByNetwork  map[string][]string // results of defaultEntryPoints
}

// validate checks a decoded Config, and appends its problems to the decoder's problems.
func validate(cfg *Config, d *decoder) {
	c := &checker{decoder: d, cfg: cfg}
	cfg.Providers.checkConfinement(c)
	c.chooseDefaultTLS()
	checkEntryPoints(c)
	cfg.Admin.check(c)
	cfg.Engine.check(c)
	cfg.AccessLog.check(c)
	cfg.Tracing.check(c)
	cfg.TCP.check(c)
	cfg.UDP.check(c)
	cfg.HTTP.check(c)
	c.variables.check(c)
	checkConfinedHosts(c)
	checkCopiedTransports(c)
	c.blockers()
	for _, protocol := range protocols { // without the routers that blockers has omitted
		c.sameRules(protocol)
	}
	checkForwarding(c)
	if len(cfg.forwardingChoices) > 0 {
		cfg.interacting = slices.Clone(protocols)
	} else if len(c.hasLeftOutChild) > 0 || (c.partial && len(c.namedAsParent) > 0) {
		cfg.interacting = append(cfg.interacting, "http")
	}
	checkCertificatesResolvers(c)
	cfg.TLS.check(c)
	checkResolvers(c)
	checkStickTables(c)
	checkZones(c)
	cfg.Cluster.check(c)
	cfg.BGP.check(c)
	cfg.Providers.check(c)
	if cfg.ConflictTLSOptions() != "" {
		c.internalObject(unavailable, "tls.options")
	}
	c.reportSuspicions()
	addStandIns(c)
	c.applyDefaultTLS()
	cfg.warnings = append(cfg.warnings, d.warnings...)
	if len(c.problems) == 0 && !c.partial {
		cfg.warnings = append(cfg.warnings, overallWarnings(cfg)...)
	}
}

// fail reports a problem with the value at a path, unless that value was
// rejected before.
func (c *checker) fail(at, message, hint string) {
	if c.brokenAt(at) {
		return
	}
	c.report(tree.Path{Text: at}, c.cfg.positionOf(at), message, hint)
}

func (c *checker) failf(at, format string, args ...any) {
	c.fail(at, fmt.Sprintf(format, args...), "")
}

// notEmpty rejects an optional key that is written with an empty value, for keys that then restrict nothing.
func (c *checker) notEmpty(at string, length int) {
	if length == 0 && c.cfg.Written(at) {
		c.fail(at, "must not be empty", "check for an unset variable, or remove the key")
	}
}

// one checks that exactly one member of an object with a name is set.
func (c *checker) one(at string, choice any) { c.oneOf(at, choice, "give each its own name") }

// oneOf checks that exactly one member of choice is set. hint says how to
// configure several.
func (c *checker) oneOf(at string, choice any, hint string) {
	v := reflect.ValueOf(choice).Elem()
	fields := keysOf(v.Type())
	var given []string
	for i := range fields {
		if !v.Field(fields[i].index).IsNil() {
			given = append(given, fields[i].key)
		}
	}
	switch {
	case len(given) == 0 && !c.brokenWithin(at):
		var all []string
		for _, f := range fields {
			all = append(all, f.key)
		}
		c.fail(at, "is empty", "write one of "+strings.Join(all, ", "))
	case len(given) > 1:
		c.fail(at, strings.Join(given, " and ")+" are mutually exclusive", hint)
	}
}

// members returns the members of an object that are set and implement I, with their keys.
func members[I any](object any) iter.Seq2[string, I] {
	return func(yield func(string, I) bool) {
		v := reflect.ValueOf(object).Elem()
		if !v.IsValid() {
			return
		}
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
func (c *checker) brokenWithin(at string) bool { return c.hasBroken[at] }

// warn adds a warning about the value at a path. The hint may be empty.
func (c *checker) warn(at, message, hint string) {
	if c.brokenAt(at) {
		return
	}
	c.cfg.warnings = append(c.cfg.warnings, c.cfg.positionOf(at).Problem(at, message, hint))
}

func (c *checker) warnf(at, hint, format string, args ...any) {
	c.warn(at, fmt.Sprintf(format, args...), hint)
}

package config

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/weirlb/weir/config/internal/traefik"
	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
)

// With Traefik's defaults, weir starts with whatever Traefik starts with, and warns. The exception is access control,
// which fails closed. Package traefik relaxes single values before they are decoded. This file disables the parts of
// the static configuration that the checks have rejected.

// traefikSchema returns the description of all keys for package traefik.
var traefikSchema = sync.OnceValue(func() *traefik.Schema {
	s := describeKey(field{typ: reflect.TypeFor[Config]()})
	maps.Copy(s.Keys["providers"].Keys, describeKey(field{typ: reflect.TypeFor[fileProviders]()}).Keys)
	s.Keys["serversTransport"] = describeKey(field{typ: reflect.TypeFor[HTTPServersTransport]()})
	s.AddConvertedKeys()
	return s
})

// describeKey returns the schema of a key.
func describeKey(f field) *traefik.Schema {
	t := f.typ
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	s := &traefik.Schema{Min: f.min, Max: f.max, Required: f.need, Guard: f.restricts == "yes", Optional: t != f.typ}
	if f.enum != nil {
		s.Enum = slices.AppendSeq(slices.Clone(f.enum), maps.Keys(f.also))
	}
	_, _, nameOrObject := arms(t)
	switch {
	case t == rawType || f.lone:
	case t == durationType:
		s.Kind = traefik.Duration
		if s.Min == nil {
			s.Min = new(int64)
		}
		if s.Max == nil {
			s.Max = new(int64(maxDuration))
		}
	case t == statusType:
		s.Kind = traefik.Status
	case t == prefixType || t.Kind() == reflect.String || nameOrObject:
		s.Kind = traefik.Text
	case t.Kind() == reflect.Bool:
		s.Kind = traefik.Bool
	case t.Kind() == reflect.Int:
		s.Kind = traefik.Integer
	case t.Kind() == reflect.Map:
		s.Kind, s.Elem = traefik.Map, describeKey(field{typ: t.Elem()})
		s.Elem.Optional = false
	case t.Kind() == reflect.Slice:
		s.Kind, s.Elem = traefik.List, describeKey(field{typ: t.Elem()})
	case t.Kind() == reflect.Struct:
		s.Kind, s.Type, s.Keys = traefik.Object, t.Name(), make(map[string]*traefik.Schema)
		for _, inner := range keysOf(t) {
			s.Keys[inner.key] = describeKey(inner)
		}
	}
	return s
}

// relax converts the values that only Traefik accepts, and handles the names that two files define. It runs once.
func (a *assembly) relax() {
	if a.relaxed {
		return
	}
	a.relaxed, a.warnings = true, slices.Concat(a.warnings, a.files.warnings)
	for _, d := range a.files.duplicates {
		if broken := d.Enforce(a.root, traefikSchema()); broken != "" {
			why := d.Warning
			why.Message = "defined twice, and this definition may restrict access"
			addTo(&a.leftOut, broken, omission{Problem: why, written: d.Value})
			d.Warning.Message = why.Message + ", so its requests are refused"
		}
		a.warnings = append(a.warnings, d.Warning)
	}
	if traefik.Selected(a.root) {
		a.warnings = append(a.warnings, traefik.Relax(a.root, traefikSchema(), a.files.literal)...)
	}
}

// optionalParts are the parts of the static configuration without which Traefik starts if they are invalid. Inner parts
// come before the parts that contain them.
var optionalParts = []string{
	"certificatesResolvers.*.acme.dnsChallenge", "certificatesResolvers.*", "tracing", "providers.precedence",
	"entryPoints.*.http.redirections",
}

// disable removes the optional parts that have problems, and closes the entrypoints that refer to a missing object. It
// reports whether it has changed anything.
func (a *assembly) disable(err error) (progress bool) {
	var problems Problems
	if !traefik.Selected(a.root) || !errors.As(err, &problems) {
		return false
	}
	problems = slices.DeleteFunc(slices.Clone(problems), func(p Problem) bool {
		return tree.IsRouting(objectid.Parse(p.Path).Protocol)
	})
	if len(problems) == 0 {
		return false
	}
	a.leftOut = maps.Clone(a.leftOut) // the active configuration may share it
	for _, p := range problems {
		progress = a.disablePart(p) || a.closeEntryPoint(p) || progress
	}
	return progress
}

func (a *assembly) disablePart(p Problem) (found bool) {
	if p.Message == "unknown key" && !strings.HasPrefix(p.Path, "tracing.") { // v2 has other tracing systems
		return false
	}
	for _, shape := range optionalParts {
		a.root.Each(shape, func(parent *tree.Node, at tree.Path, e tree.Entry) {
			if _, inside := ownerIn(map[string]bool{at.Text: true}, p.Path); inside && !found {
				parent.Drop(e.Key)
				p.Message += "; weir continues without " + at.Text
				a.warnings, found = append(slices.Clip(a.warnings), p), true
			}
		})
	}
	return found
}

// closeEntryPoint replaces an entrypoint's reference to a missing middleware or missing TLS options by a reference to
// an object that lets nothing through. The other entrypoints keep working, as in Traefik.
func (a *assembly) closeEntryPoint(p Problem) (found bool) {
	if mode := a.root.Get("onError"); a.strict || (mode != nil && !a.skips()) {
		return false
	}
	replace := func(shape, protocol, kind string) {
		a.root.Each(shape, func(_ *tree.Node, at tree.Path, e tree.Entry) {
			name := "missing#" + strings.ReplaceAll(at.Text, "@", "#")
			object := protocol + "." + kind + "." + name
			_, inside := ownerIn(map[string]bool{at.Text: true}, p.Path)
			if _, done := a.leftOut[object]; !inside || done || a.root.Section(protocol, e.Pos) == nil {
				return
			}
			if objects := a.root.Get(protocol).Section(kind, e.Pos); objects != nil {
				written := tree.FromValue(map[string]any{"unknown": ""}, e.Pos) // so it may restrict access
				objects.Put(tree.Entry{Key: name, Pos: e.Pos, Value: written})
				*e.Value = tree.Node{Kind: tree.Text, Pos: e.Pos, Value: name}
				p.Message += "; the entrypoint refuses the requests that need it"
				addTo(&a.leftOut, object, omission{Problem: p, written: written})
				found = true
			}
		})
	}
	replace("entryPoints.*.http.middlewares", "http", "middlewares")
	replace("entryPoints.*.http.tls.options", "tls", "options")
	return found
}

// HasTraefikDefaults reports whether the configuration selects Traefik's defaults, explicitly or not.
func (c *Config) HasTraefikDefaults() bool { return c.likeTraefik() }

// tolerate reports a problem that Traefik starts with. With Traefik's defaults, it is only a warning.
func (c *checker) tolerate(at, message, hint string) {
	if c.cfg.likeTraefik() {
		c.warn(at, message, hint)
	} else {
		c.fail(at, message, hint)
	}
}

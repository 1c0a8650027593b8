package config

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// Provided is an object that a provider has found: an entry of tls.certificates or entryPoints, or of any section that has names.
type Provided struct {
	Path  string    // such as http.routers.shop@docker or tls.certificates.shop@consul
	From  string    // what defines it, for messages, such as "container shop"
	Value any       // a map[string]any, []any or string, with keys in any letter case
	Else  *Provided // used if this one has a problem; nil = none
}

// base is what a configuration was made from.
type base struct {
	root      *node
	warnings  Problems
	override  func(*Config, *decoder)
	transport string // of HTTP services that name none; empty = that with the defaults
}

// merge adds objects to the configuration. leftOut has the objects that cannot be used. The problems are not limited to maxProblems.
func (c *Config) merge(objects map[string]Provided, leftOut map[string]omission) (*Config, Problems) {
	root := c.base.root.copied()
	b := &builder{}
	var certificates []Provided
	for _, at := range slices.Sorted(maps.Keys(objects)) {
		o := objects[at]
		pos := position{file: o.From}
		protocol, kind, name := splitObject(at)
		if protocol == "tls" && kind == "certificates" { // a list
			certificates = append(certificates, o)
			continue
		}
		section := root.ownSection(protocol, pos)
		if protocol == entryPoints {
			name = strings.TrimPrefix(at, entryPoints+".")
		} else {
			section = section.ownSection(kind, pos)
		}
		section.put(entry{key: name, pos: pos, value: nodeOf(o.Value, pos), provided: true})
	}
	for at := range leftOut {
		if protocol, kind, _ := splitObject(at); kind == "routers" { // for its blockers
			root.ownSection(protocol, position{})
		}
	}
	b.canonical(root)
	if transport := c.base.transport; transport != "" {
		for at := range objects {
			if protocol, kind, name := splitObject(at); protocol == "http" && kind == "services" {
				root.get(protocol).get(kind).get(name).setTransport(transport, position{file: objects[at].From})
			}
		}
	}
	warnings := slices.Concat(c.base.warnings, fromTraefik(root, false), removeIgnored(root))
	addTraefikDefaults(root)
	var used *decoder
	merged, _ := constructWith(root, warnings, func(cfg *Config, d *decoder) {
		c.base.override(cfg, d)
		used, d.defaultTransport = d, c.base.transport
		maps.Copy(d.leftOut, leftOut)
		for _, o := range certificates {
			b.addCertificate(cfg, d, o)
		}
	})
	if problems := slices.Concat(used.problems, b.problems); len(problems) > 0 {
		return nil, problems
	}
	whole := *c // its other sections may be those of this node, and not of the files
	whole.TCP, whole.UDP, whole.HTTP, whole.TLS, whole.certificates = merged.TCP, merged.UDP, merged.HTTP, merged.TLS, merged.certificates
	whole.EntryPoints = maps.Clone(c.EntryPoints)
	for name, e := range merged.EntryPoints {
		if isProvided(name) {
			whole.EntryPoints[name] = e
		}
	}
	whole.origin, whole.warnings, whole.missing = merged.origin, merged.warnings, merged.missing
	return &whole, nil
}

const entryPoints = "entryPoints"

// addCertificate decodes a certificate and adds it to those of the files.
func (b *builder) addCertificate(cfg *Config, d *decoder, o Provided) {
	pos := position{file: o.From}
	value := nodeOf(o.Value, pos)
	keyReader{b}.value(o.Path, value, reflect.TypeFor[Certificate]())
	var certificate Certificate
	d.origin.at[o.Path] = pos
	d.untrusted(path{o.Path, "tls.certificates[]"}, value, reflect.ValueOf(&certificate).Elem())
	cfg.TLS.Certificates = append(cfg.TLS.Certificates, certificate)
	cfg.certificates = append(cfg.certificates, o.Path)
}

// splitObject splits http.routers.NAME. The name may contain dots.
func splitObject(at string) (protocol, kind, name string) {
	protocol, rest, _ := strings.Cut(at, ".")
	kind, name, _ = strings.Cut(rest, ".")
	return protocol, kind, name
}

// providerOf returns the provider of a name, or of the object that a path is in. It returns "" for the files.
func providerOf(at string) string {
	_, provider, _ := strings.Cut(at, "@")
	if end := strings.IndexAny(provider, ".["); end >= 0 {
		return provider[:end]
	}
	return provider
}

// copied returns a copy of a mapping whose entries can be replaced.
func (n *node) copied() *node {
	c := *n
	c.entries, c.index = slices.Clone(n.entries), maps.Clone(n.index)
	return &c
}

// ownSection returns a copy of the mapping at a key, which is from now on there, and creates it if necessary.
func (n *node) ownSection(key string, pos position) *node {
	i, ok := n.index[key]
	if !ok {
		n.put(entry{key: key, pos: pos, value: &node{kind: mapping, pos: pos, provided: true}})
		return n.get(key)
	}
	if !n.entries[i].value.provided {
		n.entries[i].value = n.entries[i].value.copied()
		n.entries[i].value.provided = true
	}
	return n.entries[i].value
}

// nodeOf converts a value of Provided to a tree.
func nodeOf(value any, pos position) *node {
	switch v := value.(type) {
	case map[string]any:
		n := &node{kind: mapping, pos: pos}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			n.put(entry{key: key, pos: pos, value: nodeOf(v[key], pos)})
		}
		return n
	case []any:
		n := &node{kind: list, pos: pos, provided: true}
		for _, item := range v {
			n.items = append(n.items, nodeOf(item, pos))
		}
		return n
	}
	return &node{kind: text, pos: pos, value: fmt.Sprint(value), provided: true}
}

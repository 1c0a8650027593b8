package config

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/traefik"
	"github.com/weirlb/weir/config/internal/tree"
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
	root      *tree.Node
	warnings  Problems
	override  func(*Config, *decoder)
	transport string // of HTTP services that name none; empty = that with the defaults
}

// merge adds objects to the configuration. leftOut has the objects that cannot be used. The problems are not limited to maxProblems.
func (c *Config) merge(objects map[string]Provided, leftOut map[string]omission) (*Config, Problems) {
	root := c.base.root.ShallowClone()
	var certificates []Provided
	for _, at := range slices.Sorted(maps.Keys(objects)) {
		o := objects[at]
		pos := tree.Position{File: o.From}
		protocol, kind, name := splitObject(at)
		if protocol == "tls" && kind == "certificates" { // a list
			certificates = append(certificates, o)
			continue
		}
		section := root.ProvidedSection(protocol, pos)
		if protocol == entryPoints {
			name = strings.TrimPrefix(at, entryPoints+".")
		} else {
			section = section.ProvidedSection(kind, pos)
		}
		section.Put(tree.Entry{Key: name, Pos: pos, Value: tree.FromValue(o.Value, pos), Provided: true})
	}
	for at := range leftOut {
		if protocol, kind, _ := splitObject(at); kind == "routers" { // for its blockers
			root.ProvidedSection(protocol, tree.Position{})
		}
	}
	keys := keyReader{normalizeKeys(root)}
	if transport := c.base.transport; transport != "" {
		for at := range objects {
			if protocol, kind, name := splitObject(at); protocol == "http" && kind == "services" {
				traefik.SetTransport(root.Get(protocol).Get(kind).Get(name), transport, tree.Position{File: objects[at].From})
			}
		}
	}
	warnings := slices.Concat(c.base.warnings, traefik.Convert(root, false))
	traefik.ApplyDefaults(root)
	var used *decoder
	merged, _ := constructWith(root, warnings, func(cfg *Config, d *decoder) {
		c.base.override(cfg, d)
		used, d.defaultTransport = d, c.base.transport
		maps.Copy(d.leftOut, leftOut)
		for _, o := range certificates {
			d.addCertificate(cfg, &keys, o)
		}
	})
	if problems := slices.Concat(used.problems, keys.problems); len(problems) > 0 {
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
func (d *decoder) addCertificate(cfg *Config, keys *keyReader, o Provided) {
	pos := tree.Position{File: o.From}
	value := tree.FromValue(o.Value, pos)
	keys.value(o.Path, value, reflect.TypeFor[Certificate]())
	var certificate Certificate
	d.origin.at[o.Path] = pos
	d.untrusted(tree.Path{Text: o.Path, Shape: "tls.certificates[]"}, value, reflect.ValueOf(&certificate).Elem())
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

package config

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/traefik"
	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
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
	partial   bool   // root is that of an Excerpt

	providedNames func() map[string]bool // see MayReferTo
}

// merge adds objects to the configuration. leftOut has the objects that cannot be used. The problems are not limited to maxProblems.
func (c *Config) merge(objects map[string]Provided, leftOut map[string]omission) (*Config, Problems) {
	root := c.base.root.ShallowClone()
	var certificates []Provided
	for _, at := range slices.Sorted(maps.Keys(objects)) {
		o := objects[at]
		pos := tree.Position{File: o.From}
		id := objectid.Parse(at)
		if id.Protocol == "tls" && id.Kind == "certificates" { // a list
			certificates = append(certificates, o)
			continue
		}
		section := root.ProvidedSection(id.Protocol, pos)
		if id.Protocol != entryPoints {
			section = section.ProvidedSection(id.Kind, pos)
		}
		section.Put(tree.Entry{Key: id.Name, Pos: pos, Value: tree.FromValue(o.Value, pos), Provided: true})
	}
	for at := range leftOut {
		if id := objectid.Parse(at); id.IsRouter() { // for its blockers
			root.ProvidedSection(id.Protocol, tree.Position{})
		}
	}
	keys := keyReader{normalizeKeys(root)}
	if transport := c.base.transport; transport != "" {
		for at := range objects {
			if id := objectid.Parse(at); id.Protocol == "http" && id.Kind == "services" {
				traefik.SetTransport(root.Get(id.Protocol).Get(id.Kind).Get(id.Name), transport, tree.Position{File: objects[at].From})
			}
		}
	}
	warnings := slices.Concat(c.base.warnings, traefik.Convert(root, false))
	traefik.ApplyDefaults(root)
	var decoded *decoder
	merged, problems := constructWith(root, warnings, func(cfg *Config, d *decoder) {
		decoded = d
		c.base.override(cfg, d)
		d.defaultTransport, d.partial = c.base.transport, c.base.partial
		maps.Copy(d.leftOut, leftOut)
		for _, o := range certificates {
			d.addCertificate(cfg, &keys, o)
		}
	})
	if problems = append(problems, keys.problems...); len(problems) > 0 {
		return nil, withDependents(problems, objects, decoded.nested)
	}
	whole := *c // its other sections may be those of this node, and not of the files
	whole.TCP, whole.UDP, whole.HTTP, whole.TLS, whole.certificates = merged.TCP, merged.UDP, merged.HTTP, merged.TLS, merged.certificates
	whole.StickTables = merged.StickTables
	whole.EntryPoints = make(map[string]*EntryPoint) // the files may have none
	maps.Copy(whole.EntryPoints, c.EntryPoints)
	for name, e := range merged.EntryPoints {
		if objectid.HasProvider(name) {
			whole.EntryPoints[name] = e
		}
	}
	whole.origin, whole.warnings, whole.missing = merged.origin, merged.warnings, merged.missing
	whole.interacting = merged.interacting
	return &whole, nil
}

const entryPoints = "entryPoints"

// addCertificate decodes a certificate and adds it to those of the files.
func (d *decoder) addCertificate(cfg *Config, keys *keyReader, o Provided) {
	pos := tree.Position{File: o.From}
	value := tree.FromValue(o.Value, pos)
	keys.value(keyPath(o.Path), value, reflect.TypeFor[Certificate]())
	var certificate Certificate
	d.origin.Set(o.Path, pos)
	d.untrusted(tree.Path{Text: o.Path, Shape: "tls.certificates[]"}, value, reflect.ValueOf(&certificate).Elem())
	cfg.TLS.Certificates = append(cfg.TLS.Certificates, certificate)
	cfg.certificates = append(cfg.certificates, o.Path)
}

// Values of the provider tag, which is the allow list for everything that providers define. A provider cannot set a
// key without the tag, and TestProviderKeysAreClassified fails if a provider can reach such a key.
//
// Forbid a key if it starts a program, names a file or socket of this machine, or changes how weir treats the traffic
// of others.
const (
	allowedKey   = "yes"
	pemKey       = "pem"     // allowed with PEM text, but not with a file name
	addressKey   = "address" // allowed with a network address, but not with a Unix socket
	usersKey     = "users"   // allowed with a file in providers.usersFileDirectories
	forbiddenKey = "no"
)

// admit reports whether a provider may set the key f to its value, and reports a problem if not. The decoder calls it for every key
// of every provider, after all conversions of Traefik's forms.
func (d *decoder) admit(p tree.Path, f field, e tree.Entry) bool {
	const instead = "define the object in a file, and refer to it as NAME@file"
	if (f.key == "holdFor" || f.key == "passwordFile") && objectid.FromLoadBalancer(p.Text) {
		return true // that provider confines the file to the Service's namespace in passwordDirectory
	}
	switch f.provider {
	case allowedKey:
		return true
	case pemKey:
		isOnePEM := tree.IsPEM(e.Value.Value) && f.typ.Kind() == reflect.String // only lists are split at commas
		if isOnePEM || !slices.ContainsFunc(e.Value.Elements(), func(n *tree.Node) bool { return n.Value != "" && !tree.IsPEM(n.Value) }) {
			return true
		}
		d.report(p, e.Pos, "a provider cannot name files of this machine", "use the PEM text, or "+instead)
	case addressKey:
		if scheme, _, _ := strings.Cut(strings.TrimSpace(e.Value.Value), ":/"); !strings.EqualFold(scheme, "unix") {
			return true
		}
		d.report(p, e.Pos, "a provider cannot name sockets of this machine", instead)
	case usersKey:
		hasFile := func(dir *tree.Node) bool { return isUsersFile(dir.Value, e.Value.Value) }
		if slices.ContainsFunc(d.root.At("providers", "usersFileDirectories").Elements(), hasFile) {
			return true
		}
		d.report(p, e.Pos, "a provider cannot set this key, except to a file in providers.usersFileDirectories",
			"check that the file exists and list its directory there, or "+instead)
	default:
		d.report(p, e.Pos, "a provider cannot set this key", instead)
	}
	return false
}

// ServerReader reads servers of services that providers have found. The zero value is ready to use.
type ServerReader struct{}

// HTTP reads a server of an HTTP service. ok is false unless it has an address and all its options are valid. Others are left to With, which
// looks up host names and explains problems.
func (r *ServerReader) HTTP(value any) (s HTTPServer, ok bool) {
	valid := r.read(value, &s)
	u, wrong := parseServerURL(s.URL)
	return s, valid && wrong == nil && u.addr.IsValid() && u.unsent == nil && (u.path == "" || s.PreservePath)
}

// Stream reads a server of a TCP or UDP service in the same way.
func (r *ServerReader) Stream(value any) (s Server, ok bool) {
	valid := r.read(value, &s)
	l, wrong := parseServerAddress(s.Address)
	return s, valid && wrong == nil && l.addr.IsValid()
}

// read decodes a value as With does. It returns false if there is a problem.
func (r *ServerReader) read(value, server any) bool {
	keys, n, v := new(keyReader), tree.FromValue(value, tree.Position{}), reflect.ValueOf(server).Elem()
	keys.value(nil, n, v.Type())
	d := newDecoder("", n)
	d.provided = true
	setDefaults(v)
	d.value(tree.Path{}, field{need: true}, n, v)
	return len(keys.problems)+len(d.problems) == 0
}

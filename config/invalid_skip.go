package config

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/weirlb/weir/config/internal/traefik"
	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
)

// assembly is what a Config is made of: the merged tree of all files, and what belongs to it.
type assembly struct {
	root     *tree.Node   // nil in a finished Config
	packed   *tree.Packed // root, for further attempts; nil if there can be none
	installs bool         // it names providers, so that it is what Traefik starts with
	strict   bool         // see Loader.Strict
	starts   bool         // see Loader.Starts
	warnings Problems
	override func(*Config, *decoder)
	leftOut  map[string]omission // by the path of the object, such as http.routers.shop
	missing  []Missing           // files that are left out
	files    traefikFiles
	relaxed  bool // relax has run
}

// omission is an object that is left out.
type omission struct {
	Problem                // why
	written     *tree.Node // the object
	unblockable bool       // it is a router of a provider, and its blocker has a problem, too
}

// skips reports whether objects with a problem are left out.
func (a *assembly) skips() bool {
	mode := a.root.Get("onError")
	return !a.strict && mode != nil && strings.EqualFold(mode.Value, "skip")
}

// assemble converts the tree of all files to a Config. With onError: skip, objects with a problem are left out. With
// Traefik's defaults, optional features with a problem are disabled. It consumes the tree.
func (a assembly) assemble() (*Config, error) {
	if a.installs {
		a.warnings = slices.Concat(a.warnings, traefik.ChooseDefaults(a.root))
	}
	short := expandListen(a.root)
	if len(short.problems) > 0 {
		return nil, asError(short.problems)
	}
	cfg, err := a.decode()
	if problems, ok := errors.AsType[Problems](err); ok {
		short.shortenPaths(problems)
	}
	return cfg, err
}

// decode is assemble for a tree in the long form.
func (a assembly) decode() (*Config, error) {
	if a.relax(); !a.skips() && !traefik.Selected(a.root) {
		cfg, problems := a.once(a.root, false)
		return cfg, asError(problems)
	}
	for {
		skips := a.skips()
		a.packed = a.root.Pack()
		*a.root = tree.Node{} // frees the nodes, although the loader still refers to the root
		a.root = nil
		cfg, problems := a.once(a.packed.Unpack(), skips)
		if len(problems) == 0 {
			cfg.assembly = &a
			return cfg, nil
		}
		a.root = a.packed.Unpack()
		all := byPosition(problems) // not limited to maxProblems, because each round decodes the whole tree
		if hideValues(all); !a.disable(all) && !a.leaveOut(all) {
			return nil, asError(problems)
		}
	}
}

// Without returns the configuration without the objects that have problems, which only its use has shown. ok is false if onError is not skip,
// or a problem concerns more than single objects.
func (c *Config) Without(err error) (without *Config, ok bool) {
	if c.assembly == nil {
		return nil, false
	}
	a := *c.assembly
	a.root = a.packed.Unpack()
	if !a.disable(err) && !a.leaveOut(err) {
		return nil, false
	}
	without, err = a.assemble()
	if err != nil {
		return nil, false
	}
	whole := *c // its other sections may be those of this node, and not of the files
	whole.TCP, whole.UDP, whole.HTTP, whole.TLS, whole.certificates = without.TCP, without.UDP, without.HTTP, without.TLS, without.certificates
	whole.CertificatesResolvers, whole.Tracing = without.CertificatesResolvers, without.Tracing
	whole.origin, whole.warnings, whole.missing = without.origin, without.warnings, without.missing
	whole.base, whole.assembly, whole.interacting = without.base, without.assembly, without.interacting
	return &whole, true
}

// leaveOut leaves out the objects with problems. It returns false if there is nothing left to leave out, or more than single objects is wrong.
func (a *assembly) leaveOut(err error) (progress bool) {
	var problems Problems
	if !errors.As(err, &problems) || !a.skips() {
		return false
	}
	before := a.leftOut
	if a.leftOut = maps.Clone(before); a.leftOut == nil {
		a.leftOut = make(map[string]omission)
	}
	for _, p := range problems {
		object := a.certificate(p.Path, before)
		if object == "" {
			object = a.removable(p.Path)
		}
		if object == "" {
			return false
		}
		if _, out := a.leftOut[object]; !out {
			id := objectid.Parse(object)
			o := omission{Problem: p}
			if !strings.HasPrefix(object, certificatesOf) {
				o.written = a.root.Get(id.Protocol).Get(id.Kind).Get(id.Name)
			}
			a.leftOut[object], progress = o, true
		}
	}
	return progress
}

// removable returns the object that a path is in, if the rest works without it, or "". Names may have dots. Of two objects with the same name,
// nobody knows which one counts.
func (a *assembly) removable(at string) string {
	id := objectid.Parse(at)
	if id.Protocol == "tls" && id.Kind != "options" && (id.Kind != "stores" || !a.starts) {
		return ""
	}
	section := a.root.Get(id.Protocol)
	if section == nil || section.Get(id.Kind) == nil || !tree.IsRouting(id.Protocol) {
		return ""
	}
	for section = section.Get(id.Kind); id.Name != ""; id.Name = parentPath(id.Name) {
		if slices.ContainsFunc(section.Duplicates(), func(e tree.Entry) bool { return e.Key == id.Name }) {
			return ""
		}
		if section.Get(id.Name) != nil {
			return id.Path()
		}
	}
	return ""
}

const certificatesOf = "tls.certificates["

// certificate returns the entry of tls.certificates that a path is in, as the files have it, or "". The path counts without those that were left out
// before. A reload refuses a broken certificate, because the one in force is better than none.
func (a *assembly) certificate(at string, before map[string]omission) string {
	rest, ok := strings.CutPrefix(at, certificatesOf)
	number, _, closed := strings.Cut(rest, "]")
	i, err := strconv.Atoi(number)
	if !ok || !closed || err != nil || !a.starts {
		return ""
	}
	for own := 0; ; own++ {
		object := certificatesOf + strconv.Itoa(own) + "]"
		if _, out := before[object]; out {
			continue
		}
		if i == 0 {
			return object
		}
		i--
	}
}

// dropCertificates removes the entries of tls.certificates that are left out.
func (a *assembly) dropCertificates(root *tree.Node) {
	section := root.Get("tls")
	if section == nil || section.Get("certificates") == nil {
		return
	}
	var rest []*tree.Node
	all := section.Get("certificates")
	for i, item := range all.Items {
		if _, out := a.leftOut[certificatesOf+strconv.Itoa(i)+"]"]; !out {
			rest = append(rest, item)
		}
	}
	if len(rest) < len(all.Items) {
		all.Items = rest
	}
}

// once converts the tree, without what is left out. Services, middlewares and TLS options are replaced by objects that let nothing through, so
// that no request gets past a broken middleware. The checker replaces routers, see invalid_blocker.go.
func (a *assembly) once(root *tree.Node, skips bool) (*Config, Problems) {
	missing, leftOut, internals := slices.Clone(a.missing), a.leftOut, traefik.EnabledInternals(root)
	syntax := ""
	root.Each("core.defaultRuleSyntax", func(_ *tree.Node, _ tree.Path, e tree.Entry) { syntax = e.Value.Value })
	a.dropCertificates(root)
	dropped := make(map[*tree.Node]map[string]bool) // names by section
	for _, object := range slices.Sorted(maps.Keys(a.leftOut)) {
		problem := a.leftOut[object].Problem
		id := objectid.Parse(object)
		switch section := root.Get(id.Protocol).Get(id.Kind); {
		case strings.HasPrefix(object, certificatesOf): // dropped above
		case id.IsRouter(), id.Kind == "serversTransports", id.Kind == "stores":
			names := dropped[section]
			addTo(&names, id.Name, true)
			dropped[section] = names
		default:
			section.Set(id.Name, tree.FromValue(placeholders[id.Section()], tree.Position{File: problem.File, Line: problem.Line, Col: problem.Col}))
		}
		problem.Message = "left out: " + problem.Message
		problem.Path = cmp.Or(problem.Path, object)
		missing = append(missing, Missing{Problem: problem, object: object})
	}
	for section, names := range dropped {
		dropAll(section, names)
	}
	warnings := slices.Concat(a.warnings, traefik.Convert(root, a.installs))
	traefik.ApplyDefaults(root)
	files := func() *tree.Node { return root }
	if a.packed != nil {
		files = sync.OnceValue(a.packed.Unpack)
	}
	return constructWith(root, warnings, func(cfg *Config, d *decoder) {
		a.override(cfg, d)
		cfg.missing, cfg.texts = append(cfg.missing, missing...), slices.Clip(a.files.commandLine)
		d.files, d.packed, d.skips, d.internals, d.defaultRuleSyntax = files, a.packed, skips, internals, syntax
		maps.Copy(d.leftOut, leftOut)
	})
}

// dropAll removes keys from a mapping in linear time. The mapping has no duplicate keys: they cannot be left out.
func dropAll(n *tree.Node, keys map[string]bool) {
	entries := n.Entries()
	*n = tree.Node{Kind: n.Kind, Pos: n.Pos}
	for _, e := range entries {
		if !keys[e.Key] {
			n.Put(e)
		}
	}
}

// placeholders are valid objects, by section. standIns replace them when all is checked.
var placeholders = map[string]any{
	"http.services":    map[string]any{"reply": map[string]any{"status": "503"}},
	"http.middlewares": map[string]any{"requestID": map[string]any{}},
	"tcp.services":     map[string]any{"loadBalancer": map[string]any{"servers": []any{map[string]any{"address": "127.0.0.1:9"}}}},
	"tcp.middlewares":  map[string]any{"ipAllowList": map[string]any{"sourceRange": "127.0.0.1"}},
	"udp.services":     map[string]any{"loadBalancer": map[string]any{"servers": []any{map[string]any{"address": "127.0.0.1:9"}}}},
	"udp.middlewares":  map[string]any{"ipAllowList": map[string]any{"sourceRange": "127.0.0.1"}},
	"tls.options":      map[string]any{},
}

// constructWith converts the merged tree of all files, without ignored keys, to a Config with
// the warnings about them. override may change it before the final checks. The Config is nil if there are problems.
func constructWith(root *tree.Node, warnings Problems, override func(*Config, *decoder)) (*Config, Problems) {
	if traefik.Selected(root) {
		warnings = slices.Concat(warnings, traefik.RelaxProvided(root, traefikSchema()))
	}
	traefik.ConvertLog(root)
	traefik.ConvertAccessLog(root)
	transport := traefik.ConvertServersTransport(root)
	cfg, d := decodeRoot(root)
	cfg.warnings = warnings
	override(cfg, d)
	if cfg.Providers != nil {
		cfg.base = &base{root: root, warnings: warnings, override: override, transport: transport}
		files := d.packed
		cfg.base.providedNames = sync.OnceValue(func() map[string]bool {
			return providedNames(root, files.Unpack())
		})
	}
	if validate(cfg, d); len(d.problems) > 0 {
		return nil, d.problems
	}
	return cfg, nil
}

package traefik

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/spelling"
)

// This file has Traefik's rules for combining files: which sections of a file count, and what happens if two files
// define one name.

// staticSections are the top-level keys of Traefik's static configuration.
var staticSections = []string{
	"accessLog", "api", "certificatesResolvers", "core", "entryPoints", "experimental", "global", "hostResolver", "log",
	"metrics", "ocsp", "ping", "providers", "serversTransport", "spiffe", "tcpServersTransport", "tracing",
}

func isStaticSection(key string) bool { return containsFold(staticSections, key) }

// mayBeMisplacedGuard reports whether an unknown section must not be ignored: it may be a misspelled section of weir,
// or have misplaced routers or TLS options that restrict access.
func mayBeMisplacedGuard(e tree.Entry) bool {
	resembles := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return spelling.IsMisspelling(e.Key, name) })
	}
	routing := resembles("http", "tcp", "udp", "tls", "routers", "options") || e.Value.Get("routers") != nil
	return resembles(weirSections...) || (routing && hasRestrictingKey(e.Value))
}

func hasRestrictingKey(n *tree.Node) bool {
	return slices.ContainsFunc(n.Entries(), func(e tree.Entry) bool {
		return provider.MayRestrict(e.Key) || hasRestrictingKey(e.Value)
	})
}

// MergeSpellings merges the keys of each object that differ only in letter case, such as entryPoints and entrypoints.
// Different values for one key stay, and are an error.
func MergeSpellings(n *tree.Node, s *Schema) {
	if s == nil || n.Kind != tree.Mapping {
		return
	}
	first := make(map[string]*tree.Node)
	for _, e := range n.Entries() {
		key := strings.ToLower(e.Key)
		if s.Kind != Object || first[key] == nil {
			first[key] = e.Value
		} else if mergeInto(first[key], e.Value) {
			n.Drop(e.Key)
		}
	}
	for _, e := range n.Entries() {
		MergeSpellings(e.Value, s.key(e.Key))
	}
}

// mergeInto adds the entries of src to dst. It returns false if the two have different values for a key.
func mergeInto(dst, src *tree.Node) bool {
	if dst.Kind != tree.Mapping || src.Kind != tree.Mapping || len(src.Duplicates()) > 0 {
		return equal(dst, src)
	}
	for _, e := range src.Entries() {
		if dst.Get(e.Key) == nil {
			dst.Put(e)
		} else if !mergeInto(dst.Get(e.Key), e.Value) {
			return false
		}
	}
	return true
}

func equal(a, b *tree.Node) bool {
	differs := func(e tree.Entry) bool { return b.Get(e.Key) == nil || !equal(e.Value, b.Get(e.Key)) }
	return a.Value == b.Value && slices.EqualFunc(a.Items, b.Items, equal) && len(a.Entries()) == len(b.Entries()) &&
		!slices.ContainsFunc(a.Entries(), differs)
}

// DropRouting removes the routing sections of a static configuration, which Traefik ignores.
func DropRouting(static *tree.Node) tree.Problems {
	r := new(relaxer)
	for _, e := range static.Entries() {
		if tree.IsRouting(e.Key) {
			r.drop(static, e.Key, "has no effect in the static configuration, as in Traefik: "+
				"move it to a file of providers.file")
		}
	}
	return r.warnings
}

// DropStatic removes the static settings from a file of providers.file. If all is false, it removes only the settings
// that would conflict with merged, the tree of the earlier files.
func DropStatic(file, merged *tree.Node, all bool) tree.Problems {
	const message = "has no effect in a file of providers.file, as in Traefik"
	r := new(relaxer)
	for _, e := range file.Entries() {
		earlier := merged.Get(e.Key)
		switch {
		case tree.IsRouting(e.Key) || !isStaticSection(e.Key):
		case all || (e.Key == "providers" && e.Value.Get("file") != nil),
			earlier != nil && (earlier.Kind != tree.Mapping || e.Value.Kind != tree.Mapping):
			r.drop(file, e.Key, message)
		case earlier != nil:
			r.path = []string{e.Key}
			for _, inner := range earlier.Entries() {
				r.drop(e.Value, inner.Key, message)
			}
			r.path = nil
		}
	}
	return r.warnings
}

// Duplicate is an object that has no effect in Traefik, because an earlier file defines the same name differently.
type Duplicate struct {
	Protocol, Kind string // such as http and routers
	tree.Entry
	Warning tree.Problem
}

// TakeDuplicates removes the objects from a file that merged, the tree of the earlier files, already has. It returns
// the ones that differ. An object of the static configuration, which is in the file static, is replaced instead.
func TakeDuplicates(file, merged *tree.Node, static string) (all []Duplicate) {
	for _, protocol := range file.Entries() {
		if !tree.IsRouting(protocol.Key) || merged.Get(protocol.Key) == nil {
			continue
		}
		for _, kind := range protocol.Value.Entries() {
			earlier := merged.Get(protocol.Key).Get(kind.Key)
			if earlier == nil {
				continue
			}
			for _, e := range kind.Value.Entries() {
				first, twice := earlier.Lookup(e.Key)
				if !twice {
					continue
				}
				kind.Value.Drop(e.Key)
				if equal(first.Value, e.Value) {
					continue
				}
				if first.Value.Pos.File == static {
					earlier.Set(e.Key, e.Value)
					first, e = e, first
				}
				message := fmt.Sprintf("defined twice, and the definition at %s:%d takes precedence, as in Traefik",
					first.Value.Pos.File, first.Pos.Line)
				warning := e.Pos.Problem(protocol.Key+"."+kind.Key+"."+e.Key, message, "rename or remove one of them")
				all = append(all, Duplicate{protocol.Key, kind.Key, e, warning})
			}
		}
	}
	return all
}

// Enforce keeps the access control of a duplicate, which Traefik would lose. Requests must pass both definitions of an
// HTTP middleware. For other objects, Enforce returns the path under which the duplicate must be treated as broken. It
// returns "" if there is nothing else to do. root is the tree of all files.
func (d *Duplicate) Enforce(root *tree.Node, s *Schema) (broken string) {
	objects, section := root.Get(d.Protocol).Get(d.Kind), d.Protocol+"."+d.Kind+"."
	unused := func() string {
		for i := 2; ; i++ {
			if name := objectid.Named(d.Key).Numbered(i).Name; objects.Get(name) == nil {
				return name
			}
		}
	}
	active := objects.Get(d.Key)
	switch {
	case active == nil:
	case d.Kind == "routers" && hasRestrictingKey(d.Value):
		name := unused()
		objects.Put(tree.Entry{Key: name, Pos: d.Pos, Value: d.Value})
		return section + name
	case d.Kind == "middlewares" && !isGuard(d.Value, objects, s.key(d.Protocol).key(d.Kind).Elem, 0):
	case d.Kind == "middlewares" && d.Protocol == "http":
		both := &tree.Node{Kind: tree.List, Pos: d.Pos}
		for _, definition := range []*tree.Node{active, d.Value} {
			name := unused()
			objects.Put(tree.Entry{Key: name, Pos: definition.Pos, Value: definition})
			both.Items = append(both.Items, &tree.Node{Kind: tree.Text, Pos: d.Pos, Value: name})
		}
		chain := &tree.Node{Kind: tree.Mapping, Pos: d.Pos}
		chain.Section("chain", d.Pos).Put(tree.Entry{Key: "middlewares", Pos: d.Pos, Value: both})
		objects.Set(d.Key, chain)
		d.Warning.Message = "defined twice, and requests must pass both definitions, because this one restricts access"
	case d.Kind == "middlewares", d.Kind == "services" && hasRestrictingKey(d.Value):
		return section + d.Key
	case d.Kind == "options" && d.Value.Get("clientAuth") != nil:
		if own := active.Get("clientAuth"); own == nil || !equal(own, d.Value.Get("clientAuth")) {
			return section + d.Key
		}
	}
	return ""
}

// isGuard reports whether a middleware may control access. all has the middlewares that chains can refer to.
func isGuard(middleware, all *tree.Node, s *Schema, depth int) bool {
	const maxDepth = 4 // chains may have cycles
	return slices.ContainsFunc(middleware.Entries(), func(e tree.Entry) bool {
		if e.Key != "chain" {
			kind := s.key(e.Key)
			return kind == nil || kind.Guard || e.Key == "plugin" || e.Value.Get("allowedHosts") != nil
		}
		return slices.ContainsFunc(e.Value.Get("middlewares").Elements(), func(name *tree.Node) bool {
			member := all.Get(objectid.Named(name.Value).Key())
			return member == nil || depth == maxDepth || isGuard(member, all, s, depth+1)
		})
	})
}

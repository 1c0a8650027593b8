package config

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
)

// This file lets a change to a few objects be checked and compiled without the rest of a large configuration. It
// finds references without knowing their keys: any value that equals the name of an object may refer to that object.

// Names yields every value in the object and in its alternatives that could be the name of another object.
func (o *Provided) Names() iter.Seq[string] {
	return func(yield func(string) bool) {
		for at := o; at != nil && namesInValue(at.Value, yield); {
			at = at.Else
		}
	}
}

func namesInValue(value any, yield func(string) bool) bool {
	switch v := value.(type) {
	case map[string]any:
		for _, inner := range v {
			if !namesInValue(inner, yield) {
				return false
			}
		}
	case []any:
		return !slices.ContainsFunc(v, func(inner any) bool { return !namesInValue(inner, yield) })
	case string:
		return namesInText(v, yield)
	}
	return true
}

// namesInText yields a text, and its parts if it could be a comma-separated list.
func namesInText(text string, yield func(string) bool) bool {
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part != text && !yield(part) {
			return false
		}
	}
	return yield(text)
}

// namesInTree calls add with every value in a tree that could be the name of an object. n may be nil.
func namesInTree(n *tree.Node, add func(string)) {
	if n == nil {
		return
	}
	if n.Value != "" {
		namesInText(n.Value, func(name string) bool { add(name); return true })
	}
	for _, item := range n.Items {
		namesInTree(item, add)
	}
	for _, e := range n.Entries() {
		namesInTree(e.Value, add)
	}
}

// providedNames returns the values in some trees that could be names of providers' objects.
func providedNames(roots ...*tree.Node) map[string]bool {
	names := make(map[string]bool)
	for _, root := range slices.Compact(roots) {
		namesInTree(root, func(name string) {
			if objectid.HasProvider(name) && objectid.Named(name).Provider() != objectid.File {
				names[name] = true
			}
		})
	}
	return names
}

// MayReferTo reports whether the files may refer to the object of a provider with a name such as shop@docker.
func (c *Config) MayReferTo(name string) bool { return c.base != nil && c.base.providedNames()[name] }

// RoutersInteract reports whether the effect of any router of a protocol may depend on other routers, apart from their
// order. That is so with forwarding: auto, and if a broken router has parents or has to be blocked by guesswork. For an
// excerpt, it is also so if any router has parents. Middlewares that share custom variables count as well.
func (c *Config) RoutersInteract(protocol string) bool {
	return slices.Contains(c.interacting, protocol)
}

// Excerpt is like WithChecked, but its result has only the providers' objects and the files' routers at some distinct
// paths, and the objects that these, the entrypoints and the further names may refer to. It has no other routers or
// certificates, except for the files' UDP routers if udp is set. find returns the object of a provider with a path, or
// nil. The result is nil if the problems are not limited to objects of providers.
func (c *Config) Excerpt(paths, names []string, udp bool, find func(path string) *Provided,
	check func(*Config) error) (*Config, Problems) {
	if c.base == nil {
		return nil, nil
	}
	x := &excerpt{files: c.base.root, find: find, provided: make(map[string]Provided), seen: make(map[string]bool)}
	for _, path := range paths {
		if objectid.HasProvider(path) || objectid.Parse(path).IsRouter() {
			x.add(path)
		}
	}
	for _, name := range names {
		x.addName(name)
	}
	namesInTree(x.files.Get(entryPoints), x.addName)
	if udp {
		namesInTree(x.files.Get("udp"), x.addName)
	}
	part, b := *c, *c.base
	part.base, b.root, b.partial = &b, x.root(udp), true
	s := newSelection(slices.Collect(maps.Values(x.provided)))
	merged, _ := s.settle(&part, check)
	return merged, s.refused
}

// excerpt collects the objects for Excerpt.
type excerpt struct {
	files    *tree.Node
	find     func(path string) *Provided
	provided map[string]Provided     // by path
	own      map[string][]tree.Entry // the objects of the files, by section
	seen     map[string]bool         // the arguments of addName
}

// referable lists the sections whose objects other objects can refer to.
var referable = []string{
	"http.services", "http.middlewares", "http.serversTransports", "tls.options",
	"tcp.services", "tcp.middlewares", "tcp.serversTransports", "udp.services", "udp.middlewares", "udp.serversTransports",
}

// knowsAll reports whether the configuration has all objects of a section, so that a hint can list or suggest them.
func (c *checker) knowsAll(section string) bool {
	return !c.partial || !slices.Contains(referable, section)
}

// add adds the object at a path, if there is one, and the objects that it refers to.
func (x *excerpt) add(path string) {
	id := objectid.Parse(path)
	if o := x.find(path); o != nil {
		x.provided[path] = *o
		for reference := range o.Names() {
			x.addName(reference)
		}
	} else if objects := x.files.At(id.Protocol, id.Kind); objects.At(id.Name) != nil {
		e, _ := objects.Lookup(id.Name)
		addTo(&x.own, id.Section(), append(x.own[id.Section()], e))
		namesInTree(e.Value, x.addName)
	}
}

// addName adds the objects that have a name, and those that they refer to.
func (x *excerpt) addName(name string) {
	if name = objectid.Named(name).Key(); x.seen[name] {
		return
	}
	x.seen[name] = true
	for _, section := range referable {
		x.add(section + "." + name)
	}
}

// root returns the tree of the files without the routers, services, middlewares and certificates that are not needed.
func (x *excerpt) root(udp bool) *tree.Node {
	root := x.files.ShallowClone()
	reduce := func(protocol, kind string, to tree.Kind) {
		if root.Get(protocol) == nil || root.Get(protocol).Get(kind) == nil || (udp && protocol == "udp") {
			return
		}
		section := root.Get(protocol).ShallowClone()
		objects := &tree.Node{Kind: to, Pos: section.Get(kind).Pos}
		for _, e := range x.own[protocol+"."+kind] {
			objects.Put(e)
		}
		section.Set(kind, objects)
		root.Set(protocol, section)
	}
	for _, protocol := range protocols {
		for _, kind := range []string{"routers", "services", "middlewares"} {
			reduce(protocol, kind, tree.Mapping)
		}
	}
	reduce("tls", "certificates", tree.List)
	return root
}

package traefik

import (
	"path"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// This file replaces Traefik's plugins by weir's own middlewares. plugins_options.go has the options of each plugin.

// replacement describes the middleware that replaces a plugin.
type replacement struct {
	kind    string
	renamed map[string]string // weir's path by the plugin's path
	ignored string            // options that do not affect responses, separated by spaces; * ends a prefix
	convert func(*pluginOptions)
}

// replacementOf returns the replacement of a module, or nil. A fork has the same repository name.
func replacementOf(module string) *replacement {
	return replacements[strings.ToLower(path.Base(module))]
}

// UnsupportedOptions returns the options that keep weir from replacing a plugin, and the kind of the middleware that
// would replace it. Both are empty if weir has no replacement.
func UnsupportedOptions(module string, options *tree.Node) (kind string, names []string) {
	r := replacementOf(module)
	if r == nil {
		return "", nil
	}
	return r.kind, r.translate(options).unsupported
}

// plugins replaces the plugins that are built in. A plugin with an option that weir does not understand stays, so that
// the checks reject it.
func (c *converter) plugins() {
	c.dropExperiments()
	if c.root.Get("experimental") == nil {
		return
	}
	c.root.Each("http.middlewares.*.plugin", func(middleware *tree.Node, p tree.Path, e tree.Entry) {
		if len(middleware.Entries()) != 1 || len(e.Value.Entries()) != 1 || len(e.Value.Duplicates()) > 0 {
			return
		}
		use := e.Value.Entries()[0]
		r := c.replacementFor(use.Key)
		if r == nil || use.Value.Kind != tree.Mapping {
			return
		}
		if o := r.translate(use.Value); len(o.unsupported) == 0 {
			middleware.Drop(e.Key)
			middleware.Put(tree.Entry{Key: r.kind, Pos: e.Pos, Value: o.out})
			for _, warning := range o.warnings {
				c.warn(p, e.Pos, warning, "")
			}
		}
	})
}

// dropExperiments removes the keys of the section experimental that weir has no use for.
func (c *converter) dropExperiments() {
	c.root.Each("experimental.*", func(section *tree.Node, p tree.Path, e tree.Entry) {
		if e.Key != "plugins" && e.Key != "localPlugins" {
			c.warn(p, e.Pos, "has no effect: weir has no such feature", "")
			section.Drop(e.Key)
		}
	})
	for _, shape := range []string{"experimental.*.*.hash", "experimental.*.*.settings.useUnsafe"} {
		c.root.Each(shape, func(parent *tree.Node, _ tree.Path, e tree.Entry) { parent.Drop(e.Key) })
	}
	if n := c.root.Get("experimental"); n != nil && n.Kind == tree.Mapping && len(n.Entries()) == 0 {
		c.root.Drop("experimental")
	}
}

// replacementFor returns the replacement of the plugin that is declared with a name, or nil.
func (c *converter) replacementFor(name string) *replacement {
	var declared *tree.Node
	c.root.Each("experimental.*.*", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
		if e.Key == name || (declared == nil && strings.EqualFold(e.Key, name)) {
			declared = e.Value
		}
	})
	if declared == nil || declared.Get("moduleName") == nil || declared.Get("wasmFile") != nil {
		return nil
	}
	if n := declared.Get("builtIn"); n != nil {
		if yes, _ := n.Bool(); !yes {
			return nil
		}
	}
	return replacementOf(declared.Get("moduleName").Value)
}

// pluginOptions is the translation of one plugin's options.
type pluginOptions struct {
	in          map[string]tree.Entry // the options that are left, by their path in lower case
	empty       []string              // the paths of the options without a value
	out         *tree.Node
	unsupported []string
	warnings    []string
}

// translate does not modify options.
func (r *replacement) translate(options *tree.Node) *pluginOptions {
	o := &pluginOptions{in: make(map[string]tree.Entry), out: &tree.Node{Kind: tree.Mapping, Pos: options.Pos}}
	o.read("", options.Clone())
	if r.convert != nil {
		r.convert(o)
	}
	for from, to := range r.renamed {
		o.put(to, o.take(from))
	}
	for key, e := range o.in {
		if !slices.ContainsFunc(strings.Fields(strings.ToLower(r.ignored)), func(pattern string) bool {
			prefix, wildcard := strings.CutSuffix(pattern, "*")
			return key == pattern || (wildcard && strings.HasPrefix(key, prefix))
		}) {
			o.unsupported = append(o.unsupported, tree.Abbreviate(e.Key))
		}
	}
	slices.Sort(o.unsupported)
	return o
}

// read adds the options in a mapping. An empty value stands for the default.
func (o *pluginOptions) read(prefix string, n *tree.Node) {
	for _, e := range slices.Concat(n.Entries(), n.Duplicates()) {
		e.Key = prefix + e.Key
		switch _, twice := o.in[strings.ToLower(e.Key)]; {
		case twice:
			o.unsupported = append(o.unsupported, "a second "+tree.Abbreviate(e.Key))
		case e.Value.Kind == tree.Mapping:
			o.read(e.Key+".", e.Value)
		case e.Value.Kind != tree.Null && (e.Value.Value != "" || len(e.Value.Items) > 0):
			o.in[strings.ToLower(e.Key)] = e
		default:
			o.empty = append(o.empty, e.Key)
		}
	}
}

// take removes an option and returns its value, or nil.
func (o *pluginOptions) take(key string) *tree.Node {
	key = strings.ToLower(key)
	defer delete(o.in, key)
	return o.in[key].Value
}

func (o *pluginOptions) text(key, otherwise string) string {
	n := o.take(key)
	if n == nil {
		return otherwise
	}
	if n.Kind == tree.List {
		o.unsupported = append(o.unsupported, "a list as "+key)
	}
	return n.Value
}

func (o *pluginOptions) flag(key string) bool {
	n := o.take(key)
	if n == nil {
		if containsFold(o.empty, key) { // an unset variable must not disable a protection
			o.unsupported = append(o.unsupported, "an empty "+key)
		}
		return false
	}
	yes, ok := n.Bool()
	if !ok {
		o.unsupported = append(o.unsupported, key+" other than true or false")
	}
	return yes
}

// put sets a key of the middleware, unless value is nil or the key is set. Scalars become text, which every key accepts.
func (o *pluginOptions) put(key string, value *tree.Node) {
	if value == nil {
		return
	}
	parent, keys := o.out, strings.Split(key, ".")
	for ; len(keys) > 1; keys = keys[1:] {
		parent = parent.Section(keys[0], o.out.Pos)
	}
	for _, item := range value.Items {
		item.FixCase("header", "regex", "replacement")
		for _, e := range item.Entries() {
			item.Set(e.Key, e.Value.AsText())
		}
	}
	if parent.Get(keys[0]) == nil {
		parent.Put(tree.Entry{Key: keys[0], Pos: value.Pos, Value: value.AsText()})
	}
}

func (o *pluginOptions) putText(key, text string) {
	o.put(key, &tree.Node{Kind: tree.Text, Pos: o.out.Pos, Value: text})
}

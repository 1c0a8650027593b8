package config

import (
	"cmp"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/config/internal/traefik"
	"github.com/weirlb/weir/config/internal/tree"
)

// Import converts what Traefik starts with to a configuration file of weir: a file, or flags, or environment variables that begin with TRAEFIK_.
// Traefik takes the first of these that exists, and so does Import. Comments at the top say what has another meaning. The error is a [Problems]
// if parts of the text are not valid; it is returned nevertheless.
func Import(file string, flags, environ []string) (text []byte, err error) {
	var root *tree.Node
	var problems Problems
	switch variables := traefik.FlagsFromEnv(environ); {
	case file != "":
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		root, problems = tree.Parse(file, data, normalizeKeys)
	case len(flags) > 0:
		root, problems = traefik.ParseFlags(flags)
		problems = append(problems, normalizeKeys(root)...)
	case len(variables) > 0:
		root, problems = traefik.ParseFlags(variables)
		problems = append(problems, normalizeKeys(root)...)
	default:
		return nil, Problems{{File: "command line", Message: "names neither a file nor flags, and no variable begins with TRAEFIK_"}}
	}
	if len(problems) > 0 {
		return nil, asError(problems)
	}
	return importTree(root)
}

func importTree(root *tree.Node) ([]byte, error) {
	enabled(root, reflect.TypeFor[Config]())
	var files *tree.Node
	if providers := root.Get("providers"); providers != nil {
		enabled(providers, reflect.TypeFor[Providers]())
		files = providers.Get("file")
	}
	pages := traefik.SavePages(root)
	_, warnings, problems := takeProviders(root)
	warnings = slices.Concat(warnings, traefik.Convert(root, true))
	traefik.ConvertAccessLog(root)
	complete := root.Clone()
	traefik.ConvertServersTransport(complete) // the file keeps the section, which is also for what providers find
	_, d := decodeRoot(complete)
	problems = append(problems, d.problems...)
	if files != nil && !namesItself(files) {
		root.Section("providers", files.Pos).Put(tree.Entry{Key: "file", Pos: files.Pos, Value: files})
	}
	pages.Restore(root)
	body, err := encode(yamlOfTree(root))
	if err != nil {
		return nil, err
	}
	var text strings.Builder
	for _, p := range slices.Concat(problems, warnings) {
		line := Problem{File: cmp.Or(p.Path, p.File), Message: p.Message, Hint: p.Hint}.Error()
		fmt.Fprintf(&text, "# %s\n", strings.ReplaceAll(line, "\n", " "))
	}
	text.Write(body)
	return []byte(text.String()), asError(problems)
}

// namesItself reports whether providers.file names the file that it is in. What that defines is in the output already.
func namesItself(n *tree.Node) bool {
	name := n.Get("filename")
	return name != nil && realPath(name.Value) == realPath(n.Pos.File)
}

// enabled replaces true, by which flags enable an object, by an empty object, and removes those that are false.
func enabled(n *tree.Node, t reflect.Type) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch {
	case t.Kind() == reflect.Map && n.Kind == tree.Mapping:
		for _, e := range n.Entries() {
			enabled(e.Value, t.Elem())
		}
	case isObject(t) && n.Kind == tree.Mapping:
		fields := keysOf(t)
		for _, e := range slices.Clone(n.Entries()) {
			f := fieldByKey(fields, e.Key)
			if f == nil {
				continue
			}
			if yes, isBool := e.Value.Bool(); isBool && f.typ.Kind() == reflect.Pointer && isObject(f.typ.Elem()) {
				if !yes {
					n.Drop(e.Key)
					continue
				}
				*e.Value = tree.Node{Kind: tree.Mapping, Pos: e.Value.Pos}
			}
			enabled(e.Value, f.typ)
		}
	}
}

// yamlOfTree returns the tree as YAML.
func yamlOfTree(n *tree.Node) *yaml.Node {
	switch n.Kind {
	case tree.Mapping:
		out := &yaml.Node{Kind: yaml.MappingNode}
		for _, e := range n.Entries() {
			out.Content = append(out.Content, yamlText(e.Key), yamlOfTree(e.Value))
		}
		return out
	case tree.List:
		out := &yaml.Node{Kind: yaml.SequenceNode}
		for _, item := range n.Items {
			out.Content = append(out.Content, yamlOfTree(item))
		}
		return out
	case tree.Text:
		if _, isBool := n.Bool(); isBool {
			return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!bool", Value: strings.ToLower(n.Value)}
		}
		return yamlText(n.Value)
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: n.Value}
}

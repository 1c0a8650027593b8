package provider

import (
	"maps"
	"slices"
	"strings"
)

// Keys returns what the keys of a store define, such as http/routers/shop/rule, and what is left out. The keys are below root, which is for
// messages only. See [Document].
//
// A list is one value with commas, or has a key for each entry: its index. Letter case counts in names only.
func Keys(provider, root string, pairs map[string]string) ([]Item, []Refusal) {
	return Document(provider, documentOf(pairs), func(path ...string) string {
		return "key " + strings.Join(append([]string{root}, path...), "/")
	})
}

// documentOf returns the document that keys describe.
func documentOf(pairs map[string]string) map[string]any {
	document := make(map[string]any)
	for _, section := range treeOf(pairs).children {
		if len(section.children) == 0 { // such as enable, which other providers have
			continue
		}
		kinds := make(map[string]any)
		document[section.name] = kinds
		for _, kind := range section.children {
			objects := make(map[string]any)
			kinds[kind.name] = objects
			for _, object := range kind.children {
				object.has = object.has && len(object.children) == 0 // some stores have a value for each directory
				object.number()
				objects[object.name] = object.data()
			}
		}
	}
	return document
}

// treeOf returns the keys as a tree. Keys that differ only in letter case are one; the first in byte order gives the spelling.
func treeOf(pairs map[string]string) *tree {
	root := new(tree)
	nodes := make(map[string]*tree, len(pairs)) // by path in lower case
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		if strings.HasSuffix(key, "/") { // a directory in the user interface of Consul
			continue
		}
		t, parent, at := root, root, ""
		parts := strings.FieldsFunc(key, func(r rune) bool { return r == '/' })
		if len(parts) > maxDepth {
			parts = parts[:maxDepth] // config refuses what is there
		}
		for _, part := range parts {
			at += "/" + strings.ToLower(part)
			next := nodes[at]
			if next == nil {
				next = &tree{name: part}
				nodes[at] = next
				t.children = append(t.children, next)
			}
			t, parent = next, t
		}
		switch value := pairs[key]; {
		case !t.has:
			t.value, t.has = value, true
		case value != t.value && MayRestrict(key):
			parent.children = append(parent.children, &tree{name: key}) // package config rejects this key
		}
	}
	return root
}

// number marks the children of t as entries of a list if their names are numbers, also below t.
func (t *tree) number() {
	lists := len(t.children) > 0 && !hasNumbers(t.name)
	for _, c := range t.children {
		c.number()
		lists = lists && strings.Trim(c.name, "0123456789") == ""
	}
	for _, c := range t.children {
		if lists {
			c.name = "[" + c.name + "]"
		}
	}
}

// hasNumbers reports whether the keys of a map may be numbers, such as the status 404.
func hasNumbers(name string) bool {
	name = strings.ToLower(name)
	return name == "statusrewrites" || strings.HasSuffix(name, "headers")
}

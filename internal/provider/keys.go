package provider

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// Keys is like [Document] for the keys of a key-value store, such as http/routers/shop/rule. The keys are relative to
// root, which is used only in messages.
//
// A list is either one comma-separated value or one key per index. Only the names of objects are case-sensitive.
func Keys(provider, root string, pairs map[string]string) ([]Item, []Refusal) {
	return Document(provider, documentOf(pairs), func(path ...string) string {
		return "key " + strings.Join(append([]string{root}, path...), "/")
	})
}

func documentOf(pairs map[string]string) dynamic.Tree {
	document := make(dynamic.Tree)
	for _, section := range treeOf(pairs).children {
		if len(section.children) == 0 { // such as enable, which only labels use
			continue
		}
		kinds := make(dynamic.Tree)
		document[section.name] = kinds.Plain()
		for _, kind := range section.children {
			objects := make(dynamic.Tree)
			kinds[kind.name] = objects.Plain()
			for _, object := range kind.children {
				object.hasValue = object.hasValue && len(object.children) == 0 // some stores give directories a value
				object.markLists()
				objects[object.name] = object.data()
			}
		}
	}
	return document
}

// treeOf returns the keys as a tree. Keys that differ only in case are merged, with the first one's spelling.
func treeOf(pairs map[string]string) *tree {
	root := new(tree)
	nodes := make(map[string]*tree, len(pairs)) // by lowercase path
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		if strings.HasSuffix(key, "/") { // a directory created in Consul's web UI
			continue
		}
		t, parent, at := root, root, ""
		parts := strings.FieldsFunc(key, func(r rune) bool { return r == '/' })
		if len(parts) > maxDepth {
			parts = parts[:maxDepth] // package config rejects the truncated key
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
		case !t.hasValue:
			t.value, t.hasValue = value, true
		case value != t.value && MayRestrict(key):
			parent.children = append(parent.children, &tree{name: key}) // package config rejects this key
		}
	}
	return root
}

// markLists recursively marks children as list entries if all their names are numbers.
func (t *tree) markLists() {
	lists := len(t.children) > 0 && known(mapsWithNumbers, t.name) == ""
	for _, c := range t.children {
		c.markLists()
		lists = lists && strings.Trim(c.name, "0123456789") == ""
	}
	for _, c := range t.children {
		if lists {
			c.name = "[" + c.name + "]"
		}
	}
}

// mapsWithNumbers are the names of the maps that may have numeric keys, such as the status 404.
var mapsWithNumbers = strings.Fields(`statusRewrites headers addHeaders addRequestHeaders addResponseHeaders
	customRequestHeaders customResponseHeaders forwardHeaders setRequestHeaders sslProxyHeaders`)

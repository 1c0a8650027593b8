package config

import "encoding/json"

// Document reads a YAML or JSON text that comes from elsewhere, and returns it as maps, lists and texts for [Provided]. It is not rendered as
// a template, because that could show the environment and files of this machine. name is for messages.
func Document(name string, data []byte) (map[string]any, error) {
	data, problem := decodeText("", data)
	if problem != "" {
		return nil, Problems{{File: name, Message: problem}}
	}
	b := newBuilder(name, data)
	var root *node
	isJSON := json.Valid(data)
	if at := invalidUTF8(data); at >= 0 {
		b.report(b.locate(at), "not UTF-8 text")
	} else if isJSON {
		root = b.json()
	} else {
		root = b.yaml()
	}
	if root != nil && root.kind != mapping {
		b.report(root.pos, "expected a map of sections, found %s", root.describe())
	}
	if root == nil || len(b.problems) > 0 {
		return nil, b.problems.orNil()
	}
	document, _ := b.plain(root, isJSON).(map[string]any)
	if len(b.problems) > 0 {
		return nil, b.problems
	}
	return document, nil
}

// plain returns a node as maps, lists and texts. Keys whose value is null are left out. In YAML, no value at all is an empty text: it is
// more often a mistake.
func (b *builder) plain(n *node, isJSON bool) any {
	absent := func(n *node) bool { return n.kind == null && (isJSON || n.value != "") }
	switch n.kind {
	case mapping:
		for _, e := range n.duplicates {
			b.report(e.pos, "duplicate key %s", abbreviated(e.key))
		}
		m := make(map[string]any, len(n.entries))
		for _, e := range n.entries {
			if !absent(e.value) {
				m[e.key] = b.plain(e.value, isJSON)
			}
		}
		return m
	case list:
		all := make([]any, 0, len(n.items))
		for _, item := range n.items {
			if !absent(item) {
				all = append(all, b.plain(item, isJSON))
			}
		}
		return all
	}
	return wholeNumber(n).value // 1e3 is 1000
}

package document

import (
	"bytes"
	"encoding/json"
	"maps"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/jsondiff"
)

// parser parses successive versions of a document. In JSON, it parses only the objects whose text has changed.
type parser struct {
	parse func(text []byte) (map[string]any, error)

	tree  dynamic.Tree       // the last result; immutable
	split *jsondiff.Document // its text; nil unless that is JSON, and tree has an object for each member
}

// next returns the same as parse. Errors always come from the whole text, so that they have the right positions.
func (p *parser) next(text []byte) (map[string]any, error) {
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		p.tree, p.split = nil, nil
		return p.parse(text)
	}
	split := jsondiff.Split(string(text), "{{{") // the document, a section, and the objects of one kind
	if tree := p.update(split); tree != nil && withinLimit(text) {
		p.tree, p.split = tree, split
		return tree, nil
	}
	tree, err := p.parse(text)
	if err != nil {
		return nil, err
	}
	if p.tree, p.split = tree, nil; split != nil && split.Len() == countObjects(tree) && json.Valid(text) {
		p.split = split
	}
	return tree, nil
}

// update returns a copy of the last result with the changed objects, or nil if the whole text must be parsed.
func (p *parser) update(split *jsondiff.Document) dynamic.Tree {
	before, after, ok := jsondiff.Diff(p.split, split)
	if !ok || !json.Valid(after) { // parse would try YAML
		return nil
	}
	removed, err := p.parse(before)
	if err != nil {
		return nil
	}
	tree, err := p.parse(after)
	if err != nil {
		return nil
	}
	for name := range tree {
		section := dynamic.AsTree(tree[name])
		for kind := range section {
			if added := section.Child(kind); added != nil {
				section[kind] = patched(p.tree.Child(name).Child(kind), dynamic.AsTree(removed[name]).Child(kind), added)
			}
		}
	}
	if countObjects(tree) != split.Len() { // a name is repeated, or an object is null
		return nil
	}
	return tree
}

func patched(objects, removed, added map[string]any) map[string]any {
	if len(removed)+len(added) > 0 {
		objects = maps.Clone(objects)
	}
	for name := range removed {
		delete(objects, name)
	}
	maps.Copy(objects, added)
	return objects
}

func countObjects(tree dynamic.Tree) (n int) {
	for name := range tree {
		for _, objects := range tree.Child(name) {
			n += len(dynamic.AsTree(objects))
		}
	}
	return n
}

// withinLimit reports whether a text is certainly within the limit of package config for the number of values. It
// counts all bytes after which that package may count a value.
func withinLimit(text []byte) bool {
	left := 2_000_000
	for _, c := range []byte(",\n\r[{-?\x85\xa8\xa9") {
		left -= bytes.Count(text, []byte{c})
	}
	return left > 0
}

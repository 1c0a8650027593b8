package filegraph

import (
	"maps"

	"github.com/weirlb/weir/config/internal/tree"
)

// DocumentParser parses successive versions of a provider's document. In YAML, it parses only the changed objects.
// It is not safe for concurrent use.
type DocumentParser struct {
	Normalize tree.Normalizer

	text     []byte
	file     *File // nil unless document has an entry for each object in text
	document map[string]any
}

// Parse returns the same as [tree.ParsePlain]. Problems always come from the whole text. The parser keeps YAML in block
// style and its result, so the caller must modify neither.
func (p *DocumentParser) Parse(name string, text []byte) (map[string]any, tree.Problems) {
	file := p.file.Update(p.text, text, p.Normalize)
	document := p.patched(file, text)
	if document == nil || !file.objects.describes(document) {
		var problems tree.Problems
		document, problems = tree.ParsePlain(name, text, func(root *tree.Node) tree.Problems {
			problems := p.Normalize(root)
			file = &File{objects: findObjects(text, root)}
			return problems
		})
		if document == nil {
			return nil, problems
		}
	}
	if p.text, p.file, p.document = nil, nil, nil; file.objects.describes(document) {
		p.text, p.file, p.document = text, file, document
	}
	return document, nil
}

// patched returns a copy of the last document with the change in file, or nil. file may be nil.
func (p *DocumentParser) patched(file *File, text []byte) map[string]any {
	if file == nil {
		return nil
	}
	removed, _ := tree.ParsePlain("", p.file.objects.only(p.text, file.change.removed), p.Normalize)
	added, _ := tree.ParsePlain("", file.objects.only(text, file.change.added), p.Normalize)
	if removed == nil || added == nil {
		return nil
	}
	document := maps.Clone(p.document)
	for _, s := range file.objects.sections {
		if len(s.objectsIn(removed))+len(s.objectsIn(added)) == 0 {
			continue
		}
		protocol, objects := maps.Clone(child(document, s.protocol)), maps.Clone(s.objectsIn(document))
		for name := range s.objectsIn(removed) {
			delete(objects, name)
		}
		maps.Copy(objects, s.objectsIn(added))
		document[s.protocol], protocol[s.kind] = protocol, objects
	}
	return document
}

// describes reports whether a document has as many objects as the outline. It has fewer if a name is repeated, or if an
// object is null.
func (o *outline) describes(document map[string]any) bool {
	for _, s := range o.sections {
		if len(s.objectsIn(document)) != s.end-s.first {
			return false
		}
	}
	return len(o.sections) > 0
}

func (h heading) objectsIn(document map[string]any) map[string]any {
	return child(child(document, h.protocol), h.kind)
}

func child(parent map[string]any, key string) map[string]any {
	m, _ := parent[key].(map[string]any)
	return m
}

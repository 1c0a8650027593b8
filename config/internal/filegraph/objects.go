package filegraph

import (
	"bytes"
	"iter"
	"slices"
	"sort"

	"github.com/weirlb/weir/config/internal/tree"
)

// minSplit is the size in bytes below which a file is parsed quickly as a whole.
const minSplit = 16 << 10

// objects summarizes each object of an outline. Its large slices have no pointers for the garbage collector to follow.
type objects struct {
	outline
	summary     // in the order of the parts
	values  int // tree.EstimateValues of the whole text
}

// findObjects returns the zero value unless a file has an outline that matches its tree.
func findObjects(text []byte, root *tree.Node) objects {
	o := objects{outline: split(text, 0)}
	if len(o.sections) == 0 || !hasPlainLines(text) ||
		slices.ContainsFunc(o.sections, func(s section) bool { return !o.matches(s, root) }) {
		return objects{}
	}
	for _, s := range o.sections {
		for i, e := range root.At(s.protocol, s.kind).Entries() {
			o.addObject(s.protocol+"."+s.kind, s.kind, e)
			o.endPart(s.first + i)
		}
		o.endPart(s.end)
	}
	o.shrink()
	o.values = tree.EstimateValues(trimBOM(text))
	return o
}

// matches reports whether the objects of a section start and end where the parser has found them.
func (o *outline) matches(s section, root *tree.Node) bool {
	if !s.hasNamesAt(root, o.parts[s.first:s.end]) || !hasEntries(root) || !hasEntries(root.At(s.protocol)) {
		return false
	}
	follows := func(e tree.Entry) bool { return e.Pos.Line == int(o.parts[s.end].line) }
	return o.parts[s.end].offset == o.parts[s.end+1].offset ||
		slices.ContainsFunc(root.Entries(), follows) || slices.ContainsFunc(root.At(s.protocol).Entries(), follows)
}

// hasNamesAt reports whether a tree has one object under the heading for each part, starting on its first line.
func (h heading) hasNamesAt(root *tree.Node, parts []part) bool {
	n := root.At(h.protocol, h.kind)
	return n != nil && hasEntries(n) && slices.EqualFunc(n.Entries(), parts, func(e tree.Entry, p part) bool {
		return e.Pos.Line == int(p.line) && e.Pos.Col == h.indent+1
	})
}

// endPart records that the summary of a part is complete.
func (o *objects) endPart(i int) {
	o.parts[i+1].definition, o.parts[i+1].reference = int32(len(o.definitions)), int32(len(o.references))
}

func (o *objects) summaryOf(i int) summary {
	from, to := o.parts[i], o.parts[i+1]
	return summary{o.definitions[from.definition:to.definition], o.references[from.reference:to.reference]}
}

func (o *objects) definitionsOf(parts []int) (all []definition) {
	for _, i := range parts {
		all = append(all, o.summaryOf(i).definitions...)
	}
	return all
}

// defining yields the index of a part for each of the keys that the part defines.
func (o *objects) defining(keys *keySet) iter.Seq[int] {
	return func(yield func(int) bool) {
		for at, d := range o.definitions {
			endsLater := func(i int) bool { return int(o.parts[i+1].definition) > at }
			if keys.has(d.key) && !yield(sort.Search(len(o.parts)-1, endsLater)) {
				return
			}
		}
	}
}

// Excerpt returns the text of a file with empty lines in place of the objects that are not selected, so that all other
// values keep their positions. f may be nil.
func (s *Selection) Excerpt(f *File, text []byte) []byte {
	if f == nil || len(f.objects.sections) == 0 {
		return text
	}
	return f.objects.only(text, slices.Collect(f.objects.defining(&s.needed)))
}

// only returns the leading comments, the frame and some more parts of a text, each on its original lines.
func (o *outline) only(text []byte, parts []int) []byte {
	kept := append([]int{0, 1}, parts...)
	for _, section := range o.sections {
		kept = append(kept, section.end)
	}
	slices.Sort(kept)
	var excerpt []byte
	line := int32(1)
	for _, i := range slices.Compact(kept) {
		content := o.textOf(text, i)
		if gap := int(o.parts[i].line - line); gap > 0 && len(content) > 0 {
			// The comment ends a block scalar, which might otherwise include the empty lines.
			excerpt = append(append(excerpt, '#'), bytes.Repeat([]byte("\n"), gap)...)
		}
		excerpt, line = append(excerpt, content...), o.parts[i+1].line
	}
	return excerpt
}

package filegraph

import (
	"bytes"
	"hash/maphash"
	"regexp"
	"slices"

	"github.com/weirlb/weir/config/internal/tree"
)

// maxParsed limits the bytes of the changed objects in one file, counting both versions.
const maxParsed = 1 << 20

// change is the difference between a File and the File from which Update has derived it.
type change struct {
	removed, added []int // the old and the new parts with objects whose text differs
	shifts         Shifts
}

// Update summarizes a new text of the file, and parses only the changed objects. old is the text that f summarizes. It
// returns nil if the whole text has to be parsed, as after any change to the frame. It does not detect repeated names,
// but a selection has all objects with such a name. f may be nil.
func (f *File) Update(old, text []byte, normalize tree.Normalizer) *File {
	if f == nil || len(f.objects.sections) == 0 || len(text) > tree.MaxSize {
		return nil
	}
	const room = 256 // for added objects
	u := updater{old: &f.objects, oldText: old, text: text, normalize: normalize}
	u.outline, u.values = split(text, len(u.old.parts)+room), u.old.values
	u.definitions = make([]definition, 0, len(u.old.definitions)+room)
	u.references = make([]reference, 0, len(u.old.references)+room)
	if !u.hasSameFrame() || u.parse(slices.Concat(u.textOf(text, 0), []byte("http:\n"))) == nil {
		return nil
	}
	u.keep(1, 1)
	for i, now := range u.sections {
		if !u.updateSection(u.old.sections[i], now) {
			return nil
		}
	}
	u.values += tree.EstimateValues(trimBOM(u.textOf(text, 0))) - tree.EstimateValues(trimBOM(u.old.textOf(old, 0)))
	if u.values > tree.MaxValues {
		return nil
	}
	return &File{summary: f.summary, objects: u.objects, always: f.always, change: new(u.change)}
}

// updater holds the state of one Update. Its methods report false if the whole text has to be parsed.
type updater struct {
	objects
	change
	old           *objects
	oldText, text []byte
	normalize     tree.Normalizer
	parsed        int // bytes
}

// isSame compares an old part with a new part.
func (u *updater) isSame(old, now int) bool {
	return bytes.Equal(u.old.textOf(u.oldText, old), u.textOf(u.text, now))
}

func (u *updater) hasSameFrame() bool {
	return u.isSame(1, 1) && slices.EqualFunc(u.old.sections, u.sections, func(old, now section) bool {
		return old.heading == now.heading && u.isSame(old.end, now.end)
	})
}

// updateSection handles the objects of a section, and the frame after them. It keeps objects only in their previous
// order, because the meaning of an alias depends on that order.
func (u *updater) updateSection(old, now section) bool {
	for old.first < old.end && now.first < now.end && u.isSame(old.first, now.first) {
		u.keep(old.first, now.first)
		old.first, now.first = old.first+1, now.first+1
	}
	tail := 1
	for old.first < old.end && now.first < now.end && u.isSame(old.end-1, now.end-1) {
		old.end, now.end, tail = old.end-1, now.end-1, tail+1
	}
	byText := make(map[uint64]int, old.end-old.first)
	for i := old.first; i < old.end; i++ {
		byText[maphash.Bytes(seed, u.old.textOf(u.oldText, i))] = i
	}
	for i := now.first; i < now.end; i++ {
		if same := byText[maphash.Bytes(seed, u.textOf(u.text, i))]; same >= old.first && u.isSame(same, i) {
			if !u.remove(old.first, same) {
				return false
			}
			u.keep(same, i)
			old.first = same + 1
		} else if !u.add(now.heading, i) {
			return false
		}
	}
	for i := range tail {
		u.keep(old.end+i, now.end+i)
	}
	return u.remove(old.first, old.end)
}

// keep copies the summary of an unchanged part.
func (u *updater) keep(old, now int) {
	s := u.old.summaryOf(old)
	u.definitions, u.references = append(u.definitions, s.definitions...), append(u.references, s.references...)
	u.endPart(now)
	first, end := u.old.parts[old].line, u.old.parts[old+1].line
	u.shifts = appendShift(u.shifts, shift{first, end, u.parts[now].line - first})
}

// anchor matches all YAML anchors, and some other text. Other objects may depend on an object with an anchor.
var anchor = regexp.MustCompile(`[^\w&]&[^\s&]`)

// remove records that a range of old objects is not kept.
func (u *updater) remove(first, end int) bool {
	for i := first; i < end; i++ {
		text := u.old.textOf(u.oldText, i)
		if u.parsed += len(text); u.parsed > maxParsed || anchor.Match(text) {
			return false
		}
		u.removed = append(u.removed, i)
		u.values -= tree.EstimateValues(text)
	}
	return true
}

// add parses a new object on its own. That fails if the object has an alias, or continues beyond its part.
func (u *updater) add(h heading, i int) bool {
	text := u.textOf(u.text, i)
	root := u.parse(append([]byte(h.protocol+":\n "+h.kind+":\n"), text...))
	if !h.hasNamesAt(root, []part{{line: 3}}) || anchor.Match(text) {
		return false
	}
	u.addObject(h.protocol+"."+h.kind, h.kind, root.At(h.protocol, h.kind).Entries()[0])
	u.endPart(i)
	u.added = append(u.added, i)
	u.values += tree.EstimateValues(text)
	return true
}

// parse returns nil if a text is invalid, or exceeds the limit.
func (u *updater) parse(text []byte) *tree.Node {
	if u.parsed += len(text); u.parsed > maxParsed || !hasPlainLines(text) {
		return nil
	}
	root, problems := tree.Parse("part.yaml", text, u.normalize)
	if len(problems) > 0 {
		return nil
	}
	return root
}

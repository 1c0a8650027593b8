// Package jsondiff finds the members that differ between two large JSON documents, without decoding the documents.
package jsondiff

import (
	"slices"
	"strings"
)

// maxMembers limits the memory that a document with tiny members can take.
const maxMembers = 1 << 20

// Document is a JSON text in which some objects or arrays, the containers, are split into their members.
type Document struct {
	frame   []string   // the text before, between and after the contents of the containers
	members [][]string // of each container
	count   int
}

// Split splits the containers that the opening brackets in path lead to. For example, "[" selects a top-level array,
// and "{{" the objects in a top-level object. It returns nil if it cannot split text, but does not validate it.
func Split(text, path string) *Document {
	d := new(Document)
	start, depth, matched := 0, 0, 0 // matched counts the open brackets that follow path
	for at := nextDelimiter(text, 0); at < len(text); at = nextDelimiter(text, at+1) {
		switch c := text[at]; {
		case c == ',':
		case c == '}' || c == ']':
			depth--
			if matched = min(matched, depth); depth < 0 {
				return nil
			}
		case matched < depth || c != path[depth]:
			depth++
		case depth+1 < len(path):
			depth, matched = depth+1, matched+1
		default:
			d.frame = append(d.frame, text[start:at+1])
			if at = d.splitContainer(text, at+1); at < 0 {
				return nil
			}
			start = at
		}
	}
	d.frame = append(d.frame, text[start:])
	return d
}

// splitContainer adds the members that begin at start. It returns the offset of the closing bracket, or -1.
func (d *Document) splitContainer(text string, start int) int {
	var members []string
	for at, depth := nextDelimiter(text, start), 0; at < len(text); at = nextDelimiter(text, at+1) {
		switch c := text[at]; {
		case c == '{' || c == '[':
			depth++
		case depth > 0 && c != ',':
			depth--
		case depth == 0:
			if member := strings.Trim(text[start:at], " \t\r\n"); member != "" {
				members, start, d.count = append(members, member), at+1, d.count+1
			} else if c == ',' || len(members) > 0 {
				return -1 // a stray comma
			}
			if d.count+len(d.frame) > maxMembers {
				return -1
			}
			if c != ',' {
				d.members = append(d.members, members)
				return at
			}
		}
	}
	return -1
}

// nextDelimiter returns the offset of the next bracket or comma outside strings, or the length of text.
func nextDelimiter(text string, at int) int {
	for ; at < len(text); at++ {
		switch text[at] {
		case '{', '}', '[', ']', ',':
			return at
		case '"':
			for at++; at < len(text) && text[at] != '"'; at++ {
				if text[at] == '\\' {
					at++
				}
			}
		}
	}
	return len(text)
}

// Len returns the number of members in all containers.
func (d *Document) Len() int { return d.count }

// Diff returns both documents without the members that they have in common, in any order. If old and added are valid
// JSON, so is now. ok is false if a document is nil, if they differ outside the containers, or if decoding now is
// cheaper than decoding the results.
func Diff(old, now *Document) (removed, added []byte, ok bool) {
	if old == nil || now == nil || !slices.Equal(old.frame, now.frame) {
		return nil, nil, false
	}
	removed, added = []byte(now.frame[0]), []byte(now.frame[0])
	changed := 0
	for i, after := range now.frame[1:] {
		a, b := difference(old.members[i], now.members[i])
		if changed += len(a) + len(b); changed > now.count {
			return nil, nil, false
		}
		removed = append(append(removed, strings.Join(a, ",")...), after...)
		added = append(append(added, strings.Join(b, ",")...), after...)
	}
	return removed, added, true
}

// difference returns two lists without their common elements. A repeated element counts each time.
func difference(a, b []string) (onlyA, onlyB []string) {
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	surplus := make(map[string]int, len(a))
	for _, member := range a {
		surplus[member]++
	}
	for _, member := range b {
		if surplus[member]--; surplus[member] < 0 {
			onlyB = append(onlyB, member)
		}
	}
	for _, member := range a {
		if surplus[member] > 0 {
			surplus[member]--
			onlyA = append(onlyA, member)
		}
	}
	return onlyA, onlyB
}

package accesslog

import (
	"bytes"
	"strings"
)

// Fields selects the fields of a record by their JSON keys, in any letter case. It does not apply to headers. The zero
// value keeps all fields.
type Fields struct {
	DropOthers bool            // drops the fields that Keep does not list
	Keep       map[string]bool // whether to keep a field
	DropQuery  bool            // logs request targets without their query
}

// fieldRules is a form of Fields that can be searched without allocating.
type fieldRules struct {
	dropOthers bool
	keep       map[string]bool // by key in lowercase
	dropQuery  bool
}

func newFieldRules(f Fields) fieldRules {
	rules := fieldRules{dropOthers: f.DropOthers, dropQuery: f.DropQuery, keep: make(map[string]bool)}
	for name, keep := range f.Keep {
		rules.keep[strings.ToLower(name)] = keep
	}
	return rules
}

func (f *fieldRules) keepsAll() bool { return !f.dropOthers && len(f.keep) == 0 }

// keeps reports whether the field with a JSON key is logged.
func (f *fieldRules) keeps(key string) bool {
	if f.keepsAll() {
		return true
	}
	var buf [32]byte // longer than every key
	folded := buf[:min(len(key), len(buf))]
	for i := range folded {
		folded[i] = lower(key[i])
	}
	if keep, listed := f.keep[string(folded)]; listed {
		return keep
	}
	return !f.dropOthers
}

// text returns the value of a field, or "" if the field is dropped.
func (f *fieldRules) text(key, value string) string {
	if !f.keeps(key) {
		return ""
	}
	return value
}

// filter removes the dropped members from dst[start:], in place. That part of dst must consist of members from this
// package's JSON encoders, each with a comma before it.
func (f *fieldRules) filter(dst []byte, start int) []byte {
	if f.keepsAll() {
		return dst
	}
	kept := dst[:start]
	for rest := dst[start:]; len(rest) > 0; {
		key, _, _ := bytes.Cut(rest[len(`,"`):], []byte{'"'})
		n := memberLength(rest)
		if f.keeps(unsafeString(key)) {
			kept = append(kept, rest[:n]...)
		}
		rest = rest[n:]
	}
	return kept
}

// memberLength returns the length of the first JSON member, including the comma before it.
func memberLength(members []byte) int {
	quoted := false
	for i := 1; i < len(members); i++ {
		switch c := members[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case c == ',' && !quoted:
			return i
		}
	}
	return len(members)
}

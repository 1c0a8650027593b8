package config

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// keyReader converts the keys of a document to the letter case of the configuration
// types. As in Traefik, keys are case-insensitive. Names chosen by the user are kept.
type keyReader struct {
	*builder
}

// canonical converts the keys of a tree, and replaces empty values of sections by an
// empty map or list. It runs before documents are merged, because merging compares
// keys.
func (b *builder) canonical(root *node) *node {
	if root == nil || root.kind != mapping {
		return root
	}
	root.spell("serversTransport", "tcpServersTransport")
	r := keyReader{b}
	r.value("", root, reflect.TypeFor[Config]())
	r.section(root, "providers", reflect.TypeFor[fileProviders]())
	r.section(root, "serversTransport", reflect.TypeFor[HTTPServersTransport]())
	return root
}

// spell gives keys of a mapping their usual letter case.
func (n *node) spell(keys ...string) {
	for i := range n.entries {
		e := &n.entries[i]
		for _, key := range keys {
			if _, both := n.index[key]; !both && strings.EqualFold(e.key, key) {
				delete(n.index, e.key)
				e.key, n.index[key] = key, i
			}
		}
	}
}

func (r keyReader) section(root *node, key string, t reflect.Type) {
	if n := root.get(key); n != nil {
		r.value(key, n, t)
	}
}

// value processes the value at a path, which has the type t.
func (r keyReader) value(at string, n *node, t reflect.Type) {
	switch {
	case t.Kind() == reflect.Pointer:
		r.value(at, n, t.Elem())
	case t.Kind() == reflect.Slice && n.kind == list:
		for i, item := range n.items {
			r.value(at+"["+strconv.Itoa(i)+"]", item, t.Elem())
		}
	case t.Kind() == reflect.Slice: // a single object in place of a list
		r.value(at, n, t.Elem())
	case n.kind != mapping:
	case t.Kind() == reflect.Map:
		for _, e := range n.entries {
			r.value(joined(at, e.key), e.value, t.Elem())
		}
	case isObject(t):
		r.object(at, n, t)
	}
}

func (r keyReader) object(at string, n *node, t reflect.Type) {
	if _, object, ok := arms(t); ok {
		r.value(at, n, object.typ)
		return
	}
	fields := keysOf(t)
	r.rename(at, n, fields)
	for _, e := range n.entries {
		f := fieldByKey(fields, e.key)
		if f == nil {
			continue
		}
		here := joined(at, e.key)
		if e.value.kind == null && (joinable[here] || isSection(f.typ)) {
			e.value.kind = mapping
			if f.typ.Kind() == reflect.Slice {
				e.value.kind = list
			}
		}
		r.value(here, e.value, f.typ)
	}
}

// rename converts the keys of an object. Two keys that differ only in case are a
// problem.
func (r keyReader) rename(at string, n *node, fields []field) {
	known := func(key string) string {
		if f := fieldByKey(fields, key); f != nil {
			return f.key
		}
		return key
	}
	if !slices.ContainsFunc(n.entries, func(e entry) bool { return known(e.key) != e.key }) {
		return
	}
	written := n.entries
	first := make(map[string]entry, len(written))
	n.entries, n.index = make([]entry, 0, len(written)), nil
	for _, e := range written {
		key := known(e.key)
		if other, twice := first[key]; twice {
			r.problems = append(r.problems, Problem{
				File: e.pos.file, Line: e.pos.line, Col: e.pos.col, Path: joined(at, key),
				Message: fmt.Sprintf("%q and %q on line %d are the same key", e.key, other.key, other.pos.line),
				Hint:    "keys are case-insensitive; remove one of them",
			})
			continue
		}
		first[key] = e
		n.put(entry{key: key, pos: e.pos, value: e.value, provided: e.provided})
	}
	for i := range n.duplicates {
		n.duplicates[i].key = known(n.duplicates[i].key)
	}
}

// formerKeys are keys that Traefik still accepts, in lower case, with those that have replaced them.
var formerKeys = map[string]string{"ipwhitelist": "ipAllowList", "globalattributes": "resourceAttributes"}

// fieldByKey returns the field for a key, ignoring letter case, or nil.
func fieldByKey(fields []field, key string) *field {
	for i := range fields {
		if fields[i].key == key {
			return &fields[i]
		}
	}
	for i := range fields {
		if strings.EqualFold(fields[i].key, key) {
			return &fields[i]
		}
	}
	if now, ok := formerKeys[strings.ToLower(key)]; ok && now != key {
		return fieldByKey(fields, now)
	}
	return nil
}

// isObject reports whether values of a type are objects with known keys.
func isObject(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t != prefixType && t != statusType
}

// isSection reports whether, for this type, an empty value means the same as none.
func isSection(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Struct:
		_, _, either := arms(t)
		return isObject(t) && !either
	case reflect.Map:
		return isNamed(t)
	case reflect.Slice:
		return isObject(t.Elem())
	}
	return false
}

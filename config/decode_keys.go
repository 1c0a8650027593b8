package config

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// keyReader converts the keys of a document to the letter case of the configuration
// types. As in Traefik, keys are case-insensitive. Names chosen by the user are kept.
type keyReader struct{ problems Problems }

// keyPath is the path of a value, which is needed only for a problem. The paths below it reuse its memory, so each one
// is valid only until the next one is built.
type keyPath []byte

func (p keyPath) key(key string) keyPath {
	if len(p) > 0 {
		p = append(p, '.')
	}
	return append(p, key...)
}

func (p keyPath) item(i int) keyPath {
	return append(strconv.AppendInt(append(p, '['), int64(i), 10), ']')
}

// normalizeKeys converts the keys of a tree, and replaces empty values of sections by an
// empty map or list. It runs before documents are merged, because merging compares
// keys.
func normalizeKeys(root *tree.Node) Problems {
	if root == nil || root.Kind != tree.Mapping {
		return nil
	}
	root.FixCase("serversTransport", "tcpServersTransport", listenSection)
	if n := root.Get(listenSection); n != nil && n.Kind == tree.Null {
		n.Kind = tree.Mapping
	}
	var r keyReader
	r.value(make(keyPath, 0, 256), root, reflect.TypeFor[Config]())
	r.section(root, "providers", reflect.TypeFor[fileProviders]())
	r.section(root, "serversTransport", reflect.TypeFor[HTTPServersTransport]())
	return r.problems
}

func (r *keyReader) section(root *tree.Node, key string, t reflect.Type) {
	if n := root.Get(key); n != nil {
		r.value(keyPath(key), n, t)
	}
}

// value processes the value at a path, which has the type t.
func (r *keyReader) value(at keyPath, n *tree.Node, t reflect.Type) {
	switch {
	case t.Kind() == reflect.Pointer:
		r.value(at, n, t.Elem())
	case t.Kind() == reflect.Slice && n.Kind == tree.List:
		for i, item := range n.Items {
			r.value(at.item(i), item, t.Elem())
		}
	case t.Kind() == reflect.Slice: // a single object in place of a list
		r.value(at, n, t.Elem())
	case n.Kind != tree.Mapping:
	case t.Kind() == reflect.Map:
		for _, e := range n.Entries() {
			r.value(at.key(e.Key), e.Value, t.Elem())
		}
	case isObject(t):
		r.object(at, n, t)
	}
}

func (r *keyReader) object(at keyPath, n *tree.Node, t reflect.Type) {
	l := layoutOf(t)
	if l.either {
		r.value(at, n, l.object.typ)
		return
	}
	fields := l.fields
	r.rename(at, n, fields)
	for _, e := range n.Entries() {
		f := fieldByKey(fields, e.Key)
		if f == nil {
			continue
		}
		here := at.key(e.Key)
		if e.Value.Kind == tree.Null && (tree.IsRouting(string(here)) || isSection(f.typ)) {
			e.Value.Kind = tree.Mapping
			if f.typ.Kind() == reflect.Slice {
				e.Value.Kind = tree.List
			}
		}
		r.value(here, e.Value, f.typ)
	}
}

// rename converts the keys of an object. Two keys that differ only in case are a problem.
func (r *keyReader) rename(at keyPath, n *tree.Node, fields []field) {
	known := func(key string) string {
		if f := fieldByKey(fields, key); f != nil {
			return f.key
		}
		return key
	}
	n.RenameKeys(known, func(e, first tree.Entry) {
		message := fmt.Sprintf("%q and %q on line %d are the same key", e.Key, first.Key, first.Pos.Line)
		r.problems = append(r.problems, e.Pos.Problem(string(at.key(known(e.Key))), message, "keys are case-insensitive; remove one of them"))
	})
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
		return isObject(t) && !layoutOf(t).either
	case reflect.Map:
		return isNamed(t)
	case reflect.Slice:
		return isObject(t.Elem())
	}
	return false
}

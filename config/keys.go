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

// normalizeKeys converts the keys of a tree, and replaces empty values of sections by an
// empty map or list. It runs before documents are merged, because merging compares
// keys.
func normalizeKeys(root *tree.Node) Problems {
	if root == nil || root.Kind != tree.Mapping {
		return nil
	}
	root.FixCase("serversTransport", "tcpServersTransport")
	var r keyReader
	r.value("", root, reflect.TypeFor[Config]())
	r.section(root, "providers", reflect.TypeFor[fileProviders]())
	r.section(root, "serversTransport", reflect.TypeFor[HTTPServersTransport]())
	return r.problems
}

func (r *keyReader) section(root *tree.Node, key string, t reflect.Type) {
	if n := root.Get(key); n != nil {
		r.value(key, n, t)
	}
}

// value processes the value at a path, which has the type t.
func (r *keyReader) value(at string, n *tree.Node, t reflect.Type) {
	switch {
	case t.Kind() == reflect.Pointer:
		r.value(at, n, t.Elem())
	case t.Kind() == reflect.Slice && n.Kind == tree.List:
		for i, item := range n.Items {
			r.value(at+"["+strconv.Itoa(i)+"]", item, t.Elem())
		}
	case t.Kind() == reflect.Slice: // a single object in place of a list
		r.value(at, n, t.Elem())
	case n.Kind != tree.Mapping:
	case t.Kind() == reflect.Map:
		for _, e := range n.Entries() {
			r.value(tree.JoinPath(at, e.Key), e.Value, t.Elem())
		}
	case isObject(t):
		r.object(at, n, t)
	}
}

func (r *keyReader) object(at string, n *tree.Node, t reflect.Type) {
	if _, object, ok := arms(t); ok {
		r.value(at, n, object.typ)
		return
	}
	fields := keysOf(t)
	r.rename(at, n, fields)
	for _, e := range n.Entries() {
		f := fieldByKey(fields, e.Key)
		if f == nil {
			continue
		}
		here := tree.JoinPath(at, e.Key)
		if e.Value.Kind == tree.Null && (tree.IsRouting(here) || isSection(f.typ)) {
			e.Value.Kind = tree.Mapping
			if f.typ.Kind() == reflect.Slice {
				e.Value.Kind = tree.List
			}
		}
		r.value(here, e.Value, f.typ)
	}
}

// rename converts the keys of an object. Two keys that differ only in case are a problem.
func (r *keyReader) rename(at string, n *tree.Node, fields []field) {
	known := func(key string) string {
		if f := fieldByKey(fields, key); f != nil {
			return f.key
		}
		return key
	}
	n.RenameKeys(known, func(e, first tree.Entry) {
		message := fmt.Sprintf("%q and %q on line %d are the same key", e.Key, first.Key, first.Pos.Line)
		r.problems = append(r.problems, e.Pos.Problem(tree.JoinPath(at, known(e.Key)), message, "keys are case-insensitive; remove one of them"))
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
		_, _, either := arms(t)
		return isObject(t) && !either
	case reflect.Map:
		return isNamed(t)
	case reflect.Slice:
		return isObject(t.Elem())
	}
	return false
}

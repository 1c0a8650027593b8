package dynamic

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Tree is a map whose keys a user wrote: in labels, a store, a document or a custom resource. Its values are strings,
// lists ([]any) and further maps. A nil Tree is empty.
type Tree map[string]any

// AsTree returns value as a Tree that shares its entries, or nil if value is not a map.
func AsTree(value any) Tree {
	if m, ok := value.(map[string]any); ok {
		return m
	}
	t, _ := value.(Tree)
	return t
}

// Plain returns t with the type that package config expects. Unlike [Encode], it converts nothing inside t.
func (t Tree) Plain() map[string]any { return t }

// Text returns the string at key, or "".
func (t Tree) Text(key string) string {
	text, _ := t[key].(string)
	return text
}

// Child returns the map at key, or nil.
func (t Tree) Child(key string) Tree { return AsTree(t[key]) }

// Children returns the elements of the list at key, with nil for each one that is not a map. Any other value counts as
// a list of one element.
func (t Tree) Children(key string) (all []Tree) {
	list, ok := t[key].([]any)
	if !ok && t[key] != nil {
		list = []any{t[key]}
	}
	for _, value := range list {
		all = append(all, AsTree(value))
	}
	return all
}

// Pick returns a new Tree with those of the keys whose values are non-empty strings.
func (t Tree) Pick(keys ...string) Tree {
	picked := make(Tree)
	for _, key := range keys {
		if t.Text(key) != "" {
			picked[key] = t[key]
		}
	}
	return picked
}

// GetFold returns the value of key without regard to case, or nil.
func (t Tree) GetFold(key string) any {
	for k, value := range t {
		if strings.EqualFold(k, key) {
			return value
		}
	}
	return nil
}

// DeleteFold deletes key without regard to case.
func (t Tree) DeleteFold(key string) {
	maps.DeleteFunc(t, func(k string, _ any) bool { return strings.EqualFold(k, key) })
}

// Take removes key and returns its value if that has the type T. A value of another type stays, so that package config
// rejects it: ignoring it could lift a restriction.
func Take[T any](t Tree, key string) T {
	value, ok := t[key].(T)
	if ok {
		delete(t, key)
	}
	return value
}

// Encode returns a deep copy of a struct, a Tree or a JSON value that has only map[string]any, []any and string.
//
// The tag key names a field. An empty field is omitted so that its default applies, unless the tag has the option
// always; a pointer is empty only if it is nil. The option inline merges a Tree or a struct. Later fields override
// earlier ones.
func Encode(value any) any { return encode(reflect.ValueOf(value)) }

func encode(v reflect.Value) any {
	switch v.Kind() {
	case reflect.Invalid: // null in a list
		return ""
	case reflect.Pointer, reflect.Interface:
		return encode(v.Elem())
	case reflect.String:
		return v.String()
	case reflect.Float64:
		return strconv.FormatFloat(v.Float(), 'f', -1, 64)
	case reflect.Slice:
		list := make([]any, v.Len())
		for i := range list {
			list[i] = encode(v.Index(i))
		}
		return list
	case reflect.Map:
		return encodeEntries(make(map[string]any, v.Len()), v)
	case reflect.Struct:
		m := make(map[string]any)
		for i, tag := range tagsOf(v.Type()) {
			switch f := v.Field(i); {
			case tag.option == "inline" && f.Kind() == reflect.Struct:
				maps.Copy(m, encode(f).(map[string]any))
			case tag.option == "inline":
				encodeEntries(m, f)
			case tag.option == "always" || !isEmpty(f):
				m[tag.key] = encode(f)
			}
		}
		return m
	}
	return fmt.Sprint(v.Interface()) // a boolean or an integer
}

// encodeEntries adds the entries of the map v to m, except those that are null.
func encodeEntries(m map[string]any, v reflect.Value) map[string]any {
	for e := v.MapRange(); e.Next(); {
		if value := e.Value(); value.Kind() != reflect.Interface || !value.IsNil() {
			m[e.Key().String()] = encode(value)
		}
	}
	return m
}

func isEmpty(v reflect.Value) bool {
	return v.IsZero() || ((v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0)
}

type tag struct{ key, option string }

var tagCache sync.Map // of []tag, by struct type

func tagsOf(t reflect.Type) []tag {
	if tags, ok := tagCache.Load(t); ok {
		return tags.([]tag)
	}
	tags := make([]tag, t.NumField())
	for i := range tags {
		tags[i].key, tags[i].option, _ = strings.Cut(t.Field(i).Tag.Get("key"), ",")
	}
	tagCache.Store(t, tags)
	return tags
}

// Equal is like reflect.DeepEqual, but much faster for the values of items.
func Equal(a, b any) bool {
	switch a := a.(type) {
	case string:
		b, ok := b.(string)
		return ok && a == b
	case []any:
		b, ok := b.([]any)
		return ok && slices.EqualFunc(a, b, Equal)
	case map[string]any:
		b, ok := b.(map[string]any)
		return ok && (reflect.ValueOf(a).UnsafePointer() == reflect.ValueOf(b).UnsafePointer() ||
			maps.EqualFunc(a, b, Equal))
	}
	return reflect.DeepEqual(a, b)
}

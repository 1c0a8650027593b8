package dynamic

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"
)

// Encode returns a deep copy of a struct, a Tree or a JSON value that has only map[string]any, []any and string.
//
// The tag key names a field. An empty field is omitted so that its default applies, unless the tag has the option
// always; a pointer is empty only if it is nil. The option inline merges a Tree. Later fields override earlier ones.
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
	return v.IsZero() || (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0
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

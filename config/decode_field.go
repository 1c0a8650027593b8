package config

import (
	"fmt"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"time"
)

// field describes a key of a configuration type, from its struct tags. See doc.go.
type field struct {
	key         string
	doc         string
	enum        []string
	min, max    *int64 // of numbers; of durations in nanoseconds
	need        bool
	defaultJSON string            // default, as JSON, of a value that depends on other keys
	quoted      bool              // a number that may be quoted
	also        map[string]string // further names of values, in lower case
	lone        bool              // a list that may be replaced by a single object
	auto        bool              // the value auto is the default, and means that the key is not written
	secret      secrecy
	toggle      string
	provider    string
	restricts   string
	kernel      string
	index       int
	typ         reflect.Type
}

// keyCache maps struct types to their []field. Reading the tags again for each of ten thousand servers would dominate
// the load time.
var keyCache sync.Map

// keysOf returns the keys of a struct type in their order. The caller must not modify the result.
func keysOf(t reflect.Type) []field {
	if fields, ok := keyCache.Load(t); ok {
		return fields.([]field)
	}
	var fields []field
	for i := range t.NumField() {
		f := t.Field(i)
		key, arm, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		if !f.IsExported() || arm != "" {
			continue
		}
		out := fieldOf(f, key, i)
		out.secret = secrecyOf(out)
		fields = append(fields, out)
	}
	keyCache.Store(t, fields)
	return fields
}

func fieldOf(f reflect.StructField, key string, index int) field {
	out := field{
		key: key, doc: f.Tag.Get("doc"), need: f.Tag.Get("need") == "true",
		defaultJSON: f.Tag.Get("default"),
		quoted:      f.Tag.Get("quoted") == "true",
		lone:        f.Tag.Get("lone") == "true",
		auto:        f.Tag.Get("auto") == "true",
		secret:      secrecy(f.Tag.Get("secret")),
		toggle:      f.Tag.Get("toggle"), provider: f.Tag.Get("provider"), restricts: f.Tag.Get("restricts"),
		kernel: f.Tag.Get("kernel"), index: index, typ: f.Type,
	}
	if words := f.Tag.Get("enum"); words != "" {
		out.enum = strings.Split(words, "|")
	}
	if layer := f.Tag.Get("strategies"); layer != "" {
		out.enum = allowedStrategies(layer == "http")
	}
	out.also = furtherNames(f.Tag.Get("also"))
	out.min, out.max = bound(f, "min"), bound(f, "max")
	return out
}

// furtherNames parses an also tag, such as "secp256r1=CurveP256|x25519=X25519".
func furtherNames(tag string) map[string]string {
	if tag == "" {
		return nil
	}
	names := make(map[string]string)
	for pair := range strings.SplitSeq(tag, "|") {
		also, name, _ := strings.Cut(pair, "=")
		names[strings.ToLower(also)], names[strings.ToLower(name)] = name, name
	}
	return names
}

// bound parses a min or max tag; nil if there is none. It panics on an invalid tag,
// which a test over all types detects.
func bound(f reflect.StructField, tag string) *int64 {
	written, ok := f.Tag.Lookup(tag)
	if !ok {
		return nil
	}
	n, err := strconv.ParseInt(written, 10, 64)
	if f.Type == durationType {
		var d time.Duration
		d, err = time.ParseDuration(written)
		n = int64(d)
	}
	if err != nil {
		panic(fmt.Sprintf("config: bad %s tag on %s: %v", tag, f.Name, err))
	}
	return &n
}

// arms returns the two members of a name-or-object type. ok is false for other
// types.
func arms(t reflect.Type) (scalar, object field, ok bool) {
	if t.Kind() != reflect.Struct || t.NumField() != 2 {
		return field{}, field{}, false
	}
	a, b := t.Field(0), t.Field(1)
	if a.Tag.Get("yaml") != ",scalar" || b.Tag.Get("yaml") != ",object" {
		return field{}, field{}, false
	}
	return fieldOf(a, "", 0), fieldOf(b, "", 1), true
}

var (
	durationType = reflect.TypeFor[Duration]()
	prefixType   = reflect.TypeFor[netip.Prefix]()
	statusType   = reflect.TypeFor[StatusRange]()
	shareType    = reflect.TypeFor[Share]()
	rawType      = reflect.TypeFor[RawOptions]()
)

// defaulted returns an addressable new value of t, with the defaults of nested
// structs set too.
func defaulted(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	setDefaults(v)
	return v
}

func setDefaults(v reflect.Value) {
	if v.Kind() != reflect.Struct || v.Type() == prefixType || v.Type() == statusType {
		return
	}
	if d, ok := v.Addr().Interface().(interface{ setDefaults() }); ok {
		d.setDefaults()
	}
	fields := keysOf(v.Type())
	for i := range fields {
		if f := &fields[i]; f.typ.Kind() == reflect.Struct {
			setDefaults(v.Field(f.index))
		}
	}
}

func withDefaults[T any]() *T {
	v := new(T)
	setDefaults(reflect.ValueOf(v).Elem())
	return v
}

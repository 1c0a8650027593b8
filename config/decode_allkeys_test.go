package config

import (
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirlb/weir/config/internal/traefik"
	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// place is an object type and a path at which it can occur.
type place struct {
	shape string
	typ   reflect.Type
}

// places returns every object type with every path at which it can occur.
func places() []place {
	var out []place
	var walk func(shape string, t reflect.Type)
	walk = func(shape string, t reflect.Type) {
		switch {
		case t == prefixType || t == statusType:
		case t.Kind() == reflect.Pointer:
			walk(shape, t.Elem())
		case t.Kind() == reflect.Map:
			walk(tree.JoinPath(shape, "*"), t.Elem())
		case t.Kind() == reflect.Slice:
			walk(shape+"[]", t.Elem())
		case t.Kind() == reflect.Struct:
			if _, object, ok := arms(t); ok {
				walk(shape, object.typ)
				return
			}
			out = append(out, place{shape, t})
			for _, f := range keysOf(t) {
				walk(tree.JoinPath(shape, f.key), f.typ)
			}
		}
	}
	walk("", reflect.TypeFor[Config]())
	return out
}

// documentWith returns a JSON document that has only value at a shape, with "n" for every
// name, and the path of the value.
func documentWith(t *testing.T, shape string, value any) (document []byte, at string) {
	t.Helper()
	at = strings.NewReplacer("*", "n", "[]", "[0]").Replace(shape)
	steps := strings.FieldsFunc(strings.ReplaceAll(at, "[", ".["), func(r rune) bool { return r == '.' })
	for _, step := range slices.Backward(steps) {
		if step == "[0]" {
			value = []any{value}
		} else {
			value = map[string]any{step: value}
		}
	}
	if strings.HasPrefix(shape, "providers") { // they would select Traefik's defaults, which accept more
		value.(map[string]any)["defaults"] = "weir"
	}
	document, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return document, at
}

func TestEveryObjectRefusesUnknownKeys(t *testing.T) {
	all := places()
	if len(all) < 50 {
		t.Fatalf("only %d places found", len(all))
	}
	for _, p := range all {
		t.Run(p.typ.Name()+" at "+p.shape, func(t *testing.T) {
			document, at := documentWith(t, p.shape, map[string]any{"bogusKey": 1})
			c, err := Parse("x.json", document)
			want := tree.JoinPath(at, "bogusKey") + ": unknown key"
			if at == "experimental" && err == nil { // released versions accept any key here, with a warning
				err, want = c.warnings, "experimental.bogusKey: has no effect"
			}
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s\ngives\n%v\nwant a line with %q", document, err, want)
			}
		})
	}
}

func TestEveryKeyRefusesWrongTypes(t *testing.T) {
	t.Parallel()
	// A type can occur at many places. At all but the first, each key gets one of its wrong values, except in a soak run.
	seen := make(map[reflect.Type]int)
	for _, p := range places() {
		n := seen[p.typ]
		seen[p.typ]++
		for _, f := range keysOf(p.typ) {
			t.Run(tree.JoinPath(p.shape, f.key), func(t *testing.T) {
				values := wrongFor(p.shape, f)
				if n > 0 && !weirtest.Soak() {
					values = []any{values[n%len(values)]}
				}
				for _, wrong := range values {
					document, at := documentWith(t, tree.JoinPath(p.shape, f.key), wrong)
					_, err := Parse("x.json", document)
					want := at + ": expected "
					if err == nil || !strings.Contains(err.Error(), want) {
						t.Errorf("%s\ngives\n%v\nwant a line with %q", document, err, want)
					}
				}
			})
		}
	}
}

// wrongFor returns values that are invalid for the key.
func wrongFor(shape string, f field) []any {
	t := f.typ
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	_, _, either := arms(t)
	switch {
	case t == durationType:
		return []any{true, []any{}, map[string]any{}, nil, 1.5}
	case t == shareType:
		return []any{"half", "", true, []any{}, map[string]any{}, nil}
	case t.Kind() == reflect.String:
		return []any{5, true, []any{}, map[string]any{}, nil}
	case t.Kind() == reflect.Bool:
		return []any{5, 1, "yes", "flase", "", []any{}, map[string]any{}, nil}
	case t.Kind() == reflect.Int && shape == "engine":
		return []any{"5", true, 1.5, []any{}, map[string]any{}, nil}
	case t.Kind() == reflect.Int && isSize(f.key):
		return []any{true, 1.5, []any{}, map[string]any{}, nil}
	case t.Kind() == reflect.Int:
		return []any{"ten", "", "1.5", "1e3", "0x10", true, 1.5, []any{}, map[string]any{}, nil}
	case f.lone:
		return []any{5, "x", true, nil}
	case t.Kind() == reflect.Slice && isObject(t.Elem()):
		return []any{5, "x", true, map[string]any{"x": 1}}
	case t.Kind() == reflect.Slice:
		return []any{1.5, true, map[string]any{}, map[string]any{"x": 1}, nil}
	case either:
		return []any{5, true, []any{}, nil}
	}
	wrong := []any{5, "x", []any{}}
	if f.toggle == "" {
		wrong = append(wrong, true, false, "true", "false")
	}
	if !mayBeEmpty(shape, f.typ) {
		wrong = append(wrong, nil)
	}
	return wrong
}

// mayBeEmpty reports whether null is valid for the key of an object.
func mayBeEmpty(shape string, t reflect.Type) bool {
	switch t {
	case reflect.TypeFor[*HealthCheck](), reflect.TypeFor[*PrometheusMetrics](), reflect.TypeFor[*EmptyObject](), reflect.TypeFor[*Sticky](), reflect.TypeFor[*Cookie]():
		return true
	}
	if shape == "" && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Struct || (t.Kind() == reflect.Map && t.Elem().Kind() == reflect.Pointer)
}

func TestEveryKeyIsDescribed(t *testing.T) {
	for _, p := range places() {
		for _, f := range keysOf(p.typ) { // panics on an invalid min or max tag
			if f.key == "" || f.doc == "" {
				t.Errorf("%s.%s: no key or no doc tag", p.typ, p.typ.Field(f.index).Name)
			}
			if last := f.doc[max(len(f.doc)-1, 0):]; last != "." && last != ")" {
				t.Errorf("%s.%s: the doc tag is no sentence: %q", p.typ, p.typ.Field(f.index).Name, f.doc)
			}
		}
	}
}

func TestEveryDefaultIsAllowed(t *testing.T) {
	for _, p := range places() {
		defaults := defaulted(p.typ)
		for _, f := range keysOf(p.typ) {
			v := defaults.Field(f.index)
			if v.IsZero() {
				continue
			}
			switch v.Kind() {
			case reflect.String:
				if f.enum != nil && !slices.Contains(f.enum, v.String()) {
					t.Errorf("%s: the default %q is not one of %q", tree.JoinPath(p.shape, f.key), v, f.enum)
				}
			case reflect.Int, reflect.Int64:
				if (f.min != nil && v.Int() < *f.min) || (f.max != nil && v.Int() > *f.max) {
					t.Errorf("%s: the default %d is out of bounds", tree.JoinPath(p.shape, f.key), v.Int())
				}
			}
		}
	}
}

// An entry with a shape that does not exist would have no effect.
func TestTablesNameRealPlaces(t *testing.T) {
	objects := map[string][]string{}
	for _, p := range places() {
		for _, f := range keysOf(p.typ) {
			objects[p.shape] = append(objects[p.shape], f.key)
		}
	}
	parent := func(shape string) (string, string) {
		i := strings.LastIndexByte(shape, '.')
		return shape[:max(i, 0)], shape[i+1:]
	}
	for shape := range traefik.Unsupported {
		bare, _, valued := strings.Cut(shape, "=")
		object, key := parent(bare)
		if keys, ok := objects[object]; !ok || slices.Contains(keys, key) != valued {
			t.Errorf("traefikOnly[%q]: no object at %q, or the key is known after all, or its value is refused and it is not", shape, object)
		}
	}
}

func TestUnsupportedKeysAreNamed(t *testing.T) {
	for shape := range traefik.Unsupported {
		t.Run(shape, func(t *testing.T) {
			bare, value, valued := strings.Cut(shape, "=")
			var written any = map[string]any{}
			message := unsupportedMessage
			if valued {
				written, message = value == "true", value+" is "+unsupportedMessage
			}
			document, at := documentWith(t, bare, written)
			_, err := Parse("x.json", document)
			if want := at + ": " + message; err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s\ngives\n%v\nwant a line with %q", document, err, want)
			}
		})
	}
}

func TestSuggestion(t *testing.T) {
	tests := []struct {
		name, written string
		candidates    []string
		want          string
	}{
		{"swap", "adress", []string{"address", "weight"}, `did you mean "address"?`},
		{"case", "ENTRYPOINTS", []string{"entryPoints"}, `did you mean "entryPoints"?`},
		{"neighbours", "levle", []string{"lever", "level"}, `did you mean "level"?`},
		{"a tie is broken by name", "b1", []string{"b3", "b2"}, `did you mean "b2"?`},
		{"part", "TLS12", []string{"VersionTLS12", "VersionTLS13"}, `did you mean "VersionTLS12"?`},
		{"part of several", "TLS1", []string{"VersionTLS12", "VersionTLS13"}, ""},
		{"too far", "orders", []string{"payments"}, ""},
		{"nothing to choose from", "x", nil, ""},
		{"long", strings.Repeat("x", 500), []string{strings.Repeat("x", 499)}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := suggestion(tt.written, tt.candidates); got != tt.want {
				t.Errorf("suggestion(%q) = %s, want %s", tt.written, strconv.Quote(got), strconv.Quote(tt.want))
			}
		})
	}
}

package config

import (
	"reflect"
	"strings"
	"testing"
)

// fieldName is a key of a type.
type fieldName struct{ owner, key string }

// eachField calls visit for the fields of all types of the configuration.
func eachField(t reflect.Type, seen map[reflect.Type]bool, visit func(fieldName, field)) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || t == prefixType || t == statusType || seen[t] {
		return
	}
	seen[t] = true
	if _, object, ok := arms(t); ok {
		eachField(object.typ, seen, visit) // the other member is a name
		return
	}
	for _, f := range keysOf(t) {
		visit(fieldName{t.Name(), f.key}, f)
		eachField(f.typ, seen, visit)
	}
}

func TestEveryTextFieldIsClassified(t *testing.T) {
	eachField(reflect.TypeFor[Config](), make(map[reflect.Type]bool), func(name fieldName, f field) {
		untagged := f
		untagged.secret = unclassified
		switch implied := secrecyOf(untagged); {
		case f.secret == allSecret, f.secret == hashSecret:
		case implied != unclassified:
			if f.secret != implied {
				t.Errorf("key %s of %s has a secret tag, but no free text", name.key, name.owner)
			}
		case f.secret != public && f.secret != urlSecret && f.secret != ruleSecret:
			t.Errorf(`key %s of %s is not classified: tag it with secret:"all" or secret:"no"`, name.key, name.owner)
		}
	})
}

func TestUnclassifiedTextIsHidden(t *testing.T) {
	type added struct {
		Text  string              `yaml:"text"`
		Lists map[string][]string `yaml:"lists"`
		Count int                 `yaml:"count"`
	}
	text, err := encode(dumper{hides: true}.yamlOf(reflect.ValueOf(added{"SECRET", map[string][]string{"a": {"SECRET"}}, 7})))
	if err != nil || strings.Contains(string(text), "SECRET") || !strings.Contains(string(text), "count: 7") {
		t.Errorf("%v:\n%s", err, text)
	}
}

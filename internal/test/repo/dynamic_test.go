package repo_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider/dynamic"
)

// TestDynamicKeysExist checks that every key that a provider can emit exists at the same place in the configuration.
func TestDynamicKeysExist(t *testing.T) {
	for _, pair := range [][2]any{
		{dynamic.Router{}, struct {
			HTTP config.HTTPRouter
			TCP  config.TCPRouter
		}{}},
		{dynamic.Service{}, struct {
			HTTP config.HTTPService
			TCP  config.TCPService
		}{}},
		{dynamic.Middleware{}, config.HTTPMiddleware{}},
		{dynamic.EntryPoint{}, config.EntryPoint{}},
		{dynamic.KeyPair{}, config.Certificate{}},
		{dynamic.TLSOptions{}, config.TLSOptions{}},
		{dynamic.TLSStore{}, config.TLSStore{}},
		{dynamic.TLSClaim{}, config.TLSClaim{}},
	} {
		emitted, known := keyPaths(reflect.TypeOf(pair[0]), "key"), keyPaths(reflect.TypeOf(pair[1]), "yaml")
		if len(emitted) == 0 {
			t.Errorf("%T has no keys", pair[0])
		}
		for path := range emitted {
			if !known[path] {
				t.Errorf("%T has the key %q, which the configuration lacks", pair[0], path)
			}
		}
	}
}

// keyPaths returns the paths of all keys below a type, such as .tls.options. A field without a key adds its own keys to
// its parent. A field of package dynamic without a tag yields a path that no configuration has.
func keyPaths(t reflect.Type, tag string) map[string]bool {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	paths := make(map[string]bool)
	if t.Kind() != reflect.Struct {
		return paths
	}
	for f := range t.Fields() {
		if !f.IsExported() {
			continue
		}
		key, option, _ := strings.Cut(f.Tag.Get(tag), ",")
		if key != "" || (tag == "key" && option != "inline") {
			key = "." + key
			paths[key] = true
		}
		for below := range keyPaths(f.Type, tag) {
			paths[key+below] = true
		}
	}
	return paths
}

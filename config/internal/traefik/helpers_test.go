package traefik_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/pelletier/go-toml/v2"
	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/config"
)

// sameConfig compares configurations without positions.
var sameConfig = cmp.Options{
	cmpopts.IgnoreUnexported(config.Config{}, config.Admin{}),
	cmp.Comparer(func(a, b netip.Prefix) bool { return a == b }),
}

// mustParse returns the configuration of a valid document.
func mustParse(t *testing.T, name, document string) *config.Config {
	t.Helper()
	cfg, err := config.Parse(name, []byte(document))
	if err != nil {
		t.Fatalf("%s:\n%v", name, err)
	}
	return cfg
}

// problemsOf returns the problems of an invalid document.
func problemsOf(t *testing.T, err error) config.Problems {
	t.Helper()
	var problems config.Problems
	if !errors.As(err, &problems) {
		t.Fatalf("error is %T (%v), want Problems", err, err)
	}
	return problems
}

// write writes a file and returns its path.
func write(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// inEveryLanguage calls run with a file that has the YAML document, and with equivalent
// JSON and TOML files. TOML has no null, so documents with one are skipped for it.
func inEveryLanguage(t *testing.T, document string, run func(t *testing.T, file string)) {
	t.Helper()
	var root map[string]any
	if err := yaml.Unmarshal([]byte(document), &root); err != nil {
		t.Fatal(err)
	}
	asJSON, err := json.Marshal(root)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{"x.yaml": document, "x.json": string(asJSON)}
	if !bytes.Contains(asJSON, []byte("null")) {
		asTOML, err := toml.Marshal(root)
		if err != nil {
			t.Fatal(err)
		}
		files["x.toml"] = string(asTOML)
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		t.Run(name, func(t *testing.T) { run(t, write(t, t.TempDir(), name, files[name])) })
	}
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
	document, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return document, at
}

package tree

import (
	"slices"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"

	"github.com/weirlb/weir/internal/test/random"
)

// TestTOMLAgreesWithLibrary checks that no invalid document gets past the reader's own checks.
func TestTOMLAgreesWithLibrary(t *testing.T) {
	keys := []string{"a", "b", "a.a", "a.b", "b.a", `"a".b.a`, "a.b.b"}
	values := []string{
		"1", "0", "true", `"x"`, "[]", "[1]", "{}", "{a = 1}", "[{a = 1}]", "{a.a = 1, a.b = 2}", "1.5", "1_000", "0x1f",
		"2026-01-02", "2026-01-02 03:04:05", "{a = 1, a = 2}", "{a = {}, a.b = 1}", "[{a = 1, a = 2}]", "01", "1__0", "1.",
		"9999999999999999999", "2026-13-02", "=", "[\n1,\n]",
	}
	rng := random.New(t)
	for range random.Scaled(20_000) {
		var lines []string
		for range 1 + rng.IntN(5) {
			key := keys[rng.IntN(len(keys))]
			forms := []string{"[" + key + "]", "[[" + key + "]]", key + " = " + values[rng.IntN(len(values))]}
			lines = append(lines, forms[min(rng.IntN(4), 2)])
		}
		document := []byte(strings.Join(lines, "\n"))
		p := newParser("x.toml", document, keepKeys)
		p.toml()
		var whole map[string]any
		if err := toml.Unmarshal(document, &whole); (err == nil) != (len(p.problems) == 0) {
			t.Fatalf("the library reports %v and the reader %v for:\n%s", err, p.problems, document)
		}
	}
}

// The library's check takes quadratic time, so ordinary documents must not need it.
func TestTOMLNeedsNoSecondPass(t *testing.T) {
	document := append(manyServices("x.toml", 20), "[http]\na.b = 1.5\na.c = [{d = 80}]\n"...)
	r := &tomlReader{parser: newParser("x.toml", document, keepKeys), tables: make(map[*Node]tableKind)}
	r.document()
	if r.doubtful || len(r.problems) > 0 {
		t.Errorf("doubtful is %t, and the problems are %v", r.doubtful, r.problems)
	}
}

func TestTOMLErrorIsInSmallExcerpt(t *testing.T) {
	for _, wrong := range []string{"a = = 1", "a = 01", "a = 1\na = 2", "[http]\n[http]", "[[http.services]]"} {
		document := append(manyServices("x.toml", 500), wrong+"\n[last]\n"...)
		r := &tomlReader{parser: newParser("x.toml", document, keepKeys), tables: make(map[*Node]tableKind)}
		r.document()
		excerpt := tomlExcerpt(document, r.valid)
		if err := toml.Unmarshal(excerpt, new(map[string]any)); err == nil || len(excerpt) > len(document)/4 {
			t.Errorf("%q: %d of %d bytes have the error %v", wrong, len(excerpt), len(document), err)
		}
		got, want := newParser("x.toml", document, keepKeys), newParser("x.toml", document, keepKeys)
		want.tomlError(toml.Unmarshal(document, new(map[string]any)))
		got.toml()
		if !slices.Equal(got.problems, want.problems) {
			t.Errorf("%q: got %v, want %v", wrong, got.problems, want.problems)
		}
	}
}

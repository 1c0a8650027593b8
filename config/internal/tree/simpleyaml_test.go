package tree

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/weirlb/weir/internal/test/random"
)

// simpleDocuments must not need the library.
var simpleDocuments = []string{
	"a: 1\nb:\n  c: true\n  d: ~\n  e:\n  f: 1.5 # note\ng: 2026-01-02\nh:",
	"# head\n---\na:\n- b\n- c: -1\n  d: [e]\n-\n  - - f\n    - g\nh:\n    - i # j\n\n    # k\n    - l\n",
	"a: { b: \"Host(`c`)\", 'd': [ { e: http://f:1/g#h }, [], {}, ], i: j k }\n",
	"a: [\n  b, # c\n  {d:\n 1}\n]\ne:\n  {f: g}\nh:\n  i\n",
	"  a: 'it''s'\n  \"b c\": \"\\\\.\\\"\"\n  d: \"1\"\n  e: ''\n  f: <<\n  a: twice\n",
	"ä: {ö: ü, b: 日本} # ß\nrule: Host(`a`) && Path(`/{b}?[c],d`)\n1: 0x1f\ntrue: .inf\nn: 99999999999999999999999\n",
	string(manyServices("x.yaml", 2)),
}

// compareWithLibrary fails unless the library agrees with simpleYAML. It reports whether the document is in the subset.
func compareWithLibrary(t *testing.T, document string) bool {
	t.Helper()
	if !utf8.ValidString(document) { // the parser rejects such documents earlier
		return false
	}
	simple, library := newParser("x.yaml", []byte(document), keepKeys), newParser("x.yaml", []byte(document), keepKeys)
	got := simple.simpleYAML()
	if len(simple.problems) > 0 {
		t.Fatalf("%q: simpleYAML reports %v", document, simple.problems)
	}
	if got == nil {
		return false
	}
	want := library.fullYAML()
	if len(library.problems) > 0 {
		t.Fatalf("%q is accepted, but the library reports %v", document, library.problems)
	}
	if !sameNode(got, want) {
		t.Fatalf("%q: (-library +simple)\n%s", document,
			cmp.Diff(want, got, cmp.AllowUnexported(Node{}, extra{}), cmpopts.EquateEmpty()))
	}
	return true
}

func sameNode(a, b *Node) bool {
	sameEntry := func(a, b Entry) bool { return a.Key == b.Key && a.Pos == b.Pos && sameNode(a.Value, b.Value) }
	return a.Kind == b.Kind && a.Pos == b.Pos && a.Value == b.Value && slices.EqualFunc(a.Items, b.Items, sameNode) &&
		slices.EqualFunc(a.entries, b.entries, sameEntry) && slices.EqualFunc(a.Duplicates(), b.Duplicates(), sameEntry)
}

func TestSimpleYAMLSubset(t *testing.T) {
	for _, document := range simpleDocuments {
		if !compareWithLibrary(t, document) {
			t.Errorf("%q is left to the library", document)
		}
	}
	for _, document := range []string{
		"", "# a\n", "a\n", "- a\n", "a: &b c\n", "a: *b\n", "a: !!str 1\n", "a: |\n  b\n", "a: b\n  c\n", "a: \"b\n c\"\n",
		"a:\tb\n", "a: \"\\n\"\n", "<<: {a: b}\n", "null: a\n", "a: b\n---\nc: d\n", "a: b\n... c: d\n", "a: b: c\n",
		"a: [b\n", "a: {b}\n", "a: [b: c]\n", "a:\n  - \n", "a:\n    b: c\n  d: e\n", "a: b\u2028c: d\n", "a: 'b'c\n",
		strings.Repeat("a", 1100) + ": b\n", "a: " + strings.Repeat("[", 100) + strings.Repeat("]", 100),
		"a:\n" + strings.Repeat("- ", 100) + "b\n",
	} {
		if compareWithLibrary(t, document) {
			t.Errorf("%q is not left to the library", document)
		}
	}
}

// TestSimpleYAMLAgreesWithLibrary damages documents at random.
func TestSimpleYAMLAgreesWithLibrary(t *testing.T) {
	pieces := append(strings.Split("-?:,[]{}#&*!|>%@`'\"\\.~<a1é\t\r", ""), "", " ", " ", "  ", "\n", "\n", "\n ", "\n  ",
		": ", "- ", " #", ", ", "\n- ", "a: ", "---", "...", "\n# a\n")
	rng, accepted := random.New(t), 0
	rounds := random.Scaled(20_000)
	for range rounds {
		document := simpleDocuments[rng.IntN(len(simpleDocuments))]
		for range 1 + rng.IntN(3) {
			at := rng.IntN(len(document) + 1)
			document = document[:at] + pieces[rng.IntN(len(pieces))] + document[min(at+rng.IntN(3), len(document)):]
		}
		if compareWithLibrary(t, document) {
			accepted++
		}
	}
	if accepted < rounds/10 {
		t.Errorf("only %d documents were compared", accepted)
	}
}

func FuzzSimpleYAML(f *testing.F) {
	for _, document := range simpleDocuments {
		f.Add(document)
	}
	f.Fuzz(func(t *testing.T, document string) { compareWithLibrary(t, document) })
}

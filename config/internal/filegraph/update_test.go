package filegraph

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/test/random"
)

const name = "large.yaml"

func keepKeys(*tree.Node) tree.Problems { return nil }

// parse returns nil if a text is invalid.
func parse(text []byte) *tree.Node {
	root, problems := tree.Parse(name, text, keepKeys)
	if len(problems) > 0 {
		return nil
	}
	return root
}

// checkUpdate compares the result of Update with the tree of the whole text. It returns the excerpt of the new text, or
// nil if Update declines.
func checkUpdate(t *testing.T, oldText, newText string) (excerpt []byte) {
	t.Helper()
	old, text := []byte(oldText), []byte(newText)
	checkDocuments(t, old, text, old)
	oldRoot := parse(old)
	if oldRoot == nil {
		return nil
	}
	before := summarize(findObjects(old, oldRoot), oldRoot, false)
	after := before.Update(old, text, keepKeys)
	if after == nil {
		return nil
	}
	fail := func(format string, args ...any) {
		t.Helper()
		t.Fatalf("%s\nold: %.999q\nnew: %.999q", fmt.Sprintf(format, args...), old, text)
	}
	selection := Select(Graph{name: before}, Graph{name: after}, nil)
	if selection == nil {
		return nil
	}
	excerpt = selection.Excerpt(after, text)
	root, part, moves := parse(text), parse(excerpt), FindMoves(Graph{name: before}, Graph{name: after})
	switch {
	case part == nil:
		return nil
	case root == nil:
		fail("Update accepts an invalid text")
	}
	for _, s := range after.objects.sections {
		all, some := root.At(s.protocol, s.kind), part.At(s.protocol, s.kind)
		if len(some.Duplicates()) > 0 {
			return nil
		}
		for _, e := range all.Entries() {
			known, selected := some.Lookup(e.Key)
			if !selected {
				known, _ = oldRoot.At(s.protocol, s.kind).Lookup(e.Key)
				known.Pos.Line = moves[name].Line(known.Pos.Line)
			}
			if known.Pos != e.Pos {
				fail("%s is at %v, want %v", e.Key, known.Pos, e.Pos)
			}
			changed := checksum(e.Value) != checksum(oldRoot.At(s.protocol, s.kind, e.Key))
			if changed && (checksum(known.Value) != checksum(e.Value) || !selection.Affects(s.kind, e.Key)) {
				fail("the selection does not show the change to %s", e.Key)
			}
		}
	}
	want := summarize(findObjects(text, root), root, false)
	want.change = after.change
	if got, want := fmt.Sprint(*after), fmt.Sprint(*want); got != want {
		fail("got  %s\nwant %s", got, want)
	}
	return excerpt
}

func checksum(n *tree.Node) uint64 {
	if n == nil {
		return 0
	}
	return new(summary).walk(settings, "", n, false)
}

const sites = `---
http:
  routers: # sorted
    a:
      rule: >-
        Host("a") &&
        Path("/")
      service: one

# Another site.
    b: { rule: Host("b"), service: two }
  "services":
    one:
      servers:
      - url: http://one/?a&b
    two: &shared { weight: 2 }
    three: *shared
tls: {}
`

func TestUpdateSelectsRelatedObjects(t *testing.T) {
	for _, tt := range []struct{ old, now, want string }{
		{`Path("/")`, `Path("/new")`, "a one"},
		{"http://one", "http://new", "a one"},
		{`Host("b")`, `Host("new")`, "b two"},
		{"    a:", "    new: { rule: Host(\"b\") }\n    a:", "new b two"},
		{"    three: *shared\n", "", ""},
		{"---", "# Generated today.\n---", ""},
		{"weight: 2", "weight: 3", "declined"},
		{"tls: {}", "tls:", "declined"},
		{"http://one", "'{{ 1 }}'", "declined"},
		{"service: two }", "service: two", "declined"},
	} {
		for _, newline := range []string{"\n", "\r\n"} {
			save := func(text string) string { return "\ufeff" + strings.ReplaceAll(text, "\n", newline) }
			got := []string{"declined"}
			if excerpt := checkUpdate(t, save(sites), save(strings.Replace(sites, tt.old, tt.now, 1))); excerpt != nil {
				got = []string{}
				parse(excerpt).Each("http.*.*", func(_ *tree.Node, _ tree.Path, e tree.Entry) { got = append(got, e.Key) })
			}
			if !reflect.DeepEqual(got, strings.Fields(tt.want)) {
				t.Errorf("%q to %q with %q: got %v, want %s", tt.old, tt.now, newline, got, tt.want)
			}
		}
	}
}

// With Traefik's defaults, these keys add a middleware to router a.
func TestUpdateDeclinesOtherSpellings(t *testing.T) {
	for _, more := range []string{"  Routers: { a: { middlewares: m } }", "HTTP: { routers: { a: { middlewares: m } } }"} {
		old := strings.Replace(sites, "tls: {}", more, 1)
		if checkUpdate(t, old, strings.Replace(old, `Path("/")`, `Path("/new")`, 1)) != nil {
			t.Errorf("Update accepts a text with %q", more)
		}
	}
}

func TestUpdateKeepsLimits(t *testing.T) {
	for _, tt := range []struct {
		unit  string
		limit int
	}{{"x,", tree.MaxValues}, {"x", tree.MaxSize}} {
		object := func(name string, n int) string { return "  " + name + ": '" + strings.Repeat(tt.unit, n) + "'\n" }
		old := "http:\n routers:\n" + object("a", tt.limit-100)
		file := Summarize([]byte(old), parse([]byte(old)), false)
		accepts := func(n int) bool { return file.Update([]byte(old), []byte(old+object("b", n)), keepKeys) != nil }
		if !accepts(1) || accepts(100) {
			t.Errorf("Update does not apply the limit of %d", tt.limit)
		}
	}
}

// oddLines can make an object's meaning depend on the text around it.
var oddLines = []string{
	"    p: &x 1", "    q: &x 2", "    r: *x", "    <<: { a: 1 }", "    s: 'open", "    t: closed'", "closed'", "    u: [",
	"    ]", "]", "    v: |+\n      text", "    v: |\n      text", "      more", "    w:", "    - item", "", "  ", "# note",
	"      # note", "\t", "    \t# note", "---", "...", "   y: 1", "tls:", "tcp:\n  services:", "  middlewares:", "    ? k",
	"    : 1", "    l: 1\u2028tls: 1", "    m: 1\r    n: 1", "    o: \xff", "# {{ if false }}", "# {{ end }}", "    'a': 1",
	"    n: null", "    k: { x: 1, x: 2 }",
}

func TestUpdateEqualsFullParse(t *testing.T) {
	r, updated := random.New(t), 0
	edit := func(lines []string, times int) []string {
		lines = slices.Clone(lines)
		for range times {
			at, other := r.IntN(len(lines)), r.IntN(len(lines))
			switch r.IntN(8) {
			case 0:
				lines = slices.Delete(lines, at, at+1)
			case 1:
				lines[at], lines[other] = lines[other], lines[at]
			case 2, 3:
				lines = slices.Insert(lines, at+1, fmt.Sprintf("    %c:\n      to: %c", 'a'+r.IntN(9), 'a'+r.IntN(9)))
			default:
				lines = slices.Insert(lines, at+1, oddLines[r.IntN(len(oddLines))])
			}
		}
		return lines
	}
	for range random.Scaled(10_000) {
		old := edit([]string{"http:\n  routers:", "    a: c", "    b: d", "  services:", "    c: 1", "    d: 2"}, r.IntN(5))
		if checkUpdate(t, strings.Join(old, "\n"), strings.Join(edit(old, 1+r.IntN(2)), "\n")) != nil {
			updated++
		}
	}
	if updated < random.Scaled(1000) {
		t.Errorf("only %d changes were accepted", updated)
	}
}

func FuzzUpdate(f *testing.F) {
	f.Add("    a: &x 1\n", "", "    b: &x 2\n", "    c: *x\n")
	f.Add("", "    a: &x 1\n    b: *x\n", "    b: *x\n    a: &x 1\n", "")
	f.Add("    a: 'open\n", "", "    b: 1\n", "tls: closed'\n")
	f.Add("    a: 'open\n", "    b: 1\n", "    b: 2\n", "    c: closed'\n")
	f.Add("    a: 1\u2028tls:\n", "", "    b: 1\n", "")
	f.Add("    a: 1\n", "", "    b: |+\n      text\n", "    c: 1\ntls: {}\n")
	f.Add("    a: 1\n", "", "    b: |\n", "    c: 1\ntls: {}\n")
	f.Add("    a: 1\n", "", "    b: 1\n", "tls:\ntls:\n")
	f.Fuzz(func(t *testing.T, prefix, a, b, suffix string) {
		prefix = "http:\n  routers:\n" + prefix
		checkUpdate(t, prefix+a+suffix, prefix+b+suffix)
	})
}

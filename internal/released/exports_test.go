package released

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

func TestNoNewExports(t *testing.T) {
	t.Parallel()
	released := strings.Fields(readFile(t, "testdata/exports.txt"))
	problems := checkExports(exportsIn(t, "../.."), released, readFile(t, "new-exports.txt"))
	if len(problems) > 0 {
		t.Errorf("%s\n\nA released export can never be removed. Unexport a new name, move it to an internal package, "+
			"or list it with a reason in internal/released/new-exports.txt.", strings.Join(problems, "\n"))
	}
}

// checkExports describes each new export that the text of new-exports.txt lacks, and each invalid entry of that text.
func checkExports(current, released []string, exceptions string) (problems []string) {
	added := slices.DeleteFunc(slices.Clone(current), func(name string) bool { return slices.Contains(released, name) })
	listed := map[string]bool{}
	for line := range strings.Lines(exceptions) {
		name, reason, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch {
		case name == "" || strings.HasPrefix(name, "#"):
			continue
		case listed[name]:
			problems = append(problems, name+" is listed twice")
		case reason == "":
			problems = append(problems, name+" is listed without a reason")
		case !slices.Contains(added, name):
			problems = append(problems, name+" is listed, but is not a new export")
		}
		listed[name] = true
	}
	for _, name := range added {
		if !listed[name] {
			problems = append(problems, name+" is a new export")
		}
	}
	return problems
}

// TestCheckExports runs the check on a small module with each kind of export.
func TestCheckExports(t *testing.T) {
	t.Parallel()
	files := fstest.MapFS{}
	for name, text := range map[string]string{
		"go.mod":             "module " + module + "\ngo 1.21",
		"doc.go":             "package weir; func Root() {}",
		"cmd/tool/main.go":   "package main; func Free() {}; func main() {}",
		"config/config.go":   "package config; type Free struct{ Field int }",
		"config/sub/sub.go":  "package sub",
		"l4/internal/x/x.go": "package x; func Free() {}; type Target struct{ Field int }",
		"l4/l4_test.go":      "package l4; func Free() {}",
		"tests/only_test.go": "package tests",
		"l4/l4.go": `package l4
			import ("` + module + `/config"; "` + module + `/l4/internal/x")
			const Constant, private = 1, 2
			var Variable, Justified, Unjustified, Blank int
			func Function() {}
			type Alias = x.Target
			type Generic[T any] struct{ Field T }
			type Interface interface{ error; Method() }
			type Old struct{ *base; config.Free; Field, private int; Nested struct{ Field int } }
			func (Old) ByValue() {}
			func (*Old) ByPointer() {}
			type base struct{ *base; PromotedField int }
			func (base) PromotedMethod() {}`,
	} {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	released := []string{module, "l4", "l4.Alias", "l4.Interface", "l4.Old", "l4.Old.Free", "l4.Old.Nested"}
	got := checkExports(exportsIn(t, dir), released, `
		# A comment.
		l4.Justified: a reason
		l4.Justified: another reason
		l4.Unjustified
		l4.Blank:
		l4.Removed: a reason
		l4.Old: a reason`)

	want := []string{
		"l4.Justified is listed twice",
		"l4.Unjustified is listed without a reason",
		"l4.Blank is listed without a reason",
		"l4.Removed is listed, but is not a new export",
		"l4.Old is listed, but is not a new export",
	}
	for _, name := range []string{
		"config/sub", module + ".Root", "l4.Alias.Field", "l4.Constant", "l4.Function", "l4.Generic",
		"l4.Generic.Field", "l4.Interface.Method", "l4.Old.ByPointer", "l4.Old.ByValue", "l4.Old.Field",
		"l4.Old.Nested.Field", "l4.Old.PromotedField", "l4.Old.PromotedMethod", "l4.Variable",
	} {
		want = append(want, name+" is a new export")
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("problems (-want +got):\n%s", diff)
	}
}

func exportsIn(t *testing.T, dir string) []string {
	t.Helper()
	packages, err := PublicPackages(dir)
	if err != nil {
		t.Fatal(err)
	}
	return Exports(packages)
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

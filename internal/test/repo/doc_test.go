package repo_test

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/config"
)

var update = flag.Bool("update", false, "update the generated parts of the docs")

// block is a fenced code block of a Markdown file.
type block struct {
	file string
	line int    // of the opening fence
	info string // info string, such as "yaml weir"
	text string
}

// blocks returns the fenced code blocks of a Markdown text.
func blocks(file, text string) []block {
	var found []block
	var open *block
	for i, line := range strings.Split(text, "\n") {
		rest, fence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case fence && open == nil:
			open = &block{file: file, line: i + 1, info: strings.TrimSpace(rest)}
		case fence:
			found = append(found, *open)
			open = nil
		case open != nil:
			open.text += line + "\n"
		}
	}
	return found
}

// manual returns README.md and the files in docs by path.
func manual(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	read := func(path string) {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		files[path] = string(text)
	}
	read("README.md")
	err := filepath.WalkDir("docs", func(path string, d fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".md") {
			read(path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func manualBlocks(t *testing.T) []block {
	t.Helper()
	var all []block
	files := manual(t)
	for _, path := range slices.Sorted(maps.Keys(files)) {
		all = append(all, blocks(path, files[path])...)
	}
	return all
}

// weirYAML is the info string of a complete configuration file.
const weirYAML = "yaml weir"

// TestManualConfigurationsAreValid parses every configuration in the docs. One without the info string would be skipped, so
// it is an error.
func TestManualConfigurationsAreValid(t *testing.T) {
	checked := 0
	for _, b := range manualBlocks(t) {
		switch {
		case b.info == weirYAML, b.info == weirYAML+" tenants": // "tenants" also needs the plugin of that page
			checked++
			if _, err := config.Parse(fmt.Sprintf("%s:%d.yaml", b.file, b.line), []byte(b.text)); err != nil {
				t.Errorf("%s:%d: %v", b.file, b.line, err)
			}
		case b.info == "yaml listen":
			if _, err := config.Parse("weir.yaml", listenEntry(b.text)); err != nil {
				t.Errorf("%s:%d: %v", b.file, b.line, err)
			}
		case strings.HasPrefix(b.info, "yaml") && strings.Contains(b.text, "entryPoints:"):
			t.Errorf("%s:%d: a configuration must be marked %q, not %q", b.file, b.line, weirYAML, b.info)
		}
	}
	if checked < 3 {
		t.Errorf("only %d configurations found in README.md and docs", checked)
	}
}

// listenEntry returns a configuration with one TCP port that has the given keys.
func listenEntry(keys string) []byte {
	if !strings.HasPrefix(keys, "servers:") && !strings.HasPrefix(keys, "discovery:") {
		keys += "servers: [mq1]\n"
	}
	return []byte("listen:\n  mqtt:" + strings.ReplaceAll("\naddress: ':1883'\n"+keys, "\n", "\n    "))
}

// commandLine matches weir commands in a console block.
var commandLine = regexp.MustCompile(`(?m)^[$#] (?:sudo )?(?:\./)?(?:bin/)?weir ([a-z-]+)`)

// TestManualCommandsExist checks that every weir command in the docs exists.
func TestManualCommandsExist(t *testing.T) {
	commands, err := commandNames("cmd/weir")
	if err != nil {
		t.Fatal(err)
	}
	seen := 0
	for _, b := range manualBlocks(t) {
		if b.info != "console" {
			continue
		}
		for _, m := range commandLine.FindAllStringSubmatch(b.text, -1) {
			seen++
			if !slices.Contains(commands, m[1]) {
				t.Errorf("%s:%d: weir has no command %q, only %v", b.file, b.line, m[1], commands)
			}
		}
	}
	if seen == 0 {
		t.Error("no command found in the docs")
	}
}

// commandNames returns the names of all commands from the source: the first word of every cobra command's Use.
func commandNames(dir string) ([]string, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	if len(paths) == 0 {
		return nil, fmt.Errorf("%s: no Go file", dir)
	}
	var commands []string
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			return nil, err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			pair, ok := n.(*ast.KeyValueExpr)
			if !ok {
				return true
			}
			key, isName := pair.Key.(*ast.Ident)
			value, isText := pair.Value.(*ast.BasicLit)
			if isName && isText && key.Name == "Use" && value.Kind == token.STRING {
				if use, err := strconv.Unquote(value.Value); err == nil {
					command, _, _ := strings.Cut(use, " ")
					commands = append(commands, command)
				}
			}
			return true
		})
	}
	slices.Sort(commands)
	return slices.Compact(commands), nil
}

func TestCommandNames(t *testing.T) {
	dir := t.TempDir()
	source := "package main\nvar a = command{Use: \"run -c FILE\", Short: \"x\"}\nvar b = command{Use: \"check\"}\n"
	if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := commandNames(dir)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"check", "run"}, got); diff != "" {
		t.Errorf("commands (-want +got):\n%s", diff)
	}
	if _, err := commandNames(t.TempDir()); err == nil {
		t.Error("no error for a directory without source")
	}
}

// TestManualMakeTargetsExist checks that every make target in the docs exists.
func TestManualMakeTargetsExist(t *testing.T) {
	makefile, err := os.ReadFile("Makefile")
	if err != nil {
		t.Fatal(err)
	}
	targets := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^([a-z-]+):`).FindAllStringSubmatch(string(makefile), -1) {
		targets[m[1]] = true
	}
	for _, b := range manualBlocks(t) {
		for _, m := range regexp.MustCompile(`(?m)^[$#] make ([a-z-]+)`).FindAllStringSubmatch(b.text, -1) {
			if b.info == "console" && !targets[m[1]] {
				t.Errorf("%s:%d: no make target %q", b.file, b.line, m[1])
			}
		}
	}
}

// TestManualLinks checks the relative links of the docs, and their anchors.
func TestManualLinks(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^)#:]*)(?:#([^)]*))?\)`)
	pages := manual(t)
	benchmarks, err := filepath.Glob("bench/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range append(benchmarks, "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "examples/README.md") {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		pages[path] = string(text)
	}
	for path, text := range pages {
		for _, m := range link.FindAllStringSubmatch(regexp.MustCompile("(?s)```.*?```").ReplaceAllString(text, ""), -1) {
			target := path
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(path), m[1])
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: broken link to %s", path, m[1])
			} else if page, ok := pages[target]; ok && m[2] != "" && !slices.Contains(anchors(page), m[2]) {
				t.Errorf("%s: %s has no heading #%s", path, target, m[2])
			}
		}
	}
}

// anchors returns the anchors of a page's headings, as GitHub derives them.
func anchors(page string) (all []string) {
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(page, -1) {
		all = append(all, strings.ReplaceAll(regexp.MustCompile(`[^\w -]`).ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return all
}

func TestBlocks(t *testing.T) {
	text := "a\n```yaml weir\nx: 1\n```\nb\n```\nplain\n```\n  ```console\n  $ weir run\n  ```\n```yaml\nnever closed\n"
	want := []block{
		{"f", 2, "yaml weir", "x: 1\n"},
		{"f", 6, "", "plain\n"},
		{"f", 9, "console", "  $ weir run\n"},
	}
	if diff := cmp.Diff(want, blocks("f", text), cmp.AllowUnexported(block{})); diff != "" {
		t.Errorf("blocks (-want +got):\n%s", diff)
	}
}

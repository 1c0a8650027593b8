package repo_test

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestArchitecturePage looks for every package in docs/development/architecture.md, and for every path of that page in the repository.
func TestArchitecturePage(t *testing.T) {
	const page = "docs/development/architecture.md"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.Sorted(maps.Keys(mayImport)) {
		name = strings.TrimSuffix(name, "/...")
		if name != "." && name != "internal/released/generate" && !strings.Contains(string(text), "`"+name+"`") {
			t.Errorf("%s: package %s is missing in the table of packages", page, name)
		}
	}
	paths := regexp.MustCompile("`([a-z0-9_/]+/[a-z0-9_]+(?:\\.go)?)`").FindAllStringSubmatch(string(text), -1)
	for _, m := range paths {
		if _, err := os.Stat(m[1]); err != nil {
			t.Errorf("%s: %s does not exist: write where it is now", page, m[1])
		}
	}
	if len(paths) < 50 {
		t.Errorf("%s: only %d paths found", page, len(paths))
	}
}

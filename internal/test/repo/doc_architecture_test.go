package repo_test

import (
	"os"
	"regexp"
	"testing"
)

// TestArchitecturePage checks that every path on the architecture page exists.
func TestArchitecturePage(t *testing.T) {
	const page = "docs/development/architecture.md"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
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

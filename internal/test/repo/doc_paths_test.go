package repo_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestPathsToTheManual checks the pages and anchors that messages, alerts, charts, units, comments and tests name.
func TestPathsToTheManual(t *testing.T) {
	pages := manual(t)
	mention := regexp.MustCompile(`(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
	extensions := strings.Fields(".go .yaml .yml .json .tpl .txt .service .conf .sh .ts .mjs .html")
	found := 0
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (path == "dist" || slices.Contains([]string{".git", "bin", "node_modules", "testdata"}, d.Name())) {
			return filepath.SkipDir
		}
		if d.IsDir() || !slices.Contains(extensions, filepath.Ext(path)) {
			return nil
		}
		text, err := os.ReadFile(path)
		for _, m := range mention.FindAllStringSubmatch(string(text), -1) {
			found++
			page, ok := pages[m[1]]
			if !ok || (m[2] != "" && !slices.Contains(anchors(page), m[2])) {
				t.Errorf("%s names %s, which does not exist", path, m[0])
			}
		}
		return err
	})
	if err != nil || found < 20 {
		t.Fatalf("found %d paths: %v", found, err)
	}
}

// TestManualIndex checks that the index links to every page of the guide and to every topic of the reference.
func TestManualIndex(t *testing.T) {
	pages := manual(t)
	for path := range pages {
		if dir := filepath.Dir(path); dir != "docs/guide" && dir != "docs/reference" {
			continue
		}
		if !strings.Contains(pages["docs/README.md"], "("+strings.TrimPrefix(path, "docs/")+")") {
			t.Errorf("docs/README.md has no link to %s", path)
		}
	}
}

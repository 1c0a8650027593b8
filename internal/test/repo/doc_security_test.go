package repo_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestSecurityModelNamesTests checks that every "never" of the security model names tests in a comment, and that they exist.
func TestSecurityModelNamesTests(t *testing.T) {
	defined := testFunctions(t)
	rules := 0
	parties, _, _ := strings.Cut(manual(t)["docs/reference/security.md"], "\n## Limits\n")
	for line := range strings.Lines(parties) {
		if !strings.HasPrefix(line, "- ") {
			continue
		}
		rules++
		named := regexp.MustCompile(` (Test\w+)`).FindAllStringSubmatch(line, -1)
		if len(named) == 0 {
			t.Errorf("no test for %s", line)
		}
		for _, m := range named {
			if !defined[m[1]] {
				t.Errorf("%s does not exist", m[1])
			}
		}
	}
	if rules == 0 {
		t.Error("no rules found")
	}
}

// testFunctions returns the names of all tests in the repository.
func testFunctions(t *testing.T) map[string]bool {
	t.Helper()
	declaration := regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	names := make(map[string]bool)
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, m := range declaration.FindAllSubmatch(source, -1) {
			names[string(m[1])] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

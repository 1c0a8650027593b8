package repo_test

import (
	"go/format"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const middlewarePage = "docs/development/writing-middleware.md"

// writeMiddleware writes the Go files of the page as a separate module, as a user would. It returns the directory and the
// configuration of the page.
func writeMiddleware(t *testing.T) (dir, config string) {
	t.Helper()
	text, err := os.ReadFile(middlewarePage)
	if err != nil {
		t.Fatal(err)
	}
	dir = t.TempDir()
	files := 0
	for _, b := range blocks(middlewarePage, string(text)) {
		name, isGo := strings.CutPrefix(b.info, "go ")
		switch {
		case b.info == "yaml weir tenants":
			config = b.text
		case isGo:
			files++
			if strings.Contains(b.text, "github.com/weirlb/weir/internal/") {
				t.Errorf("%s imports an internal package of weir", name)
			}
			if good, err := format.Source([]byte(b.text)); err != nil || string(good) != b.text {
				t.Errorf("%s:%d: gofmt would write %s otherwise: %v\n%s", middlewarePage, b.line, name, err, good)
			}
			put(t, filepath.Join(dir, name), b.text)
		}
	}
	if files != 3 || config == "" {
		t.Fatalf("%s has %d Go files and a configuration of %d bytes", middlewarePage, files, len(config))
	}
	root, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	// A workspace downloads nothing, and reuses weir's compiled packages. A replace directive would compile them again.
	goIn(t, dir, "mod", "init", "example.com/tenants")
	goIn(t, dir, "work", "init", ".", root)
	return dir, config
}

func put(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// goIn runs the go command in a directory.
func goIn(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -trimpath", "CGO_ENABLED=0") // reuses make's build cache
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// TestManualProgramsCompile compiles the Go files of the manual, and their tests, in a module of their own.
func TestManualProgramsCompile(t *testing.T) {
	for _, b := range manualBlocks(t) {
		if language, _, _ := strings.Cut(b.info, " "); language == "go" && b.file != middlewarePage {
			t.Errorf("%s:%d: no test compiles this Go code", b.file, b.line)
		}
	}
	dir, _ := writeMiddleware(t)
	goIn(t, dir, "list", "-export", "-test", ".") // compiles without linking
}

package weirtest

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	// clockReading is the line in the standard library's time.Now that reads the clock.
	clockReading = "\tsec, nsec, mono := runtimeNow()\n"
	// clockWrong replaces it. The monotonic clock stays right, as on a machine with a wrong time of day.
	clockWrong = "\tsec, nsec, mono := runtimeNow(); sec += %d\n"
)

// SkewedBinary returns a weir binary whose clock is ahead, or behind if ahead is negative; see Host.PrepareWeir.
//
// Linux has no namespaces for the time of day, and Go programs do not use the C library, where tools such as faketime work.
// So weir is linked with a modified time.Now. It has no race detector, which would need a build of its own.
func SkewedBinary(t testing.TB, ahead time.Duration) string {
	t.Helper()
	path, err := buildSkewed(int64(ahead / time.Second))
	if err != nil {
		t.Fatalf("build weir with a clock that can be wrong: %v", err)
	}
	return path
}

// buildSkewed compiles only the package time anew. The linker accepts it for packages that were compiled with the original, because
// what it exports is the same.
func buildSkewed(ahead int64) (string, error) {
	root, err := ModuleRoot()
	if err != nil {
		return "", err
	}
	env := []string{"GOTOOLCHAIN=auto", "CGO_ENABLED=0"} // as in a release, so that most is compiled already
	ask := exec.Command("go", "env", "GOROOT")
	ask.Dir = root // its go.mod selects the toolchain
	ask.Env = append(os.Environ(), env...)
	toolchain, err := ask.Output()
	if err != nil {
		return "", fmt.Errorf("go env GOROOT: %w", err)
	}
	dir, err := os.MkdirTemp("", "weirtest-clock-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	// The go command does not replace files in the module cache, where a toolchain selected by go.mod is. This link has a
	// path outside it.
	goroot := filepath.Join(dir, "goroot")
	if err := os.Symlink(strings.TrimSpace(string(toolchain)), goroot); err != nil {
		return "", err
	}
	original, replacement, overlay := filepath.Join(goroot, "src", "time", "time.go"), filepath.Join(dir, "time.go"), filepath.Join(dir, "overlay.json")
	text, err := os.ReadFile(original)
	if err != nil {
		return "", err
	}
	changed, err := skewClock(string(text), ahead)
	if err != nil {
		return "", fmt.Errorf("%s: %w", original, err)
	}
	list, err := json.Marshal(map[string]any{"Replace": map[string]string{original: replacement}})
	if err != nil {
		return "", err
	}
	err = errors.Join(os.WriteFile(replacement, []byte(changed), 0o644), os.WriteFile(overlay, list, 0o644))
	if err != nil {
		return "", err
	}
	compile := exec.Command(filepath.Join(goroot, "bin", "go"), "list", "-trimpath", "-overlay", overlay, "-export", "-f", "{{.Export}}", "time")
	compile.Dir = root
	compile.Env = append(os.Environ(), "CGO_ENABLED=0", "GOROOT="+goroot, "GOTOOLCHAIN=local")
	archive, err := compile.Output()
	if err != nil {
		return "", fmt.Errorf("compile the package time: %w", err)
	}
	return build(fmt.Sprintf("clock%+d", ahead), buildOptions{
		env:   append(env, "WEIRTEST_TIME="+strings.TrimSpace(string(archive))),
		flags: []string{"-trimpath", "-toolexec", fmt.Sprintf("sh %q", filepath.Join(root, "internal/test/weirtest/testdata/link.sh"))},
	})
}

// skewClock modifies the source of the standard library's time.go. The lines keep their numbers, and no name is added.
func skewClock(text string, ahead int64) (string, error) {
	before, now, found := strings.Cut(text, "\nfunc Now() Time {\n")
	if !found || !strings.HasPrefix(now, clockReading) {
		return "", fmt.Errorf("no func Now that begins with %q: look how this release of Go reads the clock, and change what is looked for", clockReading)
	}
	return before + "\nfunc Now() Time {\n" + fmt.Sprintf(clockWrong, ahead) + strings.TrimPrefix(now, clockReading), nil
}

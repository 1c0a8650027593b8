package released

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestAPI compiles a package that uses the exported identifiers of the latest release.
func TestAPI(t *testing.T) {
	const ownDirs = "{{if and .Module .Module.Main}}{{.Dir}}{{end}}"
	cmd := exec.Command("go", "list", "-export", "-deps", "-f", ownDirs, "./testdata/api") // -export compiles
	cmd.Stderr = t.Output()
	dirs, err := cmd.Output()
	if err != nil {
		t.Fatalf("the released API does not compile: %v; keep the old names in the package's deprecated.go", err)
	}
	// go test reuses a result until something changes that the test process itself has read.
	for dir := range strings.Lines(string(dirs)) {
		if _, err := os.ReadDir(strings.TrimSuffix(dir, "\n")); err != nil {
			t.Fatal(err)
		}
	}
}

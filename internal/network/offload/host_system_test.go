//go:build system

package offload

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestMountInContainerIsTransient(t *testing.T) {
	const inContainer = "WEIR_TEST_IN_CONTAINER"
	if os.Getenv(inContainer) != "" {
		t.Setenv(rootVariable, "")
		if err := mount(); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(filepath.Join(root(), transientMark)); err != nil {
			t.Fatal(err)
		}
		return
	}
	for name, tt := range map[string]struct{ namespaces, script string }{
		"process 1":                          {"--pid --fork --mount-proc", `exec "$@"`},
		"child of a shell":                   {"--pid --fork --mount-proc", `"$@"; exit $?`},
		"child of a shell, with host's PIDs": {"--mount", `"$@"; exit $?`},
	} {
		args := append(strings.Fields(tt.namespaces), "sh", "-c", tt.script, "sh", os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd := exec.CommandContext(t.Context(), "unshare", args...)
		cmd.Env = append(os.Environ(), inContainer+"=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

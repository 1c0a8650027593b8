//go:build system

package offload

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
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

func TestMountOfStartScriptIsTransient(t *testing.T) {
	const wantVariable = "WEIR_TEST_TRANSIENT"
	if want := os.Getenv(wantVariable); want != "" {
		t.Setenv(rootVariable, "")
		for _, process := range []string{"first process", "successor"} {
			if got := strconv.FormatBool(detectTransient()); got != want {
				t.Errorf("%s: got %s, want %s", process, got, want)
			}
			if err := os.MkdirAll(pinDir("weir"), 0o700); err != nil {
				t.Fatal(err)
			}
			if _, err := os.ReadDir(root()); err != nil {
				t.Fatal(err)
			}
		}
		return
	}
	const backdate = "touch -d 2001-01-01 "
	for name, tt := range map[string]struct {
		prepare string
		want    bool
	}{
		"new":                         {"true", true},
		"new, with another mode":      {"chmod 700 $fs; ls $fs", true},
		"older than the container":    {backdate + "$fs", false},
		"older, and listed since":     {backdate + "$fs; ls $fs", false},
		"used by another program":     {"mkdir $fs/tc", false},
		"has outlasted a container":   {"mkdir $fs/" + transientMark + "; " + backdate + "$fs/" + transientMark, false},
		"in a container with systemd": {"printf systemd > /proc/1/comm", false},
	} {
		script := `fs=` + defaultRoot + `; mount -t bpf bpf $fs; ` + tt.prepare + `; "$@"; exit $?`
		cmd := exec.CommandContext(t.Context(), "unshare", "--pid", "--fork", "--mount-proc",
			"sh", "-ec", script, "sh", os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), wantVariable+"="+strconv.FormatBool(tt.want))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

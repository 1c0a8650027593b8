package weirtest

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestProcessHasTemporaryDirectories(t *testing.T) {
	var dirs []string
	t.Run("process", func(t *testing.T) {
		args := []string{"-c", `test -w "$STATE_DIRECTORY" && printf '%s\n%s' "$STATE_DIRECTORY" "$HOME"`}
		p := startProcess(t, spec{name: "sh", path: Tool(t, "sh"), args: args})
		if code := p.ExitCode(time.Minute); code != 0 {
			t.Fatalf("exit code = %d, want 0 for a writable state directory", code)
		}
		dirs = strings.Split(p.Log(), "\n")
	})
	for _, dir := range dirs {
		if _, err := os.Stat(dir); !os.IsNotExist(err) {
			t.Errorf("Stat(%q) after the test = %v, want that it does not exist", dir, err)
		}
	}
}

//go:build system

package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestQuickStart types the commands of the quick start into one shell, in a network and process namespace of its own. Each command must
// succeed, and print what the page shows.
func TestQuickStart(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/guide/http.md")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	script := fmt.Sprintf("set -e; cd %q; export STATE_DIRECTORY=$PWD/state no_proxy='*'; unset SUDO_USER; ip link set lo up; mkdir bin; ln -s %q bin/weir\n", dir, weirtest.Binary(t))
	var commands, shown []string
	for _, block := range regexp.MustCompile("(?ms)^```console\n(.*?)^```$").FindAllStringSubmatch(string(page), -1) {
		for line := range strings.Lines(block[1]) {
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				script += fmt.Sprintf("exec > output-%d\n%s", len(commands), command)
				commands, shown = append(commands, command), append(shown, "")
			} else {
				shown[len(shown)-1] += line
			}
		}
	}
	weirtest.Run(t, "unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c", script)
	output := ""
	for i, command := range commands {
		text, err := os.ReadFile(filepath.Join(dir, fmt.Sprint("output-", i)))
		if output = string(text); err != nil || (shown[i] != "" && output != shown[i]) {
			t.Errorf("%sprints %q (%v), the page shows %q", command, output, err, shown[i])
		}
	}
	if !strings.HasPrefix(output, "blue served ") {
		t.Errorf("the last request got %q", output)
	}
}

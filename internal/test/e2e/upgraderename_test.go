package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestDrainFollowsRenameDuringUpgrade(t *testing.T) {
	t.Parallel()
	const server, config = "127.0.0.1:1", "listen: { %s: { address: '127.0.0.1:0', servers: [ %q ] } }\n"
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(config, "former", server))
	weirtest.Run(t, weirtest.Binary(t), "drain", "former", server, "--admin", w.Admin)
	dir := regexp.MustCompile(`state_directory\W+?(/[^"\s]+)`).FindStringSubmatch(w.Log())[1]
	awaitFile := func(name, text string) {
		weirtest.Eventually(t, soon, func() bool {
			data, err := os.ReadFile(filepath.Join(dir, name))
			return err == nil && strings.Contains(string(data), text)
		}, name+" is saved")
	}
	awaitFile("config-history.json.gz", "")
	w.Write(fmt.Sprintf(config, "renamed", server))
	w.Signal(syscall.SIGUSR2)
	w.AwaitServing(w.PID())
	if !backendAt(t, w.WeirProcess, server).Draining {
		t.Fatal("the server is not drained")
	}
	awaitFile("overrides.json", "renamed")
}

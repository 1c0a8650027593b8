//go:build system

package e2e_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestLifeWithTraefiksFlags reloads, rolls back and upgrades a weir that has no configuration file of its own.
func TestLifeWithTraefiksFlags(t *testing.T) {
	t.Parallel()
	dir, addr, admin, client := t.TempDir(), weirtest.FreeAddr(t), weirtest.FreeAddr(t), browser(t)
	route := func(path string) {
		text := "http: { routers: { r: { rule: 'Path(`" + path + "`)', service: ping@internal } } }\n"
		if err := os.WriteFile(filepath.Join(dir, "site.yml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	serves := func(path string) bool {
		resp, err := client.Get("http://" + addr + path)
		if err != nil {
			return false
		}
		resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	}
	route("/first")
	binary := weirtest.Binary(t)
	weirtest.Start(t, "env", []string{
		"STATE_DIRECTORY=" + t.TempDir(), binary, "--admin.address", admin, "--entrypoints.web.address=" + addr,
		"--providers.file.directory=" + dir, "--providers.file.watch=false",
	}, func() bool {
		_, err := weirtest.TryRun(t, binary, "health", "--admin", admin)
		return err == nil
	})
	route("/second")
	weirtest.Run(t, binary, "reload", "--admin", admin)
	weirtest.Eventually(t, soon, func() bool { return serves("/second") }, "the reload has read the file")
	weirtest.Run(t, binary, "config", "rollback", "--admin", admin)
	weirtest.Eventually(t, soon, func() bool { return serves("/first") }, "the rollback has restored the router")
	var successor struct{ PID int }
	if err := json.Unmarshal([]byte(weirtest.Run(t, binary, "upgrade", "--admin", admin, "-o", "json")), &successor); err != nil || successor.PID <= 0 {
		t.Fatalf("the new process is %d: %v", successor.PID, err)
	}
	t.Cleanup(func() { _ = syscall.Kill(successor.PID, syscall.SIGKILL) })
	client.CloseIdleConnections()
	weirtest.Eventually(t, soon, func() bool { return serves("/first") }, "the new process has the restored router")
}

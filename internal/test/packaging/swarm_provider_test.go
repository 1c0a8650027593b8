//go:build system

package packaging_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestExampleSwarm deploys the example, updates its service while a client goes on, and removes it.
func TestExampleSwarm(t *testing.T) {
	t.Parallel()
	image := file(t, firstRelease(t), "weir-1*.tar")
	dir := t.TempDir()
	h := containertest.Docker(t)
	socket := strings.TrimPrefix(socketOf(h), "unix://")
	for _, name := range []string{"stack.yaml", "weir.yaml"} {
		text, err := os.ReadFile(filepath.Join("../../../examples/swarm", name))
		if err != nil {
			t.Fatal(err)
		}
		there := strings.Replace(string(text), "/var/run/docker.sock:/", socket+":/", 1)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(there), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	openToAll(t, dir)
	h.Run("docker", "load", "--input", image)
	h.Run("docker", "load", "--input", h.Image("nginx:stable", "hello from the site", "80"))
	weirOf := func(args ...string) string {
		id, _ := h.TryRun("docker", "ps", "--quiet", "--filter", "label=com.docker.swarm.service.name=demo_weir")
		out, _ := h.TryRun("docker", append([]string{"exec", id, "weir"}, args...)...)
		return out
	}
	ask := func() string {
		out, _ := h.TryRun("curl", "-sS", "--max-time", "30", "http://localhost:8080/")
		return out
	}

	h.Run("docker", "swarm", "init", "--advertise-addr", "127.0.0.1")
	h.Run("docker", "stack", "deploy", "--resolve-image", "never", "--compose-file", filepath.Join(dir, "stack.yaml"), "demo")
	weirtest.Eventually(t, soon, func() bool {
		return ask() == "hello from the site" && strings.Count(weirOf("servers"), "site@swarm") == 2
	}, "both tasks are served")

	over := make(chan struct{})
	go func() {
		defer close(over)
		if out, err := h.TryRun("docker", "service", "update", "--force", "demo_site"); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	}()
	for updating := true; updating; {
		if got := ask(); got != "hello from the site" {
			t.Errorf("during the update, a request gets %q", got)
		}
		select {
		case <-over:
			updating = false
		case <-time.After(50 * time.Millisecond):
		}
	}

	// Docker refuses a change that coincides with its own last write of the service.
	weirtest.Eventually(t, soon, func() bool {
		return h.Run("docker", "service", "inspect", "--format", "{{.UpdateStatus.State}}", "demo_site") == "completed"
	}, "the update is complete")
	h.Run("docker", "service", "scale", "--detach", "demo_site=0")
	weirtest.Eventually(t, soon, func() bool {
		out, _ := h.TryRun("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "--max-time", "30", "http://localhost:8080/")
		return out == "503"
	}, "a service without tasks stays")
	h.Run("docker", "service", "rm", "demo_site")
	weirtest.Eventually(t, soon, func() bool { return !strings.Contains(weirOf("routers"), "site@swarm") }, "a removed service is gone")

	_, _ = h.TryRun("docker", "swarm", "leave", "--force") // Docker may run out of time for it on a busy machine; what is left ends with the host
}

//go:build system

package docker

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestRealDaemon runs weir in containers with a custom host name. It can reach the two sites only if it recognizes its own container.
func TestRealDaemon(t *testing.T) {
	t.Parallel()
	h := containertest.Docker(t)
	h.Run("docker", "load", "--input", h.Image("site:1", "hello", "8000"))
	h.Run("docker", "network", "create", "backend")
	h.Run("docker", "network", "create", "proxy")

	config := filepath.Join(t.TempDir(), "weir.yaml")
	if err := os.WriteFile(config, []byte("entryPoints: { web: { address: ':8080' } }\nproviders: { docker: { exposedByDefault: false } }\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	socket := strings.TrimPrefix(h.Run("printenv", "DOCKER_HOST"), "unix://")
	runWeir := func(port string, flags ...string) {
		h.Run("docker", slices.Concat([]string{
			"run", "--detach", "--name", "weir" + port, "--hostname", "edge", "--network", "proxy", "--publish", "127.0.0.1:" + port + ":8080",
			"--volume", socket + ":/docker.sock", "--env", "DOCKER_HOST=unix:///docker.sock",
			"--volume", weirtest.Binary(t) + ":/weir:ro", "--volume", config + ":/weir.yaml:ro",
		}, flags, []string{"site:1", "/weir", "run", "-c", "/weir.yaml"})...)
		t.Cleanup(func() {
			if t.Failed() {
				log, _ := h.TryRun("docker", "logs", "weir"+port)
				t.Log(log)
			}
		})
	}
	runWeir("8080")
	// These flags remove the container ID from /proc, which leaves only the host name and the address.
	runWeir("8081", "--cgroupns", "private", "--volume", "/dev/null:/etc/hostname", "--volume", "/dev/null:/etc/hosts", "--volume", "/dev/null:/etc/resolv.conf")

	create := func(name, network string) {
		h.Run("docker", "create", "--name", name, "--network", network, "--label", "traefik.enable=true",
			"--label", "traefik.http.services."+name+".loadbalancer.server.port=8000", "site:1")
	}
	awaitStatus := func(name, want string) {
		t.Helper()
		weirtest.Await(t, time.Minute, func() string {
			for _, url := range []string{"http://127.0.0.1:8080/", "http://127.0.0.1:8081/"} {
				if got, _ := h.TryRun("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "--max-time", "10", "-H", "Host: "+name, url); got != want {
					return name + " at " + url + " responds with " + got + ", want " + want
				}
			}
			return ""
		})
	}
	create("shop", "backend")
	h.Run("docker", "network", "connect", "proxy", "shop")
	create("machine", "host")
	h.Run("docker", "start", "shop", "machine")
	awaitStatus("shop", "200")
	awaitStatus("machine", "200")

	h.Run("docker", "rm", "--force", "shop")
	awaitStatus("shop", "404")
}

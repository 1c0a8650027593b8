//go:build system

package packaging_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestImage loads the image into Docker, and runs it as Kubernetes would: without root, capabilities and a writable file system.
func TestImage(t *testing.T) {
	t.Parallel()
	image := file(t, firstRelease(t), "weir-1*.tar")
	d := weirtest.StartDocker(t)
	docker := func(args ...string) string {
		t.Helper()
		return strings.TrimSpace(weirtest.Run(t, "docker", append([]string{"-H", "unix://" + d.Socket}, args...)...))
	}
	if got := docker("load", "--input", image); !strings.Contains(got, "weir:1.0.0") || !strings.Contains(got, "weir:latest") {
		t.Errorf("docker load: %s", got)
	}
	config := filepath.Join(t.TempDir(), "weir.yaml")
	const text = `entryPoints: { web: { address: ":8080" } }
tcp:
  routers: { all: { rule: "HostSNI(` + "`*`" + `)", service: echo } }
  services: { echo: { loadBalancer: { servers: [ { address: "127.0.0.1:7000" } ] } } }
`
	if err := os.WriteFile(config, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	openToAll(t, filepath.Dir(config))
	docker("run", "--detach", "--name", "weir", "--network", "none", "--read-only", "--cap-drop", "ALL", "--security-opt", "no-new-privileges", "--volume", config+":/etc/weir/weir.yaml:ro", "weir")
	weirtest.Eventually(t, soon, func() bool { return docker("inspect", "--format", "{{.State.Health.Status}}", "weir") == "healthy" }, "Docker finds weir healthy")
	if got := docker("exec", "weir", "weir", "health"); got != "ready" {
		t.Errorf("weir health: %s", got)
	}
	beside := func(flag string, command ...string) []string {
		return append([]string{"-H", "unix://" + d.Socket, "run", flag, "--network", "container:weir", weirtest.DockerImage, "/busybox"}, command...)
	}
	weirtest.Run(t, "docker", beside("--detach", "nc", "-ll", "-p", "7000", "-e", "/busybox", "cat")...)
	weirtest.Eventually(t, soon, func() bool {
		out, err := weirtest.TryRun(t, "docker", beside("--rm", "sh", "-c", "echo hello | /busybox nc -w 5 127.0.0.1 8080")...)
		return err == nil && strings.HasSuffix(out, "\nhello\n")
	}, "a line comes back through weir")
	// The declared volume is writable for every user, without capabilities.
	for _, user := range []string{"65532", "0", "1000"} {
		out := docker("run", "--rm", "--network", "none", "--read-only", "--cap-drop", "ALL", "--user", user, "weir", "trust", "--print", "-o", "json")
		if !strings.Contains(out, `"/var/lib/weir/local-ca/root.crt"`) {
			t.Errorf("the state of user %s: %s", user, out)
		}
	}
	docker("stop", "--time", "40", "weir")
	if code := docker("inspect", "--format", "{{.State.ExitCode}}", "weir"); code != "0" {
		t.Errorf("weir ends with %s", code)
	}
}

// openToAll lets the user of the image read the files in a directory of the test.
func openToAll(t *testing.T, dir string) {
	t.Helper()
	for ; dir != "/"; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err != nil || info.Mode()&0o001 == 0 {
			if err := os.Chmod(dir, 0o755); err != nil {
				t.Fatal(err)
			}
		}
	}
}

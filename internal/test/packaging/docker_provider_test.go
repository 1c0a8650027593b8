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

// TestExampleDockerLabels starts and stops containers that say by their labels what they serve.
func TestExampleDockerLabels(t *testing.T) {
	t.Parallel()
	h := containertest.Docker(t)
	h.Run("docker", "load", "--input", h.Image("site:1", "hello from a container", "8080"))
	weir, log := weirtest.Binary(t), filepath.Join(t.TempDir(), "log")
	conf := filepath.Join(t.TempDir(), "weir.yaml")
	text := `
entryPoints: { web: { address: "127.0.0.1:8080" } }
admin: { address: "127.0.0.1:9080" }
providers: { docker: { endpoint: "` + socketOf(h) + `" } }
`
	if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if out, err := os.ReadFile(log); err == nil && t.Failed() {
			t.Logf("log of weir:\n%s", out)
		}
	})
	h.Run("sh", "-c", `"$0" run -c "$1" >"$2" 2>&1 &`, weir, conf, weirtest.WatchLogFile(t, log))
	status := func(host string) string {
		out, _ := h.TryRun("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "--max-time", "30", "-H", "Host: "+host, "http://127.0.0.1:8080/")
		return out
	}
	sources := func() string {
		out, _ := h.TryRun(weir, "discovery", "--admin", "127.0.0.1:9080")
		return out
	}
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(sources(), "ok") }, "weir has asked Docker")
	run := func(name string, args ...string) {
		t.Helper()
		h.Run("docker", append(append([]string{"run", "--detach", "--name", name, "--expose", "8080"}, args...), "site:1")...)
	}

	run("one", "--label", "traefik.http.routers.a.rule=Host(`a.example`)")
	began := time.Now()
	weirtest.Eventually(t, time.Minute, func() bool { return status("a.example") == "200" }, "the container is served")
	t.Logf("served after %s", time.Since(began))

	// A mistake costs the router that has it, no other one.
	run("bad", "--label", "traefik.http.routers.b.rule=Hots(`b.example`)", "--label", "traefik.http.routers.c.rule=Host(`c.example`)")
	weirtest.Eventually(t, soon, func() bool { return status("c.example") == "200" }, "the good router is served")
	if status("a.example") != "200" || !strings.Contains(sources(), "container bad: http.routers.b@docker") {
		t.Errorf("a.example: %s; sources:\n%s", status("a.example"), sources())
	}

	// During a rolling update, the labels differ.
	run("two", "--label", "traefik.http.routers.a.rule=Host(`a.example`) && PathPrefix(`/`)", "--label", "traefik.http.routers.a.service=a", "--label", "traefik.http.services.a.loadbalancer.server.port=8080")
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(sources(), "http.routers.a@docker") }, "the contradiction is shown")
	for range 10 {
		if got := status("a.example"); got != "200" {
			t.Fatalf("a.example answers %s while two containers differ", got)
		}
	}
	h.Run("docker", "kill", "two")

	// Two claim one host: the older one has it.
	run("older", "--label", "traefik.http.routers.older.rule=Host(`same.example`)")
	weirtest.Eventually(t, soon, func() bool { return status("same.example") == "200" }, "the older container is served")
	run("newer", "--label", "traefik.http.routers.anew.rule=Host(`same.example`)", "--label", "traefik.http.routers.anew.middlewares=away",
		"--label", "traefik.http.middlewares.away.redirectregex.regex=.*", "--label", "traefik.http.middlewares.away.redirectregex.replacement=http://newer.example/")
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(sources(), "anew@docker") }, "the contradiction is shown")
	if got := status("same.example"); got != "200" || !strings.Contains(sources(), "older@docker") {
		t.Errorf("%s while two containers claim the host; sources:\n%s", got, sources())
	}
	h.Run("docker", "rm", "--force", "older")
	weirtest.Eventually(t, soon, func() bool { return status("same.example") == "302" }, "the newer one has the host when the older one is gone")

	run("sick", "--label", "traefik.http.routers.sick.rule=Host(`sick.example`)",
		"--volume", weirtest.Tool(t, "busybox")+":/bin/sh:ro", "--health-cmd", "/busybox test -e /well", "--health-interval", "1s", "--health-retries", "1")
	weirtest.Eventually(t, soon, func() bool { return status("sick.example") == "503" }, "a service without healthy containers stays")
	h.Run("docker", "exec", "sick", "/busybox", "touch", "/well")
	weirtest.Eventually(t, soon, func() bool {
		return h.Run("docker", "inspect", "--format", "{{.State.Health.Status}}", "sick") == "healthy"
	}, "Docker finds it healthy")
	weirtest.Eventually(t, time.Minute, func() bool { return status("sick.example") == "200" }, "it is served when it is healthy")

	// The network that the labels name is connected later.
	h.Run("docker", "network", "create", "--subnet", "10.77.0.0/24", "other")
	run("late", "--label", "traefik.http.routers.late.rule=Host(`late.example`)", "--label", "traefik.docker.network=other")
	weirtest.Eventually(t, soon, func() bool { return status("late.example") == "200" }, "it is served on the network that it has")
	h.Run("docker", "network", "connect", "other", "late")
	weirtest.Eventually(t, soon, func() bool {
		return strings.Contains(h.Run(weir, "servers", "--admin", "127.0.0.1:9080"), "10.77.0.2:8080")
	}, "it is reached on the network that its label names")

	h.Run("docker", "kill", "one")
	weirtest.Eventually(t, time.Minute, func() bool { return status("a.example") == "404" }, "the router of a stopped container is gone")
}

func socketOf(h *containertest.Host) string {
	return h.Run("sh", "-c", `printf %s "$DOCKER_HOST"`)
}

// TestExampleDockerLabelsCompose runs weir in a container of its own, as the example has it.
func TestExampleDockerLabelsCompose(t *testing.T) {
	t.Parallel()
	image := file(t, firstRelease(t), "weir-1*.tar")
	dir := t.TempDir()
	h := containertest.Docker(t)
	socket := strings.TrimPrefix(socketOf(h), "unix://")
	for _, name := range []string{"compose.yaml", "weir.yaml"} {
		text, err := os.ReadFile(filepath.Join("../../../examples/docker", name))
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
	h.Run("docker-compose", "--project-directory", dir, "up", "--detach", "--wait")
	weirtest.Eventually(t, soon, func() bool {
		got, _ := h.TryRun("curl", "-sS", "http://localhost:8080/")
		return got == "hello from the site"
	}, "the site is served")
	weirtest.Await(t, soon, func() string { // one container is enough to serve the site
		backends := h.Run("docker-compose", "--project-directory", dir, "exec", "-T", "weir", "weir", "servers")
		if strings.Count(backends, "site@docker") != 2 {
			return "weir does not have both containers:\n" + backends
		}
		return ""
	})
	h.Run("docker-compose", "--project-directory", dir, "down")
}

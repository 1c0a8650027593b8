//go:build system

package packaging_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// dropInCompose has a proxy in each of the three ways to configure Traefik, with the usual health checks.
const dropInCompose = `
x-proxy: &proxy
  image: weir-traefik
  volumes: [ "SOCKET:/var/run/docker.sock:ro" ]
x-timing: &timing { interval: 1s, timeout: 1m, retries: 120 }
services:
  flags:
    <<: *proxy
    command: [ --entrypoints.web.address=:80, --providers.docker, --providers.docker.exposedbydefault=false, --ping, --log ]
    healthcheck: { <<: *timing, test: [ CMD, traefik, healthcheck, --ping ] }
    ports: [ "8001:80" ]
  file:
    <<: *proxy
    volumes: [ "SOCKET:/var/run/docker.sock:ro", "./traefik.yml:/traefik.yml:ro" ]
    healthcheck: { <<: *timing, test: "wget -qO- http://localhost:8080/ping | grep -q OK && traefik healthcheck || exit 1" }
    ports: [ "8002:80" ]
  variables:
    <<: *proxy
    environment: { TRAEFIK_PROVIDERS_DOCKER_EXPOSEDBYDEFAULT: "false", TRAEFIK_PING: "true" }
    read_only: true
    healthcheck: { <<: *timing, test: [ CMD, wget, --spider, "http://127.0.0.1:8080/ping" ] }
    ports: [ "8003:80" ]
  site:
    image: nginx:stable
    labels: { traefik.enable: "true", traefik.http.routers.site.rule: "PathPrefix(` + "`/`" + `)", traefik.http.services.site.loadbalancer.server.port: "80" }
`

// TestDropInImage runs a Compose file that was written for Traefik, with only the image changed.
func TestDropInImage(t *testing.T) {
	t.Parallel()
	image := file(t, firstRelease(t, "deb"), "weir-traefik-*.tar")
	dir, h := t.TempDir(), containertest.Docker(t)
	for name, text := range map[string]string{
		"compose.yaml": strings.ReplaceAll(dropInCompose, "SOCKET", strings.TrimPrefix(socketOf(h), "unix://")),
		"traefik.yml":  "entryPoints: { web: { address: ':80' } }\nproviders: { docker: { exposedByDefault: false } }\nping: {}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	h.Run("docker", "load", "--input", image)
	h.Run("docker", "load", "--input", h.Image("nginx:stable", "hello from the site", "80"))
	compose := func(args ...string) string {
		t.Helper()
		return h.Run("docker-compose", append([]string{"--project-directory", dir}, args...)...)
	}
	compose("up", "--detach", "--wait")
	for _, port := range []string{"8001", "8002", "8003"} {
		weirtest.Eventually(t, soon, func() bool {
			got, _ := h.TryRun("curl", "-sS", "http://127.0.0.1:"+port+"/")
			return got == "hello from the site"
		}, "the site is served on port "+port)
	}
	if got := compose("exec", "-T", "file", "weir", "check"); !strings.Contains(got, "ok: 2 entrypoints") {
		t.Errorf("weir check does not find Traefik's file: %s", got)
	}
	compose("down", "--timeout", "1")
}

package containertest

import (
	_ "embed"
	"testing"
)

//go:embed docker.sh
var dockerScript string

// Docker starts a host with a Docker daemon and docker-compose. Ports that containers publish are reached from the host only.
func Docker(t testing.TB) *Host {
	t.Helper()
	return start(t, dockerScript, func(dir string) []string {
		return []string{"DOCKER_HOST=unix://" + dir + "/socket", "PATH=" + programs + ":/usr/sbin:/usr/bin:/sbin:/bin"}
	}, func(h *Host) error {
		_, err := h.TryRun("docker", "info")
		return err
	})
}

package containertest

import (
	_ "embed"
	"testing"
)

//go:embed registries.sh
var registriesScript string

// Registries starts a host with agents of Consul and Nomad at their usual ports. It has no network but loopback.
func Registries(t testing.TB) *Host {
	t.Helper()
	return start(t, registriesScript, func(string) []string {
		return []string{"PATH=" + registryPrograms + ":/usr/sbin:/usr/bin:/sbin:/bin"}
	}, func(h *Host) error {
		_, err := h.TryRun("sh", "-c", `curl -s http://127.0.0.1:8500/v1/status/leader | grep 8300 && curl -s http://127.0.0.1:4646/v1/nodes | grep '"ready"'`)
		return err
	})
}

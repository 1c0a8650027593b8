package weirtest

import (
	"fmt"
	"net"
	"path/filepath"
	"testing"
)

// CoreDNS starts CoreDNS, which scripts/container-deps.sh installs. The function restarts it with other records.
func CoreDNS(t testing.TB, z DNSZone) (*DNSServer, func(records string)) {
	t.Helper()
	dir, addr := t.TempDir(), FreeAddr(t)
	host, port, _ := net.SplitHostPort(addr)
	file := filepath.Join(dir, "Corefile")
	writeFile(t, file, 0o644, fmt.Appendf(nil, "%s:%s {\nbind %s\nfile %s\n}\n", z.origin(), port, host, z.write(t, dir, nil)))
	s := startDNS(t, addr, z, spec{
		name: "coredns", path: Tool(t, "/opt/weir-test-deps/bin/coredns"), args: []string{"-conf", file},
	})
	return s, func(records string) {
		s.Kill()
		z.Records = records
		z.write(t, dir, nil)
		s.Start()
	}
}

// ConsulDNS starts Consul, which scripts/container-deps.sh installs. It also returns the URL of the HTTP API.
func ConsulDNS(t testing.TB) (*DNSServer, string) {
	t.Helper()
	addr, api := FreeAddr(t), FreeAddr(t)
	host, port, _ := net.SplitHostPort(addr)
	apiHost, apiPort, _ := net.SplitHostPort(api)
	bind, serverPort, _ := net.SplitHostPort(FreeAddr(t))
	serfHost, serfPort, _ := net.SplitHostPort(FreeAddr(t))
	settings := fmt.Sprintf(`disable_update_check = true
addresses { dns = %q, http = %q }
ports { dns = %s, http = %s, server = %s, serf_lan = %s, serf_wan = -1, grpc = -1 }`,
		host, apiHost, port, apiPort, serverPort, serfPort)
	s := startDNS(t, addr, DNSZone{Origin: "consul"}, spec{
		name: "consul", path: Tool(t, "/opt/weir-test-deps-registries/bin/consul"),
		args: []string{"agent", "-dev", "-log-level=warn", "-node=one", "-bind", bind, "-serf-lan-bind", serfHost, "-hcl", settings},
	})
	return s, "http://" + api
}

package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestReadPort(t *testing.T) {
	const text = `
listen:
  db:
    address: "[::1]:5432/tcp"
    readPort: 5433
    servers: [a, b]
    middlewares: [office]
    healthCheck: {type: postgres, role: primary, maxLag: 5s}
tcp: {middlewares: {office: {ipAllowList: {sourceRange: [10.0.0.0/8]}}}}`
	cfg := mustParse(t, "x.yaml", text)
	router, failover := cfg.TCP.Routers["db-read"], cfg.TCP.Services["db-read"].Failover
	replicas := cfg.TCP.Services[failover.Service].LoadBalancer
	got := []string{
		cfg.EntryPoints[router.EntryPoints[0]].Address, router.Service, router.Middlewares[0], failover.Fallback,
		replicas.Strategy, replicas.Servers[1].Address, replicas.HealthCheck.Role, fmt.Sprint(replicas.HealthCheck.MaxLag),
	}
	if want := []string{"[::1]:5433", "db-read", "office", "db", "hrw", "b:5432", "replica", "5s"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if errs := schemaErrors(t, schemaOf(t), "x.yaml", text); len(errs) > 0 {
		t.Errorf("the schema reports %v, want no error", errs)
	}
}

func TestReadPortWithKernelForwarding(t *testing.T) {
	cfg := mustParse(t, "x.yaml", `listen: {db: {address: ":5432", readPort: 5433, servers: [10.0.0.1, 10.0.0.2],
  forwarding: kernel, conntrackEvents: false, healthCheck: {type: postgres, role: primary}}}`)
	if writes, reads := cfg.EntryPoints["db"].Forwarding, cfg.EntryPoints["db-read"].Forwarding; writes != "kernel" || reads == "kernel" {
		t.Errorf("got %s for writes and %s for reads, want kernel only for writes", writes, reads)
	}
}

func TestReadPortErrors(t *testing.T) {
	const patroni = "address: ':9', healthCheck: {type: patroni}, "
	for keys, want := range map[string]string{
		patroni + "readPort: 9":                      "readPort: is also the port of address",
		patroni + "readPort: [2]":                    "readPort: expected a port",
		patroni + "readPort: 65536":                  "readPort: expected a port",
		patroni + "readPort: 2, keepPort: true":      "remove keepPort",
		patroni + "readPort: 2, strategy: x":         "listen.a.strategy: unknown value",
		patroni + "readPorts: 2":                     `did you mean "readPort"?`,
		"address: ':9', readPort: 2":                 "readPort: needs a health check",
		"address: ':9', readPort: 2, healthCheck: x": "readPort: needs a health check",
		"address: ':9/udp', readPort: 2":             "only for a TCP address",
		"readPort: 2, healthCheck: {type: patroni}":  "listen.a.address: missing",
	} {
		_, err := Parse("x.yaml", []byte("listen: {a: {servers: [db], "+keys+"}}"))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: got %v, want one error with %q", keys, err, want)
		}
	}
}

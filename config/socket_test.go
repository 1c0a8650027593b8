package config

import (
	"strings"
	"testing"
)

// TestTCPSockets accepts Unix sockets for TCP servers, but not from providers: one of this machine may be that of Docker.
func TestTCPSockets(t *testing.T) {
	text := strings.Replace(roleConfig, "10.0.0.1:5432", "unix:///run/db.sock", 1)
	cfg := mustParse(t, "weir.yaml", "providers: { docker: {} }\n"+strings.Replace(text, ", KEYS", "", 1))
	if got := cfg.TCP.Services["db"].LoadBalancer.Servers[0].Socket(); got != "/run/db.sock" {
		t.Errorf("socket %q", got)
	}
	_, problems := cfg.With([]Provided{{"tcp.services.a@kv", "key a", map[string]any{
		"loadBalancer": map[string]any{"servers": []any{map[string]any{"address": "unix:///run/docker.sock"}}},
	}, nil}})
	if problems == nil || !strings.Contains(problems.Error(), "a provider cannot name sockets of this machine") {
		t.Errorf("from a provider: %v", problems)
	}
	for _, wrong := range []string{"unix://run/db.sock", "unix:///"} {
		if _, err := Parse("weir.yaml", []byte(strings.Replace(strings.Replace(text, ", KEYS", "", 1), "unix:///run/db.sock", wrong, 1))); err == nil {
			t.Errorf("%s is accepted", wrong)
		}
	}
}

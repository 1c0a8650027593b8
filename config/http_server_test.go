package config

import (
	"strings"
	"testing"
)

func TestUnsentPartsOfServerURLs(t *testing.T) {
	cfg, err := Load(write(t, t.TempDir(), "weir.yaml", `
entryPoints: {web: {address: ":80"}}
http:
  services:
    s: {loadBalancer: {servers: [{url: "http://me:secret@10.0.0.1:81/a%2Fb", preservePath: true}, {url: "http://10.0.0.2/?q"}, {url: "http://10.0.0.3#f"}]}}
`))
	if err != nil {
		t.Fatal(err)
	}
	servers := cfg.HTTP.Services["s"].LoadBalancer.Servers
	for i, want := range []string{"http://10.0.0.1:81/a%2Fb", "http://10.0.0.2/", "http://10.0.0.3"} {
		if got := servers[i].URL; got != want {
			t.Errorf("servers[%d].url is %q, want %q", i, got, want)
		}
	}
	if got := len(cfg.Warnings()); got != len(servers) {
		t.Errorf("%d warnings, want one for each server: %v", got, cfg.Warnings())
	}
}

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

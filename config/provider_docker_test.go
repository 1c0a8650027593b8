package config

import (
	"strings"
	"testing"
)

func TestDockerHost(t *testing.T) {
	for _, tt := range []struct{ host, written, want, wantErr string }{
		{host: "tcp://10.0.0.1:2375", want: "tcp://10.0.0.1:2375"},
		{host: "tcp://10.0.0.1:2375", written: "endpoint: unix:///x", want: "unix:///x"},
		{host: "ssh://a@b", written: "endpoint: unix:///x", want: "unix:///x"},
		{want: "unix:///var/run/docker.sock"},
		{host: "ssh://a@b", wantErr: "from DOCKER_HOST: not the address of a daemon that weir can reach: ssh:// is not supported"},
		{written: "endpoint: 'ssh://a@b'", wantErr: "ssh:// is not supported"},
		{host: "fd://", wantErr: "from DOCKER_HOST: not the address of a daemon"},
	} {
		t.Setenv("DOCKER_HOST", tt.host)
		for name, endpoint := range map[string]func(*Providers) string{
			"docker": func(p *Providers) string { return p.Docker.Endpoint },
			"swarm":  func(p *Providers) string { return p.Swarm.Endpoint },
		} {
			cfg, err := Load(write(t, t.TempDir(), "x.yaml", "providers: { "+name+": { "+tt.written+" } }\n"))
			switch {
			case tt.wantErr != "":
				if err == nil || !strings.Contains(err.Error(), tt.wantErr) {
					t.Errorf("%s, %+v: got error %v", name, tt, err)
				}
			case err != nil:
				t.Errorf("%s, %+v: %v", name, tt, err)
			case endpoint(cfg.Providers) != tt.want:
				t.Errorf("%s, %+v: got %s", name, tt, endpoint(cfg.Providers))
			}
		}
	}
}

func TestSwarmProviderIsChecked(t *testing.T) {
	for value, want := range map[string]string{
		`swarm: { endpoint: "ssh://host" }`: "providers.swarm.endpoint: not the address",
		`swarm: { refreshSeconds: 0 }`:      "providers.swarm.refreshSeconds: ",
	} {
		_, err := Parse("x.yaml", []byte("defaults: weir\nproviders: { "+value+" }"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %s", value, err, want)
		}
	}
}

func TestSwarmProviderTakesTraefiksKeys(t *testing.T) {
	cfg := mustParse(t, "x.yaml", `
providers: { swarm: { endpoint: "tcp://127.0.0.1:2375", refreshSeconds: 20, network: web, allowEmptyServices: true } }
`)
	if got := cfg.Providers.Swarm.RefreshSeconds.String(); got != "20s" {
		t.Errorf("refreshSeconds: %s", got)
	}
}

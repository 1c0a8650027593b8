package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestImport converts what other proxies start with, and loads the result.
func TestImport(t *testing.T) {
	const want = `entryPoints:
  web:
    address: :80
    http:
      redirections:
        entryPoint:
          to: secure
  secure:
    address: :443
    http:
      tls: {}
    forwardedHeaders:
      trustedIPs: 10.0.0.0/8,192.0.2.1
accessLog: {}
providers:
  docker:
    exposedByDefault: false
`
	flags := []string{
		"--entrypoints.web.address=:80", "--entryPoints.web.http.redirections.entrypoint.to=secure", "--entrypoints.secure.address", ":443",
		"--entrypoints.secure.http.tls", "--entrypoints.secure.forwardedheaders.trustedips=10.0.0.0/8,192.0.2.1",
		"--accesslog=true", "--providers.docker", "--providers.docker.exposedbydefault=false", "--api.dashboard=true", "--api", "--ping=false", "--experimental.fastproxy",
	}
	text, err := Import("", flags, []string{"TRAEFIK_LOG_LEVEL=DEBUG"})
	if err != nil {
		t.Fatal(err)
	}
	comments, body := cutComments(string(text))
	if body != want || !strings.Contains(comments, "# experimental.fastproxy: ") {
		t.Errorf("%s\nwant\n%s", text, want)
	}
	if _, err := Parse("weir.yaml", text); err != nil {
		t.Error(err)
	}

	file := write(t, t.TempDir(), "traefik.toml", "[entryPoints.web]\naddress = \":80\"\n[providers.file]\ndirectory = \"/etc/dynamic\"\n[providers.knative]\nendpoint = \"x\"\n[experimental.fastProxy]\n")
	text, err = Import(file, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	comments, body = cutComments(string(text))
	if strings.Count(comments, "\n") != 2 || body != "entryPoints:\n  web:\n    address: :80\nonError: skip\nproviders:\n  file:\n    directory: /etc/dynamic\n" {
		t.Errorf("a file gives:\n%s", text)
	}

	all := write(t, t.TempDir(), "all.yml", "accessLog: { filePath: /tmp/a }\nserversTransport: { insecureSkipVerify: true }\nentryPoints: { web: { address: \":80\" } }\n"+
		"providers: { file: { filename: FILE } }\nhttp: { services: { s: { loadBalancer: { servers: [ { url: \"https://10.0.0.1\" } ] } } } }\n")
	if text, err = os.ReadFile(all); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Dir(all), "all.yml", strings.Replace(string(text), "FILE", all, 1))
	if text, err = Import(all, nil, nil); err != nil {
		t.Fatal(err)
	}
	cfg, err := Load(write(t, t.TempDir(), "weir.yaml", string(text)))
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	if lb := cfg.HTTP.Services["s"].LoadBalancer; cfg.AccessLog.Path != "/tmp/a" || !cfg.HTTP.Transport(lb).InsecureSkipVerify {
		t.Errorf("one file for all gives\n%s", text)
	}

	text, err = Import("", []string{"--entrypoints.web.address=:80", "--api.insecure", "--ping", "--metrics.prometheus", "--providers.rest"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if cfg, err := Load(write(t, t.TempDir(), "weir.yaml", string(text))); err != nil {
		t.Errorf("weir refuses what it has written: %v\n%s", err, text)
	} else if len(cfg.HTTP.Routers) != 4 {
		t.Errorf("routers %v:\n%s", cfg.HTTP.Routers, text)
	}

	text, err = Import("", nil, []string{"HOME=/", "TRAEFIK_ENTRYPOINTS_WEB_ADDRESS=:80", "TRAEFIK_LOG_LEVEL=DEBUG", "TRAEFIK_TRACING_CAPTUREDREQUESTHEADERS_0=X-A", "TRAEFIK_TRACING_OTLP_HTTP=true"})
	if err != nil || !strings.Contains(string(text), "level: DEBUG") || !strings.Contains(string(text), "- X-A") {
		t.Errorf("variables give %v:\n%s", err, text)
	}
}

func cutComments(text string) (comments, rest string) {
	for strings.HasPrefix(text, "#") {
		line, after, _ := strings.Cut(text, "\n")
		comments, text = comments+line+"\n", after
	}
	return comments, text
}

func TestImportProblems(t *testing.T) {
	for _, tt := range []struct {
		flags []string
		want  string
	}{
		{nil, "names neither a file nor flags"},
		{[]string{"web"}, `"web" is not a flag`},
		{[]string{"--"}, "is not a flag"},
		{[]string{"--configfile=/etc/t.yml"}, "write weir migrate traefik /etc/t.yml"},
		{[]string{"--log.level=INFO", "--log.level.x=1"}, "contradicts another flag"},
		{[]string{"--entrypoints.web.address=:80", "--entrypoints.web.http.tls=maybe"}, "expected a map"},
		{[]string{"--entrypoints.web.adress=:80"}, `unknown key (did you mean "address"?)`},
	} {
		_, err := Import("", tt.flags, nil)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q gives %v, want %q", tt.flags, err, tt.want)
		}
	}
}

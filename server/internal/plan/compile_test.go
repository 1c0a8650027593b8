package plan

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
)

var update = flag.Bool("update", false, "write the golden files anew")

func TestCompileGolden(t *testing.T) {
	for _, file := range inputs(t, "testdata/compile/*.yaml") {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".yaml"), func(t *testing.T) {
			p := mustCompile(t, string(parttest.Read(t, file)))
			golden(t, strings.TrimSuffix(file, ".yaml")+".golden", describe(p))
		})
	}
}

func TestCompileReportsWithPositions(t *testing.T) {
	certs := weirtest.CA(t)
	one, other := certs.Server("a.example"), certs.Server("b.example")
	cfg := parttest.Parse(t, strings.NewReplacer("CERT", one.CertFile, "KEY", other.KeyFile).Replace(`
entryPoints: { web: { address: "127.0.0.1:0" } }
tcp:
  routers: { r: { rule: "HostSNI(`+"`*`"+`)", service: s } }
  services:
    s:
      loadBalancer:
        servers: [ { address: "127.0.0.1:1" } ]
        healthCheck: { send: "\\q", expect: "hex:0g" }
tls:
  certificates: [ { certFile: CERT, keyFile: KEY } ]
`))
	err := Check(nil, cfg)
	var problems config.Problems
	if !errors.As(err, &problems) {
		t.Fatalf("Check: %v, want Problems", err)
	}
	var got []string
	for _, p := range problems {
		got = append(got, p.Path)
		if p.Line == 0 || p.File != "weir.yaml" {
			t.Errorf("%s has no place: %s:%d", p.Path, p.File, p.Line)
		}
	}
	want := []string{
		"tcp.services.s.loadBalancer.healthCheck.send",
		"tcp.services.s.loadBalancer.healthCheck.expect",
		"tls.certificates[0]",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("paths (-want +got):\n%s", diff)
	}
}

func TestCheckNamesMissingFiles(t *testing.T) {
	cfg := parttest.Parse(t, `
entryPoints: { web: { address: "127.0.0.1:0" } }
tls:
  certificates: [ { certFile: /nowhere/a.crt, keyFile: /nowhere/a.key } ]
  options: { mutual: { clientAuth: { caFiles: [ /nowhere/ca.crt ] } } }
`)
	err := Check(nil, cfg)
	for _, want := range []string{"/nowhere/a.crt", "/nowhere/a.key", "/nowhere/ca.crt", "no such file"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Check: %v, want it to name %s", err, want)
		}
	}
}

func TestUnreadableRelativePathNamesTheWorkingDirectory(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	_, err := ReadFiles(parttest.Parse(t, `
entryPoints: { web: { address: "127.0.0.1:0" } }
tls: { certificates: [ { certFile: certs/a.crt, keyFile: /nowhere/a.key } ] }
`))
	problems, _ := errors.AsType[config.Problems](err)
	var got []string
	for _, p := range problems {
		got = append(got, p.Message)
	}
	want := []string{
		"certs/a.crt cannot be read: no such file or directory; weir looked for this relative path in the working directory, " + dir,
		"/nowhere/a.key cannot be read: no such file or directory",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("messages (-want +got):\n%s", diff)
	}
}

func TestRequiredALPN(t *testing.T) {
	tests := []struct {
		name, rule string
		want       []string
	}{
		{"none", "HostSNI(`a.example`)", nil},
		{"and", "HostSNI(`a.example`) && ALPN(`redis`)", []string{"redis"}},
		{"either", "ALPN(`a`) || ALPN(`b`)", []string{"a", "b"}},
		{"possible without", "HostSNI(`a.example`) || ALPN(`b`)", nil},
		{"excluded", "HostSNI(`a.example`) && !ALPN(`b`)", nil},
		{"nested", "HostSNI(`a.example`) && (ALPN(`a`) || ALPN(`b`))", []string{"a", "b"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			e, err := rule.Parse(tt.rule)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tt.want, rule.RequiredALPN(e)); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

func inputs(t *testing.T, pattern string) []string {
	t.Helper()
	found, err := filepath.Glob(pattern)
	if err != nil || len(found) == 0 {
		t.Fatalf("no inputs %s: %v", pattern, err)
	}
	return found
}

// golden compares text with a file, or writes the file if -update is set.
func golden(t *testing.T, file, got string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(string(parttest.Read(t, file)), got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", file, diff)
	}
}

func mustCompile(t testing.TB, text string) *Plan {
	t.Helper()
	cfg := parttest.Parse(t, text)
	contents, err := ReadFiles(cfg)
	if err != nil {
		t.Fatal(err)
	}
	p, err := compile(cfg, contents)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// compile is Compile without custom middlewares.
func compile(cfg *config.Config, files Files) (*Plan, error) {
	return Compile(new(CustomMiddlewares), cfg, files)
}

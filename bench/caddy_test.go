package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// installedCaddy is where scripts/container-deps.sh installs Caddy.
const installedCaddy = "/opt/weir-test-deps-caddy/bin/caddy"

// enterCaddy returns that Caddy. Without it, and in the long form, it builds the one in tools/caddy, which has a thousand packages.
func enterCaddy(t *testing.T) *entrant {
	t.Helper()
	b, says := caddy(false), ""
	b.binary = installedCaddy
	if _, err := b.find(); err != nil || weirtest.Soak() {
		b.module, b.binary, says = "../tools/caddy", filepath.Join(t.TempDir(), "caddy"), "building caddy\n"
	}
	var progress strings.Builder
	all, err := enter(t.Context(), options{rivals: []balancer{b}}, &progress)
	if err != nil {
		t.Fatal(err)
	}
	if progress.String() != says || all[0].Missing != "" {
		t.Fatalf("%q, missing: %s", progress.String(), all[0].Missing)
	}
	return all[0]
}

// Caddy prints its version, accepts its configurations, and balances.
func TestCaddy(t *testing.T) {
	e := enterCaddy(t)
	if !strings.HasPrefix(e.Version, "2.") {
		t.Errorf("version %q", e.Version)
	}
	for sh := range e.balancer.configs {
		at := example(t, sh)
		if err := e.balancer.write(sh, &at); err != nil {
			t.Fatal(err)
		}
		args, err := renderAll(e.balancer.check, at)
		if err != nil {
			t.Fatal(err)
		}
		if said, err := exec.Command(e.Path, args...).CombinedOutput(); err != nil || strings.Contains(string(said), `"warn"`) {
			t.Errorf("%s: %v\n%s", sh, err, said)
		}
	}
	for _, name := range []string{"http-keepalive", "http-1000-routers", "https-handshake", "http2-few"} {
		r := shortRunner(t, io.Discard, e)
		r.rounds = 1
		got, err := r.scenario(t.Context(), scenarioNamed(t, name))
		if err != nil {
			t.Fatal(err)
		}
		if row := got.Rows[0]; row.Failed != "" || len(row.Samples) != 1 || row.Samples[0].Errors != 0 {
			t.Errorf("%s: %+v", name, row)
		}
	}
	onlySelfIsLeft(t)
}

// A balancer is built from its module.
func TestBuild(t *testing.T) {
	b := balancer{name: "small", module: t.TempDir(), binary: filepath.Join(t.TempDir(), "small"), version: []string{"version"}}
	for name, text := range map[string]string{"go.mod": "module small\n", "main.go": "package main\n\nfunc main() { println(\"v1.2\") }\n"} {
		if err := os.WriteFile(filepath.Join(b.module, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var progress strings.Builder
	all, err := enter(t.Context(), options{rivals: []balancer{b}}, &progress)
	if err != nil {
		t.Fatal(err)
	}
	if e := all[0]; progress.String() != "building small\n" || e.Missing != "" || e.Path != b.binary || e.Version != "1.2" {
		t.Errorf("%q, entered as %+v", progress.String(), e)
	}
}

// A balancer that cannot be built is missing, with the reason.
func TestCaddyThatCannotBeBuilt(t *testing.T) {
	b := caddy(true)
	b.module, b.binary = t.TempDir(), filepath.Join(t.TempDir(), "caddy")
	all, err := enter(t.Context(), options{weir: "/bin/true", rivals: []balancer{b}}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if why := all[1].Missing; !strings.Contains(why, "build caddy from "+b.module) {
		t.Errorf("missing: %q", why)
	}
}

// Caddy is built if the variable is set. Otherwise it is measured only if it is named.
func TestCaddyIsAskedFor(t *testing.T) {
	for value, want := range map[string]string{"": "haproxy nginx", "0": "haproxy nginx", "1": "haproxy nginx caddy"} {
		t.Setenv(caddyVariable, value)
		o, err := parse(nil, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, b := range o.rivals {
			names = append(names, b.name)
			if built := b.module != ""; built != (b.name == "caddy") {
				t.Errorf("%s=%s: %s is built: %t", caddyVariable, value, b.name, built)
			}
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s=%s: %s, want %s", caddyVariable, value, got, want)
		}
	}
}

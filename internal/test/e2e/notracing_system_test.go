//go:build system

package e2e_test

import (
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestBuildWithoutTracing checks that weir built with the tag refuses the section with a clear error. Neither build links
// OpenTelemetry's SDK, and the exporter does not use grpc-go, which etcd's client links.
func TestBuildWithoutTracing(t *testing.T) {
	t.Parallel()
	for _, tags := range []string{"", "notracing"} {
		out, err := exec.Command("go", "list", "-deps", "-tags", tags, "github.com/weirlb/weir/cmd/weir").Output()
		if err != nil {
			t.Fatal(err)
		}
		deps := string(out)
		if !strings.Contains(deps, "github.com/weirlb/weir/internal/telemetry/otlp\n") {
			t.Errorf("tags %q: go list shows nothing of tracing, and so the test nothing:\n%s", tags, deps)
		}
		for _, module := range []string{
			"go.opentelemetry.io/otel/sdk", "go.opentelemetry.io/otel/exporters", "go.opentelemetry.io/proto",
		} {
			if strings.Contains(deps, module) {
				t.Errorf("tags %q: %s is linked", tags, module)
			}
		}
	}
	exporter, err := exec.Command("go", "list", "-deps", "github.com/weirlb/weir/internal/telemetry/otlp").Output()
	if err != nil || strings.Contains(string(exporter), "google.golang.org/grpc") {
		t.Errorf("the exporter must not depend on grpc-go: %v\n%s", err, exporter)
	}
	binary := filepath.Join(t.TempDir(), "weir")
	// With the tag profiling, too, most is compiled already: the tests of the bench build that.
	if out, err := exec.Command("go", "build", "-tags", "notracing,profiling", "-ldflags", "-s -w", "-o", binary, "github.com/weirlb/weir/cmd/weir").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	rest := site("", "", "127.0.0.1:1")
	check := func(config string) (string, int) {
		out, err := exec.Command(binary, "check", "-c", writeConfig(t, config)).CombinedOutput()
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) {
			t.Fatal(err)
		}
		if exit != nil {
			return string(out), exit.ExitCode()
		}
		return string(out), 0
	}
	if out, code := check(rest); code != 0 {
		t.Errorf("without the section: exit code %d\n%s", code, out)
	}
	out, code := check(section("http", "127.0.0.1:1", "") + rest)
	if want := "tracing: this binary was built without tracing (remove the section, or use a binary built without the tag notracing)"; code != 1 || !strings.Contains(out, want) {
		t.Errorf("exit code %d\n%s\nwant %q", code, out, want)
	}
}

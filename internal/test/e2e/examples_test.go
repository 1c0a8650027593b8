package e2e_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const examplesDir = "../../../examples"

// TestExamplesAreValid checks every configuration in examples, that in the ConfigMap for Kubernetes included.
func TestExamplesAreValid(t *testing.T) {
	t.Parallel()
	cert := weirtest.CA(t).Server("shop.example.com")
	files := strings.NewReplacer("/etc/weir/shop.crt", cert.CertFile, "/etc/weir/shop.key", cert.KeyFile, "/etc/weir/postgres.password", cert.KeyFile,
		"/etc/weir/galera.password", cert.KeyFile)
	checked := 0
	err := filepath.WalkDir(examplesDir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.Name() != "weir.yaml" {
			return err
		}
		text := readExample(t, path)
		if strings.Contains(path, "kubernetes") {
			text = configMap(t, text)
		}
		file := filepath.Join(t.TempDir(), "weir.yaml")
		if err := os.WriteFile(file, []byte(files.Replace(text)), 0o600); err != nil {
			return err
		}
		checked++
		if got := weir(t, "check", "-c", file); got.code != 0 || got.stderr != "" {
			t.Errorf("%s: weir check exits with %d:\n%s", path, got.code, got.stderr)
		}
		return nil
	})
	if err != nil || checked < 8 {
		t.Errorf("only %d examples found: %v", checked, err)
	}
}

func readExample(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// configMap returns weir.yaml of the ConfigMap in a file of Kubernetes objects.
func configMap(t *testing.T, manifests string) string {
	t.Helper()
	dec := yaml.NewDecoder(strings.NewReader(manifests))
	for {
		var object struct {
			Kind string
			Data map[string]string
		}
		if err := dec.Decode(&object); err != nil {
			t.Fatalf("no ConfigMap: %v", err)
		}
		if object.Kind == "ConfigMap" {
			return object.Data["weir.yaml"]
		}
	}
}

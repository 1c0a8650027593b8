//go:build system

package packaging_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestArtifacts checks each file of a release with a tool that shares no code with the program that wrote it.
func TestArtifacts(t *testing.T) {
	t.Parallel()
	dir := firstRelease(t)
	weirtest.Run(t, "sh", "-ec", `cd "$0"; sha256sum --check --strict SHA256SUMS`, dir)
	weirtest.Run(t, "tar", "--list", "--file", file(t, dir, "*.tar.gz"))
	weirtest.Run(t, "rpm", "--checksig", "--nosignature", file(t, dir, "*.rpm"))
	if got := weirtest.Run(t, "rpm", "--query", "--package", file(t, dir, "*.rpm")); !strings.Contains(got, "weir-1.0.0-1.") {
		t.Errorf("rpm reads the package as %s", got)
	}
	lintian := exec.Command("lintian", "--allow-root", "--fail-on", "error", file(t, dir, "*.deb")) // it can take minutes
	if out, err := lintian.CombinedOutput(); err != nil {
		t.Errorf("lintian: %v\n%s", err, out)
	}
	for _, pattern := range []string{"weir-1*.tar", "weir-traefik-*.tar"} {
		checkLayers(t, "oci-archive:"+file(t, dir, pattern)+":1.0.0")
	}
}

// checkLayers has skopeo verify the digests of an image, and GNU tar read its layers.
func checkLayers(t *testing.T, image string) {
	t.Helper()
	dir := t.TempDir()
	weirtest.Run(t, "skopeo", "--insecure-policy", "copy", image, "dir:"+dir)
	text, err := os.ReadFile(filepath.Join(dir, "manifest.json"))
	if err != nil {
		t.Fatal(err)
	}
	var manifest struct{ Layers []struct{ Digest string } }
	if err := json.Unmarshal(text, &manifest); err != nil || len(manifest.Layers) == 0 {
		t.Fatalf("%s has no layers: %v", image, err)
	}
	for _, layer := range manifest.Layers {
		weirtest.Run(t, "tar", "--list", "--file", filepath.Join(dir, strings.TrimPrefix(layer.Digest, "sha256:")))
	}
}

func TestChartsPassLint(t *testing.T) {
	t.Parallel()
	const helm = "/opt/weir-test-deps-helm/bin/helm"
	weirtest.Run(t, helm, "lint", "--strict", "../../../charts/weir")
	weirtest.Run(t, helm, "lint", "--strict", "../../../charts/weir-services")
}

func TestWorkflowsPassLint(t *testing.T) {
	t.Parallel()
	const dir = "../../../.github/workflows/"
	weirtest.Run(t, "/opt/weir-test-deps-actionlint/bin/actionlint", dir+"test.yaml", dir+"release.yaml")
}

//go:build system

package packaging_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// dropInStyles are the proxies in testdata/dropin, one for each way to configure Traefik, with their HTTPS ports.
var dropInStyles = map[string]string{"flags": "8001", "file": "8002", "variables": "8003"}

// traefikImage imports an image with Traefik's binary. Like the official image, it has a shell with wget.
const traefikImage = `set -e
mkdir -p "$0/bin" && cd "$0"
cp -L /opt/weir-test-deps-traefik/bin/traefik "$(command -v busybox)" bin/
for name in sh wget grep; do ln -s busybox bin/$name; done
cp -L --parents /lib*/ld-linux*.so.? . # the binary is position-independent
tar -c . | docker import --change 'ENTRYPOINT ["traefik"]' - traefik`

// TestDropInImage runs a Compose file that was written for Traefik, with only the image changed. It then changes the
// image back, and expects Traefik to serve the certificates that weir has renewed.
func TestDropInImage(t *testing.T) {
	t.Parallel()
	image := file(t, firstRelease(t), "weir-traefik-*.tar")
	dir, h := dropInProject(t), containertest.Docker(t)
	h.Run("docker", "load", "--input", image)
	h.Run("docker", "load", "--input", h.Image("nginx:stable", "hello from the site", "80"))
	h.Run("sh", "-c", traefikImage, t.TempDir())
	proxy := "weir-traefik"
	compose := func(args ...string) string {
		t.Helper()
		socket := strings.TrimPrefix(socketOf(h), "unix://")
		return h.Run("env", append([]string{"IMAGE=" + proxy, "SOCKET=" + socket, "docker-compose", "--project-directory", dir}, args...)...)
	}

	compose("up", "--detach", "--wait")
	if got := compose("exec", "-T", "file", "weir", "check"); !strings.Contains(got, "ok: 3 entrypoints") {
		t.Errorf("weir check does not find Traefik's file: %s", got)
	}
	renewed := make(map[string]string)
	for style := range dropInStyles {
		first := awaitCertificate(t, h, style, "")
		compose("exec", "-T", style, "weir", "certificates", "renew", "--all")
		renewed[style] = awaitCertificate(t, h, style, first)
	}

	proxy = "traefik"
	compose("up", "--detach", "--wait")
	for style, want := range renewed {
		if version := compose("exec", "-T", style, "traefik", "version"); strings.Contains(version, "weir") {
			t.Fatalf("%s: the image has not changed: %s", style, version)
		}
		if got := awaitCertificate(t, h, style, ""); got != want {
			t.Errorf("%s: Traefik serves certificate %s, want %s", style, got, want)
		}
	}
	compose("down", "--timeout", "1")
}

// dropInProject returns a directory with the Compose project and its CA.
func dropInProject(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	writePebble(t, dir, "0.0.0.0")
	if err := os.CopyFS(dir, os.DirFS("testdata/dropin")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "acme.json"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

var pebbleSerial = regexp.MustCompile(`(?s)^hello from the site.*?Issuer:[^\n]*Pebble.*?Serial Number:(\w+)`)

// awaitCertificate waits until a proxy serves its site with a certificate from Pebble, and returns the serial number.
// It ignores the certificate with the serial number old.
func awaitCertificate(t *testing.T, h *containertest.Host, style, old string) (serial string) {
	t.Helper()
	site := style + ".example.com:" + dropInStyles[style]
	weirtest.Eventually(t, soon, func() bool {
		got, _ := h.TryRun("curl", "-sk", "--noproxy", "*", "--write-out", "%{certs}", "--resolve", site+":127.0.0.1", "https://"+site)
		if match := pebbleSerial.FindStringSubmatch(got); match != nil {
			serial = match[1]
		}
		return serial != "" && serial != old
	}, site+" is served with a certificate from the CA")
	return serial
}

//go:build system && dist

package packaging_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestReproducible makes a release in two clones of the checkout, below directories of different lengths, and wants the same bytes.
func TestReproducible(t *testing.T) {
	t.Parallel()
	var sums [2]string
	for i, name := range []string{"a", "another-directory"} {
		dir := filepath.Join(t.TempDir(), name)
		weirtest.Run(t, "git", "clone", "--quiet", "../../..", dir)
		cmd := exec.Command("sh", "-c", [2]string{"umask 022", "umask 077"}[i]+"; exec make -C "+dir+" dist")
		cmd.Env = append(os.Environ(), "TZ=Asia/Tokyo", "GOFLAGS=")
		if i == 0 {
			cmd.Env = append(os.Environ(), "TZ=UTC", "GOFLAGS=-buildvcs=true")
		}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("make dist: %v\n%s", err, out)
		}
		text, err := os.ReadFile(filepath.Join(dir, "dist/SHA256SUMS"))
		if err != nil {
			t.Fatal(err)
		}
		sums[i] = string(text)
		weirtest.Run(t, "sh", "-c", "cd "+dir+"/dist && sha256sum --check --strict SHA256SUMS")
	}
	if sums[0] != sums[1] || strings.Count(sums[0], "\n") != 17 {
		t.Errorf("two runs differ, or do not write 17 files:\n%s\n%s", sums[0], sums[1])
	}
}

// TestMinimalDebian installs the .deb where nothing but Debian's smallest system with systemd is installed.
func TestMinimalDebian(t *testing.T) {
	t.Parallel()
	root := filepath.Join(t.TempDir(), "debian")
	cmd := exec.Command(weirtest.Tool(t, "debootstrap"), "--variant=minbase", "--include=systemd,socat,curl,iproute2,procps", "bookworm", root)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("debootstrap: %v\n%s", err, out)
	}
	testLifecycle(t, root, dpkg)
}

// TestRPM installs the .rpm, with the scripts for Red Hat's systems, on this Debian: rpm knows none of its packages.
func TestRPM(t *testing.T) {
	t.Parallel()
	testLifecycle(t, "/", packageManager{"rpm", []string{"rpm", "--upgrade", "--force", "--nodeps"}, []string{"rpm", "--erase", "weir"}})
}

// TestAllDNSProviders checks that the full archive has a DNS provider that the default binary lacks.
func TestAllDNSProviders(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	weirtest.Run(t, "tar", "-C", dir, "--strip-components=1", "-xf", file(t, dist(t, "v1.0.0", "full"), "weir-full-*.tar.gz"))
	binary, file := filepath.Join(dir, "bin/weir"), filepath.Join(dir, "weir.yaml")
	config := `
entryPoints: { secure: { address: "127.0.0.1:0" } }
certificatesResolvers: { le: { acme: { storage: "` + dir + `/certificates", dnsChallenge: { provider: alidns } } } }
`
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	weirtest.Run(t, binary, "check", "-c", file)
	if out, err := exec.Command(weirtest.Binary(t), "check", "-c", file).CombinedOutput(); err == nil || !strings.Contains(string(out), "weir-full") {
		t.Errorf("a weir without it accepts it, or does not say how to get it: %v\n%s", err, out)
	}
}

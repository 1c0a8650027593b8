//go:build system

package e2e_test

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// inReadOnlyRoot runs the binary $1 in the directory $0 as a read-only root, after the commands in $2 have mounted its
// volumes.
const inReadOnlyRoot = `cd "$0"; mkdir -p proc tmp var/lib/weir; touch weir
mount --bind . .; cd "$0"; mount --bind "$1" weir; mount --rbind /proc proc; eval "$2"; mount -o remount,bind,ro .
unset TMPDIR; STATE_DIRECTORY=/var/lib/weir exec chroot . /weir run /weir.yaml`

// startInReadOnlyRoot returns the URL of a weir that buffers requests, and its admin address. The server responds with
// the announced length and the checksum of the body.
func startInReadOnlyRoot(t *testing.T, volumes string) (url, admin string) {
	app := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%d %x", r.ContentLength, sha256.Sum256(body))
	})
	root, addr, admin := t.TempDir(), weirtest.FreeAddr(t), weirtest.FreeAddr(t)
	text := fmt.Sprintf(`
admin: { address: %q }
entryPoints: { web: { address: %q, http3: {} } }
http:
  routers: { app: { rule: 'PathPrefix("/")', service: app, middlewares: [buffer], tls: {} } }
  middlewares: { buffer: { buffering: {} } }
  services: { app: { loadBalancer: { servers: [ { url: "http://%s" } ] } } }
`, admin, addr, app)
	if err := os.WriteFile(filepath.Join(root, "weir.yaml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"--mount", "sh", "-ec", inReadOnlyRoot, root, weirtest.Binary(t), volumes}
	weirtest.Start(t, "unshare", args, func() bool { return weir(t, "health", "--admin", admin).code == 0 })
	return "https://" + addr, admin
}

// uploadWithoutLength returns the status of an upload, and checks that a successful one has arrived with its length.
func uploadWithoutLength(t *testing.T, by http.RoundTripper, url string, size int) int {
	t.Helper()
	body := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(body)
	res, err := (&http.Client{Transport: by, Timeout: soon}).Post(url, "", io.MultiReader(bytes.NewReader(body)))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	got, _ := io.ReadAll(res.Body)
	if want := fmt.Sprintf("%d %x", size, sha256.Sum256(body)); res.StatusCode == 200 && string(got) != want {
		t.Errorf("over %s, the server got %s, want %s", res.Proto, got, want)
	}
	return res.StatusCode
}

func TestLargeUploadWithReadOnlyRoot(t *testing.T) {
	t.Parallel()
	const state = "mount --bind var/lib/weir var/lib/weir"
	for name, volumes := range map[string]string{"chart": "mount --bind tmp tmp; " + state, "image": state} {
		url, _ := startInReadOnlyRoot(t, volumes)
		h3 := &http3.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
		for _, by := range []http.RoundTripper{
			&http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true},
			&http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true, ForceAttemptHTTP2: true},
			h3,
		} {
			if status := uploadWithoutLength(t, by, url, 5<<20); status != 200 {
				t.Errorf("with the volumes of the %s: got the status %d", name, status)
			}
		}
		h3.Close()
	}
}

func TestUploadToFullDisk(t *testing.T) {
	t.Parallel()
	url, admin := startInReadOnlyRoot(t, "mount -t tmpfs -o size=6m none tmp; mount -t tmpfs none var/lib/weir")
	by := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true, ForceAttemptHTTP2: true}
	if status := uploadWithoutLength(t, by, url, 8<<20); status != 503 {
		t.Errorf("got the status %d, want 503", status)
	}
	weirtest.Eventually(t, soon, func() bool {
		return strings.Contains(weir(t, "errors", "--admin", admin).stdout, "/tmp: the disk is full")
	}, "weir errors names the disk")
	weirtest.Eventually(t, soon, func() bool { return uploadWithoutLength(t, by, url, 2<<20) == 200 }, "the space is free again")
}

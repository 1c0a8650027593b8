package weirtest

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// buildPebble compiles Pebble, Let's Encrypt's CA for tests, once per test binary. Its version is in tools/pebble/go.mod.
var buildPebble = sync.OnceValues(func() (string, error) {
	root, err := ModuleRoot()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(root, "bin", "pebble")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	lock, err := os.Open(dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		return "", err
	}
	path := filepath.Join(dir, "pebble")
	cmd := exec.Command("go", "build", "-o", path, "github.com/letsencrypt/pebble/v2/cmd/pebble")
	cmd.Dir = filepath.Join(root, "tools", "pebble")
	cmd.Env = append(os.Environ(), "GOTOOLCHAIN=auto")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	return path, nil
})

// BuildPebble returns the path of Pebble.
func BuildPebble(t testing.TB) string {
	t.Helper()
	path, err := buildPebble()
	if err != nil {
		t.Fatalf("build Pebble: %v", err)
	}
	return path
}

// PebbleOptions configure a CA.
type PebbleOptions struct {
	DNS      string        // address of its name server, which must know all names of the test
	Lifetime time.Duration // of certificates; 0 = 90 days
	Env      []string      // such as PEBBLE_WFE_NONCEREJECT=50
}

// Pebble is a CA that speaks ACME. It looks names up in its name server, and connects to ports of its own.
type Pebble struct {
	*Process
	Directory string // URL
	CAFile    string // PEM file of the CA that vouches for Directory
	HTTPPort  int    // where it asks for HTTP-01
	TLSPort   int    // where it connects for TLS-ALPN-01
}

// StartPebble starts a CA. It refuses blocked.test.
func StartPebble(t testing.TB, o PebbleOptions) *Pebble {
	t.Helper()
	path := BuildPebble(t)
	if o.Lifetime == 0 {
		o.Lifetime = 90 * 24 * time.Hour
	}
	authority := CA(t)
	own := authority.Server("127.0.0.1")
	listen := FreeAddr(t)
	p := &Pebble{Directory: "https://" + listen + "/dir", CAFile: authority.File, HTTPPort: FreePort(t), TLSPort: FreePort(t)}
	config, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": listen, "certificate": own.CertFile, "privateKey": own.KeyFile,
		"httpPort": p.HTTPPort, "tlsPort": p.TLSPort, "keyAlgorithm": "ecdsa",
		"domainBlocklist": []string{"blocked.test"},
		"retryAfter":      map[string]int{"authz": 1, "order": 1},
		"profiles":        map[string]any{"default": map[string]any{"description": "the only one", "validityPeriod": int(o.Lifetime / time.Second)}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "pebble.json")
	writeFile(t, file, 0o600, config)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: authority.Pool()}, DisableKeepAlives: true}}
	p.Process = startProcess(t, spec{
		name: "pebble", path: path, args: []string{"-config", file, "-dnsserver", o.DNS}, dir: dir,
		env: append([]string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0", "PEBBLE_AUTHZREUSE=0"}, o.Env...),
		ready: func(ctx context.Context) error {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.Directory, nil)
			if err != nil {
				return err
			}
			resp, err := client.Do(req)
			if err != nil {
				return err
			}
			_, err = io.Copy(io.Discard, resp.Body)
			return errors.Join(err, resp.Body.Close())
		},
	})
	return p
}

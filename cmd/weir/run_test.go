package main

import (
	"crypto/tls"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/cmd/weir/internal/localca"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestLocalCertificateIsRenewedWhileServing serves a printed configuration whose certificate is about to expire.
func TestLocalCertificateIsRenewedWhileServing(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	address := weirtest.FreeAddr(t)
	_, text, _ := weir("proxy", "--from", address, "--to", ":1", "--print")
	ca, err := localca.Load(localCADir())
	if err != nil {
		t.Fatal(err)
	}
	expireSoon := func() {
		if _, err := ca.Certificate("127.0.0.1", time.Now().AddDate(0, 0, -29)); err != nil {
			t.Fatal(err)
		}
	}
	expireSoon()
	// The other process has a state directory of its own, so it does not renew the certificate when it starts.
	state := stateDir()
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	weirtest.Weir(t, text)
	t.Setenv("STATE_DIRECTORY", state)
	validForAWeek := func() bool {
		conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return time.Until(conn.ConnectionState().PeerCertificates[0].NotAfter) > 7*24*time.Hour
	}
	if validForAWeek() {
		t.Fatal("the first certificate does not expire soon")
	}
	defer renewLocalCertificates(slog.Default(), 10*time.Millisecond)()
	expireSoon() // undoes the renewal at the start
	weirtest.Eventually(t, time.Minute, validForAWeek, "weir serves a renewed certificate")
}

func TestTrustDoesNotCreateACAToUninstall(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("STATE_DIRECTORY", dir)
	t.Setenv("PATH", "") // no program can change a trust store
	code, _, stderr := weir("trust", "--uninstall")
	if files, _ := os.ReadDir(dir); code != exitFailure || !strings.Contains(stderr, "has no CA yet") || len(files) > 0 {
		t.Errorf("exit code %d, %s, files %v", code, stderr, files)
	}
}

func TestStateOfAnEarlierImageIsKept(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("STATE_DIRECTORY", dir)
	for name, text := range map[string]string{
		".local/state/weir/certificates/a.json": "old", ".local/state/weir/cluster.json": "old", "cluster.json": "new",
	} {
		file := filepath.Join(dir, name)
		if os.MkdirAll(filepath.Dir(file), 0o700) != nil || os.WriteFile(file, []byte(text), 0o600) != nil {
			t.Fatal("cannot write ", file)
		}
	}
	linkOldImageState(slog.Default())
	for name, want := range map[string]string{"certificates/a.json": "old", "cluster.json": "new"} {
		if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != want {
			t.Errorf("%s: %q, %v, want %q", name, got, err, want)
		}
	}
}

func TestWeirYmlIsFound(t *testing.T) {
	// The files in /etc/weir of this host must not take precedence.
	defaults := defaultConfigPaths
	defaultConfigPaths = nil
	for _, path := range defaults {
		if !filepath.IsAbs(path) {
			defaultConfigPaths = append(defaultConfigPaths, path)
		}
	}
	t.Cleanup(func() { defaultConfigPaths = defaults })
	t.Chdir(t.TempDir())
	for command, want := range map[string]int{"check": exitUsage, "run": exitFailure} {
		if code, _, stderr := weir(command); code != want || !strings.Contains(stderr, "no configuration") {
			t.Errorf("%s without a file: exit code %d, %s", command, code, stderr)
		}
	}
	t.Chdir(filepath.Dir(writeFile(t, "weir.yml", good)))
	if code, _, stderr := weir("check"); code != exitOK {
		t.Errorf("exit code %d, %s", code, stderr)
	}
}

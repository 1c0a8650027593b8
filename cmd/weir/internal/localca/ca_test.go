package localca

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const day = 24 * time.Hour

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// verify checks a certificate file as a client would that trusts root.crt.
func verify(ca *CA, file, name string, now time.Time) error {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(ca.RootFile())))
	_, err := must(tls.LoadX509KeyPair(file, file)).Leaf.Verify(x509.VerifyOptions{DNSName: name, Roots: roots, CurrentTime: now})
	return err
}

func TestCertificates(t *testing.T) {
	dir, now := filepath.Join(t.TempDir(), "ca"), time.Now()
	ca := must(Open(dir, now))
	for _, name := range []string{"app.localhost", "127.0.0.1", "::1"} {
		file := must(ca.Certificate(name, now))
		if err := verify(ca, file, name, now); err != nil {
			t.Error(err)
		}
		if verify(ca, file, "other.localhost", now) == nil {
			t.Errorf("the certificate for %s is valid for another name", name)
		}
	}
	for path, want := range map[string]os.FileMode{".": 0o700, "root.key": 0o600, "certificates/app.localhost.pem": 0o600} {
		if got := must(os.Stat(filepath.Join(dir, path))).Mode().Perm(); got != want {
			t.Errorf("%s has mode %o, want %o", path, got, want)
		}
	}
	if bytes.Contains(must(os.ReadFile(ca.RootFile())), []byte("PRIVATE")) {
		t.Error("root.crt contains the key")
	}
}

func TestConcurrentStartsShareOneRoot(t *testing.T) {
	dir, roots := t.TempDir(), make([]string, 8)
	var wg sync.WaitGroup
	for i := range roots {
		wg.Go(func() { roots[i] = string(must(Open(dir, time.Now())).RootPEM()) })
	}
	wg.Wait()
	if n := len(slices.Compact(roots)); n != 1 {
		t.Errorf("%d different roots", n)
	}
}

func TestRenew(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	if err := Renew(dir, now); err != nil || len(must(os.ReadDir(dir))) > 0 {
		t.Errorf("without a CA: %v, or files were created", err)
	}
	ca := must(Open(dir, now))
	file := must(ca.Certificate("localhost", now))
	first := must(os.ReadFile(file))
	if err := Renew(dir, now.Add(19*day)); err != nil || !bytes.Equal(first, must(os.ReadFile(file))) {
		t.Errorf("renewed too early, or %v", err)
	}
	if err := Renew(dir, now.Add(21*day)); err != nil {
		t.Fatal(err)
	}
	if err := verify(ca, file, "localhost", now.Add(50*day)); err != nil {
		t.Errorf("not renewed: %v", err)
	}
	if err := Renew(dir, now.Add(rootLifetime+day)); err == nil || !strings.Contains(err.Error(), "has expired") {
		t.Errorf("with an expired root: %v", err)
	}
}

func TestDamagedOrLostRoot(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	must(must(Open(dir, now)).Certificate("localhost", now))
	key := filepath.Join(dir, "root.key")
	must(0, os.WriteFile(key, []byte("damaged"), 0o600))
	if _, err := Open(dir, now); err == nil || string(must(os.ReadFile(key))) != "damaged" {
		t.Errorf("a damaged root was replaced: %v", err)
	}
	must(0, os.Remove(key))
	ca := must(Open(dir, now))
	if err := verify(ca, must(ca.Certificate("localhost", now)), "localhost", now); err != nil {
		t.Errorf("with a new root: %v", err)
	}
}

// fakePrograms sets a PATH with only install, rm and stand-ins for the given programs, so that no real trust store can
// change. It returns a function that lists the calls of the stand-ins.
func fakePrograms(t *testing.T, programs ...string) (calls func() string) {
	bin := t.TempDir()
	log := filepath.Join(bin, "calls")
	must(0, os.WriteFile(log, nil, 0o600))
	for _, real := range []string{"install", "rm"} {
		must(0, os.Symlink(must(exec.LookPath(real)), filepath.Join(bin, real)))
	}
	for _, name := range programs {
		must(0, os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\necho "+name+` "$@" >> `+log+"\n"), 0o755))
	}
	t.Setenv("PATH", bin)
	return func() string { return string(must(os.ReadFile(log))) }
}

func TestSystemStores(t *testing.T) {
	ca := must(Open(t.TempDir(), time.Now()))
	for dir, update := range map[string]string{
		"usr/local/share/ca-certificates":          "update-ca-certificates",
		"etc/pki/ca-trust/source/anchors":          "update-ca-trust extract",
		"etc/ca-certificates/trust-source/anchors": "trust extract-compat",
		"etc/pki/trust/anchors":                    "update-ca-certificates",
	} {
		t.Run(dir, func(t *testing.T) {
			calls := fakePrograms(t, strings.Fields(update)[0])
			h := Host{Root: t.TempDir()}
			dir := filepath.Join(h.Root, dir)
			must(0, os.MkdirAll(dir, 0o755))
			file := must(ca.Trust(h, true))[0]
			if filepath.Dir(file) != dir || filepath.Ext(file) != ".crt" || must(os.Stat(file)).Mode() != 0o644 ||
				!bytes.Equal(must(os.ReadFile(file)), ca.RootPEM()) {
				t.Errorf("%s is not the root certificate, readable by all", file)
			}
			must(ca.Trust(h, false))
			if len(must(os.ReadDir(dir))) > 0 || calls() != strings.Repeat(update+"\n", 2) {
				t.Errorf("files are left, or the calls are wrong:\n%s", calls())
			}
		})
	}
}

func TestBrowserDatabases(t *testing.T) {
	ca := must(Open(t.TempDir(), time.Now()))
	h := Host{Root: t.TempDir(), Home: t.TempDir(), AsUser: []string{"as-ada"}}
	db := filepath.Join(h.Home, ".mozilla/firefox/x.default")
	must(0, os.MkdirAll(db, 0o700))
	must(0, os.WriteFile(filepath.Join(db, "cert9.db"), nil, 0o600))
	fakePrograms(t)
	if stores, _ := ca.Trust(h, true); len(stores) > 0 || !h.NeedsCertutil() {
		t.Errorf("without certutil: updated %v", stores)
	}
	calls := fakePrograms(t, "certutil", "as-ada")
	stores, err := ca.Trust(h, true)
	if !slices.Equal(stores, []string{db}) || err == nil || !strings.Contains(err.Error(), "no system trust store") {
		t.Errorf("updated %v: %v", stores, err)
	}
	_, _ = ca.Trust(h, false)
	prefix := "as-ada certutil -d sql:" + db + " -n " + strings.ReplaceAll(ca.root.Leaf.Subject.CommonName, " ", "-")
	if want := prefix + " -A -t C,, -a\n" + prefix + " -L\n" + prefix + " -D\n"; calls() != want {
		t.Errorf("calls:\n%swant:\n%s", calls(), want)
	}
}

package weirtest

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
)

// The latest release.
const (
	previousVersion = "0.6.0"
	previousCommit  = "ab1f96c7fae0a7743caff3c368847927d4ee7132"
)

// PreviousBinary returns the path of the latest release's slim build, which compiles in a fraction of the time. It
// builds the release from the git history, and keeps the binary in the user's cache directory.
func PreviousBinary(t testing.TB) string {
	t.Helper()
	root, err := ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(cache, "weir-releases", previousCommit+"-slim-"+runtime.GOARCH, "weir")
	if _, err := os.Stat(path); err == nil {
		return path
	}
	if err := buildPrevious(root, path); err != nil {
		t.Fatalf("build weir %s: %v", previousVersion, err)
	}
	return path
}

// buildPrevious builds the latest release from a repository. The binary appears at path only when it is complete.
func buildPrevious(repository, path string) error {
	if err := runIn(repository, "git", "cat-file", "-e", previousCommit+"^{commit}"); err != nil {
		return fmt.Errorf("cannot read commit %.8s from the git history; in a shallow clone, "+
			"run git fetch --unshallow: %w", previousCommit, err)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	source, err := os.MkdirTemp(filepath.Dir(path), "source-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(source)
	archive := filepath.Join(source, "source.tar")
	if err := runIn(repository, "git", "archive", "-o", archive, previousCommit); err != nil {
		return err
	}
	if err := runIn(source, "tar", "-xf", archive); err != nil {
		return err
	}
	// The compiler's flags come from GOFLAGS, as for Binary, so that both builds share the build cache.
	ldflags := "-ldflags=-s -w -X main.version=" + previousVersion + " -X main.commit=" + previousCommit
	if err := runIn(source, "go", "build", "-tags=slim", "-buildvcs=false", ldflags, "./cmd/weir"); err != nil {
		return err
	}
	return os.Rename(filepath.Join(source, "weir"), path)
}

// runIn runs a step of a build. Unlike Run, it has no time limit.
func runIn(dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GOTOOLCHAIN=auto")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}

// PreviousWeir is WeirToUpgrade with PreviousBinary as the first process.
func (h *Host) PreviousWeir(config string) *UpgradableWeir {
	h.t.Helper()
	dir := h.t.TempDir()
	u := &UpgradableWeir{Program: filepath.Join(dir, "weir"), log: filepath.Join(dir, "log")}
	u.Install(h.t, PreviousBinary(h.t))
	enter, args := h.command(Tool(h.t, "sh"), "-c", `exec "$@" >>"$0" 2>&1`, u.log, u.Program)
	client := &http.Client{Transport: &http.Transport{DialContext: h.Dial}}
	u.WeirProcess = startWeir(h.t, client, append([]string{enter}, args...), config)
	h.t.Cleanup(func() { u.stopAll(h.t) })
	return u
}

package main

import (
	"compress/gzip"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// unzip returns the content of a compressed file. That of a profile has the names of functions.
func unzip(t *testing.T, path string) string {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	r, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestProfilesAreKept saves a profile of weir, and still measures the rounds. For weir without profiling
// support there is an error.
func TestProfilesAreKept(t *testing.T) {
	sc := scenarioNamed(t, "http-keepalive")
	measure := func(path string) (*outcome, string) {
		r := shortRunner(t, io.Discard, &entrant{Name: "weir", Path: path, balancer: weir(path)})
		r.rounds, r.profiles, r.duration = 1, t.TempDir(), time.Second
		got, err := r.scenario(context.Background(), sc)
		if err != nil {
			t.Fatal(err)
		}
		return got, filepath.Join(r.profiles, "http-keepalive.pprof")
	}
	path := filepath.Join(t.TempDir(), "weir")
	// The tag notracing shares what is compiled with a test of cmd/weir.
	if said, err := exec.Command("go", "build", "-tags", "notracing,profiling", "-ldflags", "-s -w", "-o", path, "../cmd/weir").CombinedOutput(); err != nil {
		t.Fatalf("build weir: %v\n%s", err, said)
	}
	got, profile := measure(path)
	if row := got.Rows[0]; row.Failed != "" || len(row.Samples) != 1 {
		t.Fatalf("failed: %q, %d samples", row.Failed, len(row.Samples))
	}
	if names := unzip(t, profile); !strings.Contains(names, "eventloop.(*Loop).Run") {
		t.Errorf("the profile of %d bytes does not know the event loop", len(names))
	}

	got, profile = measure(weirtest.Binary(t))
	if row := got.Rows[0]; !strings.Contains(row.Failed, "-tags profiling") {
		t.Errorf("a weir without profiles: %q", row.Failed)
	}
	if _, err := os.Stat(profile); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("it left a file: %v", err)
	}
}

//go:build system

package main

import (
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirlb/weir/bench/proc"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestProfilingTag checks that weir serves profiles only if it is built with the tag profiling.
func TestProfilingTag(t *testing.T) {
	tagged := filepath.Join(t.TempDir(), "weir")
	// The test of the tag notracing builds with the same tags, so the two share the build cache.
	build := exec.Command("go", "build", "-tags", "notracing,profiling", "-ldflags", "-s -w", "-o", tagged, "../cmd/weir")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build weir: %v\n%s", err, out)
	}
	for _, tt := range []struct {
		name, path string
		want       int
	}{
		{"default", weirtest.Binary(t), http.StatusNotFound},
		{"profiling", tagged, http.StatusOK},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b, at := weir(tt.path), example(t, shapeTCP)
			at.Admin = weirtest.FreeAddr(t)
			if err := b.write(shapeTCP, &at); err != nil {
				t.Fatal(err)
			}
			p, err := b.start(t.Context(), tt.path, b.args, at, proc.Anywhere)
			if err != nil {
				t.Fatal(err)
			}
			defer p.Kill()
			var res *http.Response
			weirtest.Eventually(t, time.Minute, func() bool {
				res, err = http.Get("http://" + at.Admin + "/debug/pprof/heap")
				return err == nil
			}, "the admin endpoint responds")
			defer res.Body.Close()
			if res.StatusCode != tt.want {
				t.Errorf("status %d, want %d", res.StatusCode, tt.want)
			}
		})
	}
}

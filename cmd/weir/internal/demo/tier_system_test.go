//go:build system

package demo

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestSceneTier runs the scene of `make demo`.
func TestSceneTier(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cmd := weirtest.NewNetwork(t).Host().Command(weirtest.Binary(t), "demo", "--scene", "tier")
	cmd.Env = append(cmd.Environ(), "TMPDIR="+dir)
	out, err := cmd.CombinedOutput()
	left, _ := filepath.Glob(dir + "/*")
	if len(left) != 1 {
		t.Fatalf("the demo leaves %v, want only its log:\n%s", left, out)
	}
	log, _ := os.ReadFile(left[0])
	weirtest.CheckPanics(t, string(log))
	if lines := strings.Count(string(out), "\n"); err != nil || lines > 24 {
		t.Fatalf("got %v and %d lines, want success on one screen:\n%s\n%s", err, lines, out, log)
	}
	for _, want := range []string{
		`Database writes .* ms  db-1`, `DNS over UDP .* dns-1 dns-2`, `TLS .* shop.* ms  shop`, `TLS .* blog.* ms  blog`,
		`HTTP, .* web-1 web-2`, `Primary dies.* db-1.*, then db-2`, `An HTTP server dies .*, then web-2`,
		`A DNS server dies +\d+ +0 .*, then dns-2`, `Node lb-3 .*, then db-2`, `The owner .*, then lb-\d.*`,
	} {
		if !regexp.MustCompile(`(?m)^` + want + `$`).Match(out) {
			t.Errorf("no line matches %s:\n%s", want, out)
		}
	}
}

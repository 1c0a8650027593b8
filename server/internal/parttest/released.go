package parttest

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// EnterReleasedState changes the working directory to a copy of the files that release 2cc9f569 wrote. A copy is needed
// because weir renames unreadable files, and the history refers to weir.yaml by a relative path.
func EnterReleasedState(t *testing.T) {
	t.Helper()
	root, err := weirtest.ModuleRoot()
	must(t, err)
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join(root, "internal/released/testdata/2cc9f569"))))
	t.Chdir(dir)
}

// ReleasedConfig loads the configuration of the released state.
func ReleasedConfig(t *testing.T) *config.Config {
	t.Helper()
	cfg, err := config.Load("weir.yaml")
	must(t, err)
	return cfg
}

// ReleasedTime returns a time in the minute in which the files were written.
func ReleasedTime(second, nanosecond int) time.Time {
	return time.Date(2026, 12, 26, 7, 53, second, nanosecond, time.UTC)
}

// CheckReleased reports how a restored value differs from the expected one.
func CheckReleased[T any](t *testing.T, what string, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateComparable(netip.Addr{}, netip.AddrPort{})); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

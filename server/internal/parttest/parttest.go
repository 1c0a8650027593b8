// Package parttest provides the test helpers that the server and its parts share.
package parttest

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Read returns the content of a file.
func Read(t *testing.T, file string) []byte {
	t.Helper()
	b, err := os.ReadFile(file)
	must(t, err)
	return b
}

// Parse parses a YAML configuration.
func Parse(t testing.TB, text string) *config.Config {
	t.Helper()
	cfg, err := config.Parse("weir.yaml", []byte(text))
	if err != nil {
		t.Fatalf("parse:\n%v\n%s", err, text)
	}
	return cfg
}

// Write replaces a file atomically, because it may be watched.
func Write(t *testing.T, file, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(file), 0o755))
	must(t, os.WriteFile(file+".next", []byte(text), 0o644))
	must(t, os.Rename(file+".next", file))
}

// Log is a log buffer that is safe for concurrent use. Create it with NewLog.
type Log struct {
	Panics *weirtest.PanicWatch

	mu sync.Mutex
	b  strings.Builder
}

// NewLog returns a log that fails the test if it receives a recovered panic.
func NewLog(t testing.TB) *Log { return &Log{Panics: weirtest.WatchPanics(t)} }

// Write implements io.Writer.
func (s *Log) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.b.Write(p)
	return s.Panics.Write(p)
}

// String returns everything that has been written.
func (s *Log) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

// Release is a released version with samples of its stored files.
type Release struct {
	Name    string
	written time.Time // the minute in which the samples were written
}

// Time returns a time relative to the minute in which the samples were written.
func (r Release) Time(second, nanosecond int) time.Time {
	return r.written.Add(time.Duration(second)*time.Second + time.Duration(nanosecond))
}

// EachRelease runs a subtest for each release, with a copy of its samples as the working directory. A copy is needed
// because weir renames unreadable files, and the history refers to weir.yaml by a relative path.
func EachRelease(t *testing.T, test func(*testing.T, Release)) { EachReleaseSince(t, "2cc9f569", test) }

// EachReleaseSince is EachRelease for a file that the releases before first did not write.
func EachReleaseSince(t *testing.T, first string, test func(*testing.T, Release)) {
	root, err := weirtest.ModuleRoot()
	must(t, err)
	all := []Release{
		{"2cc9f569", time.Date(2026, 12, 26, 7, 53, 0, 0, time.UTC)},
		{"50af88c4", time.Date(2026, 12, 29, 5, 30, 0, 0, time.UTC)},
		{"57d7eaf5", time.Date(2026, 12, 30, 22, 23, 0, 0, time.UTC)},
		{"cc979cd0", time.Date(2027, 1, 2, 18, 47, 0, 0, time.UTC)},
		{"ab1f96c7", time.Date(2027, 1, 10, 11, 11, 0, 0, time.UTC)},
	}
	start := slices.IndexFunc(all, func(r Release) bool { return r.Name == first })
	for _, r := range all[start:] {
		t.Run(r.Name, func(t *testing.T) {
			dir := t.TempDir()
			must(t, os.CopyFS(dir, os.DirFS(filepath.Join(root, "internal/released/testdata", r.Name))))
			t.Chdir(dir)
			test(t, r)
		})
	}
}

// ReleasedConfig loads the configuration of the released state.
func ReleasedConfig(t *testing.T) *config.Config {
	t.Helper()
	cfg, err := config.Load("weir.yaml")
	must(t, err)
	return cfg
}

// HashedConfig loads a configuration whose hashes are known from a release.
func HashedConfig(t *testing.T, name string) *config.Config {
	t.Helper()
	root, err := weirtest.ModuleRoot()
	must(t, err)
	t.Setenv("MONITOR_PASSWORD", "secret")
	t.Setenv("CONSUL_HTTP_ADDR", "")
	cfg, err := config.Load(filepath.Join(root, "internal/released/testdata/hashes", name))
	must(t, err)
	return cfg
}

// CheckReleased reports how a restored value differs from the expected one.
func CheckReleased[T any](t *testing.T, what string, want, got T, options ...cmp.Option) {
	t.Helper()
	options = append(options, cmpopts.EquateComparable(netip.Addr{}, netip.AddrPort{}))
	if diff := cmp.Diff(want, got, options...); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

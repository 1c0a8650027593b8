// Package parttest has the test helpers that the server and its parts share.
package parttest

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/weirlb/weir/config"
)

// Read returns the content of a file.
func Read(t *testing.T, file string) []byte {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// Parse returns the configuration in a YAML text.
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
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file+".next", []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(file+".next", file); err != nil {
		t.Fatal(err)
	}
}

// Log collects the log of several goroutines.
type Log struct {
	mu sync.Mutex
	b  strings.Builder
}

func (s *Log) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *Log) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

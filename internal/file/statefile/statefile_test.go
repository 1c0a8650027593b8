package statefile

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestWrite(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "state")
	for _, want := range []string{"first version", "second"} {
		if err := Write(path, []byte(want)); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("read %q, %v, want %q", got, err, want)
		}
	}
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
		t.Errorf("stat: %v, %v, want mode 0600", info, err)
	}
}

func TestFailedWriteLeavesNoTemporaryFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "state")
	if err := os.Mkdir(path, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := Write(path, []byte("content")); err == nil {
		t.Error("Write replaced a directory")
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 1 {
		t.Errorf("the directory has %v, %v, want one entry", entries, err)
	}
}

func TestSetAside(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state")
	if err := Write(path, []byte("broken")); err != nil {
		t.Fatal(err)
	}
	renamed, err := SetAside(path, time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))
	if want := path + ".unusable-20260102T030405"; err != nil || renamed != want {
		t.Fatalf("got %q, %v, want %q", renamed, err, want)
	}
	if got, err := os.ReadFile(renamed); err != nil || string(got) != "broken" {
		t.Errorf("read %q, %v", got, err)
	}
}

func TestRemoveLeftovers(t *testing.T) {
	for _, tt := range []struct {
		name, content string
		age           time.Duration
		stays         bool
	}{
		{".new-1", "{}", time.Hour, false},
		{".new-1", "{", 0, true},
		{"cluster-a-b.json.1", "{", time.Hour, false},
		{"cluster-a-b.json.1", "{}", time.Hour, true},
		{"cluster-a-b.json", "{", time.Hour, true},
	} {
		path, written := filepath.Join(t.TempDir(), tt.name), time.Now().Add(-tt.age)
		if err := errors.Join(os.WriteFile(path, []byte(tt.content), 0o600), os.Chtimes(path, written, written)); err != nil {
			t.Fatal(err)
		}
		RemoveLeftovers(filepath.Dir(path))
		if _, err := os.Stat(path); (err == nil) != tt.stays {
			t.Errorf("got %v, want %+v", err, tt)
		}
	}
}

package weirtest

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestPreviousReleaseNeedsTheHistory(t *testing.T) {
	repository := t.TempDir()
	Run(t, "git", "init", repository)
	err := buildPrevious(repository, filepath.Join(t.TempDir(), "weir"))
	if err == nil || !strings.Contains(err.Error(), "git fetch --unshallow") {
		t.Errorf("got %v, want advice to fetch the history", err)
	}
}

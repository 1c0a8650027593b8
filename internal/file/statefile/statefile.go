// Package statefile writes the files in which weir keeps state across restarts.
package statefile

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"time"
)

// Write replaces a file atomically and durably: a crash or a full disk leaves either the old content or the new. Only
// the owner can read the file. The directory must exist.
func Write(path string, content []byte) error {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, ".new-*")
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return SyncDir(dir)
}

// SyncDir makes the renames and removals in a directory durable.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// SetAside renames an unusable file so that an operator can examine it, and returns the new path.
func SetAside(path string, now time.Time) (string, error) {
	renamed := path + ".unusable-" + now.UTC().Format("20060102T150405")
	return renamed, os.Rename(path, renamed)
}

var (
	temporaryName = regexp.MustCompile(`^\.(new|config-history)-\d+$`)
	// Earlier releases also used these names, which an operator's backup may have too.
	ambiguousName = regexp.MustCompile(`^cluster-.+\.json\.\d+$`)
)

// RemoveLeftovers removes the temporary files that killed processes have left in a directory, because they may hold
// secrets. A recent file is removed a minute later: another process may still be writing it.
func RemoveLeftovers(dir string) {
	entries, _ := os.ReadDir(dir) // Write reports an unusable directory
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if !e.Type().IsRegular() || !isLeftover(path) {
			continue
		}
		remove := func() { _ = os.Remove(path) } // its writer may have renamed it
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) < time.Minute {
			time.AfterFunc(time.Minute, remove)
		} else {
			remove()
		}
	}
}

func isLeftover(path string) bool {
	if ambiguousName.MatchString(filepath.Base(path)) {
		content, err := os.ReadFile(path)
		return err == nil && !json.Valid(content)
	}
	return temporaryName.MatchString(filepath.Base(path))
}

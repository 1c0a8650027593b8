// Package statefile writes the files in which weir keeps state across restarts.
package statefile

import (
	"errors"
	"os"
	"path/filepath"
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

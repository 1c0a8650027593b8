// Package replaced tracks which files have been replaced, so that a watcher does not have to read the other files.
package replaced

import (
	"iter"
	"maps"
	"os"
)

// Tracker collects change events. The zero value knows no files.
type Tracker struct {
	// Files maps the real path of each known file to the paths under which the configuration has that file.
	Files map[string][]string

	replaced map[string]os.FileInfo // by real path, as found after the last event
	complete bool                   // no other change has happened since Reset
}

// Reset forgets all events. upToDate says that the caller knows the content of all files, and receives their events.
func (t *Tracker) Reset(upToDate bool) { t.replaced, t.complete = nil, upToDate }

// Invalidate records that any file may have changed.
func (t *Tracker) Invalidate() { t.complete = false }

// Add records an event for a real path. Anything but a known regular file invalidates the tracker.
func (t *Tracker) Add(path string) {
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() || t.Files[path] == nil {
		t.Invalidate()
		return
	}
	if t.replaced == nil {
		t.replaced = make(map[string]os.FileInfo)
	}
	t.replaced[path] = info
}

// Paths yields the real paths of the replaced files.
func (t *Tracker) Paths() iter.Seq[string] { return maps.Keys(t.replaced) }

// Read returns the contents of the replaced files by their paths in the configuration. It returns nil if the tracker is
// invalid, or if a file has changed again since its event: that content may be partly written, or may depend on changes
// whose events are still queued.
func (t *Tracker) Read(read func(path string) ([]byte, error)) map[string][]byte {
	if !t.complete {
		return nil
	}
	contents := make(map[string][]byte)
	for path, info := range t.replaced {
		data, err := read(path)
		if err != nil || int64(len(data)) != info.Size() || !isUnchanged(path, info) {
			return nil
		}
		for _, file := range t.Files[path] {
			contents[file] = data
		}
	}
	return contents
}

func isUnchanged(path string, before os.FileInfo) bool {
	now, err := os.Lstat(path)
	return err == nil && os.SameFile(now, before) && now.ModTime().Equal(before.ModTime())
}

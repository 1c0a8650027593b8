package instance

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

const (
	historiesPrefix = "histories-"
	// firstHistory describes the history that is directly in the state directory, where all releases look for it.
	firstHistory = "first"
)

// History holds the directory of an instance's configuration history.
//
// That is not the directory of the Store. The history decides which configuration runs, so it is needed before there is a
// plan. Its match is also stricter: instances with a common server may use each other's fences, but not their
// configurations.
type History struct {
	Dir  string
	lock *directory
}

// OpenHistory chooses the directory of the history. belongs reports whether the history in a directory was last used with
// the instance's files. The caller must call Release.
func (o Options) OpenHistory(belongs func(dir string) bool) *History {
	d := o.chooseHistory(belongs)
	if d.owner.Format == 0 || !o.equal(d.owner.Identity) {
		d.owner = owner{Format: ownerFormat, Identity: o.Identity}
		_ = d.writeOwner() // saving the history reports an unusable directory
	}
	return &History{o.historyDir(d), d}
}

// Release frees the directory for other processes. h may be nil.
func (h *History) Release() {
	if h != nil {
		h.lock.release()
	}
}

// LikelyHistories returns the directories whose history may be from the instance's origin. It needs no other part of the
// identity, so it works before the files are loaded.
func (o Options) LikelyHistories() (dirs []string) {
	for _, d := range o.histories() {
		if d.owner.Format == 0 || slices.Equal(o.Origin, d.owner.Origin) {
			dirs = append(dirs, o.historyDir(d))
		}
	}
	return dirs
}

func (o Options) chooseHistory(belongs func(dir string) bool) *directory {
	for _, d := range o.histories() {
		last := d.owner.Identity
		sameOrigin := slices.Equal(o.Origin, last.Origin)
		// Two instances that run side by side differ in all their addresses.
		edited := overlap(o.Listen, last.Listen) || (sameOrigin && (o.Admin == last.Admin || len(o.Listen) == 0))
		own := o.hash() == last.hash() || ((edited || d.owner.Format == 0) && belongs(o.historyDir(d)))
		if own && d.acquire(o.equal(last) || (o.Upgrade && sameOrigin)) {
			return d
		}
	}
	for n := 1; ; n++ {
		d := readDirectory(filepath.Join(o.ownHistories(), fmt.Sprint(o.hash(), "-", n)))
		if d.owner.Format == 0 && d.acquire(false) {
			return d
		}
	}
}

// histories returns the directories that the instance may use, the most similar first.
func (o Options) histories() (all []*directory) {
	parent := o.ownHistories()
	entries, _ := os.ReadDir(parent) // often missing
	for _, e := range entries {
		if d := readDirectory(filepath.Join(parent, e.Name())); e.Name() != firstHistory && d.owner.Format != 0 {
			all = append(all, d)
		}
	}
	if o.Named && !o.FirstHistoryIsForeign() { // as in choose
		all = append(all, readDirectory(filepath.Join(parent, firstHistory)))
	}
	o.sortBySimilarity(all)
	return all
}

// ownHistories returns the directory with the histories of this process's user. Users cannot read each other's files, and
// a history can make weir run programs, so root must not find one that the owner of its default directory has placed.
func (o Options) ownHistories() string {
	entries, _ := os.ReadDir(o.Root) // often missing
	for _, e := range entries {
		if path := filepath.Join(o.Root, e.Name()); strings.HasPrefix(e.Name(), historiesPrefix) && !isForeign(path) {
			return path // its name can have another user's number after a chown
		}
	}
	path := filepath.Join(o.Root, fmt.Sprint(historiesPrefix, os.Geteuid()))
	for !o.Named && isForeign(path) { // a named directory may be on a file system that does not keep owners
		path += "-new"
	}
	return path
}

// FirstHistoryIsForeign reports whether the history directly in the state directory belongs to another user.
func (o Options) FirstHistoryIsForeign() bool {
	return isForeign(filepath.Join(o.Root, o.HistoryFile))
}

// isForeign reports whether a file exists, and belongs to another user.
func isForeign(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid()
}

func (o Options) historyDir(d *directory) string {
	if filepath.Base(d.path) == firstHistory {
		return o.Root
	}
	return d.path
}

package config

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// Limits of the files of one configuration. In practice, only a symbolic link that
// points outside the configuration reaches them.
const (
	maxFiles       = 10_000
	maxDirectories = 1000
	maxLevels      = 16 // nesting depth
)

// search collects the files at the paths of a configuration.
type search struct {
	files    []string
	dirs     []string            // read, or unreadable
	known    map[string]struct{} // real paths of these files and directories
	full     bool                // a limit was reached: stop collecting
	hollow   string              // a given directory that needs no files
	problems Problems
}

// find returns the given files, and those in the given directories and below. Files
// of a directory are sorted by name. No file occurs twice, even if symbolic links
// point to it.
func find(paths []string) *search { return findBeside(paths, "") }

// findBeside is find, where the directory hollow may be empty.
func findBeside(paths []string, hollow string) *search {
	s := &search{known: make(map[string]struct{}), hollow: hollow}
	if len(paths) == 0 {
		s.fail("configuration", "no file given", "")
	}
	for _, path := range paths {
		if !isDir(path) {
			s.known[realPath(path)] = struct{}{} // so that its directory does not add it again
		}
	}
	for _, path := range paths {
		s.named(path)
	}
	return s
}

// named collects the files at a path given to the loader.
func (s *search) named(path string) {
	info, err := os.Stat(path)
	if err != nil {
		s.fail(path, "cannot be read: "+reason(err), "")
		return
	}
	if !info.IsDir() {
		s.file(path)
		return
	}
	before, real := len(s.problems), realPath(path)
	if s.isNew(real) && !s.directory(path, real, 1) && len(s.problems) == before && path != s.hollow {
		s.fail(path, "the directory holds no .yaml, .yml, .toml or .json file", "")
	}
}

// directory collects the files in a directory; real is its path without symbolic
// links. It reports whether there are any, those already known included.
func (s *search) directory(dir, real string, level int) (holds bool) {
	switch {
	case level > maxLevels:
		s.fail(dir, fmt.Sprintf("more than %d nested directories", maxLevels), "")
		return false
	case len(s.dirs) == maxDirectories:
		s.full = true
		s.fail(dir, fmt.Sprintf("more than %d directories", maxDirectories), "check for a symbolic link that points outside the configuration")
		return false
	}
	s.dirs = append(s.dirs, dir)
	entries, err := os.ReadDir(dir)
	if err != nil {
		s.fail(dir, "cannot be read: "+reason(err), "subdirectories are part of the configuration unless their names start with a dot")
		return false
	}
	for _, e := range entries {
		if !s.full && !isHidden(e.Name()) && s.entry(filepath.Join(dir, e.Name()), filepath.Join(real, e.Name()), e, level) {
			holds = true
		}
	}
	return holds
}

// entry collects an entry of a directory. The result is that of directory.
func (s *search) entry(path, real string, e fs.DirEntry, level int) (holds bool) {
	inner := e.IsDir()
	if e.Type()&fs.ModeSymlink != 0 {
		real, inner = realPath(path), isDir(path)
	}
	switch {
	case inner:
		return !s.isNew(real) || s.directory(path, real, level+1)
	case !isConfigName(e.Name()):
		return false
	}
	if s.isNew(real) {
		s.file(path)
	}
	return true
}

func (s *search) file(path string) {
	if len(s.files) == maxFiles {
		s.full = true
		s.fail(path, fmt.Sprintf("more than %d files", maxFiles), "")
		return
	}
	s.files = append(s.files, path)
}

// isNew reports whether a real path was not seen before, and remembers it.
func (s *search) isNew(real string) bool {
	_, met := s.known[real]
	s.known[real] = struct{}{}
	return !met
}

func (s *search) fail(path, message, hint string) {
	s.problems = append(s.problems, Problem{File: path, Message: message, Hint: hint})
}

// isConfigName reports whether a file in a directory belongs to the configuration.
func isConfigName(name string) bool {
	return !isHidden(name) && filepath.Ext(name) != "" && tree.Format(name) != ""
}

// isHidden reports whether a name in a directory is skipped: editors use such names
// for drafts, and Kubernetes for the targets of its symbolic links.
func isHidden(name string) bool { return strings.HasPrefix(name, ".") }

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// realPath returns the absolute path without symbolic links, as far as it can be
// resolved.
func realPath(path string) string {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		path = real
	}
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	return path
}

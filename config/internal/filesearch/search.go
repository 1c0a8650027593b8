// Package filesearch finds the configuration files in files and directories.
package filesearch

import (
	"errors"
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
	MaxDirectories = 1000
	MaxLevels      = 16 // nesting depth
)

// Result holds the files at the paths of a configuration.
type Result struct {
	Files    []string
	Dirs     []string            // read, or unreadable
	known    map[string]struct{} // real paths of these files and directories
	full     bool                // a limit was reached: stop collecting
	hollow   string              // a given directory that needs no files
	Problems tree.Problems
}

// Find returns the given files, and those in the given directories and below. Files
// of a directory are sorted by name. No file occurs twice, even if symbolic links
// point to it.
func Find(paths []string) *Result { return FindBeside(paths, "") }

// FindBeside is Find, where the directory hollow may be empty.
func FindBeside(paths []string, hollow string) *Result {
	s := &Result{known: make(map[string]struct{}), hollow: hollow}
	if len(paths) == 0 {
		s.fail("configuration", "no file given", "")
	}
	for _, path := range paths {
		if !IsDir(path) {
			s.known[RealPath(path)] = struct{}{} // so that its directory does not add it again
		}
	}
	for _, path := range paths {
		s.named(path)
	}
	return s
}

// Has reports whether the result has a file or directory under any name.
func (s *Result) Has(path string) bool {
	_, known := s.known[RealPath(path)]
	return known
}

// named collects the files at a path given to the loader.
func (s *Result) named(path string) {
	info, err := os.Stat(path)
	if err != nil {
		s.fail(path, "cannot be read: "+Reason(err), "")
		return
	}
	if !info.IsDir() {
		s.file(path)
		return
	}
	before, real := len(s.Problems), RealPath(path)
	if s.isNew(real) && !s.directory(path, real, 1) && len(s.Problems) == before && path != s.hollow {
		s.fail(path, "the directory holds no .yaml, .yml, .toml or .json file", "")
	}
}

// directory collects the files in a directory; real is its path without symbolic
// links. It reports whether there are any, those already known included.
func (s *Result) directory(dir, real string, level int) (holds bool) {
	switch {
	case level > MaxLevels:
		s.fail(dir, fmt.Sprintf("more than %d nested directories", MaxLevels), "")
		return false
	case len(s.Dirs) == MaxDirectories:
		s.full = true
		s.fail(dir, fmt.Sprintf("more than %d directories", MaxDirectories), "check for a symbolic link that points outside the configuration")
		return false
	}
	s.Dirs = append(s.Dirs, dir)
	entries, err := os.ReadDir(dir)
	if err != nil {
		s.fail(dir, "cannot be read: "+Reason(err), "subdirectories are part of the configuration unless their names start with a dot")
		return false
	}
	for _, e := range entries {
		if !s.full && !IsHidden(e.Name()) && s.entry(filepath.Join(dir, e.Name()), filepath.Join(real, e.Name()), e, level) {
			holds = true
		}
	}
	return holds
}

// entry collects an entry of a directory. The result is that of directory.
func (s *Result) entry(path, real string, e fs.DirEntry, level int) (holds bool) {
	inner := e.IsDir()
	if e.Type()&fs.ModeSymlink != 0 {
		real, inner = RealPath(path), IsDir(path)
	}
	switch {
	case inner:
		return !s.isNew(real) || s.directory(path, real, level+1)
	case !IsConfigName(e.Name()):
		return false
	}
	if s.isNew(real) {
		s.file(path)
	}
	return true
}

func (s *Result) file(path string) {
	if len(s.Files) == maxFiles {
		s.full = true
		s.fail(path, fmt.Sprintf("more than %d files", maxFiles), "")
		return
	}
	s.Files = append(s.Files, path)
}

// isNew reports whether a real path was not seen before, and remembers it.
func (s *Result) isNew(real string) bool {
	_, met := s.known[real]
	s.known[real] = struct{}{}
	return !met
}

func (s *Result) fail(path, message, hint string) {
	s.Problems = append(s.Problems, tree.Problem{File: path, Message: message, Hint: hint})
}

// IsConfigName reports whether a file in a directory belongs to the configuration.
func IsConfigName(name string) bool {
	return !IsHidden(name) && filepath.Ext(name) != "" && tree.Format(name) != ""
}

// IsHidden reports whether a name in a directory is skipped: editors use such names
// for drafts, and Kubernetes for the targets of its symbolic links.
func IsHidden(name string) bool { return strings.HasPrefix(name, ".") }

func IsDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// RealPath returns the absolute path without symbolic links, as far as it can be
// resolved.
func RealPath(path string) string {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		path = real
	}
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	return path
}

// Reason returns the message of a system error without the file name.
func Reason(err error) string {
	var path *fs.PathError
	if errors.As(err, &path) {
		return path.Err.Error()
	}
	return err.Error()
}

package config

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
	maxDirectories = 1000
	maxLevels      = 16 // nesting depth
)

// fileSearch holds the files at the paths of a configuration.
type fileSearch struct {
	Files      []string
	Dirs       []string            // read, or unreadable
	known      map[string]struct{} // real paths of these files and directories
	full       bool                // a limit was reached: stop collecting
	mayBeEmpty string              // a given directory that needs no files
	Problems   Problems
}

// findFiles returns the given files, and those in the given directories and below. Files
// of a directory are sorted by name. No file occurs twice, even if symbolic links
// point to it.
func findFiles(paths []string) *fileSearch { return findFilesAllowEmpty(paths, "") }

// findFilesAllowEmpty is like findFiles, but allows one of the directories to be empty.
func findFilesAllowEmpty(paths []string, mayBeEmpty string) *fileSearch {
	s := &fileSearch{known: make(map[string]struct{}), mayBeEmpty: mayBeEmpty}
	if len(paths) == 0 {
		s.fail("configuration", "no file given", "")
	}
	for _, path := range paths {
		if !isDirectory(path) {
			s.known[realPath(path)] = struct{}{} // so that its directory does not add it again
		}
	}
	for _, path := range paths {
		s.named(path)
	}
	return s
}

// Has reports whether the result has a file or directory under any name.
func (s *fileSearch) Has(path string) bool {
	_, known := s.known[realPath(path)]
	return known
}

// named collects the files at a path given to the loader.
func (s *fileSearch) named(path string) {
	info, err := os.Stat(path)
	if err != nil {
		s.fail(path, "cannot be read: "+fileErrorText(err), "")
		return
	}
	if !info.IsDir() {
		s.file(path)
		return
	}
	before, real := len(s.Problems), realPath(path)
	if s.isNew(real) && !s.directory(path, real, 1) && len(s.Problems) == before && path != s.mayBeEmpty {
		s.fail(path, "the directory holds no .yaml, .yml, .toml or .json file", "")
	}
}

// directory collects the files in a directory; real is its path without symbolic
// links. It reports whether there are any, those already known included.
func (s *fileSearch) directory(dir, real string, level int) (holds bool) {
	switch {
	case level > maxLevels:
		s.fail(dir, fmt.Sprintf("more than %d nested directories", maxLevels), "")
		return false
	case len(s.Dirs) == maxDirectories:
		s.full = true
		s.fail(dir, fmt.Sprintf("more than %d directories", maxDirectories), "check for a symbolic link that points outside the configuration")
		return false
	}
	s.Dirs = append(s.Dirs, dir)
	entries, err := os.ReadDir(dir)
	if err != nil {
		s.fail(dir, "cannot be read: "+fileErrorText(err), "subdirectories are part of the configuration unless their names start with a dot")
		return false
	}
	for _, e := range entries {
		if !s.full && !isHiddenName(e.Name()) && s.entry(filepath.Join(dir, e.Name()), filepath.Join(real, e.Name()), e, level) {
			holds = true
		}
	}
	return holds
}

// entry collects an entry of a directory. The result is that of directory.
func (s *fileSearch) entry(path, real string, e fs.DirEntry, level int) (holds bool) {
	inner := e.IsDir()
	if e.Type()&fs.ModeSymlink != 0 {
		real, inner = realPath(path), isDirectory(path)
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

func (s *fileSearch) file(path string) {
	if len(s.Files) == maxFiles {
		s.full = true
		s.fail(path, fmt.Sprintf("more than %d files", maxFiles), "")
		return
	}
	s.Files = append(s.Files, path)
}

// isNew reports whether a real path was not seen before, and remembers it.
func (s *fileSearch) isNew(real string) bool {
	_, met := s.known[real]
	s.known[real] = struct{}{}
	return !met
}

func (s *fileSearch) fail(path, message, hint string) {
	s.Problems = append(s.Problems, Problem{File: path, Message: message, Hint: hint})
}

// isConfigName reports whether a file in a directory belongs to the configuration.
func isConfigName(name string) bool {
	return !isHiddenName(name) && filepath.Ext(name) != "" && tree.Format(name) != ""
}

// isHiddenName reports whether a name in a directory is skipped: editors use such names
// for drafts, and Kubernetes for the targets of its symbolic links.
func isHiddenName(name string) bool { return strings.HasPrefix(name, ".") }

func isDirectory(path string) bool {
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

// fileErrorText returns the message of a system error without the file name.
func fileErrorText(err error) string {
	var path *fs.PathError
	if errors.As(err, &path) {
		return path.Err.Error()
	}
	return err.Error()
}

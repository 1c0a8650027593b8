// Package symlink finds the symbolic links that a path depends on, so that a change of any of them can be noticed.
package symlink

import (
	"os"
	"path/filepath"
	"strings"
)

// Paths returns every symbolic link on the way to a file, and the file itself, each with the path of its real directory. To
// notice that the content of path changes, watch the directories of all of them. If something is missing, the last path is
// the first missing part.
//
// Kubernetes needs this: weir.yaml is a link to ..data/weir.yaml, ..data is a link to ..2026_01_02/, and an update replaces
// only ..data.
func Paths(path string) []string {
	const most = 40 // the kernel's limit
	path, err := filepath.Abs(path)
	if err != nil {
		return nil
	}
	var names []string
	here, rest := "/", strings.Split(strings.Trim(path, "/"), "/")
	for links := 0; len(rest) > 0; {
		part := rest[0]
		rest = rest[1:]
		switch part {
		case "", ".":
			continue
		case "..":
			here = filepath.Dir(here)
			continue
		}
		name := filepath.Join(here, part)
		info, err := os.Lstat(name)
		if err != nil || links > most {
			return append(names, name)
		}
		if info.Mode()&os.ModeSymlink == 0 {
			here = name
			continue
		}
		links++
		names = append(names, name)
		target, err := os.Readlink(name)
		if err != nil {
			return names
		}
		if filepath.IsAbs(target) {
			here = "/"
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return append(names, here)
}

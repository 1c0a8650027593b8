package config

import (
	"os"
	"path/filepath"
	"strings"
)

// isUsersFile reports whether a path names a regular file directly in dir. A symbolic link must stay below dir.
func isUsersFile(dir, file string) bool {
	if dir == "" || file != filepath.Join(dir, filepath.Base(file)) {
		return false
	}
	info, err := os.Stat(file)
	below := strings.TrimSuffix(realPath(dir), "/") + "/"
	return err == nil && info.Mode().IsRegular() && strings.HasPrefix(realPath(file), below)
}

// usersFiles returns the files that providers may name. They are all watched, because any of them may be in use.
func (p *Providers) usersFiles() (files []string) {
	if p == nil {
		return nil
	}
	for _, dir := range p.UsersFileDirectories {
		entries, _ := os.ReadDir(dir) // a middleware that names a missing file reports that
		for _, e := range entries {
			if file := filepath.Join(dir, e.Name()); isUsersFile(dir, file) {
				files = append(files, file)
			}
		}
	}
	return files
}

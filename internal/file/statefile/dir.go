package statefile

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
)

// NamedDir returns the directory in $STATE_DIRECTORY, which systemd sets, or "". env is usually os.Getenv.
func NamedDir(env func(string) string) string {
	dir, _, _ := strings.Cut(env("STATE_DIRECTORY"), ":")
	return dir
}

// Dir returns the state directory: NamedDir, or else a default that all instances of the user share.
func Dir(env func(string) string) string {
	if dir := NamedDir(env); dir != "" {
		return dir
	}
	if os.Geteuid() == 0 {
		return "/var/lib/weir"
	}
	return filepath.Join(cmp.Or(env("XDG_STATE_HOME"), filepath.Join(env("HOME"), ".local", "state")), "weir")
}

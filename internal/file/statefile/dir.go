package statefile

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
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

// InstanceDir returns the directory for files that instances must not share: NamedDir, or else a subdirectory of Dir
// that is named after the identity of the instance. The result must be the same in all releases.
func InstanceDir(env func(string) string, identity ...string) string {
	if dir := NamedDir(env); dir != "" {
		return dir
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", identity))
	return filepath.Join(Dir(env), "instances", hex.EncodeToString(sum[:8]))
}

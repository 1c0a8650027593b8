//go:build system

package instance

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Root neither overwrites the histories of the service's user, nor finds one that this user has placed for it.
func TestHistoriesOfOtherUsersAreLeftAlone(t *testing.T) {
	const nobody = 65534
	for named, foreign := range map[bool]string{true: "histories-65534", false: "histories-0"} {
		root := t.TempDir()
		foreign, file := filepath.Join(root, foreign), filepath.Join(root, "history")
		for _, err := range []error{
			os.Mkdir(foreign, 0o700), os.WriteFile(file, nil, 0o600), os.Chown(foreign, nobody, nobody), os.Chown(file, nobody, nobody),
		} {
			if err != nil {
				t.Fatal(err)
			}
		}
		open := func() string {
			o := Options{Identity: Identity{Origin: []string{"weir.yaml"}}, Root: root, Named: named, HistoryFile: "history"}
			h := o.OpenHistory(func(string) bool { return true })
			defer h.Release()
			return h.Dir
		}
		if first, again := open(), open(); first == root || strings.HasPrefix(first, foreign+"/") || again != first {
			t.Errorf("named = %t: got %s and then %s, want one directory of root's own", named, first, again)
		}
	}
}

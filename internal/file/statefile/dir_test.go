package statefile

import (
	"path/filepath"
	"testing"
)

func TestInstanceDir(t *testing.T) {
	vars := map[string]string{"HOME": "/home/a"}
	env := func(name string) string { return vars[name] }
	first := InstanceDir(env, "a", "b")
	if want := filepath.Join(Dir(env), "instances", "6a870fc7816a8268"); first != want {
		t.Errorf("got %s, want %s, where released versions store their files", first, want)
	}
	if InstanceDir(env, "ab") == first {
		t.Errorf("two instances share %s", first)
	}
	vars["STATE_DIRECTORY"] = "/s:/t"
	if got := InstanceDir(env, "a", "b"); got != "/s" {
		t.Errorf("with STATE_DIRECTORY: got %s, want /s", got)
	}
}

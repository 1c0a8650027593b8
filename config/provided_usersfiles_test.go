package config

import (
	"slices"
	"testing"
)

func TestUsersFileDirectories(t *testing.T) {
	dir := t.TempDir()
	staff := write(t, dir, "users/staff", "a:b")
	write(t, dir, "users/below/staff", "a:b")
	link(t, dir, write(t, dir, "users-old/staff", "a:b"), "users/outside")
	link(t, dir, "below/staff", "users/inside")
	cfg := mustParse(t, "x.yaml", "providers: { docker: {}, usersFileDirectories: [ "+dir+"/users/ ] }")
	for file, want := range map[string]bool{
		"users/staff": true, "users/inside": true, "users/outside": false, "users/below": false, "users/missing": false,
		"users/below/staff": false, "users-old/staff": false, "users/../users-old/staff": false,
	} {
		value := map[string]any{"basicauth": map[string]any{"usersfile": dir + "/" + file}}
		if _, refused := cfg.With([]Provided{{Path: "http.middlewares.a@docker", Value: value}}); (len(refused) == 0) != want {
			t.Errorf("%s: got %v, want it allowed: %t", file, refused, want)
		}
	}
	if !slices.Contains(cfg.Files(), staff) {
		t.Errorf("got the watched files %v, want %s", cfg.Files(), staff)
	}
}

package objectid

import "testing"

func TestParse(t *testing.T) {
	for path, want := range map[string]ID{
		"http.routers.shop":                 {"http", "routers", "shop"},
		"tcp.services.db.example@docker":    {"tcp", "services", "db.example@docker"},
		"entryPoints.a.b@kubernetesgateway": {"entryPoints", "", "a.b@kubernetesgateway"},
	} {
		if got := Parse(path); got != want || got.Path() != path {
			t.Errorf("Parse(%q) = %q with path %q, want %q", path, got, got.Path(), want)
		}
	}
}

func TestNames(t *testing.T) {
	type parts struct{ base, provider, key, qualified, numbered string }
	for name, want := range map[string]parts{
		"a1":         {"a1", "", "a1", "a1@http", "a1#12"},
		"a@file":     {"a", "file", "a", "a@file", "a#12@file"},
		"a.b@docker": {"a.b", "docker", "a.b@docker", "a.b@docker", "a.b#12@docker"},
		"a@file.b":   {"a", "file.b", "a@file.b", "a@file.b", "a#12@file.b"},
		"c#@":        {"c#", "", "c#@", "c#@", "c##12@"},
	} {
		id := Named(name)
		numbered := id.Numbered(12)
		if got := (parts{id.Base(), id.Provider(), id.Key(), id.Qualified("http"), numbered.Name}); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
		if got := numbered.Unnumbered(); got != id || got.IsNumbered() {
			t.Errorf("%s: Unnumbered = %q with IsNumbered %t, want %q and false", name, got, got.IsNumbered(), id)
		}
	}
}

func TestProviderOf(t *testing.T) {
	for path, want := range map[string]string{
		"http.routers.a.rule":                     "",
		"http.routers.a.b@docker":                 "docker",
		"http.routers.a@consul-ns.middlewares[0]": "consul-ns",
	} {
		if got := ProviderOf(path); got != want {
			t.Errorf("ProviderOf(%q) = %q, want %q", path, got, want)
		}
	}
}

package config

import (
	"maps"
	"testing"
)

func TestUnlabeledRouters(t *testing.T) {
	for _, key := range []string{"docker", "swarm", "consulCatalog", "nomad", "ecs"} {
		constraints := "Label(`a`, `b`)"
		if key == "consulCatalog" || key == "nomad" {
			constraints = "Tag(`a`)"
		}
		parse := func(keys string) *Config { return mustParse(t, "x.yaml", "providers: { "+key+": { "+keys+" } }") }
		for keys, want := range map[string]map[string]bool{
			"":                                   {key: false},
			`constraints: ""`:                    {key: false},
			"exposedByDefault: true":             {key: true},
			"exposedbydefault: true":             {key: true},
			"exposedByDefault: false":            nil,
			"defaultRule: 'Host(`a`)'":           nil,
			"constraints: '" + constraints + "'": nil,
		} {
			cfg := parse(keys)
			dump, err := cfg.Dump()
			if err != nil {
				t.Fatal(err)
			}
			if got, again := cfg.UnlabeledRouters(), mustParse(t, "dump.yaml", string(dump)).UnlabeledRouters(); !maps.Equal(got, want) || !maps.Equal(again, want) {
				t.Errorf("%s with %q: got %v, and %v from the dump, want %v", key, keys, got, again, want)
			}
		}
		if written := parse("exposedByDefault: true"); written.Sum() != parse("").Sum() || len(written.WrittenDefaults()) > 0 {
			t.Errorf("%s: exposedByDefault changes a checksum that nodes compare", key)
		}
	}
}

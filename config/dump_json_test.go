package config

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
)

// dumpCases returns configurations with secrets, conditional defaults and unusual text, and the examples.
func dumpCases(t *testing.T) map[string]*Config {
	all := map[string]*Config{
		"secrets": mustParse(t, "weir.yaml", withSecrets),
		"Traefik's defaults": mustParse(t, "weir.yaml", `
defaults: traefik
rollout: { allowRemoval: false }
entryPoints: { "a{{`+"`{{`"+`}}<é": { address: ":80" }, dns: { address: ":53/udp" } }
http:
  services:
    a: { loadBalancer: { servers: [ { url: "http://10.0.0.1" } ], passiveHealthCheck: { ejectLast: false } } }
    "10": { weighted: { services: [ { name: a } ], keepShares: false } }
`),
	}
	for _, e := range examples(t) {
		all[e.name] = mustParse(t, e.name, string(e.data))
	}
	return all
}

func TestHiddenShowsTheHiddenDump(t *testing.T) {
	parse := func(text []byte) (v any) {
		if err := json.Unmarshal(text, &v); err != nil {
			t.Fatalf("%v: %s", err, text)
		}
		return v
	}
	for name, cfg := range dumpCases(t) {
		dump, err := cfg.DumpHidden()
		if err != nil {
			t.Fatal(err)
		}
		var document map[string]any
		if err := yaml.Unmarshal(dump, &document); err != nil {
			t.Fatal(err)
		}
		want, err := json.MarshalIndent(document, "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		var got bytes.Buffer
		h := cfg.Hidden()
		if err := h.WriteJSON(&got); err != nil || got.String() != string(want) {
			t.Errorf("%s: %v (-dump +JSON):\n%s", name, err, cmp.Diff(string(want), got.String()))
		}
		whole := parse(want).(map[string]any)
		for _, protocol := range []string{"http", "tcp", "udp"} {
			kinds, _ := whole[protocol].(map[string]any)
			for kind, objects := range kinds {
				parts := map[string]any{}
				for _, name := range h.Names(protocol, kind) {
					parts[name] = parse(h.Object(protocol, kind, name))
				}
				if diff := cmp.Diff(objects, parts); diff != "" {
					t.Errorf("%s: %s.%s (-dump +objects):\n%s", name, protocol, kind, diff)
				}
			}
			delete(whole, protocol)
		}
		if diff := cmp.Diff(whole, parse(h.Settings())); diff != "" {
			t.Errorf("%s (-dump +settings):\n%s", name, diff)
		}
	}
}

func TestHiddenWithoutSuchObject(t *testing.T) {
	h := mustParse(t, "weir.yaml", withSecrets).Hidden()
	for _, path := range [][3]string{{"http", "routers", "gone"}, {"http", "kind", "all"}, {"udp", "routers", "all"}, {"tls", "options", "default"}} {
		if got := h.Object(path[0], path[1], path[2]); got != nil || slices.Contains(h.Names(path[0], path[1]), path[2]) {
			t.Errorf("%v is %s", path, got)
		}
	}
}

// Nodes of different releases compare their checksums, so converting one object at a time must not change it.
func TestSumIsThatOfTheWholeTree(t *testing.T) {
	for name, cfg := range dumpCases(t) {
		h, d := sha256.New(), &dumper{config: cfg, sums: true}
		w := bufio.NewWriter(h)
		d.hashNode(w, d.tree())
		if err := w.Flush(); err != nil || fmt.Sprintf("%x", h.Sum(nil)) != fmt.Sprintf("%x", cfg.Sum()) {
			t.Errorf("%s: another sum, %v", name, err)
		}
	}
}

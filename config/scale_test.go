package config

import (
	"fmt"
	"strings"
	"testing"
)

// TestMissingReferencesAreLinear counts allocations, because a quadratic algorithm repeats its work for each object.
func TestMissingReferencesAreLinear(t *testing.T) {
	const head = "entryPoints: { web: { address: ':80' } }\nproviders: { docker: {} }\n"
	for _, tt := range []struct{ key, mode string }{
		{"middlewares", "skip"}, {"service", "skip"}, {"entryPoints", "skip"}, {"middlewares", "refuse"},
	} {
		allocations := func(n int) float64 {
			var text strings.Builder
			fmt.Fprintf(&text, "%sonError: %s\nhttp:\n  services: { s: { reply: { status: 200 } } }\n  routers:\n", head, tt.mode)
			var objects []Provided
			for i := range n {
				router := map[string]any{"rule": fmt.Sprintf("Host(`h%d.test`)", i), "service": "s", tt.key: fmt.Sprint("missing", i)}
				fmt.Fprintf(&text, "    r%d: {", i)
				for key, value := range router {
					fmt.Fprintf(&text, " %s: %q,", key, value)
				}
				text.WriteString(" }\n")
				objects = append(objects, Provided{Path: fmt.Sprintf("http.routers.r%d@docker", i), Value: router})
			}
			return testing.AllocsPerRun(1, func() {
				if _, err := Parse("weir.yaml", []byte(text.String())); (err == nil) != (tt.mode == "skip") {
					t.Errorf("%v: error %v", tt, err)
				}
				base, _ := Parse("weir.yaml", []byte(head))
				if _, problems := base.With(objects); len(problems) != n {
					t.Errorf("%v: %d problems for %d routers", tt, len(problems), n)
				}
			})
		}
		if few, many := allocations(150), allocations(600); many > 4.4*few {
			t.Errorf("%v: %.0f allocations for 150 routers, but %.0f for 600", tt, few, many)
		}
	}
}

func TestHintsAreLimited(t *testing.T) {
	known, computed := make(map[string]bool), 0
	for i := range 1000 {
		known[fmt.Sprint(i)] = true
	}
	var cache hintCache
	for i := range 1000 {
		compute := func([]string) string { computed++; return "hint" }
		cachedHint(&cache, "http.services", fmt.Sprint("missing", i), known, compute)
		if got := cachedHint(&cache, "http.services", "missing0", known, compute); got != "hint" {
			t.Fatalf("the first name gets the hint %q", got)
		}
	}
	if computed != maxComparisons/len(known) {
		t.Errorf("%d hints are computed", computed)
	}
}

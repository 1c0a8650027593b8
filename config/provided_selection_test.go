package config

import (
	"fmt"
	"testing"
)

func TestBrokenChainIsFoundInOnePass(t *testing.T) {
	cfg, err := Parse("weir.yaml", []byte("entryPoints: { web: { address: ':80' } }\nproviders: { docker: {} }"))
	if err != nil {
		t.Fatal(err)
	}
	var chain []Provided
	for i := range 100 {
		next := []any{map[string]any{"name": fmt.Sprintf("s%d@docker", i+1)}}
		chain = append(chain, Provided{
			Path:  fmt.Sprintf("http.services.s%d@docker", i),
			Value: map[string]any{"weighted": map[string]any{"services": next}},
		})
	}
	// The services before one with a valid alternative keep working.
	chain[2].Else = &Provided{Path: chain[2].Path, Value: placeholders["http.services"]}
	if _, problems := cfg.merge(newSelection(chain).used, nil); len(problems) != 98 {
		t.Errorf("the first pass finds %d problems, want 98", len(problems))
	}
	if merged, problems := cfg.With(chain); len(problems) != 98 || merged.HTTP.Services["s0@docker"] == nil {
		t.Errorf("services: %v; problems: %v", sortedKeys(merged.HTTP.Services), problems)
	}
}

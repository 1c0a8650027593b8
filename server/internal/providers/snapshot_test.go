package providers

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/server/internal/packed"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

// TestProvidersFormats reads a file of the first format, and sets one of a later format aside.
func TestProvidersFormats(t *testing.T) {
	first, err := os.ReadFile("testdata/providers-1.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ name, text, kept string }{
		{"format 1", string(first), "providers.json.gz"},
		{"a later format", `{"format":2,"answers":[]}`, "providers.json.gz.unusable-"},
		{"no JSON", `[]`, "providers.json.gz.unusable-"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			one, err := packed.Marshal(json.RawMessage(tt.text))
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, "providers.json.gz"), one, 0o600); err != nil {
				t.Fatal(err)
			}
			m := newManager(nil, dir, io.Discard)
			m.restoreProviders([]providerPlan{{name: "docker", config: map[string]string{"endpoint": "unix:///run/docker.sock"}}})
			files, err := os.ReadDir(dir)
			if err != nil || len(files) != 1 || !strings.HasPrefix(files[0].Name(), tt.kept) {
				t.Errorf("files: %v, %v", files, err)
			}
			a := m.found.Load().of("docker")
			if restored := a != nil; restored != (tt.name == "format 1") {
				t.Fatalf("restored: %t", restored)
			}
			if a == nil {
				return
			}
			servers, known := a.servers(plan.ProvidedService{Provider: "docker", Service: "http.services.shop@docker", Scheme: "http"})
			if !known || len(servers) != 1 || servers[0].Addr.String() != "10.0.0.1:8080" || servers[0].Weight != 2 {
				t.Errorf("servers: %v", servers)
			}
			if o := a.content.objects; len(o) != 2 || o[0].Path != "http.routers.shop@docker" || o[0].Else == nil || o[0].From != "container shop-1" {
				t.Errorf("objects: %+v", o)
			}
			if !a.answered.Equal(time.Date(2026, 12, 23, 14, 2, 11, 0, time.UTC)) || a.source().Outcome != "unasked" {
				t.Errorf("answered at %s, shown as %+v", a.answered, a.source())
			}
		})
	}
}

func TestProvidersFileIsBounded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	log := new(parttest.Log)
	m := newManager(nil, dir, log)
	answer := func(size int) {
		item := provider.Item{Path: "http.middlewares.m@docker", Value: strings.Repeat("x", size)}
		m.answered(providerPlan{name: "docker", config: new(config.DockerProvider)}, []provider.Item{item}, nil, nil)
		m.saveProviders(m.providersFile(), m.found.Load())
	}
	answer(1)
	if _, err := os.Stat(m.providersFile()); err != nil {
		t.Error(err)
	}
	answer(maxProvidersJSON)
	if files, err := os.ReadDir(dir); err != nil || len(files) != 0 || !strings.Contains(log.String(), "cannot save what providers have found") {
		t.Errorf("files: %v, %v; log:\n%s", files, err, log)
	}
}

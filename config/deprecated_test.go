package config

import (
	"context"
	"fmt"
	"testing"
	"time"
)

// TestWatchChanges uses the deprecated functions as their released documentation describes.
func TestWatchChanges(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	loader := Loader{Paths: []string{write(t, dir, "weir.yaml", documentWithLimit(1))}}
	base, err := loader.Load()
	if err != nil {
		t.Fatal(err)
	}
	load := func(snapshot *Snapshot) (*Config, error) {
		if cfg := loader.LoadChanges(base, snapshot); cfg != nil {
			return cfg, nil
		}
		return loader.Load()
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var changed *Config
	report := func(cfg *Config, _ error) {
		changed = cfg
		cancel()
	}
	want := documentWithLimit(2)
	replace(t, dir, "weir.yaml", want)
	if err := WatchChanges(ctx, base, load, report, func(error) {}); err != nil || changed == nil {
		t.Fatalf("got configuration %v and error %v, want the changed configuration", changed, err)
	}
	if got := string(changed.Texts()[0].Data); got != want {
		t.Errorf("got text %q, want %q", got, want)
	}
	if edit := changed.EditOf(base); edit != nil {
		t.Errorf("EditOf = %v, want nil after a full load", edit)
	}
}

func TestNewDocumentParser(t *testing.T) {
	parse := NewDocumentParser()
	for _, service := range []string{"blue", "green"} {
		document, err := parse("test", []byte("http: { routers: { shop: { service: "+service+" } } }"))
		want := "map[http:map[routers:map[shop:map[service:" + service + "]]]]"
		if got := fmt.Sprint(document); err != nil || got != want {
			t.Errorf("got %s and error %v, want %s", got, err, want)
		}
	}
}

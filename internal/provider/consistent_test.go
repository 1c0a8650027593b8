package provider

import (
	"context"
	"testing"
)

// TestConsistent replaces a service between the listing of the names and the reading of its instances.
func TestConsistent(t *testing.T) {
	var cache ServiceCache
	running, listings := "blue", 0
	list := func(next string) func() ([]Object, error) {
		return func() ([]Object, error) {
			names := []string{running, "always-empty"}
			running, listings = next, listings+1
			return cache.Read(t.Context(), names, func(_ context.Context, service string) ([]Object, error) {
				if service != running {
					return nil, nil
				}
				return []Object{{Name: service}}, nil
			})
		}
	}
	for _, step := range []struct {
		next     string
		listings int
	}{{"blue", 1}, {"green", 2}, {"green", 1}} {
		listings = 0
		all, err := cache.Consistent(list(step.next))
		if err != nil || len(all) != 1 || all[0].Name != step.next || listings != step.listings {
			t.Errorf("got %v and %v after %d listings, want %+v", all, err, listings, step)
		}
	}
}

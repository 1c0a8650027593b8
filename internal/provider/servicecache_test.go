package provider

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
)

func TestParts(t *testing.T) {
	var parts ServiceCache
	broken := map[string]bool{}
	read := func(_ context.Context, name string) ([]Object, error) {
		if broken[name] {
			return nil, errors.New("broken")
		}
		return []Object{{Name: name}}, nil
	}
	names := make([]string, 20)
	for i := range names {
		names[i] = fmt.Sprint("s", i)
	}
	if all, err := parts.Read(t.Context(), names, read); err != nil || len(all) != 20 {
		t.Fatalf("%d objects, %v", len(all), err)
	}
	broken["s3"] = true
	all, err := parts.Read(t.Context(), names, read)
	if err != nil || len(all) != 21 || !slices.ContainsFunc(all, func(o Object) bool { return o.Name == "service s3" && o.Fault == "broken" }) {
		t.Errorf("with a broken one: %d objects, %v", len(all), err)
	}
	if all, err = parts.Read(t.Context(), names[:1], read); err != nil || len(all) != 1 {
		t.Errorf("without most: %d objects, %v", len(all), err)
	}
	for _, name := range names[:maxFaults] {
		broken[name] = true
	}
	if _, err = parts.Read(t.Context(), names, read); err == nil {
		t.Error("many broken ones are no failure")
	}
	if _, err = parts.Read(t.Context(), names[3:4], read); err == nil {
		t.Error("a broken one without others is no failure")
	}
}

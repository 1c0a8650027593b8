package main

import (
	"strings"
	"testing"
	"time"
)

// TestSceneApply runs the scene and checks that only the clients of the first node get errors, and that answers follow the errors.
func TestSceneApply(t *testing.T) {
	t.Parallel()
	s := &applyScene{out: t.Output(), lead: 100 * time.Millisecond, end: time.Second}
	got, refused, err := s.run(t.Context(), t.Output())
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(refused.Error(), "taken back after the trial on one node") {
		t.Errorf("reason %v", refused)
	}
	for i, r := range got {
		if errors := r.errors.total(); (errors > 0) != (i == 0) || r.answers.total() == 0 || len(r.answers.counts) < len(r.errors.counts) {
			t.Errorf("%s: answers %v, errors %v", r.name, r.answers.counts, r.errors.counts)
		}
	}
}

package main

import (
	"testing"
	"time"
)

// TestSceneHold runs the scene and checks that no client gets an error, and that answers resume after the restart.
func TestSceneHold(t *testing.T) {
	t.Parallel()
	s := &holdScene{out: t.Output(), lead: 200 * time.Millisecond, down: time.Second, end: 200 * time.Millisecond}
	web, db, err := s.run(t.Context(), t.Output())
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range []loadResult{web, db} {
		lastAnswer := time.Duration(len(r.answers.counts)) * r.answers.every // rounded up
		if r.errors.total() != 0 || lastAnswer < s.lead+s.down || r.pause < s.down/2 {
			t.Errorf("%s: %d answers, %d errors, longest pause %v", r.name, r.answers.total(), r.errors.total(), r.pause)
		}
	}
}

package demo

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// The rate of reconnects stays flat while a server is emptied, and while it gets clients again. `make soak` takes as many connections as fit
// the file descriptors of a process that has both ends of both sides, over a minute.
func TestSceneSpread(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	s := &spreadScene{Options: Options{Out: &out, Log: weirtest.WatchPanics(t)}, clients: 400, over: 2500 * time.Millisecond, interval: 250 * time.Millisecond}
	if weirtest.Soak() {
		s.clients, s.over, s.interval = 4000, time.Minute, 6*time.Second
	}
	parts, err := s.run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Log(out.String())
	if n := parts[0].total(); n < s.clients/3 || n > s.clients*2/3 {
		t.Errorf("at once: %v", parts[0].counts)
	}
	for _, evenly := range parts[1:] {
		most := s.clients * 2 / 3
		if n := evenly.total(); n < s.clients/3 || n > most {
			t.Errorf("evenly: %v", evenly.counts)
		}
		var tenths [10]int
		for i, n := range evenly.counts {
			tenths[min(i, 9)] += n
		}
		weirtest.CheckEven(t, tenths[:], most)
	}
}

// TestSceneApply runs the scene and checks that only the clients of the first node get errors, and that answers follow the errors.
func TestSceneApply(t *testing.T) {
	t.Parallel()
	s := &applyScene{Options: Options{Out: t.Output(), Log: io.MultiWriter(t.Output(), weirtest.WatchPanics(t))},
		before: 100 * time.Millisecond, after: time.Second}
	got, refused, err := s.run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(refused.Error(), "rolled back after the trial on one node") {
		t.Errorf("reason %v", refused)
	}
	for i, r := range got {
		if errors := r.errors.total(); (errors > 0) != (i == 0) || r.responses.total() == 0 || len(r.responses.counts) < len(r.errors.counts) {
			t.Errorf("%s: answers %v, errors %v", r.name, r.responses.counts, r.errors.counts)
		}
	}
}

// TestSceneHold runs the scene and checks that no client gets an error, and that answers resume after the restart.
func TestSceneHold(t *testing.T) {
	t.Parallel()
	s := &holdScene{Options: Options{Out: t.Output(), Log: io.MultiWriter(t.Output(), weirtest.WatchPanics(t))},
		before: 200 * time.Millisecond, down: time.Second, after: 200 * time.Millisecond}
	web, db, err := s.run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range []loadResult{web, db} {
		lastAnswer := time.Duration(len(r.responses.counts)) * r.responses.interval // rounded up
		if r.errors.total() != 0 || lastAnswer < s.before+s.down || r.pause < s.down/2 {
			t.Errorf("%s: %d answers, %d errors, longest pause %v", r.name, r.responses.total(), r.errors.total(), r.pause)
		}
	}
}

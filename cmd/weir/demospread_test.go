package main

import (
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
	s := &spreadScene{out: &out, clients: 400, over: 2500 * time.Millisecond, every: 250 * time.Millisecond}
	if weirtest.Soak() {
		s.clients, s.over, s.every = 4000, time.Minute, 6*time.Second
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

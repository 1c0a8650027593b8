package reload

import (
	"runtime"
	"runtime/debug"
	"testing"
	"time"
)

func TestPatchPacer(t *testing.T) {
	var p patchPacer
	now := time.Now()
	small, grown := heapState{live: 100, used: 150}, heapState{live: 100, used: 151}
	if p.patched(small, now) || p.patched(heapState{live: 100, used: 199, tuned: true}, now) {
		t.Error("collects although the heap is small, or the percentage is not the default")
	}
	if release, next := p.poll(now.Add(time.Hour)); release || !next.IsZero() {
		t.Error("releases memory without a collection")
	}
	for range 2 {
		if first, second := p.patched(grown, now), p.patched(grown, now); !first || second {
			t.Errorf("collects: %t, and again during that collection: %t", first, second)
		}
		p.collect()
	}
	p.patched(small, now.Add(time.Second))
	due := now.Add(time.Second + patchReleaseDelay)
	if release, next := p.poll(due.Add(-1)); release || !next.Equal(due) {
		t.Errorf("before the end of the pause: release is %t, next is %v", release, next)
	}
	for _, want := range []bool{true, false} {
		if release, next := p.poll(due); release != want || !next.IsZero() {
			t.Errorf("after the pause: release is %t, want %t; next is %v", release, want, next)
		}
	}
}

func TestReadHeap(t *testing.T) {
	defer debug.SetGCPercent(gcPercent())
	runtime.GC()
	for _, tt := range []struct {
		env     string
		percent int
		tuned   bool
	}{{"", 100, false}, {"100", 100, true}, {"", -1, true}} {
		t.Setenv("GOGC", tt.env)
		debug.SetGCPercent(tt.percent)
		if heap := readHeap(); heap.tuned != tt.tuned || heap.live == 0 || heap.used == 0 {
			t.Errorf("%+v: got %+v", tt, heap)
		}
	}
}

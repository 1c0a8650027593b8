package reload

import (
	"os"
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// The data path allocates little, so the allocations of a patch usually start the next garbage collection. With a large
// plan, that makes the patch several times slower. weir therefore collects early, just after a patch has become active.
const (
	patchGCPercent    = 50               // growth of the heap, which leaves room for the next patch
	patchReleaseDelay = 10 * time.Second // without patches, before free memory is returned to the system
)

// heapState describes the heap and the setting of the garbage collector.
type heapState struct {
	live, used uint64 // bytes after the last collection, and now
	tuned      bool   // GOGC, the program or a load has chosen the percentage
}

func readHeap() heapState {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/gogc:percent"},
	}
	metrics.Read(s)
	return heapState{
		live: s[0].Value.Uint64(), used: s[1].Value.Uint64(),
		tuned: s[2].Value.Uint64() != defaultGCPercent || os.Getenv("GOGC") != "",
	}
}

// patchPacer decides when to collect the garbage of patches. It belongs to the control goroutine.
type patchPacer struct {
	collecting atomic.Bool
	releaseAt  time.Time // zero unless patches have caused a collection since the last release
}

// patched notes that a patch has become active. It reports whether the caller has to call collect.
func (p *patchPacer) patched(heap heapState, now time.Time) (collect bool) {
	collect = !heap.tuned && heap.used > heap.live*(100+patchGCPercent)/100 && !p.collecting.Swap(true)
	if collect || !p.releaseAt.IsZero() {
		p.releaseAt = now.Add(patchReleaseDelay)
	}
	return collect
}

// collect collects garbage. It is safe on any goroutine.
func (p *patchPacer) collect() {
	runtime.GC()
	p.collecting.Store(false)
}

// poll is like gcPacer.poll.
func (p *patchPacer) poll(now time.Time) (release bool, next time.Time) {
	if release = !p.releaseAt.IsZero() && !now.Before(p.releaseAt); release {
		p.releaseAt = time.Time{}
	}
	return release, p.releaseAt
}

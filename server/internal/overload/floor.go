package overload

import (
	"time"

	"github.com/weirlb/weir/internal/memory"
)

const (
	ballastBytes = 8 << 20
	minFloorRoom = 32 * ballastBytes // for traffic; with less, memory matters more than CPU time
	maxFloorLive = 5 * ballastBytes  // a larger heap gains little from the ballast

	// The floor begins with busyCycles collections per second, and ends after floorCalm without a collection.
	busyCycles = 4
	floorCalm  = 30 * time.Second
)

// heapFloor makes the garbage collector run less often while the heap is small and fills quickly, as it does with TLS
// handshakes and HTTP/3. It holds a ballast that the collector counts as live. That leaves the GC percentage to package
// reload, and the runtime's memory limit still applies.
type heapFloor struct {
	disabled  bool // the user has set GOGC
	ballast   []byte
	cycles    uint64 // collections until counted
	counted   time.Time
	collected time.Time // when a collection was last noticed
}

// update allocates or frees the ballast.
func (f *heapFloor) update(s sample, b *memory.Budget, now time.Time) {
	_, room := b.Usage()
	cycles, elapsed := s.cycles-f.cycles, now.Sub(f.counted)
	if cycles > 0 {
		f.collected = now
	}
	switch {
	case f.disabled, b.Level() > memory.Normal, room < minFloorRoom, s.live > maxFloorLive+int64(len(f.ballast)),
		now.Sub(f.collected) >= floorCalm:
		f.ballast = nil
	case f.ballast == nil && float64(cycles) >= busyCycles*max(elapsed.Seconds(), 1):
		f.ballast = make([]byte, ballastBytes)
	}
	if elapsed >= time.Second {
		f.cycles, f.counted = s.cycles, now
	}
}

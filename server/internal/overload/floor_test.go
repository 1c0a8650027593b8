package overload

import (
	"cmp"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/memory"
)

func TestHeapFloor(t *testing.T) {
	var f heapFloor
	var s sample
	now := time.Now()
	for _, step := range []struct {
		name             string
		after            time.Duration
		cycles           uint64
		live, used, room int64
		disabled, want   bool
	}{
		{name: "collections during the start", cycles: 50},
		{name: "few collections", cycles: 1},
		{name: "many collections", cycles: 10, want: true},
		{name: "a pause", want: true},
		{name: "a long pause", after: floorCalm},
		{name: "busy again", cycles: 10, want: true},
		{name: "memory is short", cycles: 10, used: 600 << 20},
		{name: "a low limit", cycles: 10, room: 100 << 20},
		{name: "a large heap", cycles: 10, live: 100 << 20},
		{name: "GOGC is set", cycles: 10, disabled: true},
	} {
		var b memory.Budget
		b.Adjust(cmp.Or(step.room, 1<<30), step.used)
		now, s.cycles, s.live, f.disabled = now.Add(cmp.Or(step.after, time.Second)), s.cycles+step.cycles, step.live, step.disabled
		f.update(s, &b, now)
		if (f.ballast != nil) != step.want {
			t.Errorf("%s: a ballast of %d bytes", step.name, len(f.ballast))
		}
	}
}

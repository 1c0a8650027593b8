package offload

import (
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/network/offload/translator"
)

func TestOccupancy(t *testing.T) {
	flows := make([]translator.Flow, 130)
	o := newOccupancy(flows)
	for _, step := range []struct {
		name           string
		slot, owner    uint32
		marked, shared bool
		want           []uint32
	}{
		{name: "left by a previous process", slot: 1, owner: 9, want: []uint32{1}},
		{name: "allocated", slot: 2, owner: 7, marked: true, want: []uint32{1, 2}},
		{name: "freed", slot: 1, want: []uint32{2}},
		{name: "allocated by another process", slot: 3, owner: 8, shared: true, want: []uint32{2, 3}},
		{name: "allocated just before that process ended", slot: 4, owner: 8, want: []uint32{2, 3, 4}},
		{name: "a freed slot is not read again", slot: 1, owner: 8, want: []uint32{2, 3, 4}},
		{name: "the last bit of a word", slot: 127, owner: 7, marked: true, want: []uint32{2, 3, 4, 127}},
		{name: "the last slot", slot: 129, owner: 7, marked: true, want: []uint32{2, 3, 4, 127, 129}},
	} {
		flows[step.slot].Owner.Store(step.owner)
		if step.marked {
			o.mark(step.slot)
		}
		o.refresh(step.shared)
		if got := slices.Collect(o.slots()); !slices.Equal(got, step.want) {
			t.Errorf("%s: got slots %v, want %v", step.name, got, step.want)
		}
	}
}

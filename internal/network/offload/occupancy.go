package offload

import (
	"iter"
	"math/bits"
	"sync/atomic"

	"github.com/weirlb/weir/internal/network/offload/translator"
)

// occupancy marks the slots that may have an owner. Reading the marks is far cheaper than reading the table, where
// every slot costs a cache miss. Only one goroutine at a time may call refresh or slots.
type occupancy struct {
	flows    []translator.Flow
	marks    []atomic.Uint64 // a bit for each slot
	complete bool            // no other process existed at the last refresh
}

func newOccupancy(flows []translator.Flow) *occupancy {
	return &occupancy{flows: flows, marks: make([]atomic.Uint64, (len(flows)+63)/64)}
}

// mark must be called after this process has become the owner of a slot.
func (o *occupancy) mark(slot uint32) { o.marks[slot/64].Or(1 << (slot % 64)) }

// refresh marks the slots of other processes. It reads the table while it is shared, and once more afterwards.
func (o *occupancy) refresh(shared bool) {
	if o.complete && !shared {
		return
	}
	o.complete = !shared
	for slot := range uint32(len(o.flows)) {
		if o.flows[slot].Owner.Load() != 0 {
			o.mark(slot)
		}
	}
}

// slots returns the marked slots that have an owner, and removes the other marks.
func (o *occupancy) slots() iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for i := range o.marks {
			for word := o.marks[i].Load(); word != 0; word &= word - 1 {
				slot := uint32(64*i + bits.TrailingZeros64(word))
				if o.recheck(slot) && !yield(slot) {
					return
				}
			}
		}
	}
}

// recheck reports whether a slot has an owner, and otherwise removes its mark.
func (o *occupancy) recheck(slot uint32) bool {
	o.marks[slot/64].And(^(1 << (slot % 64))) // first, because an event loop may allocate the slot at any time
	if o.flows[slot].Owner.Load() == 0 {
		return false
	}
	o.mark(slot)
	return true
}

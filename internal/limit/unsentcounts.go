package limit

import (
	"cmp"
	"math/bits"
	"slices"
	"sync/atomic"
)

// news is what the other nodes have not been told yet: for each slot of a table, whose it is and a number of events. Loops write it
// without locks. If two sources take turns at a slot meanwhile, the news of the first are lost.
type news struct {
	slots   []newsSlot
	changed []atomic.Uint64 // a bit for each slot
}

type newsSlot struct{ key, events atomic.Uint64 }

func newNews() *news {
	return &news{make([]newsSlot, sourceSlots), make([]atomic.Uint64, sourceSlots/64)}
}

// add notes events of the source that has a slot. 0 events say that something about it has changed.
func (n *news) add(slot int, k Key, events uint64) {
	s := &n.slots[slot]
	if s.key.Load() != uint64(k) {
		s.events.Store(0)
		s.key.Store(uint64(k))
	}
	if events > 0 {
		s.events.Add(events)
	}
	if word, bit := &n.changed[slot/64], uint64(1)<<(slot%64); word.Load()&bit == 0 {
		word.Or(bit)
	}
}

// event is news of one source.
type event struct {
	key  Key
	n    uint64
	slot int
}

// take returns all news and forgets them.
func (n *news) take() []event {
	var all []event
	for i := range n.changed {
		if n.changed[i].Load() == 0 {
			continue
		}
		for word := n.changed[i].Swap(0); word != 0; word &= word - 1 {
			slot := i*64 + bits.TrailingZeros64(word)
			s := &n.slots[slot]
			all = append(all, event{Key(s.key.Load()), s.events.Swap(0), slot})
		}
	}
	return all
}

// busiest moves the events with the highest numbers to the front, and returns them, at most most, and the others.
func busiest(all []event, most int) (first, rest []event) {
	if len(all) <= most {
		return all, nil
	}
	slices.SortFunc(all, func(a, b event) int { return cmp.Compare(b.n, a.n) })
	return all[:most], all[most:]
}

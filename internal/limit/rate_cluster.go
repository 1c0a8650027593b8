package limit

import (
	"math"
	"time"
)

// maxNodes is how many nodes a cluster has at most. No source owes more than what so many nodes can admit at once.
const maxNodes = 128

// report implements common: an entry is the source and how many events this node has admitted since the last one.
func (l *Rate) report(w *writer, most int, now time.Time) int {
	told, later := busiest(l.news.take(), most)
	for _, e := range told {
		w.add(uint64(e.key), e.n)
	}
	for _, e := range later {
		// What a source owes no more matters no more.
		if l.table.slot(int(e.slot), 0).Load()&instantMask > l.tick(now) {
			l.news.add(e.slot, e.key, e.n)
		}
	}
	return len(told)
}

// hear implements common.
func (l *Rate) hear(_, _ uint64, r *reader, now time.Time) {
	for len(r.rest) > 0 {
		k := Key(r.number(math.MaxUint64))
		n := r.number(math.MaxUint32)
		if r.err == nil {
			l.charge(k, n, now)
		}
	}
}

// charge counts events that another node has admitted.
func (l *Rate) charge(k Key, n uint64, now time.Time) {
	tick := l.tick(now)
	first, tag := l.table.place(k)
	most := min(maxNodes*(l.ahead+l.interval), instantMask/2)
	if n > most/l.interval {
		n = most / l.interval
	}
	for {
		at, seen := l.look(first, tag, tick)
		if at < 0 {
			return // table full: no limit
		}
		paid := min(max(seen&instantMask, tick)+n*l.interval, tick+most)
		if l.table.slot(first, at).CompareAndSwap(seen, l.entry(tag, paid)) {
			return
		}
	}
}

package limit

import "net/netip"

// InFlight limits how many connections or requests a client has at the same time. Safe from any goroutine.
type InFlight struct {
	amount uint64
	table  sources // a slot has 40 bits of tag and 24 bits of count; it is free if the count is 0

	// For limits of a cluster, else nil.
	elsewhere *sources // how much of amount is for other nodes, as in table
	news      *news    // which counts have changed, and how often a source was refused
	standing  *standing
}

const (
	countBits = 24
	countMask = 1<<countBits - 1
)

// NewInFlight returns a limit of amount for each client, from 1 to 2^24-1.
func NewInFlight(amount int) *InFlight {
	return &InFlight{amount: uint64(min(amount, countMask)), table: newSources()}
}

// Acquire takes a slot for the client. It returns false if the client has reached its limit.
func (f *InFlight) Acquire(client netip.Addr) bool {
	admitted, _ := f.AcquireKey(f.table.client(client))
	return admitted
}

// Key returns the key for sources identified by b instead of an address.
func (f *InFlight) Key(b []byte) Key { return f.table.key(b) }

// AcquireKey is Acquire for a key. If counted is false, because the table was full, ReleaseKey must not be called.
func (f *InFlight) AcquireKey(k Key) (admitted, counted bool) {
	first, tag := f.table.place(k)
	amount := f.amount
	if f.elsewhere != nil {
		_, _, others := f.elsewhere.look(first, tag)
		amount -= min(others, amount)
	}
	return f.acquire(k, first, tag, amount)
}

// Occupy takes a slot for a connection that is already open, even beyond the limit.
func (f *InFlight) Occupy(client netip.Addr) {
	k := f.table.client(client)
	first, tag := f.table.place(k)
	f.acquire(k, first, tag, countMask)
}

func (f *InFlight) acquire(k Key, first int, tag, amount uint64) (admitted, counted bool) {
	for {
		at, seen, open := f.table.look(first, tag)
		switch {
		case open >= amount:
			f.note(first, at, k, 1)
			return false, false
		case at < 0:
			return true, false // table full: not counted
		}
		next := seen + 1
		if seen&countMask == 0 {
			next = countEntry(tag, 1)
		}
		if f.table.slot(first, at).CompareAndSwap(seen, next) {
			f.note(first, at, k, 0)
			return true, true
		}
	}
}

// note notes for the other nodes that the count of a source has changed, or that it was refused.
func (f *InFlight) note(first, at int, k Key, refused uint64) {
	if f.news != nil && at >= 0 {
		f.news.add((first+at)%sourceSlots, k, refused)
	}
}

// countEntry returns what a slot holds for the source with a tag.
func countEntry(tag, count uint64) uint64 { return tag<<countBits | count }

// look returns, in a table of counts, the position of the source's entry, else of a free one, else -1, with its value and the
// source's total count.
func (s *sources) look(first int, tag uint64) (at int, seen, open uint64) {
	tag &= 1<<(64-countBits) - 1
	at = -1
	own := false
	for i := range sourceProbes {
		v := s.slot(first, i).Load()
		switch n := v & countMask; {
		case n == 0 && at < 0:
			at, seen = i, v
		case n > 0 && v>>countBits == tag:
			open += n
			if !own {
				at, seen, own = i, v, true
			}
		}
	}
	return at, seen, open
}

// Release returns a slot taken by Acquire.
func (f *InFlight) Release(client netip.Addr) { f.ReleaseKey(f.table.client(client)) }

// ReleaseKey returns a slot taken by AcquireKey.
func (f *InFlight) ReleaseKey(k Key) {
	first, tag := f.table.place(k)
	for {
		at, seen, open := f.table.look(first, tag)
		if open == 0 || f.table.slot(first, at).CompareAndSwap(seen, seen-1) {
			return // open is 0 if Acquire did not count it
		}
	}
}

// Total returns the slots taken by all clients that are counted. It reads the whole table.
func (f *InFlight) Total() (n int64) {
	for i := range sourceSlots {
		if page := f.table.pages[i/pageSlots].Load(); page != nil {
			n += int64(page[i%pageSlots].Load() & countMask)
		}
	}
	return n
}

// Package stick implements stick tables, which remember the server of each client, and their replication.
//
// The package opens no socket and takes the time as an argument.
package stick

import (
	"iter"
	"math/bits"
	"sync/atomic"
	"time"
)

const (
	// An entry is one word, so that event loops can change it without a lock. Clients whose keys are equal in keyBits
	// share an entry, and therefore a server.
	keyBits    = 24
	serverBits = 64 - keyBits
	serverMask = 1<<serverBits - 1

	ways  = 32 // slots in a bucket
	spare = 2  // slots for each configured entry, so that hardly any bucket overflows below the configured size
)

// Options configure a table.
type Options struct {
	Size   int           // the number of entries that the table is sized for
	Expire time.Duration // how long an unused entry stays at least
}

// Table maps keys to servers in a fixed amount of memory. It implements upstream.StickTable. All methods are safe on
// any goroutine.
type Table struct {
	clock     *clock
	buckets   atomic.Pointer[[]bucket]
	expire    atomic.Uint32 // in seconds
	changed   atomic.Bool   // some bucket may have changed slots
	evictions atomic.Uint64
}

// bucket holds the entries of a range of keys. The three values of a slot are not written together. A reader that sees
// a mix can misjudge the age of an entry, but never gets the server of another key.
type bucket struct {
	entries  [ways]atomic.Uint64 // key and server; 0 = free
	versions [ways]atomic.Uint32 // see Entry
	used     [ways]atomic.Uint32 // by the clock; 0 while the slot is free or being filled
	changed  atomic.Uint32       // a bit for each slot that the other nodes must hear about
}

// clock counts seconds without the jumps of the wall clock, but stays close to Unix time.
type clock struct {
	start   time.Time
	seconds atomic.Uint32
}

func (c *clock) set(now time.Time) {
	c.seconds.Store(uint32(c.start.Unix() + int64(now.Sub(c.start)/time.Second)))
}

// since returns the seconds since a reading of the clock.
func (c *clock) since(then uint32) uint32 { return uint32(max(int32(c.seconds.Load()-then), 0)) }

// Entry is a copy of an entry, for another process.
type Entry struct {
	Value uint64 // key and server
	// Version orders the servers of a key. It is the time of the choice, but always above the version that it replaces,
	// so a node with a slow clock can still move a client.
	Version uint32
	Age     uint32 // seconds since the last use; clocks need not agree
}

// configure applies options. A new size keeps the entries that fit.
func (t *Table) configure(o Options) {
	t.expire.Store(uint32((o.Expire + time.Second - 1) / time.Second))
	n, old := max((o.Size*spare+ways-1)/ways, 1), t.buckets.Load()
	if old != nil && len(*old) == n {
		return
	}
	next := &Table{clock: t.clock}
	next.expire.Store(t.expire.Load())
	next.buckets.Store(new(make([]bucket, n)))
	for range 2 { // the second pass gets what the event loops wrote during the first pass
		for i := 0; old != nil && i < len(*old); i++ {
			for e := range t.entriesOf(&(*old)[i], allSlots) {
				next.merge(e)
			}
		}
		t.buckets.Store(next.buckets.Load())
	}
}

// find returns the slot of a key and its content. If the key has no entry, that is a free slot, or else the least
// recently used slot.
func (t *Table) find(key uint64) (b *bucket, slot int, entry uint64, found bool) {
	buckets, short := *t.buckets.Load(), key>>serverBits
	b = &buckets[short*uint64(len(buckets))>>keyBits]
	free, oldest := -1, int64(-1)
	for i := range b.entries {
		switch e := b.entries[i].Load(); {
		case e != 0 && e>>serverBits == short:
			return b, i, e, true
		case free >= 0:
		case e == 0:
			free = i
		default:
			if age := int64(t.age(b, i)); age > oldest {
				slot, entry, oldest = i, e, age
			}
		}
	}
	if free >= 0 {
		return b, free, 0, false
	}
	return b, slot, entry, false
}

func (t *Table) age(b *bucket, slot int) uint32 {
	if used := b.used[slot].Load(); used != 0 {
		return t.clock.since(used)
	}
	return 0
}

// refreshStep is how old the time of the last use may get, in seconds. Each update causes a message.
func (t *Table) refreshStep() uint32 {
	const twoDays = 48 * 60 * 60 // a full table must still tell recent entries from old entries
	return min(max(t.expire.Load()/16, 1), twoDays)
}

// maxAge is the age above which an entry is removed.
func (t *Table) maxAge() uint32 { return t.expire.Load() + t.refreshStep() }

// Lookup implements upstream.StickTable.
func (t *Table) Lookup(key uint64) (server uint64) {
	b, i, entry, found := t.find(key)
	if !found {
		return 0
	}
	if t.age(b, i) >= t.refreshStep() {
		t.use(b, i)
	}
	return entry & serverMask
}

func (t *Table) use(b *bucket, slot int) {
	b.used[slot].Store(t.clock.seconds.Load())
	b.changed.Or(1 << slot)
	if !t.changed.Load() {
		t.changed.Store(true)
	}
}

// Swap implements upstream.StickTable.
func (t *Table) Swap(key, old, server uint64) bool {
	b, i, entry, found := t.find(key)
	if (found && entry&serverMask != old) || !t.replace(b, i, entry, key&^serverMask|server) {
		return false
	}
	version := t.clock.seconds.Load()
	if next := b.versions[i].Load() + 1; found && int32(next-version) > 0 {
		version = next
	}
	b.versions[i].Store(version)
	t.use(b, i)
	return true
}

func (t *Table) replace(b *bucket, slot int, old, entry uint64) bool {
	ok := b.entries[slot].CompareAndSwap(old, entry)
	if ok && old != 0 && old>>serverBits != entry>>serverBits {
		t.evictions.Add(1)
	}
	return ok
}

// merge adds an entry from another process. Tables that merge the same entries in any order have the same servers.
func (t *Table) merge(e Entry) {
	if e.Value&serverMask == 0 || e.Age > t.maxAge() {
		return
	}
	for {
		b, i, entry, found := t.find(e.Value)
		age, ahead := t.age(b, i), int32(e.Version-b.versions[i].Load())
		if !found && entry != 0 && age < e.Age {
			return // the bucket is full of more recent entries
		}
		if !found || ahead > 0 || (ahead == 0 && e.Value > entry) {
			if !t.replace(b, i, entry, e.Value) {
				continue
			}
			b.versions[i].Store(e.Version)
		}
		if !found || e.Age < age {
			b.used[i].Store(t.clock.seconds.Load() - e.Age)
		}
		return
	}
}

const allSlots = 1<<ways - 1

// entriesOf yields the entries in some slots of a bucket.
func (t *Table) entriesOf(b *bucket, slots uint32) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for left := slots; left != 0; left &= left - 1 {
			i := bits.TrailingZeros32(left)
			version := b.versions[i].Load() // first, so that a replaced server never gets the new version
			if e := b.entries[i].Load(); e != 0 && !yield(Entry{e, version, t.age(b, i)}) {
				return
			}
		}
	}
}

// recent returns the entries up to an age, beginning with the bucket of the short key from. It stops at the first
// bucket after limit entries, and returns where to continue; next is 0 at the end.
func (t *Table) recent(maxAge, from uint32, limit int) (entries []Entry, next uint32) {
	buckets := *t.buckets.Load()
	n := uint64(len(buckets))
	for i := uint64(from) * n >> keyBits; i < n; i++ {
		if len(entries) >= limit {
			return entries, uint32((i<<keyBits + n - 1) / n)
		}
		for e := range t.entriesOf(&buckets[i], allSlots) {
			if e.Age <= maxAge {
				entries = append(entries, e)
			}
		}
	}
	return entries, 0
}

// takeChanges returns up to limit of the entries that this process has changed since the last call, and forgets the
// other changes.
func (t *Table) takeChanges(limit int) (entries []Entry) {
	if !t.changed.Swap(false) {
		return nil
	}
	buckets := *t.buckets.Load()
	for i := range buckets {
		if b := &buckets[i]; b.changed.Load() != 0 {
			for e := range t.entriesOf(b, b.changed.Swap(0)) {
				if len(entries) < limit {
					entries = append(entries, e)
				}
			}
		}
	}
	return entries
}

// sweep removes the expired entries, and returns how many entries remain.
func (t *Table) sweep() (remaining int) {
	buckets := *t.buckets.Load()
	for i := range buckets {
		b := &buckets[i]
		for slot := range b.entries {
			switch e, used := b.entries[slot].Load(), b.used[slot].Load(); {
			case e == 0:
			case used != 0 && t.clock.since(used) > t.maxAge() && b.used[slot].CompareAndSwap(used, 0):
				b.entries[slot].CompareAndSwap(e, 0)
			default:
				remaining++
			}
		}
	}
	return remaining
}

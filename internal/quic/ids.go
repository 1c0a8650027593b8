package quic

import (
	"hash/maphash"
	"math/bits"
	"sync/atomic"
)

// ways is how many connection IDs with the same low bits of their hash are remembered.
const ways = 4

// IDs remembers to whom connection IDs belong. Its size is fixed: new ones replace old ones. Any number of goroutines may use
// it; it has no locks.
type IDs[T any] struct {
	seed    maphash.Seed
	slots   []slot[T]
	lengths atomic.Uint32 // bit n is set if there are IDs of n bytes
	next    atomic.Uint32 // which way to replace
}

// busy is the hash of a slot that is being changed. Those of connection IDs are odd.
const busy = 2

// slot is one connection ID. An empty one has hash 0.
type slot[T any] struct {
	hash  atomic.Uint64
	owner atomic.Pointer[T]
}

// NewIDs returns a table for at least the given number of connection IDs.
func NewIDs[T any](size int) *IDs[T] {
	n := 1 << bits.Len(uint(max(size, ways)-1))
	return &IDs[T]{seed: maphash.MakeSeed(), slots: make([]slot[T], n)}
}

func (t *IDs[T]) find(id []byte) (hash uint64, set []slot[T]) {
	hash = maphash.Bytes(t.seed, id) | 1
	at := hash >> 1 % uint64(len(t.slots)/ways) * ways
	return hash, t.slots[at : at+ways]
}

// Set sets the owner of a connection ID. Empty IDs are ignored.
func (t *IDs[T]) Set(id []byte, owner *T) {
	if len(id) == 0 || len(id) > MaxID {
		return
	}
	if bit := uint32(1) << len(id); t.lengths.Load()&bit == 0 {
		t.lengths.Or(bit)
	}
	hash, set := t.find(id)
	at := -1
	for i := range set {
		switch set[i].hash.Load() {
		case hash:
			if set[i].owner.Load() == owner {
				return
			}
			at = i
		case 0:
			if at < 0 {
				at = i
			}
		}
	}
	if at < 0 {
		at = int(t.next.Add(1) % ways)
	}
	s := &set[at]
	if old := s.hash.Load(); old != busy && s.hash.CompareAndSwap(old, busy) { // if not, another ID gets the slot
		s.owner.Store(owner)
		s.hash.Store(hash)
	}
}

// Get returns the owner of a connection ID, or nil.
func (t *IDs[T]) Get(id []byte) *T {
	hash, set := t.find(id)
	for i := range set {
		s := &set[i]
		if s.hash.Load() != hash {
			continue
		}
		owner := s.owner.Load()
		if s.hash.Load() == hash {
			return owner
		}
	}
	return nil
}

// Find returns the owner of the connection to which a datagram from a client belongs, and its connection ID, or nil. The
// length of the ID is not in datagrams after the handshake, so all lengths that servers use are tried.
func (t *IDs[T]) Find(datagram []byte) (owner *T, id []byte) {
	if IsLong(datagram) {
		id, ok := LongID(datagram)
		if !ok {
			return nil, nil
		}
		return t.Get(id), id
	}
	for lengths := t.lengths.Load(); lengths != 0; {
		length := bits.Len32(lengths) - 1 // the longest first: it is the least likely to match by chance
		lengths &^= 1 << length
		if id, ok := ShortID(datagram, length); ok {
			if owner := t.Get(id); owner != nil {
				return owner, id
			}
		}
	}
	return nil, nil
}

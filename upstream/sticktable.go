package upstream

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
)

// StickTable remembers the server of each key. A server is a number from 1 to 2^40-1 that is equal on all nodes. The
// methods are called on event loops, and must neither block nor allocate.
type StickTable interface {
	// Lookup returns the server of a key, or 0. It extends the life of the entry.
	Lookup(key uint64) (server uint64)
	// Swap sets the server of a key if the key has no entry or still has the server old. It reports whether it did.
	Swap(key, old, server uint64) bool
}

// stickID returns the number of a server in stick tables: 24 bits for the host, and the port. Hosts that differ only in
// their last 24 bits never share a number.
func stickID(addr netip.AddrPort) uint64 {
	ip := addr.Addr().As16()
	host := xxhash.Sum64(ip[:13]) ^ binary.BigEndian.Uint64(ip[8:])
	if path, ok := UnixPath(addr); ok {
		host = xxhash.Sum64String(path)
	}
	return max(host&(1<<24-1)<<16|uint64(addr.Port()), 1)
}

// stickIndex has the backends of a pool by the host in their stickID, sorted by address.
type stickIndex map[uint64][]*Backend

func newStickIndex(backends []*Backend) stickIndex {
	index := make(stickIndex, len(backends))
	for _, b := range slices.SortedFunc(slices.Values(backends), func(a, b *Backend) int {
		return a.Addr().Compare(b.Addr())
	}) {
		host := stickID(b.Addr()) >> 16
		index[host] = append(index[host], b)
	}
	return index
}

// find returns the backend with a stickID, or else a backend on the same host, or nil. The second case serves clients
// that come from a service on another port.
func (x stickIndex) find(server, key uint64) *Backend {
	onHost := x[server>>16]
	if server == 0 || len(onHost) == 0 {
		return nil
	}
	for _, b := range onHost {
		if b.Addr().Port() == uint16(server) {
			return b
		}
	}
	return onHost[key%uint64(len(onHost))]
}

// remembered returns the entry of a key, and its backend if the client may stay there.
func (s *snapshot) remembered(key uint64, tried []*Backend) (server uint64, b *Backend) {
	server = s.options.Stick.Lookup(key)
	b = s.stickIndex.find(server, key)
	if b == nil || slices.Contains(tried, b) || (!s.keepsSticky(b) && !(s.panicked && s.uses(b))) {
		return server, nil
	}
	return server, b
}

// stickAttempts bounds the work if other event loops keep changing an entry.
const stickAttempts = 3

// acquireSticky is acquire for a pool with a stick table. If the remembered backend is full or has not been checked
// yet, the connection gets another backend, and the entry stays.
func (s *snapshot) acquireSticky(key uint64, tried []*Backend) (b *Backend, err error) {
	var server uint64
	for range stickAttempts {
		if server, b = s.remembered(key, tried); b != nil {
			if b.status.Load().Unproven || !b.acquire() {
				break
			}
			if id := stickID(b.Addr()); id != server {
				s.options.Stick.Swap(key, server, id)
			}
			return b, nil
		}
		if b, err = s.balance(key, tried); err != nil || s.options.Stick.Swap(key, server, stickID(b.Addr())) {
			return b, err
		}
		// Another event loop has just chosen a backend for this client. Only Release may free a limited slot, because
		// a queued connection could miss the slot otherwise.
		if b.limit.Load() != 0 {
			return b, nil
		}
		b.active.Add(-1)
		b.total.Add(^uint64(0))
	}
	return s.balance(key, tried)
}

// AcquireTentatively is like Acquire, but does not change the stick table. Call Remember if the backend responds.
func (p *Pool) AcquireTentatively(key uint64, tried []*Backend, now time.Time) (*Backend, error) {
	s := p.snapshot.Load()
	if err := p.admit(s, tried, now); err != nil {
		return nil, err
	}
	if s.stickIndex != nil {
		if _, b := s.remembered(key, tried); b != nil && !b.status.Load().Unproven && b.acquire() {
			return b, nil
		}
	}
	return s.balance(key, tried)
}

// Remember stores b in the stick table, unless the key has a usable backend that is not in tried.
func (p *Pool) Remember(key uint64, tried []*Backend, b *Backend) {
	p.snapshot.Load().remember(key, tried, b)
}

func (s *snapshot) remember(key uint64, tried []*Backend, b *Backend) {
	if s.options.Stick == nil {
		return
	}
	if server, known := s.remembered(key, tried); known == nil {
		s.options.Stick.Swap(key, server, stickID(b.Addr()))
	}
}

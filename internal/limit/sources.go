package limit

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/maphash"
	"net/netip"
	"sync/atomic"
)

// Each source has its state in one atomic word of a fixed-size table, so that a flood of sources takes bounded memory and
// loops do not lock. An entry is in one of sourceProbes neighbouring slots. If others use all of them, the source
// is not counted: honest clients are not rejected because of a flood, for which the limits of the entrypoint and the
// process are meant.
const (
	sourceSlots  = 1 << 16
	sourceProbes = 8
	pageSlots    = 512
)

// sourcePage is a part of a table. It is allocated once, at its first use, because each UDP entrypoint has a table.
type sourcePage [pageSlots]atomic.Uint64

// sources is the table. The seed is secret, so that nobody can choose which clients to collide with.
type sources struct {
	seed   maphash.Seed
	pages  *[sourceSlots / pageSlots]atomic.Pointer[sourcePage]
	common bool // keys are the same on all nodes of the cluster
}

func newSources() sources {
	return sources{seed: maphash.MakeSeed(), pages: new([sourceSlots / pageSlots]atomic.Pointer[sourcePage])}
}

// client returns the key of a client. IPv6 clients are counted by /64, which is what a single customer has.
func (s *sources) client(client netip.Addr) Key {
	ip := client.As16()
	n := len(ip)
	if client.Is6() && !client.Is4In6() {
		n = 8
	}
	return s.key(ip[:n])
}

// Key identifies a source. Unless the limit is one of a cluster, it is valid for one table only.
type Key uint64

// place returns the first slot of a key and the tag that identifies it there.
func (s *sources) place(k Key) (first int, tag uint64) {
	if s.common {
		k = Key(maphash.Bytes(s.seed, binary.LittleEndian.AppendUint64(make([]byte, 0, 8), uint64(k))))
	}
	return int(k % sourceSlots), uint64(k >> 16)
}

// key returns the key for b.
func (s *sources) key(b []byte) Key {
	if s.common {
		return commonKey(b)
	}
	return Key(maphash.Bytes(s.seed, b))
}

// commonKey returns a key that is the same on all nodes: the bytes of an IPv4 address and of an IPv6 network, and a hash of
// anything else. That others know it does no harm, because place mixes it with the seed.
func commonKey(b []byte) Key {
	switch {
	case len(b) == 8:
		return Key(binary.BigEndian.Uint64(b))
	case len(b) == 16 && string(b[:12]) == mappedPrefix:
		return Key(binary.BigEndian.Uint32(b[12:]))
	}
	sum := sha256.Sum256(b)
	return Key(binary.BigEndian.Uint64(sum[:8]))
}

// mappedPrefix is how the 16 bytes of an IPv4 address begin.
const mappedPrefix = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\xff\xff"

func (s *sources) slot(first, i int) *atomic.Uint64 {
	at := uint(first+i) % sourceSlots
	page := &s.pages[at/pageSlots]
	if page.Load() == nil {
		page.CompareAndSwap(nil, new(sourcePage))
	}
	return &page.Load()[at%pageSlots]
}

package l4

import (
	"maps"
	"net/netip"
	"sync/atomic"
)

// boundAddrs counts the entrypoints on each address. Readers take no lock, because a change replaces one of many small
// maps. Only one goroutine at a time may call add.
type boundAddrs [1024]atomic.Pointer[map[netip.AddrPort]int]

func (b *boundAddrs) shard(addr netip.AddrPort) *atomic.Pointer[map[netip.AddrPort]int] {
	ip := addr.Addr().As16()
	return &b[(int(addr.Port())+int(ip[14])<<8+int(ip[15]))%len(b)]
}

// add changes the count of an address by n.
func (b *boundAddrs) add(addr netip.AddrPort, n int) {
	addr = netip.AddrPortFrom(addr.Addr().Unmap().WithZone(""), addr.Port())
	counts := make(map[netip.AddrPort]int)
	if old := b.shard(addr).Load(); old != nil {
		maps.Copy(counts, *old)
	}
	counts[addr] += n
	if counts[addr] == 0 {
		delete(counts, addr)
	}
	b.shard(addr).Store(&counts)
}

func (b *boundAddrs) has(ip netip.Addr, port uint16) bool {
	addr := netip.AddrPortFrom(ip, port)
	counts := b.shard(addr).Load()
	return counts != nil && (*counts)[addr] > 0
}

func (b *boundAddrs) hasWildcard(port uint16) bool {
	return b.has(netip.IPv4Unspecified(), port) || b.has(netip.IPv6Unspecified(), port)
}

func (b *boundAddrs) hasLoopback(port uint16) bool {
	return b.has(netip.AddrFrom4([4]byte{127, 0, 0, 1}), port) || b.has(netip.IPv6Loopback(), port)
}

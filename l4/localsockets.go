package l4

import (
	"hash/maphash"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/network/ipset"
)

// hostRefresh is how often the addresses of this host are read again. They change with failover.
const hostRefresh = 10 * time.Second

// localSockets knows the UDP sockets of this process, so that a datagram from one of them, or forged to look so, is
// dropped: two sockets that answer each other would loop forever (CVE-2024-2169).
type localSockets struct {
	seed  maphash.Seed
	ports []localPort // by port number
	bound boundAddrs  // writer: the owner of the topology
	hostAddrs
	quarantine *portQuarantine
}

// hostAddrs holds the addresses of this host. Only refresh writes it.
type hostAddrs struct {
	atomic.Pointer[map[netip.Addr]struct{}]
	networks atomic.Pointer[ipset.Set] // that the addresses are in
}

// localPort counts this process's sockets on one port. Another CPU may see the fields half updated for a moment. A
// datagram is then misjudged, which does no more harm than a lost one.
type localPort struct {
	upstreams atomic.Int32  // sockets to backends; at most one, because the kernel picks a free port for each
	listeners atomic.Int32  // sockets of entrypoints
	ipHash    atomic.Uint64 // hash of the address of the socket to a backend
}

// trackLocalSockets starts to track the process's own UDP sockets. It is called before the first UDP entrypoint is
// bound.
func (s *Server) trackLocalSockets() {
	if s.localSockets != nil {
		return
	}
	s.localSockets = newLocalSockets()
	s.own.udp.Store(s.localSockets)
	s.keepRefreshing(&s.localSockets.hostAddrs)
}

// IsUDPEntrypoint reports whether a UDP entrypoint of this server listens on the address. It is safe on any goroutine.
func (s *Server) IsUDPEntrypoint(addr netip.AddrPort) bool {
	sockets := s.own.udp.Load()
	return sockets != nil && sockets.receives(addr)
}

// keepRefreshing refreshes the addresses periodically, until the server is closed.
func (s *Server) keepRefreshing(addrs *hostAddrs) {
	s.running.Go(func() {
		ticker := time.NewTicker(hostRefresh)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				addrs.refresh()
			case <-s.closed:
				return
			}
		}
	})
}

func newLocalSockets() *localSockets {
	o := &localSockets{seed: maphash.MakeSeed(), ports: make([]localPort, 1<<16)}
	o.quarantine = &portQuarantine{epoch: time.Now()}
	o.refresh()
	return o
}

// refresh reads the addresses of this host. If that fails, the previous ones stay.
func (o *hostAddrs) refresh() {
	hosts := make(map[netip.Addr]struct{})
	var networks []netip.Prefix
	addrs, err := net.InterfaceAddrs()
	if err != nil && o.Load() != nil {
		return
	}
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			hosts[p.Addr().Unmap().WithZone("")] = struct{}{}
			networks = append(networks, p.Masked())
		}
	}
	o.networks.Store(new(ipset.New(networks)))
	o.Store(&hosts)
}

// bind and unbind record that an entrypoint receives on addrs, or has stopped.
func (o *localSockets) bind(addrs []netip.AddrPort)   { o.count(addrs, 1) }
func (o *localSockets) unbind(addrs []netip.AddrPort) { o.count(addrs, -1) }

func (o *localSockets) count(addrs []netip.AddrPort, n int) {
	for _, addr := range addrs {
		o.ports[addr.Port()].listeners.Add(int32(n))
		o.bound.add(addr, n)
	}
}

// add and remove record a socket to a backend. Safe from any goroutine.
func (o *localSockets) add(addr netip.AddrPort) {
	p := &o.ports[addr.Port()]
	p.ipHash.Add(o.hash(addr.Addr())) // added, not stored: the previous socket on this port may not have been removed yet
	p.upstreams.Add(1)
}

func (o *localSockets) remove(addr netip.AddrPort) {
	p := &o.ports[addr.Port()]
	p.upstreams.Add(-1)
	p.ipHash.Add(-o.hash(addr.Addr()))
}

func (o *localSockets) hash(ip netip.Addr) uint64 {
	b := ip.WithZone("").As16()
	return maphash.Bytes(o.seed, b[:])
}

// has reports whether one of this process's sockets has the address. Safe from any goroutine.
func (o *localSockets) has(addr netip.AddrPort) bool {
	p := &o.ports[addr.Port()]
	if p.upstreams.Load() > 0 && p.ipHash.Load() == o.hash(addr.Addr()) {
		return true
	}
	return p.listeners.Load() > 0 && o.receives(addr)
}

// isHost reports whether an address belongs to this host.
func (o *hostAddrs) isHost(ip netip.Addr) bool {
	_, here := (*o.Load())[ip]
	return here || ip.IsLoopback()
}

// receives reports whether an entrypoint receives on the address. A wildcard socket receives on all addresses of this
// host.
func (o *localSockets) receives(addr netip.AddrPort) bool {
	ip := addr.Addr().WithZone("")
	return o.bound.has(ip, addr.Port()) || (o.bound.hasWildcard(addr.Port()) && o.isHost(ip))
}

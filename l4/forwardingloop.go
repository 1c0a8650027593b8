package l4

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/weirlb/weir/internal/attempt"
)

// A server may be one of this process's own TCP entrypoints, on purpose or by mistake. Each connection to such a server
// is a hop. A TCP stream has no header that could count hops, so a table links each hop to the connection that caused
// it, and a chain that grows too long is a loop. Other connections never touch the table.

// ownEntrypoints knows the TCP entrypoints of this process, and the open hops to them.
type ownEntrypoints struct {
	mu    sync.Mutex // guards open and changes of addrs; event loops do not take it
	open  map[*Entrypoint]bool
	addrs boundAddrs
	host  hostAddrs                    // empty until the first entrypoint opens
	hops  atomic.Pointer[hopTable]     // nil until the first hop
	udp   atomic.Pointer[localSockets] // Server.localSockets, for other goroutines
}

func (s *Server) addOwn(e *Entrypoint) {
	s.own.mu.Lock()
	defer s.own.mu.Unlock()
	if s.own.open == nil {
		s.own.open = make(map[*Entrypoint]bool)
		s.own.host.refresh()
		s.keepRefreshing(&s.own.host)
	}
	s.own.open[e] = true
	for _, addr := range e.sockets.Addrs() {
		s.own.addrs.add(addr, 1)
	}
}

func (s *Server) removeOwn(e *Entrypoint) {
	s.own.mu.Lock()
	defer s.own.mu.Unlock()
	if !s.own.open[e] {
		return
	}
	delete(s.own.open, e)
	for _, addr := range e.sockets.Addrs() {
		s.own.addrs.add(addr, -1)
	}
}

// IsEntrypoint reports whether a TCP entrypoint of this server listens on the address. It is safe on any goroutine.
func (s *Server) IsEntrypoint(addr netip.AddrPort) bool {
	bound, ip, port := &s.own.addrs, addr.Addr().Unmap().WithZone(""), addr.Port()
	if ip.IsUnspecified() { // Linux connects to loopback instead
		return bound.hasWildcard(port) || bound.hasLoopback(port)
	}
	return bound.has(ip, port) || (bound.hasWildcard(port) && s.own.host.isHost(ip))
}

// hop identifies a connection to an entrypoint in 40 bits: its source port, and above that a hash of its source address
// and destination port. Both ends of the connection compute the same value, which is never zero.
type hop uint64

const (
	portBits = 16
	hashBits = 24
	hopBits  = portBits + hashBits
)

// hopTable has an entry for each source port: the hash of the hop from this port, and in the low hopBits the connection
// that caused the hop. Hops with the same source port overwrite each other, which only delays the detection of a loop.
type hopTable struct {
	seed    maphash.Seed
	entries [1 << portBits]atomic.Uint64
}

func (t *hopTable) identify(source netip.AddrPort, destinationPort uint16) hop {
	var key [18]byte
	*(*[16]byte)(key[:]) = source.Addr().As16() // the same for IPv4 and IPv4-mapped addresses
	key[16], key[17] = byte(destinationPort>>8), byte(destinationPort)
	hash := maphash.Bytes(t.seed, key[:])>>(64-hashBits) | 1
	return hop(hash<<portBits | uint64(source.Port()))
}

// lookup returns the entry of a hop with its value. ok is false if h is not an open hop.
func (t *hopTable) lookup(h hop) (entry *atomic.Uint64, value uint64, ok bool) {
	entry = &t.entries[uint16(h)]
	value = entry.Load()
	return entry, value, value>>hopBits == uint64(h)>>portBits
}

// hopsSoFar returns how many hops have led to this connection, up to attempt.MaxHops. It may miss a hop that another
// event loop is about to add. The next connection in a loop then finds the whole chain.
func (c *downstreamConn) hopsSoFar() (n int) {
	t := c.worker.server.own.hops.Load()
	if t == nil {
		return 0
	}
	for h := t.identify(c.peer(), c.listener.Addr().Port()); n < attempt.MaxHops; n++ {
		_, value, ok := t.lookup(h)
		if !ok {
			break
		}
		h = hop(value & (1<<hopBits - 1))
	}
	return n
}

// addHop records that the connection to the backend leads to an entrypoint of this process.
func (c *downstreamConn) addHop(to netip.AddrPort) {
	hops := &c.worker.server.own.hops
	if hops.Load() == nil {
		hops.CompareAndSwap(nil, &hopTable{seed: maphash.MakeSeed()})
	}
	t := hops.Load()
	h, origin := t.identify(c.server.Local(), to.Port()), t.identify(c.peer(), c.listener.Addr().Port())
	t.entries[uint16(h)].Store(uint64(h)>>portBits<<hopBits | uint64(origin))
	c.ownDetails().hop = h
}

// removeHop undoes addHop, if that was called.
func (c *downstreamConn) removeHop() {
	if c.details == nil || c.details.hop == 0 {
		return
	}
	if entry, value, ok := c.worker.server.own.hops.Load().lookup(c.details.hop); ok {
		entry.CompareAndSwap(value, 0)
	}
	c.details.hop = 0
}

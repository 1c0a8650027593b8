package sweep

import (
	"net/netip"
	"sync"
)

// Lister lists the sockets of single addresses. A listing visits every socket of the host, so concurrent calls share
// one.
type Lister struct {
	States     uint32 // as for Sockets
	Translated bool   // also list the connections of Translated

	running sync.Mutex // held during a listing
	mu      sync.Mutex
	next    *listing // has not begun; may be nil
}

type listing struct {
	once  sync.Once
	found map[netip.Addr][]Socket // has a key for each wanted address
	err   error
}

// At returns the sockets with a local address, from a listing that begins after the call.
func (l *Lister) At(ip netip.Addr) ([]Socket, error) {
	l.mu.Lock()
	if l.next == nil {
		l.next = &listing{found: make(map[netip.Addr][]Socket)}
	}
	shared := l.next
	shared.found[ip] = nil
	l.mu.Unlock()
	shared.once.Do(func() { l.run(shared) })
	return shared.found[ip], shared.err
}

func (l *Lister) run(shared *listing) {
	l.running.Lock()
	defer l.running.Unlock()
	l.mu.Lock()
	l.next = nil
	l.mu.Unlock()
	isWanted := func(local netip.Addr) bool {
		_, wanted := shared.found[local]
		return wanted
	}
	var all, translated []Socket
	all, shared.err = Sockets(l.States, isWanted)
	if l.Translated && shared.err == nil {
		translated, shared.err = Translated(isWanted)
	}
	for _, s := range append(all, translated...) {
		shared.found[s.Via] = append(shared.found[s.Via], s)
	}
}

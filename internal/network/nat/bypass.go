package nat

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/backoff"
)

// Some clients also connect to a server's own address, and get the replies through the gateway that moves between the
// nodes. After a move, such a reply looks like one to a forwarded connection, and a translation would break it. The
// nodes therefore share the addresses of these clients, pin all their forwarded connections, and translate no other
// reply to them. An address is never forgotten, because a connection may be idle for any time.

const (
	maxBypassers   = 1024
	bypassInterval = 2 * time.Second
)

// bypassers holds the addresses of the clients that bypass the entrypoints. It is safe for concurrent use.
type bypassers struct {
	changed func() // must not block

	mu    sync.Mutex
	addrs map[netip.Addr]bool // replaced, never changed
}

func (s *bypassers) load() map[netip.Addr]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.addrs
}

func (s *bypassers) add(addrs []netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := make(map[netip.Addr]bool)
	for _, addr := range addrs {
		if !s.addrs[addr] && len(s.addrs)+len(next) < maxBypassers {
			next[addr] = true
		}
	}
	if len(next) > 0 {
		maps.Copy(next, s.addrs)
		s.addrs = next
		s.changed()
	}
}

// apply sets Service.bypassers.
func (s *bypassers) apply(services []Service) {
	addrs := s.load()
	for i := range services {
		if services[i].movesConnections() {
			services[i].bypassers = addrs
		}
	}
}

// messages encodes each address as a pin with port 0.
func (s *bypassers) messages() [][]byte {
	var w pinWriter
	for addr := range s.load() {
		client := netip.AddrPortFrom(addr, 0)
		w.add(pinRecord{flow: tuple{unix.IPPROTO_TCP, client, client}, server: client, lifetime: time.Minute})
	}
	return w.messages
}

// receive adds the addresses among some records, and returns the other records.
func (s *bypassers) receive(records []pinRecord) (others []pinRecord) {
	var addrs []netip.Addr
	for _, r := range records {
		if r.flow.to.Port() == 0 {
			addrs = append(addrs, r.flow.from.Addr())
		} else {
			others = append(others, r)
		}
	}
	s.add(addrs)
	return others
}

// run collects and broadcasts the addresses until the context ends.
func (s *bypassers) run(ctx context.Context, table string, services func() []Service, hooks *Hooks) {
	for backoff.Sleep(ctx, bypassInterval) == nil {
		if !slices.ContainsFunc(services(), Service.movesConnections) {
			continue
		}
		s.add(readBypassers(table))
		for _, b := range s.messages() {
			hooks.Broadcast(b)
		}
	}
}

// seenBypassers returns the set in which the rules record the addresses.
func seenBypassers(t *nftables.Table, f family) *nftables.Set {
	return &nftables.Set{
		Table: t, Name: "bypassing_" + f.name, KeyType: f.addr, Dynamic: true, HasTimeout: true, Timeout: time.Minute,
		Size: maxBypassers,
	}
}

// knownBypassers returns the set of Service.bypassers.
func knownBypassers(t *nftables.Table, f family) *nftables.Set {
	return &nftables.Set{Table: t, Name: "bypassers_" + f.name, KeyType: f.addr}
}

func readBypassers(table string) (addrs []netip.Addr) {
	conn, err := dialNftables()
	if err != nil {
		return nil
	}
	for _, f := range families {
		seen, _ := conn.GetSetElements(seenBypassers(tableOf(table), f)) // the sets are missing without servers
		known, _ := conn.GetSetElements(knownBypassers(tableOf(table), f))
		for _, e := range append(known, seen...) {
			if addr, ok := netip.AddrFromSlice(e.Key); ok {
				addrs = append(addrs, addr)
			}
		}
	}
	return addrs
}

// recordBypassers adds the rules that fill seenBypassers. isBypassed matches the replies of connections whose SYN has
// taken another route.
func (b *batch) recordBypassers(f family, isBypassed []expr.Any) {
	seen := seenBypassers(b.Table, f)
	b.AddSet(seen, nil)
	b.Rule(b.midstreamChain(), isBypassed, f.isServer(f.loadSource(), 0), []expr.Any{f.loadDest(), addTo(seen)})
	b.Rule(b.opening, f.isServer(f.loadDest(), 2), []expr.Any{f.loadSource(), addTo(seen)})
}

// exemptBypassers keeps later rules from translating the replies to the known addresses.
func (b *batch) exemptBypassers(postrouting *nftables.Chain, f family, services []Service) {
	i := slices.IndexFunc(services, Service.movesConnections)
	if i < 0 {
		return
	}
	var elements []nftables.SetElement
	for addr := range services[i].bypassers {
		if f.has(addr) {
			elements = append(elements, nftables.SetElement{Key: addr.AsSlice()})
		}
	}
	known := knownBypassers(b.Table, f)
	b.AddSet(known, elements)
	toKnown := slices.Concat(f.match(), isProtocol(unix.IPPROTO_TCP), []expr.Any{f.loadDest(), inSet(known)})
	b.Rule(b.midstreamChain(), toKnown, goTo(b.untranslated))
	b.Rule(postrouting, toKnown, verdict(expr.VerdictReturn))
}

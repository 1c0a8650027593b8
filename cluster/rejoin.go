package cluster

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

const (
	// maxJoins is how many nodes are tried at a time.
	maxJoins = 16
	// resolveTimeout bounds the resolution of one name.
	resolveTimeout = 5 * time.Second
)

// rejoiner connects to nodes that should be members and are not. memberlist forgets failed nodes, so without it the
// parts of a cluster would stay separate after a network partition.
type rejoiner struct {
	self    netip.AddrPort
	members *memberList
	join    func(addr netip.AddrPort) error // waits until the node has responded, or failed to

	seeds      []string
	resolve    func(ctx context.Context, name string) ([]netip.AddrPort, error)
	savedPeers []netip.AddrPort // addresses in the state file; needs mu
	former     *formerPeers
	report     func(error) // reports names that cannot be resolved

	mu    sync.Mutex
	found map[string][]netip.AddrPort // the last result for each name, used when a resolution fails

	unjoined map[string]string // why the last round could not join a seed, by address or name; replaced, never changed
}

// run tries to reach missing nodes about once per interval, until ctx ends. It calls first after the first round. When all nodes start at the same
// time, the first round may be too early for all of them: so a node that is alone soon tries again, before it has to act alone.
func (s *rejoiner) run(ctx context.Context, interval time.Duration, first func()) {
	s.round(ctx, func(netip.AddrPort) bool { return true })
	first()
	for soon := interval / 8; ctx.Err() == nil; soon = min(2*soon, interval) {
		// After a partition both sides try at different times, and one attempt is enough.
		wait := interval*3/4 + rand.N(interval/2)
		if s.members.size() == 1 {
			wait = min(wait, soon)
		}
		_ = backoff.Sleep(ctx, wait) // the loop checks ctx
		s.round(ctx, s.missing())
	}
}

// missing returns a function that reports whether no live member has an address.
func (s *rejoiner) missing() func(netip.AddrPort) bool {
	members := map[netip.AddrPort]bool{}
	for _, p := range s.members.snapshot() {
		if p.state == MemberAlive {
			members[addrOf(&p.node)] = true
		}
	}
	return func(addr netip.AddrPort) bool { return !members[addr] }
}

// round tries all wanted addresses once. The first round includes members: a node that others consider failed learns
// that only from those it contacts.
func (s *rejoiner) round(ctx context.Context, wanted func(netip.AddrPort) bool) {
	var mu sync.Mutex
	tried := map[netip.AddrPort]bool{s.self: true}
	first := func(addr netip.AddrPort) bool {
		mu.Lock()
		defer mu.Unlock()
		again := tried[addr]
		tried[addr] = true
		return !again && wanted(addr)
	}
	slots := make(chan struct{}, maxJoins)
	var all sync.WaitGroup
	failures := make(map[string]string)
	var seeds []string
	try := func(addrs func() []netip.AddrPort) {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			for _, addr := range addrs() {
				if ctx.Err() != nil || !first(addr) {
					continue
				}
				if err := s.join(addr); err != nil {
					mu.Lock()
					failures[addr.String()] = joinFailure(err)
					mu.Unlock()
				}
			}
		})
	}
	for _, seed := range s.seeds {
		try(func() []netip.AddrPort {
			addrs := s.lookup(ctx, seed)
			mu.Lock()
			defer mu.Unlock()
			if len(addrs) == 0 {
				seeds = append(seeds, seed)
				failures[seed] = "the name does not resolve"
			}
			for _, addr := range addrs {
				seeds = append(seeds, addr.String())
				if addr != s.self {
					s.former.noteSeed(addr)
				}
			}
			return addrs
		})
	}
	for _, addr := range s.remembered() {
		try(func() []netip.AddrPort { return []netip.AddrPort{addr} })
	}
	all.Wait()
	if !slices.ContainsFunc(seeds, func(seed string) bool { return seed != s.self.String() }) {
		s.former.accept(func(Peer) bool { return true }) // other nodes must be able to join this one
	}
	maps.DeleteFunc(failures, func(node, _ string) bool { return !slices.Contains(seeds, node) })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unjoined = failures
}

// joinFailure returns the innermost cause in an error of memberlist, which wraps errors as text.
func joinFailure(err error) string {
	parts := strings.Split(strings.TrimSpace(err.Error()), ": ")
	cause := parts[len(parts)-1]
	if cause == "EOF" || strings.Contains(cause, "reset") || strings.Contains(cause, "crypt") {
		return "it rejects this node, probably because the cluster's name or key differs, or its cluster.join has changed"
	}
	return cause
}

// Unjoined returns the nodes in NodeOptions.Join that are neither current nor former members, each with the reason.
func (n *Node) Unjoined() map[string]string {
	n.rejoiner.mu.Lock()
	all := maps.Clone(n.rejoiner.unjoined)
	n.rejoiner.mu.Unlock()
	for _, p := range n.members.snapshot() {
		delete(all, addrOf(&p.node).String())
	}
	return all
}

// forget stops looking for a node from the state file.
func (s *rejoiner) forget(addr netip.AddrPort) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.savedPeers = slices.DeleteFunc(s.savedPeers, func(saved netip.AddrPort) bool { return saved == addr })
}

// remembered returns the addresses of nodes that have not left.
func (s *rejoiner) remembered() []netip.AddrPort {
	addrs := map[netip.AddrPort]bool{}
	s.mu.Lock()
	for _, addr := range s.savedPeers {
		addrs[addr] = true
	}
	s.mu.Unlock()
	for _, p := range s.members.snapshot() {
		addrs[addrOf(&p.node)] = p.state != MemberLeft
	}
	maps.DeleteFunc(addrs, func(_ netip.AddrPort, wanted bool) bool { return !wanted })
	return slices.SortedFunc(maps.Keys(addrs), netip.AddrPort.Compare)
}

// lookup returns the addresses of a seed.
func (s *rejoiner) lookup(ctx context.Context, seed string) []netip.AddrPort {
	if addr, ok := literal(seed); ok {
		return []netip.AddrPort{addr}
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	addrs, err := s.resolve(ctx, seed)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil || len(addrs) == 0 {
		if err != nil && ctx.Err() != context.Canceled {
			s.report(fmt.Errorf("resolving %q: %w", seed, err))
		}
		return s.found[seed]
	}
	addrs = slices.Clone(addrs[:min(len(addrs), MaxMembers)])
	for i, addr := range addrs {
		addrs[i] = withPort(addr)
	}
	s.found[seed] = addrs
	return addrs
}

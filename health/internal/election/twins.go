package election

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/health/internal/failure"
)

// Addresses that lead to one running instance are one server. One of them takes part in the election. The others are
// its twins, and share its result.

// maxUnchecked limits Election.unchecked.
const maxUnchecked = 64

// updateTwins finds the twins of writable servers. The lock is held.
func (p *Election) updateTwins() {
	used := make(map[uint32]netip.AddrPort) // by run
	for _, addr := range slices.Insert(p.addrs(), 0, p.at) {
		s := p.servers[addr]
		if s == nil {
			continue
		}
		s.twinOf = netip.AddrPort{}
		if !s.answered || s.gone || s.occupant.run == 0 || len(p.sentinel.Servers) > 0 { // Sentinels name an address
			continue
		}
		writable := s.Role == failure.Primary && !s.Everywhere
		first, found := used[s.occupant.run]
		switch o := p.servers[first]; {
		case !found && (writable || addr == p.at):
			used[s.occupant.run] = addr
		case !found || !writable || o == s:
		case o.Role == failure.Primary || s.heard.Before(o.screening.since): // a demotion shows at one address first
			s.twinOf = first
		}
	}
}

// forgetTwins has the other addresses of a server probed again, because they may not have shown its restart yet. The
// lock is held.
func (p *Election) forgetTwins(s *peer) {
	for _, o := range p.servers {
		if o != s && o.responds() && o.occupant.run == s.occupant.run {
			o.forget()
			o.occupant = occupant{}
			o.probeSoon()
		}
	}
}

func (s *peer) isTwin() bool { return s.twinOf.IsValid() }

// screenTwins gives each twin the verdict about the data of its server. The lock is held.
func (p *Election) screenTwins() {
	for _, s := range p.servers {
		if o := p.servers[s.twinOf]; o != nil {
			s.screening.verdict = o.screening.verdict
		}
	}
}

// IsPrimary reports whether an address leads to the recorded primary, as far as its last response shows.
func (p *Election) IsPrimary(addr netip.AddrPort) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return addr == p.at || p.isPrimary(addr)
}

// isPrimary reports whether an address leads to the primary. The lock is held.
func (p *Election) isPrimary(addr netip.AddrPort) bool {
	if s := p.servers[addr]; s != nil && s.occupant.run != 0 {
		return addr == p.primary || s.occupant.run == p.run
	}
	return addr == p.primary || slices.Contains(p.unchecked, addr)
}

// rememberAddress keeps isPrimary true for an address whose checker stops. The lock is held.
func (p *Election) rememberAddress(addr netip.AddrPort) {
	p.unchecked = slices.DeleteFunc(p.unchecked, func(o netip.AddrPort) bool { return o == addr })
	if same(p.servers[addr].occupant.run, p.run) {
		p.unchecked = append(p.unchecked[max(len(p.unchecked)+1-maxUnchecked, 0):], addr)
	}
}

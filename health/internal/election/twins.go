package election

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/health/internal/failure"
)

// Addresses that lead to one running instance are one server. One of them takes part in the election. The others are
// its twins, and share its result.

// maxUnchecked limits state.Unchecked.
const maxUnchecked = 64

// updateTwins finds the twins of writable servers.
func (p *core) updateTwins() {
	used := make(map[uint32]netip.AddrPort) // by run
	for _, addr := range slices.Insert(p.addrs(), 0, p.At) {
		s := p.Servers[addr]
		if s == nil {
			continue
		}
		s.TwinOf = netip.AddrPort{}
		if !s.Answered || s.Gone || s.Occupant.Run == 0 || len(p.sentinel.Servers) > 0 { // Sentinels name an address
			continue
		}
		writable := s.Role == failure.Primary && !s.Everywhere
		first, found := used[s.Occupant.Run]
		switch o := p.Servers[first]; {
		case !found && (writable || addr == p.At):
			used[s.Occupant.Run] = addr
		case !found || !writable || o == s:
		case o.Role == failure.Primary || s.Heard.Before(o.Screening.Since): // a demotion shows at one address first
			s.TwinOf = first
		}
	}
}

// forgetTwins has the other addresses of a server probed again, because they may not have shown its restart yet.
func (p *core) forgetTwins(s *peer) {
	for _, o := range p.Servers {
		if o != s && o.responds() && o.Occupant.Run == s.Occupant.Run {
			o.forget()
			o.Occupant = occupant{}
			o.probeSoon()
		}
	}
}

func (s *peer) isTwin() bool { return s.TwinOf.IsValid() }

// hasTwin implements Election.HasTwin.
func (p *core) hasTwin(addr netip.AddrPort) bool {
	for other := range p.Servers {
		if other != addr && p.isPrimary(other) {
			return p.isPrimary(addr)
		}
	}
	return false
}

// screenTwins gives each twin the verdict about the data of its server.
func (p *core) screenTwins() {
	for _, s := range p.Servers {
		if o := p.Servers[s.TwinOf]; o != nil {
			s.Screening.Verdict = o.Screening.Verdict
		}
	}
}

// isPrimary reports whether an address leads to the primary.
func (p *core) isPrimary(addr netip.AddrPort) bool {
	if s := p.Servers[addr]; s != nil && s.Occupant.Run != 0 {
		return addr == p.Primary || s.Occupant.Run == p.Run
	}
	return addr == p.Primary || slices.Contains(p.Unchecked, addr)
}

// rememberAddress keeps isPrimary true for an address whose checker stops.
func (p *core) rememberAddress(addr netip.AddrPort) {
	run := p.Servers[addr].Occupant.Run
	if run == 0 { // no response has changed what is known
		return
	}
	p.Unchecked = slices.DeleteFunc(p.Unchecked, func(o netip.AddrPort) bool { return o == addr })
	if run == p.Run {
		p.Unchecked = append(p.Unchecked[max(len(p.Unchecked)+1-maxUnchecked, 0):], addr)
	}
}

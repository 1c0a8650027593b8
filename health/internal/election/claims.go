package election

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/health/internal/eligibility"
	"github.com/weirlb/weir/health/internal/failure"
)

// updateClaims determines which servers claim to be the primary. A server that accepts writes does, unless it replicates from another one.
// The exception is circular replication, in which the primary is a replica, too.
func (p *core) updateClaims(now time.Time) {
	allRespond := true
	for _, s := range p.Servers {
		allRespond = allRespond && s.responds()
	}
	for addr, s := range p.Servers {
		// A ring with a failed member cannot always be recognized, so the last finding stays.
		s.Circular = s.Replicates && (s.MultiPrimary || (s.Circular && !allRespond) || p.inRing(s))
		exempt := s.Circular || (cmp.Or(s.TwinOf, addr) == p.At && p.Record.Replicates && !p.hasWritableSource(s))
		writable := s.Role == failure.Primary && !s.Everywhere && (!s.Replicates || exempt)
		claims := s.Answered && !s.Gone && s.eligible() && writable
		if claims != s.Claims {
			s.Claims, s.Since = claims, now
			p.probeOthers(netip.AddrPort{}, now)
		}
		if !claims {
			s.Tenure = time.Time{}
		} else if s.Tenure.IsZero() {
			s.Tenure = now
		}
		if !claims && s.responds() && s.Screening.Verdict != eligibility.Pending {
			s.Absent = s.Heard
			s.WasReplica = s.eligible()
			p.Confirmed = p.Confirmed && addr != p.At
		}
	}
}

// inRing reports whether the changes of a server come back to it by replication, according to the last responses.
func (p *core) inRing(s *peer) bool {
	if len(s.Sources) == 0 {
		return s.Feeds && p.looksCircular()
	}
	reached := []*peer{s}
	for i := 0; i < len(reached); i++ {
		for _, o := range p.Servers {
			if o == reached[i] || !o.Replicates || !slices.Contains(reached[i].Sources, o.ID) {
				continue
			}
			if o == s {
				return true
			}
			if !slices.Contains(reached, o) {
				reached = append(reached, o)
			}
		}
	}
	return false
}

// looksCircular is for servers that do not show their sources. It reports whether at least two both replicate and have replicas, and no
// server is an ordinary primary.
func (p *core) looksCircular() bool {
	relays := 0
	for _, s := range p.Servers {
		if s.Role == failure.Primary && !s.Replicates {
			return false
		}
		if s.Replicates && s.Feeds {
			relays++
		}
	}
	return relays >= 2
}

// replicatesFrom reports whether s is connected to the server at addr as its replica.
func (p *core) replicatesFrom(s *peer, addr netip.AddrPort) bool {
	o := p.Servers[addr]
	if s.Link != LinkUp || s == o {
		return false
	}
	return s.Source == addr || slices.Contains(s.Sources, o.ID) || (len(s.Sources) == 0 && o.Feeds && len(p.Servers) == 2)
}

// hasWritableSource reports whether a server replicates from an ordinary primary of the service.
func (p *core) hasWritableSource(s *peer) bool {
	for addr, o := range p.Servers {
		if o.responds() && o.Role == failure.Primary && !o.Replicates && p.replicatesFrom(s, addr) {
			return true
		}
	}
	return false
}

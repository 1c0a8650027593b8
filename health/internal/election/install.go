package election

import (
	"net/netip"
	"time"
)

// This file changes the record when another server becomes the primary.

// elect makes a server the primary, and fences the former one unless the service has only moved.
func (p *core) elect(addr netip.AddrPort, now time.Time) {
	s := p.Servers[addr]
	var former Fence
	replaces := p.primaryListed() || s.WasReplica || s.PromotedLive || s.Lineage.Follows(p.Record.Lineage)
	if replaces && !p.isRestartedPrimary(s) {
		former = p.fenceForFormer(addr)
	}
	p.install(addr, former, now)
}

// isRestartedPrimary reports whether a server has the primary's Standing.Self, and has not run beside it.
func (p *core) isRestartedPrimary(s *peer) bool {
	former := p.Servers[p.At]
	restarted := former == nil || (!former.responds() && s.Occupant.Since.After(former.Heard))
	return restarted && same(p.Record.Server.Self, s.Occupant.Self)
}

// fenceForFormer returns the fence for the primary when the server at an address takes over. It is zero if the primary
// has become a replica, or is that server.
func (p *core) fenceForFormer(addr netip.AddrPort) Fence {
	r, s, former := p.Record, p.Servers[addr], p.Servers[p.At]
	f := Fence{Addr: p.At, Kind: Replaced, Claim: r.Lineage.claim(), Server: r.Server}
	if p.At == nowhere {
		f.Addr = netip.AddrPort{}
	}
	if former != nil && former.responds() {
		f.Server.Run = former.Occupant.Run
	}
	returned := addr == p.At || same(f.Server.Run, s.Occupant.Run)
	if !r.Addr.IsValid() || returned || (former != nil && former.isDemoted()) {
		return Fence{}
	}
	return f
}

// install records a new primary, and the fence of the former one, which may be zero.
func (p *core) install(addr netip.AddrPort, former Fence, now time.Time) {
	s, r := p.Servers[addr], p.successorRecord(addr, now)
	r.Lineage, r.Replicates = s.Lineage, s.Replicates
	r.Directory = DataDirectory{}.after(s.Evidence)
	p.setPrimary(r, former, now)
	p.Confirmed = true
}

// successorRecord returns the record for a new primary, without that server's fences.
func (p *core) successorRecord(addr netip.AddrPort, now time.Time) PrimaryRecord {
	r := p.Record.without(p.ownFence(addr), now).vacate(addr, now).Choose(addr, now)
	r.Server = p.identify(addr)
	for _, f := range r.Fences {
		if r.bindsPrimary(f) {
			r = r.without(f, now)
		}
	}
	return r
}

// setPrimary activates the result of successorRecord.
func (p *core) setPrimary(r PrimaryRecord, former Fence, now time.Time) {
	if former.Kind != Lifted {
		r = r.replace(r.stored(p.Record.primaryFence()), former, now)
	}
	p.At = r.Addr // of several addresses of the server
	p.setRecord(r.reserve(now))
}

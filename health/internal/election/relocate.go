package election

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

// This file writes to the record what identifies its servers, and where they are. Nodes can disagree about names for a
// while, so a node writes only when its own view changes.

// nameDelay is how long DNS may lag behind a restart. Until then, a name alone does not prove which instance is which.
const nameDelay = time.Minute

// sighting is this node's view of a recorded server at one address.
type sighting struct {
	ServerID
	Seen, Primary bool
	Displaces     bool // it is fenced, and has the primary's recorded address
}

// identify returns the ID of the server at an address.
func (p *core) identify(addr netip.AddrPort) ServerID {
	c := p.Servers[addr].Occupant
	return ServerID{Name: p.nameAt(addr, 0), Self: c.Self, Run: c.Run}
}

// setFence fences the server at an address.
func (p *core) setFence(addr netip.AddrPort, kind FenceKind, now time.Time) {
	s := p.Servers[addr]
	next := Fence{Addr: addr, Kind: kind, Claim: s.Lineage.claim(), Server: p.identify(addr), WasReplica: s.WasReplica}
	if addr == p.Record.Addr && addr != p.At { // the fence would seem to be for the primary
		next.Addr = netip.AddrPort{}
	}
	p.setRecord(p.Record.replace(p.ownFence(addr), next, now))
}

// ownFence is fence, without a fence that applies only because another server has the same timeline.
func (p *core) ownFence(addr netip.AddrPort) Fence {
	f := p.fence(addr)
	if addr != p.At && p.resemblance(addr, description{ServerID: f.Server, addr: f.Addr}) == 0 {
		return Fence{}
	}
	return f
}

// reviewFence applies a response to the fence of its server.
func (p *core) reviewFence(addr netip.AddrPort, now time.Time) {
	s, f := p.Servers[addr], p.fence(addr)
	next := f
	switch replica := s.Role != failure.Primary || s.Replicates; {
	case f.Kind == Lifted:
		return
	case replica && differ(f.Server.Self, s.Occupant.Self) && !same(f.Server.Run, s.Occupant.Run):
		next.Addr = netip.AddrPort{} // the fenced server may be elsewhere
		next.Server.Name = 0
	case replica || addr == p.Primary:
		p.setRecord(p.Record.without(f, now))
		return
	case f.Claim == 0:
		next.Claim = s.Lineage.claim()
	}
	p.setRecord(p.Record.replace(f, next, now))
}

// recordLocations updates the addresses and the IDs in the record.
func (p *core) recordLocations(now time.Time) {
	if p.MultiWriter { // the nodes must agree on each change of the active server
		return
	}
	for _, addr := range p.addrs() {
		s, f := p.Servers[addr], p.fence(addr)
		switch {
		case addr == p.Primary:
			p.relocatePrimary(s, now)
		case f.Kind != Lifted && !f.Left && addr != p.At && !s.isTwin():
			p.relocateFence(addr, f, now)
		default:
			s.Sighting = sighting{}
		}
		if s.isTwin() && s.TwinOf == p.Primary && addr != p.Record.Addr {
			p.setRecord(p.Record.vacate(addr, now))
		}
	}
}

func (p *core) relocatePrimary(s *peer, now time.Time) {
	r := p.Record
	d := r.distinctPrimary()
	d.timeline = 0 // a standby that starts as a primary has it too
	id, changed := p.sight(p.At, d, now)
	id.Self = cmp.Or(id.Self, r.Server.Self)
	if !changed || (id == r.Server && p.At == r.Addr) || (s.responds() && !s.eligible()) {
		s.Sighting.Seen = s.Sighting.Seen && s.eligible()
		return
	}
	if p.At != r.Addr {
		r.Addr = p.At
		r.Term++ // earlier releases follow only a later term; any real election still wins
	}
	r.Server = id
	r.Located = nextVersion(r.Located, now)
	p.setRecord(r.reserve(now))
}

func (p *core) relocateFence(addr netip.AddrPort, f Fence, now time.Time) {
	if !same(f.Server.Run, p.Servers[addr].Occupant.Run) && p.isRunning(f.Server.Run) {
		return // the two servers only have the same data
	}
	id, changed := p.sight(addr, f.describe().unlike(p.Record.describePrimary()), now)
	if !changed {
		return
	}
	next := f
	next.Server = ServerID{id.Name, cmp.Or(f.Server.Self, id.Self), id.Run}
	next.Addr = addr
	if addr == p.Record.Addr { // the fence would seem to be for the primary
		next.Addr = netip.AddrPort{}
	}
	p.setRecord(p.Record.replace(f, next, now))
}

// sight returns the ID to record for the server at an address, and whether this node has news about that server.
func (p *core) sight(addr netip.AddrPort, d description, now time.Time) (id ServerID, changed bool) {
	s := p.Servers[addr]
	view := sighting{ServerID: ServerID{Name: p.nameAt(addr, d.Name)}, Seen: true, Primary: addr == p.Primary}
	view.Displaces = !view.Primary && addr == p.Record.Addr
	unknown := d.ServerID == ServerID{}
	if !s.responds() {
		return view.ServerID, unknown && addr == d.addr
	}
	proven := p.resemblance(addr, d) >= sameData || view.Name == 0 || d.Run == 0
	if proven || now.Sub(s.Occupant.Since) > nameDelay {
		view.Self, view.Run = s.Occupant.Self, s.Occupant.Run
	}
	changed = view != s.Sighting || unknown
	s.Sighting = view
	return ServerID{cmp.Or(view.Name, d.Name), cmp.Or(view.Self, d.Self), cmp.Or(view.Run, d.Run)}, changed
}

package election

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

// A record describes servers: the primary, and those that are fenced. Each node works out for itself which of them is
// at which address. What a server reports about itself counts more than its name, and its name more than its address.

// likeness is the evidence that the server at an address is a recorded server. A higher value is better evidence.
type likeness byte

const (
	sameAddress likeness = 1 << iota
	sameName
	sameData // see ServerID.Self and Lineage.timelineClaim; copies of a server can share these
	sameRun
)

// nowhere is the location of a primary whose last address now belongs to another server.
var nowhere = netip.AddrPortFrom(netip.IPv6Unspecified(), 0)

// description is what a record says about one server.
type description struct {
	ServerID
	addr     netip.AddrPort
	timeline uint32
}

func (r PrimaryRecord) describePrimary() description {
	return description{r.Server, r.Addr, r.Lineage.timelineClaim()}
}

func (f Fence) describe() description { return description{f.Server, f.Addr, f.Claim} }

// distinctPrimary describes the primary without the data that a fenced server has too.
func (r PrimaryRecord) distinctPrimary() description {
	d := r.describePrimary()
	for _, f := range r.Fences {
		if f.Kind != Lifted {
			d = d.unlike(f.describe())
		}
	}
	return d
}

// unlike omits the data that two servers have in common, because it does not tell them apart.
func (d description) unlike(o description) description {
	if d.Self == o.Self {
		d.Self = 0
	}
	if d.timeline == o.timeline {
		d.timeline = 0
	}
	return d
}

// resemblance compares the server at an address with a description.
func (p *core) resemblance(addr netip.AddrPort, d description) (l likeness) {
	if s := p.Servers[addr]; s != nil && !s.Gone {
		if same(d.Run, s.Occupant.Run) {
			l |= sameRun
		}
		if same(d.Self, s.Occupant.Self) || same(d.timeline, s.Occupant.Timeline) {
			l |= sameData
		}
	}
	place := p.samePlace(addr, d)
	if place != 0 && l&sameRun == 0 && p.isRunning(d.Run) {
		return l
	}
	return l | place
}

// samePlace compares the name and the address of a server with a description.
func (p *core) samePlace(addr netip.AddrPort, d description) (l likeness) {
	names := p.names.byAddr[addr]
	named := slices.Contains(names, d.Name)
	if named && p.identifies(d.Name) {
		l = sameName
	}
	if addr != d.addr {
		return l
	}
	if d.Name == 0 || named {
		return l | sameAddress
	}
	recorded := p.names.byName[d.Name]
	if len(names) == 0 { // DNS omits it, and it is still checked
		if s := p.Servers[addr]; len(recorded.Addrs) == 0 || (s != nil && s.responds() && !p.listed(addr)) {
			return sameName | sameAddress
		}
		return 0
	}
	if recorded.Name == "" && p.names.byName[names[0]].Configured { // the operator has renamed it
		return sameAddress
	}
	return 0
}

// isRunning reports whether a running instance responds at any address.
func (p *core) isRunning(run uint32) bool {
	for _, s := range p.Servers {
		if s.responds() && same(run, s.Occupant.Run) {
			return true
		}
	}
	return false
}

// bestFence returns the fence that fits the server at an address best, unless the primary fits better.
func (p *core) bestFence(r PrimaryRecord, addr netip.AddrPort) (best Fence, most likeness) {
	for _, f := range r.Fences {
		if f.Kind == Lifted || r.bindsPrimary(f) {
			continue
		}
		d := f.describe().unlike(r.describePrimary())
		if s := p.Servers[addr]; s != nil && s.Occupant.Replica {
			d.timeline = 0 // the promotions of two standbys can begin timelines with the same number
		}
		l := p.resemblance(addr, d)
		if f.Left {
			l = p.resemblesLeft(addr, f)
		}
		if l > most {
			best, most = f, l
		}
	}
	if most != 0 && p.resemblance(addr, r.describePrimary().unlike(best.describe())) > most {
		return Fence{}, 0
	}
	return best, most
}

// fenceIn returns the fence that a record has for the server at an address; its kind is Lifted if there is none.
// primary is the location of the record's primary.
func (p *core) fenceIn(r PrimaryRecord, primary, addr netip.AddrPort) Fence {
	if addr == primary {
		return r.primaryFence()
	}
	f, _ := p.bestFence(r, addr)
	return f
}

// fence is fenceIn for the service's own record.
func (p *core) fence(addr netip.AddrPort) Fence { return p.fenceIn(p.Record, p.At, addr) }

// find returns the location of a record's primary. Of several addresses of one instance, it prefers those that
// respond, then listed ones, and then the previous result.
func (p *core) find(r PrimaryRecord, previous netip.AddrPort) netip.AddrPort {
	if !r.Addr.IsValid() {
		return r.Addr
	}
	addrs := slices.AppendSeq(slices.Clone(p.members.Listed), maps.Keys(p.Servers))
	likenesses := make(map[netip.AddrPort]likeness)
	for _, addr := range addrs {
		if l := p.resemblance(addr, r.describePrimary()); l&^sameData != 0 {
			if _, fenced := p.bestFence(r, addr); fenced == 0 {
				likenesses[addr] = l
			}
		}
	}
	switch {
	case len(likenesses) > 0:
	case slices.Contains(addrs, r.Addr):
		return nowhere
	default:
		return r.Addr
	}
	return slices.MaxFunc(slices.Collect(maps.Keys(likenesses)), func(a, b netip.AddrPort) int {
		x, y := likenesses[a], likenesses[b]
		evidence := cmp.Compare(x, y)
		if x&y&sameRun != 0 {
			evidence = compareBool(p.Servers[a].responds(), p.Servers[b].responds())
		}
		return cmp.Or(evidence, compareBool(p.listed(a), p.listed(b)),
			compareBool(a == previous, b == previous), b.Compare(a))
	})
}

// locate updates the locations of the primaries. A server that is no longer the primary fails its check at once, even
// if it hangs.
func (p *core) locate() {
	at, former, formerRun := p.At, p.Primary, p.Run
	p.At = p.find(p.Record, p.At)
	p.Primary = p.Record.unlessFenced(p.At)
	p.WriterAt = p.find(p.Writer, p.WriterAt)
	if s := p.Servers[p.Primary]; s != nil && s.Occupant.Run != 0 {
		p.Run = s.Occupant.Run
	} else if p.Primary != former && !(p.Primary.IsValid() && same(p.Record.Server.Run, formerRun)) {
		p.Run = 0
	}
	if p.Run != formerRun {
		p.Unchecked = nil
	}
	if p.Primary != former && !same(p.Run, formerRun) {
		p.Written = nil // the former primary may have written what this one never received
		p.Confirmed = false
		for addr, s := range p.Servers {
			if addr == former || same(s.Occupant.Run, formerRun) {
				s.depose()
			}
		}
	}
	p.effects.changed = p.effects.changed || p.At != at || p.Run != formerRun
}

func (s *peer) depose() {
	if !s.checked || (s.Answered && (s.Role != failure.Primary || s.Everywhere)) {
		return
	}
	s.deposed = true
	s.probeSoon()
}

// writerPrimary is p.primary for the record of FollowWriter.
func (p *core) writerPrimary() netip.AddrPort { return p.Writer.unlessFenced(p.WriterAt) }

// isRemoved reports whether an operator has removed a record's primary from the configuration. at is its location.
func (p *core) isRemoved(r PrimaryRecord, at netip.AddrPort) bool {
	return r.Addr.IsValid() && r.Addr == p.members.Removed && !p.listed(at)
}

// primaryListed reports whether the primary still belongs to the service, even if its name has no address now.
func (p *core) primaryListed() bool {
	name := p.Record.Server.Name
	n := p.names.byName[name]
	absent := n.Configured && len(n.Addrs) == 0 && name != p.names.only && !p.isGroup(name)
	return p.listed(p.At) || ((absent || p.At == nowhere) && !p.isRemoved(p.Record, p.At))
}

// lookupPatience is how long a restarted server waits for a lookup of its name.
const lookupPatience = 10 * time.Second

// awaitsLookup reports whether the election depends on a server that only an outdated lookup identifies. The primary
// and a fenced server may have restarted with each other's address.
func (p *core) awaitsLookup(now time.Time) bool {
	if !slices.ContainsFunc(p.Record.Fences, func(f Fence) bool { return f.Kind != Lifted }) {
		return false
	}
	r := p.Record
	awaits := func(addr netip.AddrPort) bool {
		c := p.Servers[addr].Occupant
		outdated := func(name uint32) bool { return p.identifies(name) && p.names.byName[name].Resolved.Before(c.Since) }
		anonymous := c.Self == 0 && c.Timeline == 0
		mayBePrimary := addr == p.At || anonymous || p.resemblance(addr, r.describePrimary()) >= sameData
		unproven := mayBePrimary && c.Run != 0 && p.resemblance(addr, r.distinctPrimary()) < sameData
		return unproven && now.Sub(c.Since) < lookupPatience && slices.ContainsFunc(p.names.byAddr[addr], outdated)
	}
	if s := p.Servers[p.Primary]; s != nil && s.responds() && (s.Claims || awaits(p.Primary)) {
		return awaits(p.Primary)
	}
	return slices.ContainsFunc(p.claimants(), awaits)
}

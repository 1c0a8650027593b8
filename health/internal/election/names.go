package election

import (
	"net/netip"
	"slices"
	"time"
)

// A name identifies a server unless it has ever listed several running instances at once, as a headless Service does.

// ServerName is a host name or an SRV target of a service.
type ServerName struct {
	Name       string // with its port
	Addrs      []netip.AddrPort
	Configured bool      // it belongs to the service even while it has no address
	Resolved   time.Time // when its addresses were received
}

func nameChecksum(name string) uint32 { return checksum(Fingerprint(name)) }

// GroupNames holds the highest checksums of the names that have listed several instances, in descending order.
type GroupNames [4]uint32

// merge returns the union.
func (g GroupNames) merge(o GroupNames) (union GroupNames) {
	copy(union[:], highest(g[:], o[:]))
	return union
}

// highest returns the distinct checksums of two lists, in descending order.
func highest(a, b []uint32) []uint32 {
	all := slices.Concat(a, b)
	slices.Sort(all)
	slices.Reverse(all)
	return slices.Compact(all)
}

// directory is an index of Members.Names. Its keys are checksums.
type directory struct {
	byName map[uint32]ServerName
	byAddr map[netip.AddrPort][]uint32
	only   uint32 // see Members.OnlyName
}

func newDirectory(m Members) directory {
	d := directory{make(map[uint32]ServerName), make(map[netip.AddrPort][]uint32), nameChecksum(m.OnlyName)}
	for _, n := range m.Names {
		name := nameChecksum(n.Name)
		d.byName[name] = n
		for _, addr := range n.Addrs {
			d.byAddr[addr] = append(d.byAddr[addr], name)
		}
	}
	return d
}

// isGroup reports whether a name is known to have listed several instances.
func (p *core) isGroup(name uint32) bool {
	return slices.Contains(p.Record.Groups[:], name) || slices.Contains(p.Writer.Groups[:], name)
}

// identifies reports whether a name stands for one server now. The only name of a service does not, because the
// operator can move it (move.go).
func (p *core) identifies(name uint32) bool {
	addrs := p.names.byName[name].Addrs
	if name == p.names.only || len(addrs) == 0 || p.isGroup(name) {
		return false
	}
	return len(addrs) == 1 || p.oneInstance(addrs)
}

// oneInstance reports whether all servers that respond at some addresses are the same running instance.
func (p *core) oneInstance(addrs []netip.AddrPort) bool {
	var first *peer
	for _, addr := range addrs {
		switch s := p.Servers[addr]; {
		case s == nil || !s.responds():
		case first == nil:
			first = s
		case !same(first.Occupant.Run, s.Occupant.Run):
			return false
		}
	}
	return first != nil
}

// nameAt returns a name that identifies the server at an address, or 0. Of several names, it prefers the given one.
func (p *core) nameAt(addr netip.AddrPort, preferred uint32) (found uint32) {
	for _, name := range p.names.byAddr[addr] {
		if (found == 0 || name == preferred) && p.identifies(name) {
			found = name
		}
	}
	return found
}

// recordGroups records the names that list several instances.
func (p *core) recordGroups() {
	r := p.Record
	for name, n := range p.names.byName {
		if !p.isGroup(name) && p.severalInstances(n.Addrs) {
			r.Groups = r.Groups.merge(GroupNames{name})
		}
	}
	if only := p.names.only; only != 0 && !p.isGroup(only) {
		if p.severalInstances(p.members.Listed) || r.hadSeveralServers() {
			r.Groups = r.Groups.merge(GroupNames{only})
		}
	}
	p.setRecord(r)
}

// severalInstances reports whether two servers have run at the same time at some addresses.
func (p *core) severalInstances(addrs []netip.AddrPort) bool {
	for i, a := range addrs {
		for _, b := range addrs[:i] {
			if s, o := p.Servers[a], p.Servers[b]; s != nil && o != nil && s.runsBeside(o) {
				return true
			}
		}
	}
	return false
}

// runsBeside reports whether two servers are different instances, rather than one instance before and after a restart.
func (s *peer) runsBeside(o *peer) bool {
	overlap := s.Heard.After(o.Occupant.Since) && o.Heard.After(s.Occupant.Since)
	return s.responds() && o.responds() && overlap && !same(s.Occupant.Run, o.Occupant.Run)
}

// hadSeveralServers reports whether a release that records no names has seen several servers.
func (r PrimaryRecord) hadSeveralServers() bool {
	fenced := slices.ContainsFunc(r.Fences, func(f Fence) bool { return f.Kind != Lifted && !f.Left })
	return r.Addr.IsValid() && r.Server == ServerID{} && (r.Data.Copies.Most > 1 || fenced)
}

package election

import (
	"cmp"
	"net/netip"
	"slices"
)

// DataCopies remembers the servers that have had a service's data, because discovery may drop them while they still
// have it. It only grows until the identity changes, so nodes with different discovery results agree on it.
type DataCopies struct {
	Most    uint8     `json:"most"`    // the largest number that were listed together
	Servers [8]uint32 `json:"servers"` // the highest checksums of their addresses and names, descending; 0 = unused
}

func addressChecksum(addr netip.AddrPort) uint32 { return max(uint32(Fingerprint(addr.String())), 1) }

// merge returns the union.
func (c DataCopies) merge(o DataCopies) DataCopies {
	union := DataCopies{Most: max(c.Most, o.Most)}
	copy(union.Servers[:], highest(c.Servers[:], o.Servers[:]))
	return union
}

// recordCopies records the listed servers that have the data.
func (p *core) recordCopies() {
	if !p.members.Discovered || p.Writer.Addr.IsValid() || p.Writer.Data.ID != 0 {
		return
	}
	r := p.Record
	instances := make(map[uint32]bool)
	for addr, s := range p.Servers {
		hasEvidence := s.Identity != 0 || s.Instance != 0 || s.Transactions != 0
		if !hasEvidence || !s.responds() || !s.eligible() || !p.listed(addr) {
			continue
		}
		instances[cmp.Or(s.Occupant.Run, addressChecksum(addr))] = true
		found := DataCopies{Most: uint8(min(len(instances), len(r.Data.Copies.Servers)))}
		found.Servers[0], found.Servers[1] = addressChecksum(addr), p.nameAt(addr, 0)
		r.Data.Copies = r.Data.Copies.merge(found)
	}
	p.setRecord(r)
}

// copiesDropped reports whether discovery lists fewer servers than have had the data, although they are still
// configured and the service has not moved to new servers. at is the location of the record's primary.
func (p *core) copiesDropped(r PrimaryRecord, at netip.AddrPort) bool {
	m, copies := p.members, r.Data.Copies
	expected := int(copies.Most)
	hasGroup := slices.ContainsFunc(m.Names, func(n ServerName) bool { return p.isGroup(nameChecksum(n.Name)) })
	if m.Entries > 0 && !hasGroup {
		expected = min(expected, m.Entries)
	}
	if !m.Discovered || len(m.Listed) >= expected {
		return false
	}
	return slices.ContainsFunc(m.Listed, func(addr netip.AddrPort) bool {
		name := p.nameAt(addr, 0)
		return addr == at || slices.Contains(copies.Servers[:], addressChecksum(addr)) ||
			(name != 0 && slices.Contains(copies.Servers[:], name))
	})
}

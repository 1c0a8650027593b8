package health

import (
	"net/netip"
	"slices"
)

// DataCopies remembers the servers that have had a service's data, because discovery may drop them while they still
// have it. It only grows until the identity changes, so nodes with different discovery results agree on it.
type DataCopies struct {
	Most    uint8     `json:"most"`    // the largest number that were listed together
	Servers [8]uint32 `json:"servers"` // the highest checksums of their addresses, in descending order; 0 = unused
}

func addressChecksum(addr netip.AddrPort) uint32 { return max(uint32(fingerprint(addr.String())), 1) }

// merge returns the union.
func (c DataCopies) merge(o DataCopies) DataCopies {
	all := slices.Concat(c.Servers[:], o.Servers[:])
	slices.Sort(all)
	slices.Reverse(all)
	union := DataCopies{Most: max(c.Most, o.Most)}
	copy(union.Servers[:], slices.Compact(all))
	return union
}

// recordCopies records the listed servers that have the data. The lock is held.
func (p *Peers) recordCopies() {
	if !p.members.Discovered || p.writer.Addr.IsValid() || p.writer.Data.ID != 0 {
		return
	}
	r := p.record
	var found DataCopies
	for addr, s := range p.servers {
		hasEvidence := s.identity != 0 || s.instance != 0 || s.transactions != 0
		if hasEvidence && s.responds() && s.eligible() && p.listed(addr) && int(found.Most) < len(found.Servers) {
			found.Servers[found.Most] = addressChecksum(addr)
			found.Most++
		}
	}
	r.Data.Copies = r.Data.Copies.merge(found)
	p.setRecord(r)
}

// copiesDropped reports whether discovery lists fewer servers than have had the data, although the service has not moved
// to new servers. The lock is held.
func (p *Peers) copiesDropped(r PrimaryRecord) bool {
	if !p.members.Discovered || len(p.members.Listed) >= int(r.Data.Copies.Most) {
		return false
	}
	return slices.ContainsFunc(p.members.Listed, func(addr netip.AddrPort) bool {
		return addr == r.Addr || slices.Contains(r.Data.Copies.Servers[:], addressChecksum(addr))
	})
}

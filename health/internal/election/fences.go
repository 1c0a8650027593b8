package election

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// A Fence keeps a server that claims to be the primary from being elected.
type Fence struct {
	Addr    netip.AddrPort `json:"address"` // where the server was last seen; zero = another server is there now
	Kind    FenceKind      `json:"kind"`
	Claim   uint32         `json:"claim,omitempty"` // checksum of the lineage that was fenced; 0 = unknown
	Version int64          `json:"version"`         // the higher one wins; like PrimaryRecord.Term

	Server ServerID `json:"server,omitzero"`
	Left   bool     `json:"left,omitempty"` // the service's only name has moved away from the server

	// WasReplica keeps the fence of a Rival when the service moves: the server was a replica, so discovery has not just
	// added it.
	WasReplica bool `json:"wasReplica,omitempty"`

	// Expires limits the fence to one TTL, because only a move of the name has caused it. Release 0.6.0 never sets it.
	Expires bool `json:"expires,omitempty"`
}

// FenceKind is the reason for a fence.
type FenceKind byte

// The kinds of fences. The numbers are stored and sent to other nodes.
const (
	Lifted   FenceKind = 0 // none any more; the entry overrides earlier copies
	Rival    FenceKind = 1 // the server accepted writes while the primary was working
	Replaced FenceKind = 2 // the server was the primary, and another one has taken over
)

const maxFences = 12

// compareKey orders fences by what makes them unique in a record: the address, or else the server.
func (f Fence) compareKey(o Fence) int {
	if f.Addr.IsValid() || o.Addr.IsValid() {
		return f.Addr.Compare(o.Addr)
	}
	return f.Server.compare(o.Server)
}

// mergeFences returns the latest fence for each key. Earlier releases drop Server and Expires, so a copy without them
// loses a tie.
func mergeFences(a, b []Fence) []Fence {
	all := slices.DeleteFunc(slices.Concat(a, b), func(f Fence) bool { return f.compareKey(Fence{}) == 0 })
	slices.SortFunc(all, func(a, b Fence) int {
		return cmp.Or(a.compareKey(b), cmp.Compare(b.Version, a.Version), cmp.Compare(b.Kind, a.Kind),
			cmp.Compare(b.Claim, a.Claim), b.Server.compare(a.Server), compareBool(b.Left, a.Left),
			compareBool(b.WasReplica, a.WasReplica), compareBool(b.Expires, a.Expires))
	})
	return trimFences(slices.CompactFunc(all, func(a, b Fence) bool { return a.compareKey(b) == 0 }), maxFences)
}

// trimFences returns at most limit fences. It drops lifted ones first, then those without an address, then the oldest.
func trimFences(fences []Fence, limit int) []Fence {
	for len(fences) > limit {
		least := slices.MinFunc(fences, func(a, b Fence) int {
			return cmp.Or(compareBool(a.Kind != Lifted, b.Kind != Lifted),
				compareBool(a.Addr.IsValid(), b.Addr.IsValid()), cmp.Compare(a.Version, b.Version))
		})
		fences = slices.DeleteFunc(slices.Clone(fences), func(f Fence) bool { return f == least })
	}
	return fences
}

// stored returns the fence with the key of f; its kind is Lifted if there is none.
func (r PrimaryRecord) stored(f Fence) Fence {
	for _, o := range r.Fences {
		if o.compareKey(f) == 0 {
			return o
		}
	}
	return Fence{}
}

// with returns the record with a fence, which replaces the fence with the same key.
func (r PrimaryRecord) with(f Fence, now time.Time) PrimaryRecord {
	old := r.stored(f)
	f.Version = old.Version
	if f == old || (f.Kind == Lifted && old.Kind == Lifted) {
		return r
	}
	f.Version = nextVersion(old.Version, now)
	r.Fences = mergeFences(r.Fences, []Fence{f})
	return r
}

// without returns the record with a fence lifted.
func (r PrimaryRecord) without(f Fence, now time.Time) PrimaryRecord {
	if f.Addr.IsValid() {
		return r.with(Fence{Addr: f.Addr}, now)
	}
	return r.with(Fence{Server: f.Server}, now)
}

// vacate frees an address for another server. The server that was fenced there stays fenced.
func (r PrimaryRecord) vacate(addr netip.AddrPort, now time.Time) PrimaryRecord {
	f := r.stored(Fence{Addr: addr})
	if f.Kind == Lifted {
		return r
	}
	r = r.without(f, now)
	f.Addr = netip.AddrPort{}
	return r.with(f, now)
}

// replace returns the record with another fence for a server. old is zero if the server has none.
func (r PrimaryRecord) replace(old, next Fence, now time.Time) PrimaryRecord {
	if old.compareKey(next) != 0 {
		r = r.without(old, now).vacate(next.Addr, now)
	}
	return r.with(next, now)
}

// reserve keeps the fences of other servers from applying to the primary's address and name.
func (r PrimaryRecord) reserve(now time.Time) PrimaryRecord {
	r = r.vacate(r.Addr, now)
	for _, f := range r.Fences {
		if f.Kind != Lifted && same(f.Server.Name, r.Server.Name) {
			unnamed := f
			unnamed.Server.Name = 0
			r = r.replace(f, unnamed, now)
		}
	}
	return r
}

// bindsPrimary reports whether a fence is for the primary itself. Another node can have set it during a partition.
func (r PrimaryRecord) bindsPrimary(f Fence) bool {
	other := differ(f.Server.Self, r.Server.Self)
	return f.Kind != Lifted && r.Addr.IsValid() && ((f.Addr == r.Addr && !other) || same(f.Server.Run, r.Server.Run))
}

// primaryFence returns the fence of the primary; its kind is Lifted if there is none.
func (r PrimaryRecord) primaryFence() Fence {
	if i := slices.IndexFunc(r.Fences, r.bindsPrimary); i >= 0 {
		return r.Fences[i]
	}
	return Fence{}
}

// unlessFenced returns the location of the primary, or zero if there is no primary. A server that one node elected
// while another one knew it as replaced is not the primary.
func (r PrimaryRecord) unlessFenced(at netip.AddrPort) netip.AddrPort {
	if f := r.primaryFence(); f.Kind == Replaced && (f.Claim == 0 || f.Claim == r.Lineage.claim()) {
		return netip.AddrPort{}
	}
	return at
}

package health

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"net/netip"
	"slices"
	"time"
)

// A PrimaryRecord says which server of a service is the primary, and which servers are fenced. It is the part of Peers that outlives a
// process: it is stored, handed over in an upgrade and replicated between nodes. Records are immutable, and Merge combines them in any order.
type PrimaryRecord struct {
	Addr netip.AddrPort `json:"address,omitzero"` // zero = no primary is known

	// Term orders elections. It is 0 if no earlier primary was known. Otherwise it is the time of the election in Unix milliseconds, but
	// always above the term before. So a node that has lost its state cannot overrule the others.
	Term     int64 `json:"term,omitempty"`
	Since    int64 `json:"since,omitempty"`    // time of the election in Unix milliseconds; of two records with one term, the earlier wins
	Revision int64 `json:"revision,omitempty"` // orders changes of Lineage, Directory and Replicates within a term

	Lineage    Lineage `json:"lineage,omitzero"`
	Replicates bool    `json:"replicates,omitempty"` // the primary is also a replica, in circular replication or by an operator's choice
	Fences     []Fence `json:"fences,omitempty"`     // sorted by address

	// Failover means that a node has chosen this active server because the previous one failed its checks there.
	Failover bool `json:"failover,omitempty"`

	Data      DataIdentity  `json:"data,omitzero"`
	Directory DataDirectory `json:"directory,omitzero"`
}

// Lineage identifies the data of a primary, as far as its database does. Fields are 0 if they are unknown.
type Lineage struct {
	System   uint64 `json:"system,omitempty"`   // PostgreSQL: hash of the system identifier; timelines are comparable within one system
	Timeline uint32 `json:"timeline,omitempty"` // PostgreSQL: rises with each promotion
	History  uint64 `json:"history,omitempty"`  // Redis: hash of the replication ID, which changes with each promotion and restart
}

// A Fence keeps a server that claims to be the primary from being elected.
type Fence struct {
	Addr    netip.AddrPort `json:"address"`
	Kind    FenceKind      `json:"kind"`
	Claim   uint32         `json:"claim,omitempty"` // checksum of the lineage that was fenced; 0 = unknown
	Version int64          `json:"version"`         // the higher one wins; like PrimaryRecord.Term
}

// FenceKind is the reason for a fence.
type FenceKind byte

// The kinds of fences. The numbers are stored and sent to other nodes.
const (
	Lifted   FenceKind = 0 // none any more; the entry overrides earlier copies
	Rival    FenceKind = 1 // the server accepted writes while the primary was working
	Replaced FenceKind = 2 // the server was the primary, and another one has taken over
)

const (
	maxFences        = 12
	maxPrimaryRecord = 512 // bytes; the size limit of a record in a cluster
	primaryFormat    = 1   // first byte of the binary form
	failoverFlag     = 1   // in the optional byte after the fences
	dataFlag         = 2   // in the same byte: wireData follows
)

// fingerprint hashes an identifier. The result is 0 only for an empty one.
func fingerprint(id string) uint64 {
	if id == "" {
		return 0
	}
	h := fnv.New64a()
	h.Write([]byte(id))
	return max(h.Sum64(), 1)
}

// claim returns the checksum for Fence.Claim.
func (l Lineage) claim() uint32 { return max(uint32(fingerprint(fmt.Sprint(l))), 1) }

// follows reports whether l is a later timeline than old, of the same system.
func (l Lineage) follows(old Lineage) bool {
	return old.Timeline > 0 && l.Timeline > old.Timeline && (l.System == old.System || l.System == 0 || old.System == 0)
}

// nextVersion returns the current time in milliseconds, or a higher number than last if the clock is behind.
func nextVersion(last int64, now time.Time) int64 { return max(last+1, now.UnixMilli()) }

// Choose returns the record after a choice that does not depend on the roles of the servers.
func (r PrimaryRecord) Choose(addr netip.AddrPort, now time.Time) PrimaryRecord {
	next := PrimaryRecord{Addr: addr, Since: now.UnixMilli(), Fences: r.Fences, Data: r.Data}
	if r.Addr.IsValid() {
		next.Term = nextVersion(r.Term, now)
	}
	return next.withFence(addr, Lifted, 0, now)
}

// Equal reports whether two records are the same.
func (r PrimaryRecord) Equal(o PrimaryRecord) bool {
	return r.compare(o) == 0 && r.Data == o.Data && slices.Equal(r.Fences, o.Fences)
}

// compare orders records by everything but their fences and Data. The higher one wins.
func (r PrimaryRecord) compare(o PrimaryRecord) int {
	return cmp.Or(
		compareBool(r.Addr.IsValid(), o.Addr.IsValid()), cmp.Compare(r.Term, o.Term), cmp.Compare(o.Since, r.Since), r.Addr.Compare(o.Addr),
		cmp.Compare(r.Revision, o.Revision), cmp.Compare(r.Lineage.Timeline, o.Lineage.Timeline), cmp.Compare(r.Lineage.System, o.Lineage.System),
		cmp.Compare(r.Lineage.History, o.Lineage.History), compareBool(r.Replicates, o.Replicates),
		compareBool(r.Failover, o.Failover),
		cmp.Compare(r.Directory.Instance, o.Directory.Instance),
		cmp.Compare(r.Directory.MinTransactions, o.Directory.MinTransactions),
		cmp.Compare(r.Directory.StandbyPosition, o.Directory.StandbyPosition),
		compareBool(r.Directory.Rewound, o.Directory.Rewound),
		cmp.Compare(r.Directory.Written, o.Directory.Written),
		cmp.Compare(r.Directory.Restart.MinLSN, o.Directory.Restart.MinLSN),
		cmp.Compare(r.Directory.Restart.MaxLSN, o.Directory.Restart.MaxLSN),
		cmp.Compare(r.Directory.Restart.Server, o.Directory.Restart.Server),
	)
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// Merge returns the primary of the later election, the later identity, and the latest fence of each server.
func (r PrimaryRecord) Merge(o PrimaryRecord) PrimaryRecord {
	fences := slices.Concat(r.Fences, o.Fences)
	data := r.Data.merge(o.Data)
	if o.compare(r) > 0 {
		r = o
	}
	r.Data = data
	slices.SortFunc(fences, func(a, b Fence) int {
		return cmp.Or(a.Addr.Compare(b.Addr), cmp.Compare(b.Version, a.Version), cmp.Compare(b.Kind, a.Kind), cmp.Compare(b.Claim, a.Claim))
	})
	r.Fences = trimFences(slices.CompactFunc(fences, func(a, b Fence) bool { return a.Addr == b.Addr }), maxFences)
	return r
}

// trimFences returns at most limit fences. It drops lifted ones first, then the oldest.
func trimFences(fences []Fence, limit int) []Fence {
	for len(fences) > limit {
		least := slices.MinFunc(fences, func(a, b Fence) int {
			return cmp.Or(compareBool(a.Kind != Lifted, b.Kind != Lifted), cmp.Compare(a.Version, b.Version))
		})
		fences = slices.DeleteFunc(slices.Clone(fences), func(f Fence) bool { return f == least })
	}
	return fences
}

// fence returns the fence of a server; its kind is Lifted if there is none.
func (r PrimaryRecord) fence(addr netip.AddrPort) Fence {
	for _, f := range r.Fences {
		if f.Addr == addr {
			return f
		}
	}
	return Fence{}
}

// withFence returns the record with a fence set or lifted.
func (r PrimaryRecord) withFence(addr netip.AddrPort, kind FenceKind, claim uint32, now time.Time) PrimaryRecord {
	old := r.fence(addr)
	if old.Kind == kind && old.Claim == claim {
		return r
	}
	return r.Merge(PrimaryRecord{Fences: []Fence{{Addr: addr, Kind: kind, Claim: claim, Version: nextVersion(old.Version, now)}}})
}

// primary returns the address of the primary, or zero if there is none. A server that one node elected while another one knew it as
// replaced is not the primary.
func (r PrimaryRecord) primary() netip.AddrPort {
	if f := r.fence(r.Addr); f.Kind == Replaced && (f.Claim == 0 || f.Claim == r.Lineage.claim()) {
		return netip.AddrPort{}
	}
	return r.Addr
}

// wirePrimary and wireFence are the fixed parts of the binary form, in big-endian order. Each follows an address and its length.
type wirePrimary struct {
	Term, Since, Revision int64
	Lineage               Lineage
	Replicates            bool
	Fences                uint8
}

type wireFence struct {
	Kind    FenceKind
	Claim   uint32
	Version int64
}

type wireData struct {
	Data      DataIdentity
	Directory DataDirectory
}

// Encode returns the form for other nodes, of at most 512 bytes. If long addresses make it larger, the oldest fences are left out.
func (r PrimaryRecord) Encode() []byte {
	for limit := min(len(r.Fences), maxFences); ; limit-- {
		fences := trimFences(r.Fences, limit)
		b := appendPart([]byte{primaryFormat}, r.Addr, wirePrimary{r.Term, r.Since, r.Revision, r.Lineage, r.Replicates, uint8(len(fences))})
		for _, f := range fences {
			b = appendPart(b, f.Addr, wireFence{f.Kind, f.Claim, f.Version})
		}
		b = r.appendOptional(b)
		if len(b) <= maxPrimaryRecord || limit == 0 {
			return b
		}
	}
}

// appendOptional appends the fields that earlier releases ignore.
func (r PrimaryRecord) appendOptional(b []byte) []byte {
	var flags byte
	if r.Failover {
		flags = failoverFlag
	}
	switch data := (wireData{r.Data, r.Directory}); {
	case data != wireData{}:
		b, _ = binary.Append(append(b, flags|dataFlag), binary.BigEndian, data) // its size is fixed
	case flags != 0:
		b = append(b, flags)
	}
	return b
}

func appendPart(b []byte, addr netip.AddrPort, fixed any) []byte {
	encoded, _ := addr.MarshalBinary() // never fails
	b = append(binary.AppendUvarint(b, uint64(len(encoded))), encoded...)
	b, _ = binary.Append(b, binary.BigEndian, fixed) // fails only for types without a fixed size
	return b
}

// DecodePrimaryRecord reads the result of Encode. Trailing bytes come from later releases and are ignored.
func DecodePrimaryRecord(b []byte) (PrimaryRecord, error) {
	if len(b) == 0 || len(b) > maxPrimaryRecord || b[0] != primaryFormat {
		return PrimaryRecord{}, errors.New("decode primary record: unknown format")
	}
	var head wirePrimary
	addr, b, err := cutPart(b[1:], &head)
	r := PrimaryRecord{Addr: addr, Term: head.Term, Since: head.Since, Revision: head.Revision, Lineage: head.Lineage, Replicates: head.Replicates}
	var fences []Fence
	for err == nil && len(fences) < int(head.Fences) {
		var f wireFence
		addr, b, err = cutPart(b, &f)
		fences = append(fences, Fence{Addr: addr, Kind: f.Kind, Claim: f.Claim, Version: f.Version})
	}
	var data wireData
	if err == nil && len(b) > 0 && b[0]&dataFlag != 0 {
		_, err = binary.Decode(b[1:], binary.BigEndian, &data)
	}
	if err != nil {
		return PrimaryRecord{}, fmt.Errorf("decode primary record: %w", err)
	}
	r.Fences = fences
	r.Data = data.Data
	r.Directory = data.Directory
	r.Failover = len(b) > 0 && b[0]&failoverFlag != 0
	return r.Merge(r), nil // sorts the fences and removes duplicates
}

func cutPart(b []byte, fixed any) (addr netip.AddrPort, rest []byte, err error) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return addr, nil, errors.New("truncated address")
	}
	b = b[n:]
	if err := addr.UnmarshalBinary(b[:size]); err != nil {
		return addr, nil, err
	}
	n, err = binary.Decode(b[size:], binary.BigEndian, fixed)
	return addr, b[int(size)+n:], err
}

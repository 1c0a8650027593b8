package election

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/netip"
)

const (
	maxPrimaryRecord = 512 // bytes; the size limit of a record in a cluster
	primaryFormat    = 1   // first byte of the binary form
	failoverFlag     = 1   // in the optional byte after the fences
	dataFlag         = 2   // in the same byte: wireData follows
	serversFlag      = 4   // in the same byte: then wireServers follows, and a wireFenced for each fence
	endedFlag        = 8   // in the same byte: then endedHistories follows
	expiresFlag      = 16  // in the same byte: then a uint16 follows, whose bit i is Expires of fence i
)

// wirePrimary and wireFence are the fixed parts of the binary form, in big-endian order. Each follows an address and
// its length.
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

type wireServers struct {
	Server  ServerID
	Located int64
	Groups  GroupNames
}

type wireFenced struct {
	Server           ServerID
	Left, WasReplica bool
}

// Encode returns the form for other nodes, of at most 512 bytes. If long addresses make it larger, the oldest fences
// are left out.
func (r PrimaryRecord) Encode() []byte {
	for limit := min(len(r.Fences), maxFences); ; limit-- {
		fences := trimFences(r.Fences, limit)
		b := appendPart([]byte{primaryFormat}, r.Addr, wirePrimary{r.Term, r.Since, r.Revision, r.Lineage, r.Replicates, uint8(len(fences))})
		for _, f := range fences {
			b = appendPart(b, f.Addr, wireFence{f.Kind, f.Claim, f.Version})
		}
		b = r.appendOptional(b, fences)
		if len(b) <= maxPrimaryRecord || limit == 0 {
			return b
		}
	}
}

// appendOptional appends the fields that earlier releases ignore.
func (r PrimaryRecord) appendOptional(b []byte, fences []Fence) []byte {
	var flags byte
	var parts []any
	if r.Failover {
		flags = failoverFlag
	}
	if data := (wireData{r.Data, r.Directory}); data != (wireData{}) {
		flags |= dataFlag
		parts = append(parts, data)
	}
	servers := wireServers{r.Server, r.Located, r.Groups}
	identified := servers != wireServers{}
	fenced := make([]wireFenced, len(fences))
	var expiring uint16
	for i, f := range fences {
		if f.Expires {
			expiring |= 1 << i
		}
		fenced[i] = wireFenced{f.Server, f.Left, f.WasReplica}
		identified = identified || fenced[i] != wireFenced{}
	}
	if identified {
		flags |= serversFlag
		parts = append(parts, servers, fenced)
	}
	if r.Ended != (endedHistories{}) {
		flags |= endedFlag
		parts = append(parts, r.Ended)
	}
	if expiring != 0 {
		flags |= expiresFlag
		parts = append(parts, expiring)
	}
	if flags != 0 {
		b = append(b, flags)
	}
	for _, part := range parts {
		b, _ = binary.Append(b, binary.BigEndian, part) // its size is fixed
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
	r.Fences = fences
	if err == nil && len(b) > 0 {
		err = r.decodeOptional(b[0], bytes.NewReader(b[1:]))
	}
	if err != nil {
		return PrimaryRecord{}, fmt.Errorf("decode primary record: %w", err)
	}
	return r.Merge(r), nil // sorts the fences and removes duplicates
}

// decodeOptional reads what appendOptional has written after its flags.
func (r *PrimaryRecord) decodeOptional(flags byte, from io.Reader) error {
	r.Failover = flags&failoverFlag != 0
	if flags&dataFlag != 0 {
		var data wireData
		if err := binary.Read(from, binary.BigEndian, &data); err != nil {
			return err
		}
		r.Data, r.Directory = data.Data, data.Directory
	}
	if flags&serversFlag != 0 {
		if err := r.decodeServers(from); err != nil {
			return err
		}
	}
	if flags&endedFlag != 0 {
		if err := binary.Read(from, binary.BigEndian, &r.Ended); err != nil {
			return err
		}
	}
	if flags&expiresFlag == 0 {
		return nil
	}
	var expiring uint16
	err := binary.Read(from, binary.BigEndian, &expiring)
	for i := range r.Fences {
		r.Fences[i].Expires = expiring&(1<<i) != 0
	}
	return err
}

func (r *PrimaryRecord) decodeServers(from io.Reader) error {
	var servers wireServers
	if err := binary.Read(from, binary.BigEndian, &servers); err != nil {
		return err
	}
	r.Server, r.Located, r.Groups = servers.Server, servers.Located, servers.Groups
	for i := range r.Fences {
		var fenced wireFenced
		if err := binary.Read(from, binary.BigEndian, &fenced); err != nil {
			return err
		}
		f := &r.Fences[i]
		f.Server, f.Left, f.WasReplica = fenced.Server, fenced.Left, fenced.WasReplica
	}
	return nil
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

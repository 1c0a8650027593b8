package vip

import (
	"encoding/binary"
	"errors"
)

const (
	// updateFormat is the first byte of an update. Earlier releases ignore the message.
	updateFormat = 3

	// Limits that keep an update with either rows or requests within one packet.
	maxRows      = 128
	maxRequests  = 64
	updateHeader = 3 + binary.MaxVarintLen64
)

// The flags of a row.
const (
	rowUsed = 1 << iota
	rowPending
	rowExclusive
	rowDrains
)

// update is the message that replicates tables; see table.go.
type update struct {
	epoch    uint64 // as in Heartbeat
	rows     []row
	requests []request
}

// request asks a node for its rows after a version.
type request struct {
	node  nodeID
	after uint64
}

// fitRows returns how many of the rows fit into one update.
func fitRows(rows []row) int {
	var b []byte
	for i, r := range rows {
		b = appendRow(b, r)
		if i == maxRows || updateHeader+len(b) > maxMessage {
			return i
		}
	}
	return len(rows)
}

// encode returns the wire format. A later release may append bytes.
func (u *update) encode() []byte {
	b := binary.AppendUvarint([]byte{updateFormat}, u.epoch)
	b = append(b, byte(len(u.rows)))
	for _, r := range u.rows {
		b = appendRow(b, r)
	}
	b = append(b, byte(len(u.requests)))
	for _, q := range u.requests {
		b = binary.BigEndian.AppendUint32(b, uint32(q.node))
		b = binary.AppendUvarint(b, q.after)
	}
	return b
}

func appendRow(b []byte, r row) []byte {
	b = binary.AppendUvarint(b, uint64(r.slot))
	b = binary.AppendUvarint(b, r.version)
	if !r.IP.IsValid() {
		return append(b, 0)
	}
	flags := byte(rowUsed)
	if r.pending {
		flags |= rowPending
	}
	if r.exclusive {
		flags |= rowExclusive
	}
	if r.drain != (macAddr{}) {
		flags |= rowDrains
	}
	b = appendClaim(append(b, flags), r.Claim)
	b = binary.AppendUvarint(b, uint64(r.report.Shortfall))
	b = append(b, byte(r.report.Connectivity))
	b = binary.AppendUvarint(b, uint64(r.report.TrackPenalty))
	if flags&rowDrains != 0 {
		b = append(b, r.drain[:]...)
	}
	return b
}

func (r *reader) row() row {
	out := row{slot: int(r.uvarint(MaxAddresses - 1)), version: r.uvarint(1 << 62)}
	flags := r.byte()
	if flags&rowUsed == 0 {
		return out
	}
	out.pending = flags&rowPending != 0
	out.exclusive = flags&rowExclusive != 0
	out.Claim = r.claim()
	out.report = AddressReport{
		ID: addressID(out.IP), Shortfall: uint16(r.uvarint(servesNothing)),
		Connectivity: Connectivity(r.uvarint(uint64(CutOff))), TrackPenalty: uint16(r.uvarint(1<<16 - 1)),
	}
	if flags&rowDrains != 0 {
		out.drain = macAddr(r.take(len(macAddr{})))
	}
	return out
}

var errUpdate = errors.New("malformed update")

func decodeUpdate(b []byte) (*update, error) {
	in := &reader{rest: b}
	if in.byte() != updateFormat {
		return nil, errUpdate
	}
	u := &update{epoch: in.uvarint(1 << 62)}
	for range in.count(maxRows) {
		u.rows = append(u.rows, in.row())
	}
	for range in.count(maxRequests) {
		u.requests = append(u.requests, request{in.id(), in.uvarint(1 << 62)})
	}
	if in.bad {
		return nil, errUpdate
	}
	return u, nil
}

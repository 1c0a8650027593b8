package mirror

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/offload"
)

// replicaLifetime is how long the records of a silent node are kept. It exceeds the longest failover.
const replicaLifetime = 2 * time.Minute

// replica has the movable flows of another node.
type replica struct {
	id      uint64 // a new ID makes that node send everything again
	last    header
	heard   time.Time
	entries map[uint32]*entry // by that node's slot

	examine examiner
	refused map[uint32]offload.Problem // the entries that this host could not continue

	receipts map[uint32]*offload.Record // for the entries that this node has adopted
}

// examiner returns why this host could not continue a flow, or the zero value.
type examiner func(*offload.Record) offload.Problem

type entry struct {
	*offload.Record
	adopted bool // by this node as the current owner, so it must not be revived after its end
}

// location identifies an entry.
type location struct {
	replica *replica
	slot    uint32
}

func (l location) entry() *entry { return l.replica.entries[l.slot] }

func newReplicaID() uint64 { return rand.Uint64() | 1 }

func newReplica(examine examiner) *replica {
	return &replica{
		id: newReplicaID(), entries: make(map[uint32]*entry), examine: examine, refused: make(map[uint32]offload.Problem),
		receipts: make(map[uint32]*offload.Record),
	}
}

// apply returns the confirmation of a message, or nil if the message was overtaken.
func (r *replica) apply(m message, now time.Time) []byte {
	if m.Stream == r.last.Stream && m.Seq < r.last.Seq {
		return nil
	}
	if m.Stream != r.last.Stream { // it may be a late message of a replaced process
		r.id = newReplicaID()
	}
	r.last, r.heard = m.header, now
	for _, c := range m.changes {
		switch known := r.entries[c.slot]; {
		case c.record == nil:
			r.remove(c.slot)
		case known != nil && known.ID() == c.record.ID():
			known.Record = c.record
		default:
			r.remove(c.slot)
			r.entries[c.slot] = &entry{Record: c.record}
		}
		r.review(c.slot)
	}
	confirmation := message{header: header{m.Stream, m.Seq, r.id}}
	for _, slot := range slices.Sorted(maps.Keys(r.refused)) {
		confirmation.changes = append(confirmation.changes, change{slot: slot})
	}
	return confirmation.encode()
}

func (r *replica) remove(slot uint32) {
	delete(r.entries, slot)
	delete(r.receipts, slot)
}

// review decides whether this host could continue the flow in a slot.
func (r *replica) review(slot uint32) {
	delete(r.refused, slot)
	e := r.entries[slot]
	if e == nil {
		return
	}
	if p := r.examine(e.Record); p.Text != "" {
		r.refused[slot] = p
	}
}

// refusal returns the problem of the lowest refused slot, or the zero value.
func (r *replica) refusal() offload.Problem {
	lowest := uint32(offload.DefaultCapacity)
	for slot := range r.refused {
		lowest = min(lowest, slot)
	}
	return r.refused[lowest]
}

// export returns a message with the records that this node has not adopted.
func (r *replica) export() []byte {
	var m message
	for _, slot := range slices.Sorted(maps.Keys(r.entries)) {
		if e := r.entries[slot]; !e.adopted {
			m.changes = append(m.changes, change{slot, e.Record})
		}
	}
	return m.encode()
}

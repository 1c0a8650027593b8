package offload

import (
	"hash/maphash"
	"net/netip"

	"github.com/weirlb/weir/internal/network/offload/translator"
)

// Record is what another node needs to continue a movable flow.
type Record struct {
	Label
	Term    uint64 // see VirtualIP.Term
	Preface uint32
	Peers   [2]PeerRecord // the client and the server
}

// PeerRecord is one side of a Record.
type PeerRecord struct {
	Remote, Local netip.AddrPort
	PeerState
}

// PeerState has the fields of translator.Peer that apply on every host. Its layout is a protocol between nodes.
type PeerState struct {
	SeqBase, AckBase, Stamp, StampShift, Window, MTU uint32
	Acked, Fin                                       uint64
	ScaleFrom, ScaleTo                               uint8
	StripECN, Timestamps                             bool
}

// ID identifies a flow on all nodes.
type ID struct {
	key  translator.Key
	base uint32
}

// ID returns the ID of the record's flow.
func (r *Record) ID() ID {
	p := &r.Peers[server]
	return ID{translator.KeyOf(p.Remote, p.Local), p.SeqBase}
}

// Called returns the virtual IP to which the client has connected.
func (r *Record) Called() netip.Addr { return r.Peers[client].Local.Addr() }

func idOf(f *translator.Flow) ID { return ID{f.Peers[server].Key, f.Peers[server].SeqBase} }

var versionSeed = maphash.MakeSeed()

// FlowVersion identifies the Record of a slot. Version is never 0.
type FlowVersion struct {
	Slot    uint32
	Version uint64
	OnHost  bool // the client or the server runs on this host
}

// Versions appends the slots that have a Record to all, in ascending order.
func (e *Engine) Versions(all []FlowVersion) []FlowVersion {
	e.occupancy.refresh(e.locked(0, 0))
	for slot := range e.occupancy.slots() {
		if version := e.version(slot); version != 0 {
			f := &e.translator.Flows[slot]
			all = append(all, FlowVersion{slot, version, isOnHost(f, client) || isOnHost(f, server)})
		}
	}
	return all
}

// version returns 0 unless a slot has an active, movable flow of any process. Otherwise it returns an odd number that
// changes when other nodes need a new record. Progress changes it only once per GiB, so that counters stay unambiguous.
func (e *Engine) version(slot uint32) uint64 {
	f := &e.translator.Flows[slot]
	if f.State.Load() != translator.Active || f.Peers[server].Indexed.Load() == 0 || e.movesWith(f) == nil {
		return 0
	}
	state := struct {
		id    ID
		term  uint64
		peers [2][4]uint64
	}{id: idOf(f), term: e.termOf(f)}
	for side := range f.Peers {
		p := &f.Peers[side]
		state.peers[side] = [4]uint64{p.Acked.Load() >> 30, p.Stamp.Load() >> 29, p.Fin.Load(), uint64(p.StampShift.Load())}
	}
	return maphash.Comparable(versionSeed, state) | 1
}

// Record returns the record of a slot with its version, or nil and 0.
func (e *Engine) Record(slot uint32) (*Record, uint64) {
	for {
		version := e.version(slot)
		if version == 0 {
			return nil, 0
		}
		f := &e.translator.Flows[slot]
		r := recordOf(f)
		r.Term = e.termOf(f)
		if e.version(slot) == version { // the slot may have been reused
			return r, version
		}
	}
}

func (e *Engine) termOf(f *translator.Flow) uint64 {
	if v := e.VirtualIP(f.Peers[client].Key.Local().Addr()); v != nil {
		return v.Term.Load()
	}
	return 0
}

func recordOf(f *translator.Flow) *Record {
	r := &Record{Label: labelOf(f), Preface: f.Preface}
	for side := range f.Peers {
		p := &f.Peers[side]
		r.Peers[side] = PeerRecord{p.Key.Remote(), p.Key.Local(), PeerState{
			SeqBase: p.SeqBase, AckBase: p.AckBase, Stamp: uint32(p.Stamp.Load()), StampShift: p.StampShift.Load(),
			Window: uint32(p.Window.Load()), MTU: p.MTU, Acked: p.Acked.Load(), Fin: p.Fin.Load(),
			ScaleFrom: p.ScaleFrom, ScaleTo: p.ScaleTo, StripECN: p.StripECN, Timestamps: p.Timestamps,
		}}
	}
	return r
}

func (r *Record) restore(f *translator.Flow) {
	f.Preface = r.Preface
	for side, from := range r.Peers {
		p := &f.Peers[side]
		*p = translator.Peer{
			Key: translator.KeyOf(from.Remote, from.Local), SeqBase: from.SeqBase, AckBase: from.AckBase, MTU: from.MTU,
			ScaleFrom: from.ScaleFrom, ScaleTo: from.ScaleTo, StripECN: from.StripECN, Timestamps: from.Timestamps,
		}
		p.Stamp.Store(uint64(from.Stamp))
		p.StampShift.Store(from.StampShift)
		p.Window.Store(uint64(from.Window) | translator.Stale)
		p.Acked.Store(from.Acked)
		p.Sent.Store(r.Peers[1-side].Acked)
		p.Fin.Store(from.Fin)
		if from.Fin != 0 {
			f.EndedBy.Store(uint32(side))
		}
	}
	r.Label.storeIn(f)
}

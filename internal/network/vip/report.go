package vip

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"
	"time"
)

const (
	// reportFormat is the first byte of a Report. Legacy nodes ignore the message.
	reportFormat = 2

	flagUpgrading      = 1
	flagKnowsPenalties = 2
	flagListsSessions  = 4
	flagWitnessSilent  = 8
	flagSole           = 16
	unroutedShift      = 5 // the next two bits are Report.Unrouted
	flagPausesMoves    = 128

	// Limits that keep a Report within one packet.
	maxRequested = 48
	maxReached   = 64
	maxHosts     = 12

	// servesNothing is the shortfall of a node that can serve no service behind an address.
	servesNothing = 1<<16 - 1
)

// Report says what a node can serve. It accompanies the Heartbeat, which has no room for it.
type Report struct {
	Epoch, Seq uint64 // as in Heartbeat
	Upgrading  bool   // the process is being replaced, so the node will be silent briefly
	Addresses  []AddressReport
	Requested  []ServiceID  // services that the node cannot serve and wants its peers to probe
	Reached    []ServiceID  // requested services that have passed a probe since the request
	Hosts      []netip.Addr // automatic witnesses; see witnesses
	MACs       []macAddr    // for Heartbeat.MoreDrains: one for each of Addresses, or none
	Exclusive  uint32       // a bit for each of Addresses for which address.exclusive is true; needs MACs

	KnowsPenalties bool // the node's release takes AddressReport.TrackPenalty into account
	ListsSessions  bool // the node's release lists the sessions of its drains, and sets WitnessSilent
	WitnessSilent  bool // see WitnessState.Silent
	Sole           bool // no other process would continue, and the node's release expects the takeovers of suspicion.go
	PausesMoves    bool // see upgradepause.go

	Unrouted ipVersions // in use, but without a default route
}

// listsSessions is false for a legacy node, whose report is nil.
func (r *Report) listsSessions() bool { return r != nil && r.ListsSessions }

// isExclusive reports whether the sender owns an address, and does nothing for its former owners.
func (r *Report) isExclusive(ip netip.Addr) bool {
	id := addressID(ip)
	i := slices.IndexFunc(r.Addresses, func(a AddressReport) bool { return a.ID == id })
	return i >= 0 && r.Exclusive>>i&1 != 0
}

// macOf returns the MAC address at which the sender can drain an address, or zero.
func (r *Report) macOf(ip netip.Addr) macAddr {
	id := addressID(ip)
	for i, mac := range r.MACs {
		if r.Addresses[i].ID == id {
			return mac
		}
	}
	return macAddr{}
}

// AddressReport says how well a node could serve the clients of one address.
type AddressReport struct {
	ID           uint32 // hash of the address
	Shortfall    uint16 // number of services behind the address without a usable server, or servesNothing
	Connectivity Connectivity
	TrackPenalty uint16 // Conditions.Penalty; needs Report.MACs
}

// Connectivity says whether a node reaches other hosts on the network of an address.
type Connectivity byte

const (
	// Untested means that the network has no witness.
	Untested Connectivity = iota
	// Connected means that a witness replies.
	Connected
	// CutOff means that no witness replies.
	CutOff
)

func addressID(ip netip.Addr) uint32 { return uint32(idOf(string(ip.AsSlice()))) }

// penalty orders nodes by their ability to serve an address; lower is better. Connectivity takes precedence.
func (r AddressReport) penalty() int {
	if r.Connectivity == CutOff {
		return servesNothing + 1 + int(r.Shortfall)
	}
	return int(r.Shortfall)
}

type peerReport struct {
	*Report
	freshUntil time.Time
}

func (r peerReport) fresh(now time.Time) bool { return !now.After(r.freshUntil) }

// ReceiveReport handles a report from another node.
func (e *Elector) ReceiveReport(from string, r *Report, now time.Time) {
	last := e.reports[from]
	late := last.fresh(now) && (r.Epoch < last.Epoch || (r.Epoch == last.Epoch && r.Seq <= last.Seq))
	if from != e.self && !late {
		e.reports[from] = peerReport{r, now.Add(e.timers.timeout)}
		e.census.at = time.Time{}
	}
}

// reportOf returns the last report from a peer, or nil for a legacy node.
func (e *Elector) reportOf(p *peer) *Report {
	if r, ok := e.reports[p.name]; ok && r.Epoch >= p.Epoch {
		return r.Report
	}
	return nil
}

// reportOn returns a peer's report on an address. ok is false if there is none.
func (e *Elector) reportOn(p *peer, a *address) (_ AddressReport, ok bool) {
	if found := p.entry(a.IP); found != nil {
		return found.report, true
	}
	if r := e.reportOf(p); r != nil {
		if i := slices.IndexFunc(r.Addresses, func(o AddressReport) bool { return o.ID == a.id }); i >= 0 {
			return r.Addresses[i], true
		}
	}
	return AddressReport{}, false
}

// proposals returns Report.Hosts of all live peers.
func (e *Elector) proposals(now time.Time) (all [][]netip.Addr) {
	for _, p := range e.live(now) {
		if r := e.reportOf(p); r != nil {
			all = append(all, r.Hosts)
		}
	}
	return all
}

// Report returns the next report to send, without Hosts and Upgrading.
func (e *Elector) Report() *Report {
	e.seq++
	r := &Report{
		Epoch: e.epoch, Seq: e.seq, Requested: e.requested, KnowsPenalties: true, ListsSessions: true,
		WitnessSilent: e.isolation.Silent, Sole: !e.status.Upgrading, Unrouted: e.unrouted, PausesMoves: e.pausesMoves(),
	}
	for i, a := range e.inline {
		if a.exclusive() {
			r.Exclusive |= 1 << i
		}
		r.Addresses = append(r.Addresses, a.report())
		r.MACs = append(r.MACs, a.mac)
	}
	if s := e.status.Services; s != nil {
		r.Reached = s.Reached[:min(len(s.Reached), maxReached)]
	}
	return r
}

// trim removes the hosts that do not fit into the packet, if all other lists are nearly full.
func (r *Report) trim() {
	for len(r.Hosts) > 0 && len(r.Encode()) > maxMessage {
		r.Hosts = r.Hosts[:len(r.Hosts)-1]
	}
}

// Encode returns the wire format of the report. A later release may append bytes.
func (r *Report) Encode() []byte {
	b := binary.AppendUvarint(binary.AppendUvarint([]byte{reportFormat}, r.Epoch), r.Seq)
	flags := byte(r.Unrouted) << unroutedShift
	if r.Upgrading {
		flags |= flagUpgrading
	}
	if r.KnowsPenalties {
		flags |= flagKnowsPenalties
	}
	if r.ListsSessions {
		flags |= flagListsSessions
	}
	if r.WitnessSilent {
		flags |= flagWitnessSilent
	}
	if r.PausesMoves {
		flags |= flagPausesMoves
	}
	if r.Sole {
		flags |= flagSole
	}
	b = append(b, flags, byte(len(r.Addresses)))
	for _, a := range r.Addresses {
		b = append(binary.AppendUvarint(binary.BigEndian.AppendUint32(b, a.ID), uint64(a.Shortfall)),
			byte(a.Connectivity))
	}
	for _, list := range [][]ServiceID{r.Requested, r.Reached} {
		b = append(b, byte(len(list)))
		for _, id := range list {
			b = binary.BigEndian.AppendUint32(b, uint32(id))
		}
	}
	b = append(b, byte(len(r.Hosts)))
	for _, ip := range r.Hosts {
		b = appendIP(b, ip)
	}
	for _, mac := range r.MACs {
		b = append(b, mac[:]...)
	}
	if len(r.MACs) > 0 {
		b = binary.AppendUvarint(b, uint64(r.Exclusive))
	}
	if len(r.MACs) > 0 && r.KnowsPenalties {
		for _, a := range r.Addresses {
			b = binary.AppendUvarint(b, uint64(a.TrackPenalty))
		}
	}
	return b
}

var errReport = errors.New("malformed report")

// DecodeReport parses the result of Report.Encode.
func DecodeReport(b []byte) (*Report, error) {
	in := &reader{rest: b}
	if in.byte() != reportFormat {
		return nil, errReport
	}
	r := &Report{Epoch: in.uvarint(1 << 62), Seq: in.uvarint(1 << 62)}
	flags := in.byte()
	r.Upgrading = flags&flagUpgrading != 0
	r.KnowsPenalties = flags&flagKnowsPenalties != 0
	r.ListsSessions = flags&flagListsSessions != 0
	r.WitnessSilent = flags&flagWitnessSilent != 0
	r.PausesMoves = flags&flagPausesMoves != 0
	r.Sole = flags&flagSole != 0
	r.Unrouted = ipVersions(flags>>unroutedShift) & (version4 | version6)
	for range in.count(maxInline) {
		r.Addresses = append(r.Addresses, AddressReport{
			ID: uint32(in.id()), Shortfall: uint16(in.uvarint(servesNothing)),
			Connectivity: Connectivity(in.uvarint(uint64(CutOff))),
		})
	}
	for range in.count(maxRequested) {
		r.Requested = append(r.Requested, ServiceID(in.id()))
	}
	for range in.count(maxReached) {
		r.Reached = append(r.Reached, ServiceID(in.id()))
	}
	for range in.count(maxHosts) {
		r.Hosts = append(r.Hosts, in.ip())
	}
	if len(in.rest) > 0 && len(r.Addresses) > 0 {
		for range r.Addresses {
			r.MACs = append(r.MACs, macAddr(in.take(len(macAddr{}))))
		}
		r.Exclusive = uint32(in.uvarint(1<<maxInline - 1))
	}
	if len(r.MACs) > 0 && r.KnowsPenalties {
		for i := range r.Addresses {
			r.Addresses[i].TrackPenalty = uint16(in.uvarint(1<<16 - 1))
		}
	}
	if in.bad {
		return nil, errReport
	}
	return r, nil
}

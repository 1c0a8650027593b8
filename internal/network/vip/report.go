package vip

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"
	"time"
)

const (
	// reportFormat is the first byte of a Report. Releases that do not know it ignore the message.
	reportFormat = 2

	// Limits that keep a Report within one packet.
	maxRequested = 48
	maxReached   = 64
	maxHosts     = 12

	// servesNothing is the shortfall of a node that can serve no service behind an address.
	servesNothing = 1<<16 - 1
)

// Report says what a node can serve. It is sent together with the Standing, which has no room for it.
type Report struct {
	Epoch, Seq uint64 // as in Standing
	Upgrading  bool   // the process hands over to another one, so the node is silent for a moment
	Addresses  []AddressReport
	Requested  []ServiceID  // services that the node cannot serve and wants the others to probe
	Reached    []ServiceID  // services that others have asked for, and that have passed a probe since
	Hosts      []netip.Addr // automatic witnesses; see witnesses
}

// AddressReport says how well a node could serve the clients of one address.
type AddressReport struct {
	ID           uint32 // hash of the address
	Shortfall    uint16 // number of services behind the address without a usable server, or servesNothing
	Connectivity Connectivity
}

// Connectivity says whether a node reaches other hosts in the network of an address.
type Connectivity byte

const (
	// Untested means that the network has no witness.
	Untested Connectivity = iota
	// Connected means that a witness answers.
	Connected
	// CutOff means that no witness answers.
	CutOff
)

func addressID(ip netip.Addr) uint32 { return uint32(idOf(string(ip.AsSlice()))) }

// penalty orders nodes by their ability to serve an address; lower is better. Contact with the clients comes first.
func (r AddressReport) penalty() int {
	if r.Connectivity == CutOff {
		return servesNothing + 1 + int(r.Shortfall)
	}
	return int(r.Shortfall)
}

// peerReport is the last report of another node.
type peerReport struct {
	*Report
	received time.Time
}

func (r peerReport) fresh(now time.Time) bool { return now.Sub(r.received) <= peerTimeout }

// ReceiveReport handles the report of another node.
func (e *Elector) ReceiveReport(from string, r *Report, now time.Time) {
	last := e.reports[from]
	late := last.fresh(now) && (r.Epoch < last.Epoch || r.Epoch == last.Epoch && r.Seq <= last.Seq)
	if from != e.self && !late {
		e.reports[from] = peerReport{r, now}
	}
}

// reportOf returns the last report of a node, nil if it runs a release that sends none.
func (e *Elector) reportOf(p *peer) *Report {
	if r, ok := e.reports[p.name]; ok && r.Epoch >= p.Epoch {
		return r.Report
	}
	return nil
}

// reportOn returns what a node has reported on an address. ok is false if it has not.
func (e *Elector) reportOn(p *peer, a *address) (_ AddressReport, ok bool) {
	if r := e.reportOf(p); r != nil {
		id := addressID(a.IP)
		if i := slices.IndexFunc(r.Addresses, func(o AddressReport) bool { return o.ID == id }); i >= 0 {
			return r.Addresses[i], true
		}
	}
	return AddressReport{}, false
}

// proposals returns Report.Hosts of the nodes that are heard.
func (e *Elector) proposals(now time.Time) (all [][]netip.Addr) {
	for _, p := range e.live(now) {
		if r := e.reportOf(p); r != nil {
			all = append(all, r.Hosts)
		}
	}
	return all
}

// Report returns the report for the other nodes, without Hosts and Upgrading.
func (e *Elector) Report() *Report {
	e.seq++
	r := &Report{Epoch: e.epoch, Seq: e.seq, Requested: e.requested}
	for _, a := range e.addrs {
		r.Addresses = append(r.Addresses, a.report())
	}
	if s := e.status.Services; s != nil {
		r.Reached = s.Reached[:min(len(s.Reached), maxReached)]
	}
	return r
}

// Encode returns the report in the form that DecodeReport reads. A later release may add bytes at the end.
func (r *Report) Encode() []byte {
	b := binary.AppendUvarint(binary.AppendUvarint([]byte{reportFormat}, r.Epoch), r.Seq)
	flags := byte(0)
	if r.Upgrading {
		flags = 1
	}
	b = append(b, flags, byte(len(r.Addresses)))
	for _, a := range r.Addresses {
		b = append(binary.AppendUvarint(binary.BigEndian.AppendUint32(b, a.ID), uint64(a.Shortfall)), byte(a.Connectivity))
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
	return b
}

var errReport = errors.New("malformed report")

// DecodeReport reads a report.
func DecodeReport(b []byte) (*Report, error) {
	in := &reader{rest: b}
	if in.byte() != reportFormat {
		return nil, errReport
	}
	r := &Report{Epoch: in.uvarint(1 << 62), Seq: in.uvarint(1 << 62), Upgrading: in.byte()&1 != 0}
	for range in.count(MaxAddresses) {
		r.Addresses = append(r.Addresses, AddressReport{uint32(in.id()), uint16(in.uvarint(servesNothing)), Connectivity(in.uvarint(uint64(CutOff)))})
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
	if in.bad {
		return nil, errReport
	}
	return r, nil
}

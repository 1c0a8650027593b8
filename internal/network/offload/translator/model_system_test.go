//go:build system

package translator

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

const verdictRedirect = 7

var be = binary.BigEndian

// segment is a TCP segment with the relevant fields of its IP header.
type segment struct {
	key              Key
	ttl, ecn, flags  byte
	seq, ack         uint32
	window           uint16
	options, payload []byte
}

func (s segment) length() uint32 { return uint32(len(s.payload)) + uint32(s.flags&FIN) }

func reversed(k Key) Key { return KeyOf(k.Local(), k.Remote()) }

// translate returns the segment that the receiver gets. It is a pure function.
func translate(s segment, from, to *Peer) segment {
	s.key, s.ttl, s.options = reversed(to.Key), hopLimit, bytes.Clone(s.options)
	s.seq += to.AckBase - from.SeqBase
	s.ack += to.SeqBase - from.AckBase
	s.window = uint16(min(uint32(s.window)<<from.ScaleFrom>>to.ScaleTo, 0xffff))
	if from.StripECN {
		s.ecn, s.flags = 0, s.flags&^(ECE|CWR)
	}
	add := func(b []byte, n uint32) { be.PutUint32(b, be.Uint32(b)+n) }
	stamps, sack := s.findOptions()
	if stamps != nil {
		add(stamps, from.StampShift.Load())
		add(stamps[4:], -to.StampShift.Load())
	}
	for edge := range slices.Chunk(sack[:len(sack)&^7], 4) {
		add(edge, to.SeqBase-from.AckBase)
	}
	return s
}

// step updates a flow for a segment from one side, and returns the verdict.
func step(f *Flow, side uint32, s segment) int32 {
	from, to := &f.Peers[side], &f.Peers[1-side]
	seq, ack := s.seq-from.SeqBase, s.ack-from.AckBase
	switch state := f.State.Load(); {
	case s.flags&SYN != 0 && state >= Closed:
		from.Indexed.Store(0)
		return verdictPass
	case s.flags&SYN != 0, state == Canceled, from.Indexed.Load() == 0:
		return verdictPass
	case state != Pending:
	case side == Server && f.Preface > 0 && s.flags&(ACK|RST) == ACK && ack == 0:
		f.State.Store(Active)
		if s.length() == 0 {
			return verdictPass
		}
	default:
		if s.flags&RST != 0 || int32(seq+s.length()) > 0 {
			f.State.Store(Canceled)
		}
		return verdictPass
	}
	switch {
	case s.flags&RST != 0:
		inFlight := distance(seq, &to.Acked) >= -1 && distance(seq, &from.Sent) <= 0
		if (seq == 0 || inFlight) && f.State.CompareAndSwap(Active, Reset) {
			f.EndedBy.Store(side)
		}
	case s.flags&ACK == 0, !inWindow(seq, to), !inWindow(ack, from):
		return verdictDrop
	case f.State.Load() == Active:
		progress(f, side, s)
	case side == Client && len(s.payload) > 0:
		return verdictDrop
	}
	if from.StripECN && s.ecn == 3 {
		return verdictDrop
	}
	if stamps, _ := s.findOptions(); stamps != nil && s.flags&RST == 0 {
		raise(&from.Stamp, be.Uint32(stamps))
		if echo := be.Uint32(stamps[4:]); ack == 0 && echo != 0 {
			to.StampShift.Add(uint32(max(0, distance(echo-to.StampShift.Load(), &to.Stamp))))
		}
	}
	return verdictRedirect
}

func (s segment) findOptions() (stamps, sack []byte) {
	return FindOption(s.options, OptionTimestamp, 8), FindOption(s.options, OptionSACK, -1)
}

func progress(f *Flow, side uint32, s segment) {
	from, to := &f.Peers[side], &f.Peers[1-side]
	end := s.seq - from.SeqBase + s.length()
	from.Heard.Store(1)
	raise(&from.Window, uint32(s.window)<<from.ScaleFrom)
	raise(&from.Acked, s.ack-from.AckBase)
	raise(&from.Sent, end)
	if ahead := distance(end, &to.Acked); s.flags&FIN != 0 && ahead > 0 {
		if fin := to.Acked.Load() + uint64(ahead); from.Fin.Load() == 0 || fin < from.Fin.Load() {
			from.Fin.Store(fin)
			if to.Fin.Load() == 0 {
				f.EndedBy.Store(side)
			}
		}
	}
	done := func(a, b *Peer) bool { return a.Fin.Load() != 0 && b.Acked.Load() >= a.Fin.Load() }
	if done(from, to) && done(to, from) {
		f.State.Store(Closed)
	}
}

func distance(n uint32, from *atomic.Uint64) int64 { return int64(int32(n - uint32(from.Load()))) }
func raise(counter *atomic.Uint64, to uint32)      { counter.Add(uint64(max(0, distance(to, counter)))) }

func inWindow(offset uint32, p *Peer) bool {
	d := distance(offset, &p.Acked)
	return max(d, -d) <= int64(p.Window.Load())+windowSlack
}

// encode returns the segment as an IP packet, with checksums that are computed from scratch.
func (s segment) encode() []byte {
	b := be.AppendUint32(be.AppendUint32(bytes.Clone(s.key.ports[:]), s.seq), s.ack)
	b = be.AppendUint16(append(b, byte(tcpLen+len(s.options))<<2, s.flags), s.window)
	return s.inIP(unix.IPPROTO_TCP, slices.Concat(b, make([]byte, 4), s.options, s.payload), tcpChecksumAt)
}

// tooBig returns an ICMP error about the segment.
func (s segment) tooBig() []byte {
	v := map[uint32]ipVersion{4: ipv4, 16: ipv6}[s.key.addrLen]
	message := append([]byte{byte(v.tooBig >> 8), byte(v.tooBig), 0, 0, 0, 0, 5, 0}, s.encode()[:v.ipLen+8]...)
	return segment{key: reversed(s.key), ttl: hopLimit}.inIP(byte(v.icmp), message, icmpChecksumAt)
}

func (s segment) inIP(protocol byte, body []byte, checksumAt int) []byte {
	addrs, size := s.key.addrs[:2*s.key.addrLen], be.AppendUint16(nil, uint16(len(body)))
	pseudo := slices.Concat(addrs, []byte{0, protocol}, size)
	if protocol == unix.IPPROTO_ICMP {
		pseudo = nil
	}
	be.PutUint16(body[checksumAt:], Checksum(append(pseudo, body...)))
	if s.key.addrLen == 16 {
		return slices.Concat([]byte{0x60, s.ecn << 4, 0, 0}, size, []byte{protocol, s.ttl}, addrs, body)
	}
	header := append([]byte{0x45, s.ecn, 0, 0, 0, 0, 0x40, 0, s.ttl, protocol, 0, 0}, addrs...)
	be.PutUint16(header[2:], uint16(len(header)+len(body)))
	be.PutUint16(header[ipChecksumAt:], Checksum(header))
	return append(header, body...)
}

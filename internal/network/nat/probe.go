package nat

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

// probe is a synthetic first packet of a flow.
type probe struct {
	link     int // index of the ingress interface
	protocol byte
	flags    byte // TCP flags
	from, to netip.AddrPort
	server   netip.AddrPort // DNAT destination; invalid if none
}

// Offsets in a probe, from the start of the transport header. They are the same for TCP and UDP.
const (
	tcpHeader       = 20
	probeSecret     = tcpHeader
	probeID         = probeSecret + 8
	probeTranslate  = probeID + 4 // 1 if it has a server
	probeServer     = probeTranslate + 4
	probeServerPort = probeServer + 16
	probeSize       = probeServerPort + 4
)

// probePort is the client port of a probe. It is above Linux's ephemeral port range.
const probePort = 61957

// macOf returns the source MAC address that redirects a frame to an interface.
func macOf(link int) []byte { return []byte{2, byte(link >> 16), byte(link >> 8), byte(link), 0, 0} }

// frame returns the probe as an Ethernet frame.
func (r probe) frame(secret [8]byte, id uint32) []byte {
	body := make([]byte, probeSize)
	binary.BigEndian.PutUint16(body, r.from.Port())
	binary.BigEndian.PutUint16(body[2:], r.to.Port())
	sumAt := 6
	if r.protocol == unix.IPPROTO_TCP {
		copy(body[4:8], secret[:]) // the sequence number, then the acknowledgment number
		copy(body[8:12], secret[:])
		body[12], body[13], body[14], sumAt = tcpHeader/4<<4, r.flags, 0xff, 16
	} else {
		body[5] = probeSize
	}
	copy(body[probeSecret:], secret[:])
	binary.BigEndian.PutUint32(body[probeID:], id)
	if r.server.IsValid() {
		body[probeTranslate] = 1
		copy(body[probeServer:], r.server.Addr().AsSlice())
		binary.BigEndian.PutUint16(body[probeServerPort:], r.server.Port())
	}
	addrs := slices.Concat(r.from.Addr().AsSlice(), r.to.Addr().AsSlice())
	binary.BigEndian.PutUint16(body[sumAt:], internetChecksum(slices.Concat(addrs, []byte{0, r.protocol, 0, probeSize}, body)))

	const hops = 64
	if r.from.Addr().Is6() {
		return slices.Concat(probeMAC, macOf(r.link), []byte{0x86, 0xdd, 0x60, 0, 0, 0, 0, probeSize, r.protocol, hops}, addrs, body)
	}
	header := append([]byte{0x45, 0, 0, 20 + probeSize, 0, 0, 0x40, 0, hops, r.protocol, 0, 0}, addrs...)
	binary.BigEndian.PutUint16(header[10:], internetChecksum(header))
	return slices.Concat(probeMAC, macOf(r.link), []byte{0x08, 0x00}, header, body)
}

// internetChecksum is the Internet checksum (RFC 1071) of an even number of bytes. It is never 0, which means "none" in UDP.
func internetChecksum(b []byte) uint16 {
	sum := uint32(0)
	for ; len(b) > 0; b = b[2:] {
		sum += uint32(binary.BigEndian.Uint16(b))
	}
	return ^uint16(sum % 0xffff)
}

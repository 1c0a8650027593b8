package bgp

import (
	"encoding/binary"
	"net/netip"
)

// Path attributes with their flags (RFC 4271 section 5, RFC 4760, RFC 1997, RFC 6793).
const (
	attrOrigin      = 0x40<<8 | 1
	attrASPath      = 0x40<<8 | 2
	attrNextHop     = 0x40<<8 | 3
	attrLocalPref   = 0x40<<8 | 5
	attrCommunities = 0xc0<<8 | 8
	attrMPReach     = 0x80<<8 | 14
	attrMPUnreach   = 0x80<<8 | 15
	attrAS4Path     = 0xc0<<8 | 17
)

// shutdownCommunity is GRACEFUL_SHUTDOWN, which asks routers to prefer other routes (RFC 8326).
const shutdownCommunity = 0xffff0000

// Preference is how strongly routers should prefer a route from this node.
type Preference byte

const (
	// Normal routes share traffic with the routes of other nodes.
	Normal Preference = iota
	// Backup routes are used only by routers that have no better route.
	Backup
	// Draining routes are backup routes that will soon be withdrawn.
	Draining
	// Degraded routes rank between Normal and Backup. The values are passed between processes, so add new ones last.
	Degraded
)

// Routers prefer the shortest AS path, and within an AS the highest local preference.
const (
	degradedLength     = 2
	backupLength       = 4
	normalPreference   = 100
	degradedPreference = 75
	backupPreference   = 50
)

// path holds the attributes that all routes to one peer share.
type path struct {
	as          uint32 // the local AS
	internal    bool   // iBGP
	as4         bool   // the peer supports four-octet AS numbers
	nextHop     netip.Addr
	communities []uint32
}

// announce returns the body of an UPDATE message for one address.
func (p path) announce(addr netip.Addr, pref Preference) []byte {
	length, preference := 1, uint32(normalPreference)
	switch pref {
	case Normal:
	case Degraded:
		length, preference = degradedLength, degradedPreference
	default:
		length, preference = backupLength, backupPreference
	}
	attributes := appendAttribute(nil, attrOrigin, []byte{0})
	attributes = p.appendASPath(attributes, length)
	if addr.Is4() {
		attributes = appendAttribute(attributes, attrNextHop, p.nextHop.AsSlice())
	}
	if p.internal {
		attributes = appendAttribute(attributes, attrLocalPref, binary.BigEndian.AppendUint32(nil, preference))
	}
	all := p.communities
	if pref == Draining {
		all = append([]uint32{shutdownCommunity}, all...)
	}
	if len(all) > 0 {
		var value []byte
		for _, c := range all {
			value = binary.BigEndian.AppendUint32(value, c)
		}
		attributes = appendAttribute(attributes, attrCommunities, value)
	}
	if addr.Is4() {
		return append(appendAttributes([]byte{0, 0}, attributes), prefixOf(addr)...)
	}
	value := append([]byte{0, afiIPv6, safiUnicast, 16}, p.nextHop.AsSlice()...)
	attributes = appendAttribute(attributes, attrMPReach, append(append(value, 0), prefixOf(addr)...))
	return appendAttributes([]byte{0, 0}, attributes)
}

// appendASPath appends an AS_PATH that repeats the local AS length times.
func (p path) appendASPath(b []byte, length int) []byte {
	const sequence = 2
	if p.internal {
		return appendAttribute(b, attrASPath, nil)
	}
	long, short := []byte{sequence, byte(length)}, []byte{sequence, byte(length)}
	for range length {
		long = binary.BigEndian.AppendUint32(long, p.as)
		if p.as <= 0xffff {
			short = binary.BigEndian.AppendUint16(short, uint16(p.as))
		} else {
			short = binary.BigEndian.AppendUint16(short, asTrans)
		}
	}
	switch {
	case p.as4:
		return appendAttribute(b, attrASPath, long)
	case p.as <= 0xffff:
		return appendAttribute(b, attrASPath, short)
	}
	return appendAttribute(appendAttribute(b, attrASPath, short), attrAS4Path, long)
}

// withdraw returns the body of an UPDATE message that withdraws an address.
func withdraw(addr netip.Addr) []byte {
	prefix := prefixOf(addr)
	if addr.Is4() {
		return append(append([]byte{0, byte(len(prefix))}, prefix...), 0, 0)
	}
	return appendAttributes([]byte{0, 0},
		appendAttribute(nil, attrMPUnreach, append([]byte{0, afiIPv6, safiUnicast}, prefix...)))
}

// prefixOf encodes an address as a host prefix.
func prefixOf(addr netip.Addr) []byte { return append([]byte{byte(addr.BitLen())}, addr.AsSlice()...) }

func appendAttribute(b []byte, flagsAndType uint16, value []byte) []byte {
	const extendedLength = 0x10 << 8
	if len(value) > 255 {
		b = binary.BigEndian.AppendUint16(b, flagsAndType|extendedLength)
		return append(binary.BigEndian.AppendUint16(b, uint16(len(value))), value...)
	}
	return append(append(binary.BigEndian.AppendUint16(b, flagsAndType), byte(len(value))), value...)
}

func appendAttributes(b, attributes []byte) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(attributes))), attributes...)
}

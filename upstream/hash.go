package upstream

import (
	"encoding/binary"
	"net/netip"

	"github.com/cespare/xxhash/v2"
)

// HashKey is what strategies that hash use as key.
type HashKey string

const (
	SourceIP     HashKey = "sourceIP"
	SourceIPPort HashKey = "sourceIPPort"
	SNI          HashKey = "sni"
	Payload      HashKey = "payload" // bytes of a datagram; KeyOf treats it as SourceIP
)

// Valid reports whether the key exists. The empty string means SourceIP.
func (k HashKey) Valid() bool {
	return k == "" || k == SourceIP || k == SourceIPPort || k == SNI || k == Payload
}

// KeyOf returns the key of a connection for Pool.Acquire. It is equal on all nodes and architectures. An IPv4 client
// has the same key on IPv4 and IPv6 sockets, server names ignore ASCII case, and a connection without server name uses
// the client's address. The hash has no secret: a client that chooses its port or the server name can choose its
// backend.
func KeyOf[S ~string | ~[]byte](k HashKey, client netip.AddrPort, sni S) uint64 {
	if k == SNI && len(sni) > 0 {
		return nameKey(sni)
	}
	var buf [18]byte
	ip := client.Addr().As16() // IPv4 addresses are mapped into IPv6, with or without Unmap
	copy(buf[:], ip[:])
	if k != SourceIPPort {
		return xxhash.Sum64(buf[:16])
	}
	binary.BigEndian.PutUint16(buf[16:], client.Port())
	return xxhash.Sum64(buf[:])
}

// PayloadRange selects the bytes of a datagram for the key Payload. The zero value selects nothing.
type PayloadRange struct{ Offset, Length int }

// KeyOf returns the key of a datagram, or 0 if the datagram is too short or the range is empty.
func (r PayloadRange) KeyOf(datagram []byte) uint64 {
	if r.Length == 0 || len(datagram) < r.Offset+r.Length {
		return 0
	}
	return xxhash.Sum64(datagram[r.Offset:][:r.Length])
}

// nameKey hashes a host name in lower case. Names have at most 255 bytes (RFC 1035, section 2.3.4); the rest of longer
// ones is ignored.
func nameKey[S ~string | ~[]byte](name S) uint64 {
	var buf [255]byte
	n := min(len(name), len(buf))
	for i := range n {
		c := name[i]
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		buf[i] = c
	}
	return xxhash.Sum64(buf[:n])
}

// goldenRatio is 2^64 divided by the golden ratio, made odd: a common increment for a sequence of keys that are then
// mixed.
const goldenRatio = 0x9e3779b97f4a7c15

// mix spreads the bits of a key (the finalizer of MurmurHash3).
func mix(x uint64) uint64 {
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}

package nat

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
)

// slotOf returns the slot that the rules of loadHashedSlot compute for a client.
func slotOf(h Hash, client netip.AddrPort, slots int) int {
	key := client.Addr().AsSlice()
	if h == SourcePort {
		key = append(key, portBytes(client)...)
	}
	return int(uint64(jhash(key, hashSeed)) * uint64(slots) >> 32)
}

// jhash is Bob Jenkins's lookup3 hash as nftables computes it. The key length must be a positive multiple of 4.
func jhash(key []byte, seed uint32) uint32 {
	start := 0xdeadbeef + uint32(len(key)) + seed
	v := [3]uint32{start, start, start}
	for ; len(key) > 12; key = key[12:] {
		for i := range v {
			v[i] += binary.NativeEndian.Uint32(key[4*i:])
		}
		for i, by := range [...]int{4, 6, 8, 16, 19, 4} {
			x, y, z := &v[i%3], &v[(i+1)%3], &v[(i+2)%3]
			*x = (*x - *z) ^ bits.RotateLeft32(*z, by)
			*z += *y
		}
	}
	for i := range len(key) / 4 {
		v[i] += binary.LittleEndian.Uint32(key[4*i:])
	}
	for i, by := range [...]int{14, 11, 25, 16, 4, 14, 24} {
		x, y := &v[(i+2)%3], v[(i+1)%3]
		*x = (*x ^ y) - bits.RotateLeft32(y, by)
	}
	return v[2]
}

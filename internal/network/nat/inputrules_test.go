package nat

import (
	"encoding/binary"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"
)

// FuzzInputRules checks that no rule causes a panic or a loop.
func FuzzInputRules(f *testing.F) {
	entry := make([]byte, 152)
	binary.NativeEndian.PutUint16(entry[88:], 112)
	binary.NativeEndian.PutUint16(entry[90:], 152)
	f.Add(entry) // it jumps to itself
	f.Add(appendAttribute(nil, unix.NFTA_CMP_SREG, []byte{0, 0, 0, 1}))
	f.Fuzz(func(_ *testing.T, b []byte) {
		s := Service{Network: "tcp", Addrs: []netip.AddrPort{netip.AddrPortFrom(netip.Addr{}, 80)}}
		for _, family := range families {
			restrictingChain(legacyTable{entries: b}.inputChains(family), s, family)
			run := nftRun{packet: s.firstPackets(family)[0]}
			for _, name := range []string{"payload", "bitwise", "cmp", "range", "match"} {
				run.evaluate(name, b, registers{0: run.packet.source})
			}
			run.packet.xtMatch("multiport", 1, b)
		}
	})
}

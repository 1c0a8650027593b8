package nat

import (
	"encoding/binary"
	"math"

	"golang.org/x/sys/unix"
)

// xtTarget returns the effect of an iptables target extension.
func xtTarget(name string) fates {
	switch name {
	case "LOG", "NFLOG", "AUDIT", "MARK", "CONNMARK", "SECMARK", "CONNSECMARK", "SET", "CHECKSUM", "TCPMSS", "DSCP", "TOS":
		return continued
	}
	return dropped
}

// xtMatch evaluates an iptables match extension. The offsets follow the structs in linux/netfilter/xt_*.h.
func (p packetClass) xtMatch(name string, revision uint32, data []byte) match {
	var info [160]byte
	copy(info[:], data)
	u16 := func(offset int) uint16 { return binary.NativeEndian.Uint16(info[offset:]) }
	u32 := func(offset int) uint32 { return binary.NativeEndian.Uint32(info[offset:]) }
	ports := func(inverted byte) match {
		source := portSpan(1, math.MaxUint16).within(portSpan(u16(0), u16(2)))
		dest := p.port.within(portSpan(u16(4), u16(6)))
		return min(source.invertedIf(inverted&1 != 0), dest.invertedIf(inverted&2 != 0))
	}
	switch {
	case name == "comment":
		return always
	case name == "rt": // an IPv6 routing header
		return never
	case p.isNDP() && name != "conntrack":
		return sometimes
	case name == "udp":
		return ports(info[8])
	case name == "tcp" && info[8] == 0: // without --tcp-option
		flags := matchIf(tcpSYN&info[9] == info[10])
		return min(ports(info[11]), flags.invertedIf(info[11]&4 != 0))
	case name == "multiport" && revision == 1 && info[0] == 1: // --dports
		const maxPorts, startsRange, inverted = 15, 32, 47
		m := never
		for i := 0; i < min(int(info[1]), maxPorts); i++ {
			first := u16(2 + 2*i)
			if info[startsRange+i] != 0 {
				i++
			}
			m = max(m, p.port.within(portSpan(first, u16(2+2*i))))
		}
		return m.invertedIf(info[inverted] != 0)
	case name == "state":
		return matchIf(u32(0)&ctStateNew != 0)
	case name == "conntrack" && revision >= 2:
		const options, inverted, states, byState, stateAlias = 146, 148, 150, 1, 1 << 13
		state := uint16(ctStateNew)
		if p.isNDP() {
			state = 1 << 8 // XT_CONNTRACK_STATE_UNTRACKED
		}
		if u16(options)&^stateAlias == byState {
			return matchIf(u16(states)&state != 0).invertedIf(u16(inverted)&byState != 0)
		}
	case name == "addrtype" && revision == 1 && u16(0) == 0 && u32(4)&^2 == 0: // only --dst-type
		return matchIf(u16(2)&(1<<unix.RTN_LOCAL) != 0).invertedIf(u32(4) != 0)
	}
	return sometimes
}

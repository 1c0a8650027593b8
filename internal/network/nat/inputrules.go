package nat

import (
	"bytes"
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

// Forwarded packets bypass the host's input chains. To learn whether that matters, weir runs these chains on a class of
// packets: the first packets of all clients of a service. A probe would miss a rule against a few addresses. A condition
// that weir does not understand may or may not match, so in doubt a chain counts as a restriction.

// match says how many packets of a class meet a condition. min combines conditions with "and", and max with "or".
type match int

const (
	never match = iota
	sometimes
	always
)

func matchIf(ok bool) match {
	if ok {
		return always
	}
	return never
}

func (m match) invertedIf(inverted bool) match {
	if inverted {
		return always - m
	}
	return m
}

// span is an inclusive range of big-endian values. The zero span is an unknown value.
type span struct{ low, high []byte }

func exactly(value ...byte) span { return span{value, value} }

func portSpan(first, last uint16) span {
	return span{binary.BigEndian.AppendUint16(nil, first), binary.BigEndian.AppendUint16(nil, last)}
}

func addrSpan(first, last netip.Addr) span { return span{first.AsSlice(), last.AsSlice()} }

func (s span) isExact() bool { return s.low != nil && bytes.Equal(s.low, s.high) }

// prefix returns the span of the first n bytes.
func (s span) prefix(n int) span {
	if n > len(s.low) {
		return span{}
	}
	return span{s.low[:n], s.high[:n]}
}

func (s span) within(outer span) match {
	s = s.prefix(len(outer.low))
	switch {
	case s.low == nil:
		return sometimes
	case bytes.Compare(s.high, outer.low) < 0, bytes.Compare(s.low, outer.high) > 0:
		return never
	case bytes.Compare(s.low, outer.low) >= 0 && bytes.Compare(s.high, outer.high) <= 0:
		return always
	}
	return sometimes
}

// masked returns the span of value & mask.
func (s span) masked(mask []byte) span {
	s = s.prefix(len(mask))
	_, bits := net.IPMask(mask).Size() // zero unless it is a prefix, which preserves the order
	if s.low == nil || (bits == 0 && !s.isExact()) {
		return span{}
	}
	out := span{bytes.Clone(s.low), bytes.Clone(s.high)}
	for i, m := range mask {
		out.low[i] &= m
		out.high[i] &= m
	}
	return out
}

// packetClass describes first packets from other hosts.
type packetClass struct {
	family       family
	protocol     byte
	source, dest span
	port         span // of the destination

	// Only a PortCheck sets the remaining fields.
	linkIndex, linkName span // of the incoming interface
	status              span // of the conntrack entry
}

// isNDP reports whether the class is neighbor discovery, which conntrack does not track.
func (p packetClass) isNDP() bool { return p.protocol == unix.IPPROTO_ICMPV6 }

// ctStateNew is the bit of a first packet in the conntrack states of both nftables and iptables.
const ctStateNew = 1 << 3

// fates is a set of things that can happen to a packet.
type fates int

const (
	accepted fates = 1 << iota
	dropped
	returned  // to the calling chain, or to the policy
	continued // with the next rule
)

// when returns the fates of a rule that has the fates f if it matches.
func (f fates) when(m match) fates {
	return [...]fates{never: continued, sometimes: f | continued, always: f}[m]
}

func (f fates) replace(old, by fates) fates {
	if f&old == 0 {
		return f
	}
	return f&^old | by
}

// inputChain is a chain at the input hook.
type inputChain struct {
	name string
	run  func(packetClass) fates
}

// restrictingChain returns the name of a chain that may drop some clients of a service, or "".
func restrictingChain(chains []inputChain, s Service, f family) string {
	for _, p := range s.firstPackets(f) {
		for _, c := range chains {
			if c.run(p)&dropped != 0 {
				return c.name
			}
		}
	}
	return ""
}

// maxExaminedNetworks is the longest allow list that is compared with the input rules network by network.
const maxExaminedNetworks = 64

// firstPackets returns classes that cover the packets which the kernel would forward.
func (s Service) firstPackets(f family) (all []packetClass) {
	at, listens := s.addressFor(f)
	if !listens {
		return nil
	}
	sources, dests := f.unicastSpans(), f.unicastSpans()
	if at.Addr().IsValid() && !at.Addr().IsUnspecified() {
		dests = []span{addrSpan(at.Addr(), at.Addr())}
	}
	isEveryone := func(p netip.Prefix) bool { return p.Bits() == 0 }
	if len(s.Allowed) > 0 && len(s.Allowed[0]) <= maxExaminedNetworks && !slices.ContainsFunc(s.Allowed[0], isEveryone) {
		sources = nil
		for _, p := range s.Allowed[0] {
			if f.has(p.Addr()) {
				sources = append(sources, addrSpan(p.Masked().Addr(), lastAddr(p)))
			}
		}
	}
	first, last := at.Port(), at.Port()
	for _, a := range s.Addrs {
		first, last = min(first, a.Port()), max(last, a.Port())
	}
	for _, source := range sources {
		for _, dest := range dests {
			all = append(all, packetClass{
				family: f, protocol: protocolOf(s.Network), source: source, dest: dest, port: portSpan(first, last),
			})
		}
	}
	return all
}

// unicastSpans omits the loopback, multicast and IPv6 link-local addresses, for which many firewalls have rules.
func (f family) unicastSpans() []span {
	between := func(first, last string) span { return addrSpan(netip.MustParseAddr(first), netip.MustParseAddr(last)) }
	if f.protocol == unix.NFPROTO_IPV4 {
		return []span{between("1.0.0.0", "126.255.255.255"), between("128.0.0.0", "223.255.255.255")}
	}
	return []span{between("64::", "fe00::")}
}

package translator

import (
	"github.com/cilium/ebpf/asm"
	"golang.org/x/sys/unix"
)

const (
	ethernetLen   = 14
	tcpLen        = 20 // without options
	maxOptionsLen = 40
	hopLimit      = 64
	// windowSlack covers the window that weir's socket has advertised, and a segment that extends beyond a window.
	windowSlack = 1 << 18

	pass, drop               = "pass", "drop" // labels
	verdictPass, verdictDrop = -1, 2          // TCX_NEXT and TCX_DROP
)

// ipVersion is the layout of an IP header without options or extension headers.
type ipVersion struct {
	etherType, ipLen, addrLen           int
	lengthAt, protocolAt, ttlAt, addrAt int
	uncounted                           int // bytes that the length field omits
	ecnShift                            int // position of the ECN bits in the second byte
	icmp, tooBig                        int // protocol number, and type and code of "packet too big"
}

var (
	ipv4 = ipVersion{
		etherType: unix.ETH_P_IP, ipLen: 20, addrLen: 4, lengthAt: 2, protocolAt: 9, ttlAt: 8, addrAt: 12,
		icmp: unix.IPPROTO_ICMP, tooBig: 3<<8 | 4,
	}
	ipv6 = ipVersion{
		etherType: unix.ETH_P_IPV6, ipLen: 40, addrLen: 16, lengthAt: 4, protocolAt: 6, ttlAt: 7, addrAt: 8,
		uncounted: 40, ecnShift: 4, icmp: unix.IPPROTO_ICMPV6, tooBig: 2 << 8,
	}
)

// program emits the code for one IP version.
type program struct {
	*assembler
	*maps
	ipVersion
	l4At int // position of the TCP or ICMP header in the packet
}

func assemble(m *maps) asm.Instructions {
	a := new(assembler)
	a.load(rPacket, r1)
	a.unless(packetType, asm.JEq, unix.PACKET_HOST, func() {
		program{assembler: a}.finishSecondPass(pass)
	})
	a.jumpIf(packetHasVLAN, asm.JNE, 0, pass) // the program runs again on the VLAN's interface
	a.forEachVersion(m, program.packet)
	return a.code
}

// forEachVersion clears the stack, emits a body for each IP version, and ends the program.
func (a *assembler) forEachVersion(m *maps, body func(program)) {
	a.load(r0, 0)
	for i := 0; i < frameSize; i += 8 {
		a.emit(asm.StoreMem(asm.RFP, onStack(0).plus(i).offset, r0, asm.DWord))
	}
	a.emit(asm.HostTo(asm.BE, a.compute(r0, packetProtocol), asm.Half))
	for _, v := range []ipVersion{ipv4, ipv6} {
		a.unless(r0, asm.JNE, v.etherType, func() { body(program{a, m, v, ethernetLen + v.ipLen}) })
	}
	a.emit(asm.Mov.Imm(r0, verdictPass).WithSymbol(pass), asm.Return())
	a.emit(asm.Mov.Imm(r0, verdictDrop).WithSymbol(drop), asm.Return())
}

func (p program) read(to buffer, at, n operand, failed string) {
	p.jumpIf(p.call(asm.FnSkbLoadBytes, rPacket, at, to, n), asm.JNE, 0, failed)
}

func (p program) packet() {
	p.read(oldIP, ethernetLen, p.ipLen, pass)
	p.store(key.plus(keyAddrLen).native(asm.Word), p.addrLen)
	p.requirePlain(oldIP)
	protocol := oldIP.plus(p.protocolAt).native(asm.Byte)
	p.unless(protocol, asm.JNE, p.icmp, p.translateICMP)
	p.jumpIf(protocol, asm.JNE, unix.IPPROTO_TCP, pass)
	p.parseTCP()
	p.unless(p.flag(SYN), asm.JEq, 0, p.recordHandshake)
	p.block(func(found string) {
		p.block(func(missing string) {
			p.findFlow(missing)
			p.jumpIf(state, asm.JGE, Active, found)
			p.block(p.recordData) // for the next attempt; it overwrites rFlow
			p.findFlow(pass)
			p.jump(found)
		})
		// User space adds a flow and then reads Seen. With the opposite order here, one of the two notices the other.
		p.recordData(pass)
		p.findFlow(pass)
	})
	p.set(seqOffset, oldTCP.seq, asm.Sub, sender.seqBase)
	p.set(ackOffset, oldTCP.ack, asm.Sub, sender.ackBase)
	p.unless(state, asm.JGE, Active, p.leavePending)
	p.track()
	p.translateTCP()
}

// requirePlain passes IPv4 packets that have options or are fragments.
func (p program) requirePlain(header buffer) {
	if p.ipVersion == ipv4 {
		p.jumpIf(header.native(asm.Byte), asm.JNE, 0x45, pass)
		p.jumpIf(header.plus(6).network(asm.Half), asm.JSet, 0x3fff, pass)
	}
}

func (p program) flag(mask int) asm.Register { return p.compute(r0, oldTCP.flags, asm.And, mask) }

// boundedHeaderLen loads headerLen in a way that proves to the verifier that it is from 1 to 64.
func (p program) boundedHeaderLen(dst asm.Register) asm.Register {
	return p.compute(dst, headerLen, asm.Sub, 1, asm.And, 63, asm.Add, 1)
}

func (p program) parseTCP() {
	p.read(oldL4, p.l4At, tcpLen, pass)
	p.set(headerLen, oldTCP.dataOffset, asm.RSh, 4, asm.LSh, 2)
	p.jumpIf(headerLen, asm.JLT, tcpLen, pass)
	p.read(oldL4, p.l4At, p.boundedHeaderLen(r0), pass)
	p.load(r1, oldIP.plus(p.lengthAt).network(asm.Half))
	p.unless(r1, asm.JNE, 0, func() { p.compute(r1, packetLen, asm.Sub, ethernetLen+p.uncounted) }) // over 64 KiB
	p.jumpIf(p.compute(r1, r1, asm.Sub, p.ipLen-p.uncounted, asm.Sub, headerLen), asm.JSLT, 0, pass)
	p.set(segmentLen, p.flag(FIN), asm.Add, r1)
	p.copy(key, oldIP.plus(p.addrAt), 2*p.addrLen)
	p.copy(key.plus(keyPorts), oldL4, 4)
}

// findFlow sets slot, side and the registers of the flow.
func (p program) findFlow(missing string) {
	p.jumpIf(p.call(asm.FnMapLookupElem, p.index, key), asm.JEq, 0, missing)
	p.load(r1, member(r0, 0, asm.Word))
	p.set(side, r1, asm.And, 1)
	p.set(slot.native(asm.Word), r1, asm.RSh, 1)
	p.jumpIf(p.call(asm.FnMapLookupElem, p.flows, slot), asm.JEq, 0, missing)
	p.load(rFlow, r0)
	p.load(rSender, client)
	p.load(rReceiver, server)
	p.unless(side, asm.JEq, Client, func() {
		p.load(rSender, server)
		p.load(rReceiver, client)
	})
	p.jumpIf(sender.indexed, asm.JEq, 0, missing)
}

// recordHandshake handles a SYN. It is never translated, or a client could open its own connection to the server.
func (p program) recordHandshake() {
	p.block(func(end string) { // a new connection takes the key from an ended flow
		p.findFlow(end)
		p.jumpIf(state, asm.JLT, Closed, pass)
		p.jumpIf(p.compareAndSwap(sender.indexed, 1, 0), asm.JNE, 1, end)
		p.call(asm.FnMapDeleteElem, p.index, key)
	})
	if p.ipVersion == ipv4 {
		const dontFragment = 0x40 // without it, later packets may arrive in fragments
		p.jumpIf(p.compute(r0, oldIP.plus(6).native(asm.Byte), asm.And, dontFragment), asm.JEq, 0, pass)
	}
	const xfrmStateLen = 28 // translated packets would bypass IPsec
	p.jumpIf(p.call(asm.FnSkbGetXfrmState, rPacket, 0, newL4, xfrmStateLen, 0), asm.JEq, 0, pass)
	p.set(seenAt(oldL4), oldTCP.seq, asm.Add, 1)
	p.call(asm.FnMapUpdateElem, p.handshakes, key, oldL4, unix.BPF_ANY)
	p.jump(pass)
}

func (p program) recordData(skipped string) {
	p.jumpIf(segmentLen, asm.JEq, 0, skipped)
	p.jumpIf(p.call(asm.FnMapLookupElem, p.handshakes, key), asm.JEq, 0, skipped)
	p.load(rSpare, r0)
	p.compute(r3, oldTCP.seq, asm.Add, segmentLen)
	p.advance(seenAt(buffer{base: rSpare}))
}

// leavePending activates the flow when the server has acknowledged the preface. New data or a reset before that cancels
// the flow, because the socket that receives the data becomes responsible for it. Only the owner activates a flow
// without a preface, because it must first check that the sockets have received nothing since it read their state.
func (p program) leavePending() {
	p.block(func(active string) {
		p.block(func(other string) {
			p.jumpIf(side, asm.JNE, Server, other)
			p.jumpIf(preface, asm.JEq, 0, other)
			p.jumpIf(p.flag(ACK|RST), asm.JNE, ACK, other)
			p.jumpIf(ackOffset, asm.JNE, 0, other)
			p.jumpIf(p.compareAndSwap(state, Pending, Active), asm.JEq, Canceled, pass)
			p.jumpIf(segmentLen, asm.JEq, 0, pass) // stops the socket's retransmissions
			p.jump(active)
		})
		p.unless(p.flag(RST), asm.JNE, 0, func() {
			p.jumpIf(p.compute(r0, seqOffset, asm.Add, segmentLen), asm.JSLE, 0, pass)
		})
		p.jumpIf(p.compareAndSwap(state, Pending, Canceled), asm.JLT, Active, pass)
	})
}

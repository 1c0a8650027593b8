package translator

import "github.com/cilium/ebpf/asm"

// track follows the progress of a flow, and drops segments that cannot belong to it.
func (p program) track() {
	p.block(func(end string) {
		p.unless(p.flag(RST), asm.JEq, 0, func() {
			p.trackReset(end)
			p.jump(end)
		})
		p.jumpIf(p.flag(ACK), asm.JEq, 0, drop)
		p.unless(p.staleBit(sender), asm.JEq, 0, func() { p.resync(end) })
		p.unless(p.staleBit(receiver), asm.JNE, 0, func() { p.requireInWindow(seqOffset, receiver) })
		p.requireInWindow(ackOffset, sender)
		p.unless(state, asm.JEq, Active, func() {
			// A server that uses SYN cookies could take data for a new connection, with a forged PROXY header.
			p.jumpIf(side, asm.JEq, Server, end)
			p.jumpIf(p.flag(FIN), asm.JNE, segmentLen, drop)
			p.jump(end)
		})
		p.store(sender.heard, 1)
		p.compute(r3, oldTCP.window, asm.LSh, sender.scaleFrom)
		p.advance(sender.window)
		p.load(r3, ackOffset)
		p.advance(sender.acked)
		p.compute(r3, seqOffset, asm.Add, segmentLen)
		p.advance(sender.sent)
		p.block(p.trackFIN)
		for _, pair := range [][2]peerFields{{sender, receiver}, {receiver, sender}} {
			p.jumpIf(pair[0].fin, asm.JEq, 0, end)
			p.jumpIf(pair[1].acked, asm.JLT, pair[0].fin, end)
		}
		p.finish(Closed, end)
	})
}

// requireInWindow drops a segment if an offset is more than a window away from what a peer has acknowledged.
func (p program) requireInWindow(offset field, of peerFields) {
	p.compute(r1, of.window, asm.Add, windowSlack)
	p.compute(r2, offset, asm.Sub, of.acked, asm.Add, r1)
	p.jumpIf(r2, asm.JGT, p.compute(r1, r1, asm.LSh, 1), drop)
}

// trackFIN records the lowest FIN that the receiver can accept. R3 is the offset after the segment.
func (p program) trackFIN(end string) {
	p.jumpIf(p.flag(FIN), asm.JEq, 0, end)
	p.jumpIf(p.staleBit(receiver), asm.JNE, 0, drop) // it can be tracked when it is retransmitted
	p.load(r1, receiver.acked)
	p.jumpIf(p.compute(r2, r3, asm.Sub, r1), asm.JSLE, 0, end)
	p.emit(asm.Add.Reg(r2, r1))
	p.unless(sender.fin, asm.JEq, 0, func() { p.jumpIf(r2, asm.JGE, sender.fin, end) })
	p.store(sender.fin, r2)
	p.jumpIf(receiver.fin, asm.JNE, 0, end)
	p.store(endedBy, side)
}

// trackReset ends the flow if a reset lies within the data in flight. The receiver challenges other resets (RFC 5961).
// Offset 0 counts too: a client that has lost the connection and sends a SYN is challenged by weir's idle socket.
func (p program) trackReset(end string) {
	p.jumpIf(state, asm.JNE, Active, end)
	p.unless(seqOffset, asm.JEq, 0, func() {
		p.jumpIf(p.compute(r1, seqOffset, asm.Sub, receiver.acked), asm.JSLT, -1, end)
		p.jumpIf(p.compute(r1, sender.sent, asm.Sub, seqOffset), asm.JSLT, 0, end)
	})
	p.store(endedBy, side)
	p.finish(Reset, end)
}

// finish ends an active flow and notifies its owner.
func (p program) finish(final int, end string) {
	p.jumpIf(p.compareAndSwap(state, Active, final), asm.JNE, Active, end)
	p.jumpIf(p.call(asm.FnMapLookupElem, p.queues, owner), asm.JEq, 0, end)
	p.call(asm.FnRingbufOutput, r0, slot, 4, 0)
}

package translator

import "github.com/cilium/ebpf/asm"

// staleBit returns a register that is not 0 if a peer is stale.
func (p program) staleBit(of peerFields) asm.Register {
	p.load(r0, of.window)
	p.emit(asm.RSh.Imm(r0, staleShift))
	return r0
}

// resync takes the progress of a stale peer from its segment. A client must be within the window that the server has
// revealed, so that a forged segment cannot derail the flow. Until then, the server checks the client's segments.
func (p program) resync(untracked string) {
	p.jumpIf(state, asm.JNE, Active, drop)
	p.unless(side, asm.JEq, Server, func() {
		p.unless(p.staleBit(receiver), asm.JEq, 0, func() {
			p.jumpIf(p.flag(FIN), asm.JNE, 0, drop) // it can be tracked when it is retransmitted
			p.jump(untracked)
		})
		p.requireInWindow(seqOffset, receiver)
	})
	p.leap(sender.acked, ackOffset)
	p.load(r3, receiver.sent)
	p.store(receiver.sent, sender.acked)
	p.unless(side, asm.JEq, Server, func() { p.advance(receiver.sent) })
	p.unless(side, asm.JEq, Client, func() { p.leap(sender.sent, seqOffset) })
	p.set(sender.window, sender.window, asm.Add, 0) // keeps the low half
}

// leap moves a 64-bit counter forward by up to 4 GiB, or back by a little, until its low half equals an offset.
func (p program) leap(counter, offset field) {
	p.load(r1, counter)
	p.compute(r2, offset, asm.Sub, r1, asm.Add, windowSlack)
	p.emit(asm.Add.Reg(r2, r1), asm.Sub.Imm(r2, windowSlack))
	p.store(counter, r2)
}

package translator

import (
	"unsafe"

	"github.com/cilium/ebpf/asm"
)

// frame is the program's stack.
type frame struct {
	key          Key
	oldIP, newIP [40]byte
	oldL4        Handshake
	newL4        [64]byte
	option       [8]byte
	numbers      [11]uint64
}

const frameSize = int(unsafe.Sizeof(frame{}))

func onStack(offset uintptr) buffer { return buffer{asm.RFP, int16(int(offset) - frameSize)} }

// number returns room for 32 bits in the second half of a stack slot. The verifier does not track values there, so it
// has far fewer states to check.
func number(i uintptr) buffer { return onStack(unsafe.Offsetof(frame{}.numbers) + 8*i + 4) }

// Offsets in a Key.
const (
	keyPorts   = int(unsafe.Offsetof(Key{}.ports))
	keyAddrLen = int(unsafe.Offsetof(Key{}.addrLen))
)

// Variables on the stack. L4 is the TCP header, or an ICMP header with the headers that it quotes.
var (
	key    = onStack(unsafe.Offsetof(frame{}.key))
	oldIP  = onStack(unsafe.Offsetof(frame{}.oldIP))
	newIP  = onStack(unsafe.Offsetof(frame{}.newIP))
	oldL4  = onStack(unsafe.Offsetof(frame{}.oldL4))
	newL4  = onStack(unsafe.Offsetof(frame{}.newL4))
	option = onStack(unsafe.Offsetof(frame{}.option))

	slot       = number(0)
	side       = number(1).native(asm.Word)
	headerLen  = number(2).native(asm.Word)
	segmentLen = number(3).native(asm.Word) // payload and FIN
	seqOffset  = number(4).native(asm.Word)
	ackOffset  = number(5).native(asm.Word)
	cursor     = number(6).native(asm.Word) // position of the current option in the packet
	optionLen  = number(7).native(asm.Word)
	stampsAt   = number(8).native(asm.Word) // position of the timestamps option, or 0
	sackAt     = number(9).native(asm.Word)
	sackLen    = number(10).native(asm.Word)

	oldTCP, newTCP = tcpFieldsAt(oldL4), tcpFieldsAt(newL4)
)

// Fields of struct __sk_buff and of the flow.
var (
	packetLen       = member(rPacket, 0, asm.Word)
	packetType      = member(rPacket, 4, asm.Word)
	packetProtocol  = member(rPacket, 16, asm.Word)
	packetHasVLAN   = member(rPacket, 20, asm.Word)
	packetPriority  = member(rPacket, 32, asm.Word)
	packetInterface = member(rPacket, 40, asm.Word)

	state   = member(rFlow, unsafe.Offsetof(Flow{}.State), asm.Word)
	endedBy = member(rFlow, unsafe.Offsetof(Flow{}.EndedBy), asm.Word)
	preface = member(rFlow, unsafe.Offsetof(Flow{}.Preface), asm.Word)
	owner   = buffer{rFlow, int16(unsafe.Offsetof(Flow{}.Owner))}
	client  = buffer{rFlow, int16(unsafe.Offsetof(Flow{}.Peers))}
	server  = client.plus(int(unsafe.Sizeof(Peer{})))

	sender, receiver = peerFieldsAt(rSender), peerFieldsAt(rReceiver)
)

// seenAt returns the field Seen of a Handshake.
func seenAt(b buffer) field { return b.plus(int(unsafe.Offsetof(Handshake{}.Seen))).native(asm.DWord) }

type tcpFields struct{ seq, ack, dataOffset, flags, window field }

func tcpFieldsAt(b buffer) tcpFields {
	return tcpFields{
		seq: b.plus(4).network(asm.Word), ack: b.plus(8).network(asm.Word), dataOffset: b.plus(12).network(asm.Byte),
		flags: b.plus(13).network(asm.Byte), window: b.plus(14).network(asm.Half),
	}
}

type peerFields struct {
	key                                                           buffer
	seqBase, ackBase, link, stampShift, indexed, heard            field
	sent, acked, fin, window, stamp, scaleFrom, scaleTo, stripECN field
}

func peerFieldsAt(r asm.Register) peerFields {
	var p Peer
	return peerFields{
		key:        buffer{r, int16(unsafe.Offsetof(p.Key))},
		seqBase:    member(r, unsafe.Offsetof(p.SeqBase), asm.Word),
		ackBase:    member(r, unsafe.Offsetof(p.AckBase), asm.Word),
		link:       member(r, unsafe.Offsetof(p.Interface), asm.Word),
		stampShift: member(r, unsafe.Offsetof(p.StampShift), asm.Word),
		indexed:    member(r, unsafe.Offsetof(p.Indexed), asm.Word),
		heard:      member(r, unsafe.Offsetof(p.Heard), asm.Word),
		sent:       member(r, unsafe.Offsetof(p.Sent), asm.DWord),
		acked:      member(r, unsafe.Offsetof(p.Acked), asm.DWord),
		fin:        member(r, unsafe.Offsetof(p.Fin), asm.DWord),
		window:     member(r, unsafe.Offsetof(p.Window), asm.DWord),
		stamp:      member(r, unsafe.Offsetof(p.Stamp), asm.DWord),
		scaleFrom:  member(r, unsafe.Offsetof(p.ScaleFrom), asm.Byte),
		scaleTo:    member(r, unsafe.Offsetof(p.ScaleTo), asm.Byte),
		stripECN:   member(r, unsafe.Offsetof(p.StripECN), asm.Byte),
	}
}

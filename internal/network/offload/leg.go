package offload

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/network/offload/translator"
)

// leg is the state of weir's connection with the client or the server.
type leg struct {
	key                   translator.Key
	link                  link
	info                  tcpInfo
	syn                   syn
	sendNext, receiveNext uint32
	clock                 uint32 // not before the last timestamp that the socket has sent
}

// syn is what a peer has announced in its SYN or SYN-ACK.
type syn struct {
	seq, mss, window, stamp uint32
	accurateECN             bool
}

func parseSYN(header *[64]byte) syn {
	be := binary.BigEndian
	const accepted = translator.ACK | translator.CWR
	s := syn{
		seq: be.Uint32(header[4:]), window: uint32(be.Uint16(header[14:])), mss: minMSS,
		accurateECN: header[12]&1 != 0 || header[13]&accepted == accepted,
	}
	options := header[tcpLen:max(tcpLen, header[12]>>4*4)]
	if data := translator.FindOption(options, translator.OptionMSS, 2); data != nil {
		s.mss = uint32(be.Uint16(data))
	}
	if data := translator.FindOption(options, translator.OptionTimestamp, 8); data != nil {
		s.stamp = be.Uint32(data)
	}
	return s
}

// inspect reads the state of a connection, and may leave its socket in repair mode.
func (l *leg) inspect(w *Worker, conn *eventloop.Conn, remote netip.AddrPort) reason {
	l.key = translator.KeyOf(remote, conn.Local())
	var why reason
	if l.link, why = w.linkTo(&l.key); why != offloaded {
		return why
	}
	h, ok := w.engine.translator.Handshake(&l.key)
	if !ok { // for example, NAT rules on this host change the packets
		return unusablePath
	}
	s := socket{fd: conn.Descriptor()}
	l.syn, l.info = parseSYN(&h.Header), s.info()
	if !l.info.idle() {
		return earlyData
	}
	s.set(unix.TCP_REPAIR, unix.TCP_REPAIR_ON)
	s.set(unix.TCP_REPAIR_QUEUE, sendQueue)
	l.sendNext = s.get(unix.TCP_QUEUE_SEQ)
	s.set(unix.TCP_REPAIR_QUEUE, receiveQueue)
	l.receiveNext = s.get(unix.TCP_QUEUE_SEQ)
	l.clock = s.get(unix.TCP_TIMESTAMP) | 1 // the kernel uses the lowest bit as a flag
	switch {
	case s.errno != 0:
		return failed
	case l.syn.seq+1+uint32(l.info.Bytes_received) != l.receiveNext: // or the SYN belongs to another connection
		return earlyData
	}
	return offloaded
}

// largestPacket returns the size of the largest packet that weir has allowed the peer to send.
func (l *leg) largestPacket() uint32 { return l.info.withOptions(l.info.Advmss) + headersLen(&l.key) }

// canSendTo checks that the other peer can handle the segments of this leg's peer.
func (l *leg) canSendTo(other *leg) reason {
	_, scale := l.info.scales()
	switch {
	case (l.info.Options^other.info.Options)&(hasTimestamps|hasSACK) != 0,
		l.info.has(hasECN) && l.syn.accurateECN, // its counters cannot be translated
		other.syn.window>>scale < 2:             // this peer could see an open window as closed
		return optionsDiffer
	case l.largestPacket() > min(other.syn.mss+headersLen(&other.key), other.info.Pmtu, other.link.mtu):
		return mssTooLarge
	}
	return offloaded
}

func (l *leg) describe(p *translator.Peer, other *leg) {
	*p = translator.Peer{
		Key: l.key, SeqBase: l.receiveNext, AckBase: l.sendNext, MTU: other.largestPacket(),
		StripECN: l.info.has(hasECN) && !other.info.has(hasECN), Timestamps: l.info.has(hasTimestamps),
	}
	p.ScaleFrom, p.ScaleTo = l.info.scales()
	p.Interface.Store(l.link.index)
	p.Window.Store(uint64(max(l.syn.window, l.info.Snd_wnd)))
	p.Stamp.Store(uint64(l.syn.stamp))
	p.StampShift.Store(other.clock - l.syn.stamp)
}

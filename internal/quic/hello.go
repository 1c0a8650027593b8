package quic

import (
	"bytes"
	"errors"

	"github.com/weirlb/weir/sni"
)

// MaxHello is the maximum length of a ClientHello in bytes.
const MaxHello = 16 << 10

// maxPieces is how many separate pieces of a ClientHello are remembered. Chromium sends about a dozen, in random order.
const maxPieces = 64

var (
	// ErrShort means that the ClientHello is not complete.
	ErrShort = errors.New("quic: incomplete ClientHello")
	// ErrNoHello means that the datagram is not one of the first of a QUIC connection, or of a version that is not known.
	ErrNoHello = errors.New("quic: no ClientHello")
	// ErrInvalid means that no server would accept the packets.
	ErrInvalid = errors.New("quic: invalid Initial packet")
)

// Hello puts together the ClientHello of one connection. The zero Hello is empty. It is reused after Reset.
type Hello struct {
	keys    keys
	version uint32
	idSize  int
	id      [MaxID]byte // from which the keys are derived

	record []byte  // the record header that package sni expects, and the message
	pieces []piece // that have arrived, sorted, with gaps between them
	closed bool    // the client has given up
}

// piece is a part of the message.
type piece struct{ start, end int }

// recordHeader is the length of the header that TLS has over TCP.
const recordHeader = 5

// Reset empties h but keeps its memory.
func (h *Hello) Reset() {
	*h = Hello{record: h.record[:0], pieces: h.pieces[:0]}
}

// Add adds a datagram and returns the ClientHello if it is complete. It refers to memory of h. Errors other than ErrShort are
// final. plain is memory for what is decrypted, and grows as needed. The datagram is changed during the call only.
func (h *Hello) Add(datagram []byte, plain *[]byte) (sni.Hello, error) {
	if err := h.addPackets(datagram, plain, true); err != nil {
		return sni.Hello{}, err
	}
	if h.closed {
		return sni.Hello{}, ErrNoHello
	}
	return h.parse()
}

// Continue is Add for the later datagrams of a connection whose ClientHello is complete. It returns ErrNoHello for the
// Initial packets of another connection, and ErrInvalid for packets that would show the server another name.
func (h *Hello) Continue(datagram []byte, plain *[]byte) (sni.Hello, error) {
	if err := h.addPackets(datagram, plain, false); err != nil {
		return sni.Hello{}, err
	}
	return h.parse()
}

// addPackets adds the Initial packets of a datagram. If first is set, their keys follow from their own connection ID.
func (h *Hello) addPackets(datagram []byte, plain *[]byte, first bool) error {
	if len(datagram) > cap(*plain) {
		*plain = make([]byte, 0, max(len(datagram), 2048))
	}
	seen := false
	for rest := datagram; len(rest) > 0; {
		head, ok := parseLong(rest)
		kind := head.kindOf(rest[0])
		if !ok || (kind != initial && kind != zeroRTT) {
			break // padding, or a later part of the handshake
		}
		body, next, ok := head.cutBody(kind)
		if !ok {
			return ErrInvalid
		}
		seen = true
		if kind == initial {
			size := len(rest) - len(next)
			if err := h.addPacket(&head, rest[:size:size], size-len(body), *plain, first); err != nil {
				return err
			}
		}
		rest = next
	}
	if !seen {
		return ErrNoHello
	}
	return nil
}

// addPacket adds an Initial packet, whose number begins at byte number.
func (h *Hello) addPacket(head *header, packet []byte, number int, plain []byte, first bool) error {
	id := h.id[:h.idSize]
	if first && (h.keys.packet == nil || h.version != head.version || !bytes.Equal(id, head.to)) {
		h.Reset() // the client has begun another connection
		h.idSize = copy(h.id[:], head.to)
		id = h.id[:h.idSize]
	}
	if h.version != head.version { // later, the server may choose the other version (RFC 9368)
		k, err := newKeys(head.version, id)
		if err != nil {
			return ErrInvalid
		}
		h.keys, h.version = k, head.version
	}
	frames, ok := h.keys.open(plain, packet, number)
	if !ok {
		return ErrNoHello // later packets to an ID of the server are encrypted like this one would be to the first ID
	}
	return h.addFrames(frames)
}

// The frames that a client may send in Initial packets (RFC 9000 section 12.4).
const (
	framePadding = 0x00
	framePing    = 0x01
	frameAck     = 0x02
	frameAckECN  = 0x03
	frameCrypto  = 0x06
	frameClose   = 0x1c
)

func (h *Hello) addFrames(b []byte) error {
	for len(b) > 0 {
		kind := b[0]
		b = b[1:]
		ok := true
		switch kind {
		case framePadding, framePing:
		case frameAck, frameAckECN:
			b, ok = skipAck(b, kind == frameAckECN)
		case frameCrypto:
			var at uint64
			var data []byte
			if at, b, ok = cutInt(b); ok {
				data, b, ok = cutBytes(b)
			}
			if ok && !h.addPiece(at, data) {
				return ErrInvalid
			}
		case frameClose:
			h.closed = true
			return nil
		default:
			return ErrInvalid
		}
		if !ok {
			return ErrInvalid
		}
	}
	return nil
}

// skipAck returns what follows an ACK frame.
func skipAck(b []byte, ecn bool) (rest []byte, ok bool) {
	var ranges uint64
	skip := func(n uint64) {
		for ; ok && n > 0; n-- {
			_, b, ok = cutInt(b)
		}
	}
	ok = true
	skip(2) // largest number, delay
	if ok {
		ranges, b, ok = cutInt(b)
	}
	if ranges > uint64(len(b)) {
		return nil, false
	}
	skip(1 + 2*ranges)
	if ecn {
		skip(3)
	}
	return b, ok
}

// addPiece adds a part of the message. It returns false beyond the limits, and if the part contradicts an earlier one.
func (h *Hello) addPiece(at uint64, data []byte) bool {
	if at > MaxHello || at+uint64(len(data)) > MaxHello {
		return false
	}
	if len(data) == 0 {
		return true
	}
	p := piece{int(at), int(at) + len(data)}
	for _, old := range h.pieces {
		start, end := max(old.start, p.start), min(old.end, p.end)
		if start < end && !bytes.Equal(h.record[recordHeader+start:recordHeader+end], data[start-p.start:end-p.start]) {
			return false
		}
	}
	if need := recordHeader + p.end; len(h.record) < need {
		if cap(h.record) < need {
			h.record = append(make([]byte, 0, max(2*need, 2048)), h.record...)
		}
		h.record = h.record[:need]
	}
	copy(h.record[recordHeader+p.start:], data)

	// Join it with the pieces that it touches.
	first := 0
	for first < len(h.pieces) && h.pieces[first].end < p.start {
		first++
	}
	last := first
	for last < len(h.pieces) && h.pieces[last].start <= p.end {
		p = piece{min(p.start, h.pieces[last].start), max(p.end, h.pieces[last].end)}
		last++
	}
	if first == last {
		if len(h.pieces) == maxPieces {
			return false
		}
		h.pieces = append(h.pieces, piece{})
		copy(h.pieces[first+1:], h.pieces[first:])
		h.pieces[first] = p
		return true
	}
	h.pieces[first] = p
	h.pieces = append(h.pieces[:first+1], h.pieces[last:]...)
	return true
}

// parse parses the message if it is complete. A second one, after a HelloRetryRequest, must have the same name.
func (h *Hello) parse() (sni.Hello, error) {
	if len(h.pieces) == 0 || h.pieces[0].start > 0 {
		return sni.Hello{}, ErrShort
	}
	received := h.record[:recordHeader+h.pieces[0].end]
	hello, size, err := parseMessage(received)
	if err != nil || recordHeader+size == len(received) {
		return hello, err
	}
	second, _, err := parseMessage(bytes.Clone(received[size:]))
	if err != ErrShort && (err != nil || !bytes.Equal(second.ServerName, hello.ServerName)) {
		return sni.Hello{}, ErrInvalid
	}
	return hello, nil
}

// parseMessage parses the message that follows the room for a record header, and returns its size.
func parseMessage(record []byte) (hello sni.Hello, size int, err error) {
	const messageHeader = 4
	message := record[recordHeader:]
	if len(message) < messageHeader {
		return hello, 0, ErrShort
	}
	size = messageHeader + int(message[1])<<16 + int(message[2])<<8 + int(message[3])
	switch {
	case size > MaxHello:
		return hello, 0, ErrInvalid
	case len(message) < size:
		return hello, 0, ErrShort
	}
	copy(record, []byte{22, 3, 1, byte(size >> 8), byte(size)})
	hello, err = sni.Parse(record[:recordHeader+size])
	return hello, size, err
}

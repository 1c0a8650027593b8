package dnswire

import "encoding/binary"

// lengthSize is the size of the length that precedes each message over TCP (RFC 1035, section 4.2.2).
const lengthSize = 2

// Stream replaces the recursive responses on a TCP connection with REFUSED. It leaves other protocols alone. Only the
// server's behavior shows that a connection has another protocol, because a client could pretend so. Without a call of
// Begin, the next bytes decide. Its JSON form is a protocol between releases.
type Stream struct {
	FirstQuery int  `json:"firstQuery,omitzero"` // the client's first message has at least this size; 0 = unknown
	Pass       int  `json:"pass,omitzero"`       // bytes left of a message that is forwarded
	Drop       int  `json:"drop,omitzero"`       // bytes left of a message that was replaced
	Foreign    bool `json:"foreign,omitzero"`    // the protocol is not DNS
}

// Begin notes the client's first bytes.
func (s *Stream) Begin(first []byte) {
	var length [lengthSize]byte
	copy(length[:], first)
	s.FirstQuery = max(int(binary.BigEndian.Uint16(length[:])), HeaderSize)
}

// Filter takes bytes from the server, and returns the bytes for the client, which overwrite p. The next call must begin
// with p[used:], which is a few hundred bytes at most. sent is the number of bytes that the server has got.
func (s *Stream) Filter(p []byte, sent int64) (out []byte, used int, refused bool) {
	if s.FirstQuery == 0 { // the start of the connection was not seen, so a tunnel must not be delayed on suspicion
		s.FirstQuery = HeaderSize
		s.Foreign = len(p) < lengthSize+HeaderSize || binary.BigEndian.Uint16(p[lengthSize+4:]) != 1
	}
	if sent < int64(lengthSize+s.FirstQuery) { // a name server waits for a whole query
		s.Foreign = true
	}
	out = p[:0]
	for used < len(p) {
		switch rest := p[used:]; {
		case s.Foreign:
			return append(out, rest...), len(p), refused
		case s.Pass > 0:
			n := min(s.Pass, len(rest))
			out, used, s.Pass = append(out, rest[:n]...), used+n, s.Pass-n
		case s.Drop > 0:
			n := min(s.Drop, len(rest))
			used, s.Drop = used+n, s.Drop-n
		case !s.judge(rest):
			return out, used, refused
		case s.Drop > 0:
			refusal := Refuse(rest[lengthSize:])
			out, refused = append(binary.BigEndian.AppendUint16(out, uint16(len(refusal))), refusal...), true
		}
	}
	return out, used, refused
}

// judge sets Pass, Drop or Foreign for the message at the start of p. It returns false if it needs more bytes.
func (s *Stream) judge(p []byte) bool {
	const stateful = 6 << 3 // the opcode and flags of the only requests that servers send (RFC 8490)
	if len(p) < lengthSize {
		return false
	}
	size := int(binary.BigEndian.Uint16(p))
	msg := p[lengthSize:min(len(p), lengthSize+size)]
	switch {
	case size < HeaderSize, len(msg) > 2 && msg[2]&flagResponse == 0 && msg[2] != stateful:
		s.Foreign = true
	case len(msg) < HeaderSize, MayBeRecursive(msg) && len(msg) < min(size, judgedSize):
		return false
	case IsRecursive(msg):
		s.Drop = lengthSize + size
	default:
		s.Pass = lengthSize + size
	}
	return true
}

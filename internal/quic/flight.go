package quic

import "bytes"

// Flight describes a datagram of a client's handshake, which may have several packets (RFC 9000 section 12.2).
type Flight struct {
	Version  uint32
	To, From []byte // connection IDs
	Initials int    // bytes of the Initial packets, which come first
	Early    bool   // the first packet has 0-RTT data
}

// IsHandshake reports whether a datagram begins with a long header of a known version.
func IsHandshake(datagram []byte) bool {
	_, ok := parseLong(datagram)
	return ok
}

// ReadFlight reads the headers of a datagram for which IsHandshake is true. ok is false if an Initial packet is
// incomplete, or hides behind a packet of another type or connection.
func ReadFlight(datagram []byte) (f Flight, ok bool) {
	first, ok := parseLong(datagram)
	if !ok {
		return f, false
	}
	f = Flight{Version: first.version, To: first.to, From: first.from, Early: first.kindOf(datagram[0]) == zeroRTT}
	for rest := datagram; ; {
		head, ok := parseLong(rest)
		if !ok {
			return f, true // the end, padding, or a packet with a short header
		}
		kind := head.kindOf(rest[0])
		_, next, complete := head.cutBody(kind)
		switch {
		case kind != initial && !complete:
			return f, true
		case kind != initial:
		case !complete || f.Initials+len(rest) != len(datagram) || head.version != f.Version || !bytes.Equal(head.to, f.To):
			return f, false
		default:
			f.Initials = len(datagram) - len(next)
		}
		rest = next
	}
}

// cutBody returns the protected part of a packet, and what follows the packet.
func (h *header) cutBody(k kind) (body, next []byte, ok bool) {
	rest := h.rest
	if k == initial {
		if _, rest, ok = cutBytes(rest); !ok { // the token
			return nil, nil, false
		}
	}
	return cutBytes(rest)
}

package nat

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

// A message about pins has a header and records. The header is pinMessageKind, the version, and zeros. Releases without pins read the zeros as the
// sender of a message about limits in an unknown version, and ignore the rest.
//
// A record has a byte of flags, the lifetime in seconds (4 bytes; 0 = the flow has ended), and the addresses and ports of the client, the
// entrypoint and the server. Numbers are big-endian.
const (
	pinMessageKind    = 'f'
	pinMessageVersion = 1
	pinMessageHeader  = 17

	// MaxPinMessage is the size of the largest message about pins.
	MaxPinMessage = 1100

	recordUDP  = 1
	recordIPv6 = 2
	recordLive = 4

	maxRecord = 1 + 4 + 3*(16+2)
)

var errPinMessage = errors.New("malformed message about flows")

// pinRecord says which server a flow has.
type pinRecord struct {
	flow     tuple
	server   netip.AddrPort
	lifetime time.Duration // whole seconds; 0 = the flow has ended
	live     bool          // the sender forwards the flow, and does not just repeat what it has received
}

// IsPinMessage reports whether a message of another node is for Forwarder.ReceivePins.
func IsPinMessage(b []byte) bool { return len(b) > 0 && b[0] == pinMessageKind }

// pinWriter packs records into a limited number of messages.
type pinWriter struct {
	messages [][]byte
	limit    int
}

// fits reports whether the last message has room for a record.
func (w *pinWriter) fits() bool {
	return len(w.messages) > 0 && len(w.messages[len(w.messages)-1])+maxRecord <= MaxPinMessage
}

func (w *pinWriter) full() bool { return len(w.messages) >= w.limit && !w.fits() }

func (w *pinWriter) add(r pinRecord) {
	if !w.fits() {
		b := make([]byte, pinMessageHeader, MaxPinMessage)
		b[0], b[1] = pinMessageKind, pinMessageVersion
		w.messages = append(w.messages, b)
	}
	var flags byte
	if r.flow.protocol == unix.IPPROTO_UDP {
		flags |= recordUDP
	}
	if r.flow.from.Addr().Is6() {
		flags |= recordIPv6
	}
	if r.live {
		flags |= recordLive
	}
	last := &w.messages[len(w.messages)-1]
	*last = binary.BigEndian.AppendUint32(append(*last, flags), uint32(r.lifetime/time.Second))
	for _, a := range [...]netip.AddrPort{r.flow.from, r.flow.to, r.server} {
		*last = binary.BigEndian.AppendUint16(append(*last, a.Addr().AsSlice()...), a.Port())
	}
}

// readPins returns the records of a message, none if it has another version.
func readPins(b []byte) (records []pinRecord, err error) {
	if len(b) < pinMessageHeader || len(b) > MaxPinMessage || b[0] != pinMessageKind {
		return nil, errPinMessage
	}
	if b[1] != pinMessageVersion {
		return nil, nil
	}
	for b = b[pinMessageHeader:]; len(b) > 0; {
		flags, size := b[0], 4
		if flags&recordIPv6 != 0 {
			size = 16
		}
		if flags&^(recordUDP|recordIPv6|recordLive) != 0 || len(b) < 5+3*(size+2) {
			return nil, errPinMessage
		}
		r := pinRecord{flow: tuple{protocol: unix.IPPROTO_TCP}, live: flags&recordLive != 0}
		if flags&recordUDP != 0 {
			r.flow.protocol = unix.IPPROTO_UDP
		}
		r.lifetime = min(time.Duration(binary.BigEndian.Uint32(b[1:]))*time.Second, pinLifetime(r.flow))
		b = b[5:]
		for _, a := range [...]*netip.AddrPort{&r.flow.from, &r.flow.to, &r.server} {
			*a, b = addrPortAt(b, b[size:], size), b[size+2:]
		}
		records = append(records, r)
	}
	return records, nil
}

// addrPortAt reads an address of some size and a port.
func addrPortAt(addr, port []byte, size int) netip.AddrPort {
	ip, _ := netip.AddrFromSlice(addr[:size])
	return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(port))
}

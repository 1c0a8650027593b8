package nat

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/clustertag"
)

// A pin message is a header followed by records. The header is pinMessageKind, the version, and zeros. Releases without
// pins parse it as a rate-limit message of an unknown version, with the zeros as its sender, and ignore the rest.
//
// A record is a flags byte, the lifetime in seconds (4 bytes; zero if the flow has ended), and the address and port of
// the client, the entrypoint and the server. Integers are big-endian.
const (
	pinMessageKind    = clustertag.Pins
	pinMessageVersion = 1
	pinMessageHeader  = 17

	// MaxPinMessage is the maximum size of a pin message.
	MaxPinMessage = 1100

	recordUDP  = 1
	recordIPv6 = 2
	recordLive = 4

	maxRecord = 1 + 4 + 3*(16+2)
)

var errPinMessage = errors.New("malformed message about flows")

// pinRecord announces the server of a flow.
type pinRecord struct {
	flow     tuple
	server   netip.AddrPort
	lifetime time.Duration // whole seconds; zero if the flow has ended
	live     bool          // the sender forwards the flow, as opposed to repeating another node's pin
}

// IsPinMessage reports whether a message from another node is for Forwarder.ReceivePins.
func IsPinMessage(b []byte) bool { return len(b) > 0 && b[0] == pinMessageKind }

// pinWriter packs records into a limited number of messages.
type pinWriter struct {
	messages [][]byte
	limit    int
}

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

// readPins parses a message. It returns no records for an unknown version.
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

func addrPortAt(addr, port []byte, size int) netip.AddrPort {
	ip, _ := netip.AddrFromSlice(addr[:size])
	return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(port))
}

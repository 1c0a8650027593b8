package sweep

import (
	"encoding/binary"
	"errors"
	"net/netip"

	"github.com/weirlb/weir/internal/clustertag"
)

// A message is a header followed by records. The header is messageKind, the version, and zeros. Earlier releases parse
// it as a rate-limit message of an unknown version, and ignore it.
//
// A record is a byte with its state and flags, End.Local, End.Peer and, for a server, End.Via in 16 bytes.
const (
	messageKind    = clustertag.Sweep
	messageVersion = 1
	recentVersion  = 2 // the same format, for the clients of Sweeper.Accepted
	messageHeader  = 17
	maxMessage     = 1100 // the limit of a cluster's datagram
	maxRecord      = 1 + 2*(16+2) + 16

	stateMask   = 3
	flagServer  = 4
	flagIPv6    = 8
	flagMovable = 16
)

// The states of a record.
const (
	stateOpen  = iota + 1 // the sender serves the connection
	stateLost             // the owner of End.Via must close the end
	stateSwept            // the sender has done that
)

type record struct {
	End
	state byte
}

// encode packs records into messages.
func encode(records []record) (messages [][]byte) {
	for len(records) > 0 {
		b := make([]byte, messageHeader, maxMessage)
		b[0], b[1] = messageKind, messageVersion
		for len(records) > 0 && len(b)+maxRecord <= maxMessage {
			b = records[0].append(b)
			records = records[1:]
		}
		messages = append(messages, b)
	}
	return messages
}

func (r record) append(b []byte) []byte {
	flags := r.state
	if r.Server {
		flags |= flagServer
	}
	if r.Movable {
		flags |= flagMovable
	}
	if r.Peer.Addr().Is6() {
		flags |= flagIPv6
	}
	b = append(b, flags)
	for _, a := range [...]netip.AddrPort{r.Local, r.Peer} {
		b = binary.BigEndian.AppendUint16(append(b, a.Addr().AsSlice()...), a.Port())
	}
	if r.Server {
		via := r.Via.As16()
		b = append(b, via[:]...)
	}
	return b
}

var errMessage = errors.New("malformed message about connections")

// decode parses a message. It returns no records for an unknown version.
func decode(b []byte) (records []record, err error) {
	if len(b) < messageHeader || len(b) > maxMessage || b[0] != messageKind {
		return nil, errMessage
	}
	if b[1] != messageVersion && b[1] != recentVersion {
		return nil, nil
	}
	for b = b[messageHeader:]; len(b) > 0; {
		flags, size := b[0], 4
		if flags&flagIPv6 != 0 {
			size = 16
		}
		if flags >= flagMovable<<1 || flags&stateMask == 0 || len(b) < 1+2*(size+2) {
			return nil, errMessage
		}
		b = b[1:]
		var addrs [2]netip.AddrPort
		for i := range addrs {
			ip, _ := netip.AddrFromSlice(b[:size])
			addrs[i] = netip.AddrPortFrom(ip, binary.BigEndian.Uint16(b[size:]))
			b = b[size+2:]
		}
		r := record{ClientEnd(addrs[0], addrs[1]), flags & stateMask}
		r.Movable = flags&flagMovable != 0
		if flags&flagServer != 0 {
			if len(b) < 16 {
				return nil, errMessage
			}
			r.Server, r.Via = true, netip.AddrFrom16([16]byte(b)).Unmap()
			b = b[16:]
		}
		records = append(records, r)
	}
	return records, nil
}

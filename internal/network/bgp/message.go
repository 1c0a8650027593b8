package bgp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Message types (RFC 4271 section 4.1, RFC 2918).
const (
	typeOpen         = 1
	typeUpdate       = 2
	typeNotification = 3
	typeKeepalive    = 4
	typeRefresh      = 5
)

const (
	headerLen  = 19
	maxMessage = 4096
	asTrans    = 23456 // AS_TRANS, the placeholder for four-octet AS numbers (RFC 6793)

	afiIPv4     = 1
	afiIPv6     = 2
	safiUnicast = 1
)

var errMessage = errors.New("invalid message")

func appendMessage(b []byte, kind byte, body []byte) []byte {
	for range 16 {
		b = append(b, 0xff)
	}
	b = binary.BigEndian.AppendUint16(b, uint16(headerLen+len(body)))
	return append(append(b, kind), body...)
}

// reader reads messages. If a read fails partway through a message, the next call resumes it.
type reader struct {
	from   io.Reader
	buffer []byte // maxMessage bytes
	n      int    // bytes of the next message read so far
}

func newReader(from io.Reader) *reader { return &reader{from: from, buffer: make([]byte, maxMessage)} }

// next reads a message. The body is valid until the next call.
func (r *reader) next() (kind byte, body []byte, err error) {
	if err := r.fill(headerLen); err != nil {
		return 0, nil, err
	}
	for _, b := range r.buffer[:16] {
		if b != 0xff {
			return 0, nil, fmt.Errorf("%w: this is not BGP", errMessage)
		}
	}
	n := int(binary.BigEndian.Uint16(r.buffer[16:]))
	if n < headerLen || n > maxMessage {
		return 0, nil, fmt.Errorf("%w: a length of %d", errMessage, n)
	}
	if err := r.fill(n); err != nil {
		return 0, nil, err
	}
	r.n = 0
	return r.buffer[18], r.buffer[headerLen:n], nil
}

// fill reads until there are at least n bytes of the next message.
func (r *reader) fill(n int) error {
	for r.n < n {
		more, err := r.from.Read(r.buffer[r.n:n])
		if r.n += more; err != nil && r.n < n {
			return err
		}
	}
	return nil
}

// partial returns the bytes of the next message read so far.
func (r *reader) partial() []byte { return r.buffer[:r.n] }

type open struct {
	as       uint32
	as4      bool // the sender supports four-octet AS numbers
	holdTime time.Duration
	id       netip.Addr
}

// Capabilities (RFC 5492).
const (
	capabilityMP      = 1
	capabilityRefresh = 2
	capabilityAS4     = 65
)

// body encodes the message. The speaker offers one address family.
func (o open) body(afi uint16) []byte {
	short := uint16(asTrans)
	if o.as <= 0xffff {
		short = uint16(o.as)
	}
	b := binary.BigEndian.AppendUint16([]byte{4}, short)
	b = binary.BigEndian.AppendUint16(b, uint16(o.holdTime/time.Second))
	id := o.id.As4()
	b = append(b, id[:]...)
	capabilities := []byte{
		capabilityMP, 4, byte(afi >> 8), byte(afi), 0, safiUnicast, capabilityRefresh, 0, capabilityAS4, 4,
	}
	capabilities = binary.BigEndian.AppendUint32(capabilities, o.as)
	b = append(b, byte(len(capabilities)+2), 2, byte(len(capabilities)))
	return append(b, capabilities...)
}

func parseOpen(b []byte) (open, error) {
	if len(b) < 10 {
		return open{}, fmt.Errorf("%w: OPEN of %d bytes", errMessage, len(b))
	}
	if b[0] != 4 {
		return open{}, fmt.Errorf("version %d of BGP, only 4 is possible", b[0])
	}
	o := open{
		as:       uint32(binary.BigEndian.Uint16(b[1:])),
		holdTime: time.Duration(binary.BigEndian.Uint16(b[3:])) * time.Second,
		id:       netip.AddrFrom4([4]byte(b[5:9])),
	}
	parameters, lenSize := b[10:], 1
	if len(parameters) >= 3 && parameters[0] == 255 { // RFC 9072
		parameters, lenSize = parameters[3:], 2
	}
	for len(parameters) > 0 {
		kind, value, rest, ok := cutTLV(parameters, lenSize)
		if !ok {
			return open{}, fmt.Errorf("%w: cut off parameters in OPEN", errMessage)
		}
		parameters = rest
		if kind == 2 {
			if err := o.readCapabilities(value); err != nil {
				return open{}, err
			}
		}
	}
	return o, nil
}

func (o *open) readCapabilities(b []byte) error {
	for len(b) > 0 {
		code, value, rest, ok := cutTLV(b, 1)
		if !ok {
			return fmt.Errorf("%w: cut off capabilities in OPEN", errMessage)
		}
		b = rest
		if code == capabilityAS4 && len(value) == 4 {
			o.as, o.as4 = binary.BigEndian.Uint32(value), true
		}
	}
	return nil
}

// cutTLV splits a type, a length of lenSize bytes and a value off the front of b.
func cutTLV(b []byte, lenSize int) (kind byte, value, rest []byte, ok bool) {
	if len(b) < 1+lenSize {
		return 0, nil, nil, false
	}
	n := int(b[1])
	if lenSize == 2 {
		n = int(binary.BigEndian.Uint16(b[1:]))
	}
	kind, b = b[0], b[1+lenSize:]
	if n > len(b) {
		return 0, nil, nil, false
	}
	return kind, b[:n], b[n:], true
}

// NOTIFICATION error codes (RFC 4271 section 4.5) and Cease subcodes (RFC 4486, RFC 9384).
const (
	openCode        = 2
	holdTimeCode    = 4
	ceaseCode       = 6
	badPeerAS       = 2 // subcode of openCode
	shutdownSubcode = 2
	bfdSubcode      = 10
)

// notification is a NOTIFICATION message from the peer, as an error.
type notification struct {
	code, subcode byte
	text          string // shutdown communication (RFC 9003)
}

func parseNotification(b []byte) notification {
	if len(b) < 2 {
		return notification{}
	}
	n := notification{code: b[0], subcode: b[1]}
	if n.code == ceaseCode && len(b) > 3 && int(b[2]) <= len(b)-3 {
		text := string(b[3 : 3+int(b[2])])
		if utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl) {
			n.text = text
		}
	}
	return n
}

func (n notification) Error() string {
	what := fmt.Sprintf("the peer ended the session: code %d, subcode %d", n.code, n.subcode)
	if name, ok := notificationNames[[2]byte{n.code, n.subcode}]; ok {
		what = "the peer ended the session: " + name
	}
	if n.text != "" {
		what += fmt.Sprintf(" (%q)", n.text)
	}
	return what
}

var notificationNames = map[[2]byte]string{
	{openCode, badPeerAS}:        "it expects another AS number of this node: compare as and the peer's configuration",
	{openCode, 3}:                "it refuses the router ID: set routerID to one that no other node has",
	{openCode, 6}:                "it refuses the hold time",
	{openCode, 7}:                "it lacks a capability, such as the address family",
	{holdTimeCode, 0}:            "it has heard nothing for the hold time",
	{ceaseCode, 1}:               "too many routes",
	{ceaseCode, shutdownSubcode}: "it was shut down",
	{ceaseCode, 3}:               "it no longer has this node as a neighbour",
	{ceaseCode, 4}:               "it was reset",
	{ceaseCode, 5}:               "it refuses the connection: is this node a neighbour there?",
	{ceaseCode, 6}:               "its configuration has changed",
	{ceaseCode, 7}:               "there is another session",
	{ceaseCode, bfdSubcode}:      "BFD has failed",
}

package inventory

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/weirlb/weir/internal/clustertag"
)

// Format is the version of the messages and records. Nodes ignore other versions.
const Format = 1

// messageKind is the first byte of a message. Messages about configurations start with gzip's magic number instead.
const messageKind = clustertag.Inventory

// maxResponse limits the bytes of pieces in one message. The receiver requests the rest again.
const maxResponse = 4 << 20

var errMalformed = errors.New("malformed message about containers")

// Message is a request for pieces or the response to one.
type Message struct {
	Want   []Sum    // requested pieces
	Pieces [][]byte // compressed pieces
}

// IsMessage reports whether data from another node is a [Message].
func IsMessage(b []byte) bool { return len(b) > 0 && b[0] == messageKind }

// Encode returns the wire format: kind, format, number of requested pieces, their checksums, length-prefixed pieces.
func (m Message) Encode() []byte {
	b := binary.AppendUvarint([]byte{messageKind, Format}, uint64(len(m.Want)))
	b = appendSums(b, m.Want)
	for _, p := range m.Pieces {
		b = append(binary.AppendUvarint(b, uint64(len(p))), p...)
	}
	return b
}

// Decode parses a message. Its pieces alias b.
func Decode(b []byte) (m Message, err error) {
	if len(b) < 2 || b[0] != messageKind {
		return Message{}, errMalformed
	}
	if b[1] != Format {
		return Message{}, fmt.Errorf("a message about containers has format %d, not %d", b[1], Format)
	}
	count, n := binary.Uvarint(b[2:])
	if n <= 0 || count > MaxPieces || len(b) < 2+n+sumSize*int(count) {
		return Message{}, errMalformed
	}
	b = b[2+n:]
	m.Want, b = readSums(b[:sumSize*count]), b[sumSize*count:]
	for len(b) > 0 {
		length, n := binary.Uvarint(b)
		if n <= 0 || length > uint64(len(b)-n) || len(m.Pieces) == MaxPieces {
			return Message{}, errMalformed
		}
		m.Pieces = append(m.Pieces, b[n:n+int(length)])
		b = b[n+int(length):]
	}
	return m, nil
}

// Response returns the response to a request. It omits pieces that the node no longer has.
func (p Pieces) Response(want []Sum) Message {
	var m Message
	size := 0
	for _, sum := range want {
		if piece := p[sum]; piece != nil && (size == 0 || size+len(piece) <= maxResponse) {
			m.Pieces = append(m.Pieces, piece)
			size += len(piece)
		}
	}
	return m
}

// sumSize is the size of a checksum in bytes.
const sumSize = 8

func appendSums(b []byte, sums []Sum) []byte {
	for _, s := range sums {
		b = binary.BigEndian.AppendUint64(b, uint64(s))
	}
	return b
}

func readSums(b []byte) (sums []Sum) {
	for ; len(b) >= sumSize; b = b[sumSize:] {
		sums = append(sums, Sum(binary.BigEndian.Uint64(b)))
	}
	return sums
}

// EncodeRecord returns the record that a node publishes in the cluster: the checksums of its pieces, if it has any.
func EncodeRecord(sums []Sum) []byte { return appendSums([]byte{Format}, sums) }

// parseRecord parses a node's record. ok is false if the record is empty, malformed or in another format.
func parseRecord(b string) (sums []Sum, ok bool) {
	if len(b) == 0 || b[0] != Format || len(b)%sumSize != 1 || len(b) > 1+MaxPieces*sumSize {
		return nil, false
	}
	return readSums([]byte(b[1:])), true
}

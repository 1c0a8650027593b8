package inventory

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Format is the version of what nodes exchange here. Nodes ignore another one.
const Format = 1

// messageKind is the first byte of a message. Messages about configurations begin with that of gzip.
const messageKind = 'i'

// maxAnswer is how many bytes of pieces one message has. The rest is requested again.
const maxAnswer = 4 << 20

var errMalformed = errors.New("malformed message about containers")

// Message is what one node sends to another: a request, or the answer.
type Message struct {
	Want   []Sum    // requested pieces
	Pieces [][]byte // packed
}

// IsMessage reports whether data of another node is a message of this package.
func IsMessage(b []byte) bool { return len(b) > 0 && b[0] == messageKind }

// Encode returns the message as bytes: kind, format, the number of requested pieces, their checksums, and each piece after its length.
func (m Message) Encode() []byte {
	b := binary.AppendUvarint([]byte{messageKind, Format}, uint64(len(m.Want)))
	b = appendSums(b, m.Want)
	for _, p := range m.Pieces {
		b = append(binary.AppendUvarint(b, uint64(len(p))), p...)
	}
	return b
}

// Decode reads a message. Its pieces are parts of b.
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

// Answer returns the answer to a request. Pieces that the node no longer has are missing.
func (p Pieces) Answer(want []Sum) Message {
	var m Message
	size := 0
	for _, sum := range want {
		if piece := p[sum]; piece != nil && (size == 0 || size+len(piece) <= maxAnswer) {
			m.Pieces = append(m.Pieces, piece)
			size += len(piece)
		}
	}
	return m
}

// sumSize is how many bytes a checksum takes.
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

// EncodeRecord returns what a node publishes in the cluster: the checksums of its pieces. A node without containers has none.
func EncodeRecord(sums []Sum) []byte { return appendSums([]byte{Format}, sums) }

// parseRecord reads what a node has published. It is not ok if that is nothing, or of another format.
func parseRecord(b string) (sums []Sum, ok bool) {
	if len(b) == 0 || b[0] != Format || len(b)%sumSize != 1 || len(b) > 1+MaxPieces*sumSize {
		return nil, false
	}
	return readSums([]byte(b[1:])), true
}

package stick

import (
	"encoding/binary"
	"errors"

	"github.com/weirlb/weir/internal/clustertag"
)

// A message has this layout, with big-endian numbers. It is a protocol between releases.
//
//	tag, kind, length of the name (1 byte each); id, maxAge, position (4 bytes each); the table's name
//	for each entry: value (8 bytes), version (4 bytes), age (4 bytes)
const (
	messageTag = clustertag.Sticks
	headerSize = 15
	entrySize  = 16
)

const (
	kindChanges  = 1 // entries that nobody has requested
	kindRequest  = 2 // requests the entries up to maxAge, from position on
	kindResponse = 3 // has the id of the request, and the position for the next request, or 0
)

type message struct {
	kind                 byte
	id, maxAge, position uint32
	table                string
	entries              []Entry
}

// IsMessage reports whether data from another node is about stick tables.
func IsMessage(b []byte) bool { return len(b) > 0 && b[0] == messageTag }

func (m message) encode() []byte {
	b := make([]byte, 0, headerSize+len(m.table)+entrySize*len(m.entries))
	b = append(b, messageTag, m.kind, byte(len(m.table)))
	for _, n := range []uint32{m.id, m.maxAge, m.position} {
		b = binary.BigEndian.AppendUint32(b, n)
	}
	b = append(b, m.table...)
	for _, e := range m.entries {
		b = binary.BigEndian.AppendUint64(b, e.Value)
		b = binary.BigEndian.AppendUint32(b, e.Version)
		b = binary.BigEndian.AppendUint32(b, e.Age)
	}
	return b
}

var errMalformed = errors.New("malformed message about a stick table")

func decode(b []byte) (m message, err error) {
	if !IsMessage(b) || len(b) < headerSize || b[1] < kindChanges || b[1] > kindResponse {
		return m, errMalformed
	}
	start := headerSize + int(b[2])
	if len(b) < start || (len(b)-start)%entrySize != 0 {
		return m, errMalformed
	}
	number := binary.BigEndian.Uint32
	m = message{kind: b[1], id: number(b[3:]), maxAge: number(b[7:]), position: number(b[11:])}
	m.table, m.entries = string(b[headerSize:start]), make([]Entry, 0, len(b)/entrySize)
	for b = b[start:]; len(b) > 0; b = b[entrySize:] {
		m.entries = append(m.entries, Entry{binary.BigEndian.Uint64(b), number(b[8:]), number(b[12:])})
	}
	return m, nil
}

// Package dnswire decides whether a DNS message is the response to a query, and whether it is the result of
// recursion. Forwarding, health checks and discovery share these rules. Its functions accept arbitrary bytes and do
// not allocate.
package dnswire

import (
	"encoding/binary"
	"hash/maphash"
)

// Sizes in bytes (RFC 1035, sections 2.3.4 and 4.1.1).
const (
	HeaderSize = 12
	MaxName    = 255
	MaxLabel   = 63
)

// Message has the fields of a DNS message that relate a response to its query (RFC 1035, section 4.1).
type Message struct {
	ID          uint16
	Response    bool
	Opcode      byte
	Rcode       byte // without the bits of EDNS
	HasQuestion bool
	Question    uint64 // hash of name, type and class, without ASCII case (RFC 4343); 0 without a question
}

// Parse reads the header and the question, and reports whether they are valid. More than one question is invalid
// (RFC 9619); none is valid (RFC 7873, section 5.4).
func Parse(msg []byte, seed maphash.Seed) (Message, bool) {
	if len(msg) < HeaderSize {
		return Message{}, false
	}
	m := Message{
		ID:       binary.BigEndian.Uint16(msg),
		Response: msg[2]&0x80 != 0,
		Opcode:   msg[2] >> 3 & 0xf,
		Rcode:    msg[3] & 0xf,
	}
	switch binary.BigEndian.Uint16(msg[4:]) {
	case 0:
		return m, true
	case 1:
		m.HasQuestion = true
		var valid bool
		m.Question, valid = hashQuestion(msg[HeaderSize:], seed)
		return m, valid
	}
	return m, false
}

// hashQuestion hashes the question at the start of b. Its name cannot be compressed, because there is no earlier name
// to refer to.
func hashQuestion(b []byte, seed maphash.Seed) (uint64, bool) {
	var folded [MaxName + 4]byte
	n := 0
	for {
		if n >= len(b) || b[n] > MaxLabel || n+1+int(b[n]) > MaxName {
			return 0, false
		}
		size := 1 + int(b[n])
		if n+size > len(b) {
			return 0, false
		}
		folded[n] = b[n]
		for i := n + 1; i < n+size; i++ {
			folded[i] = lower(b[i])
		}
		n += size
		if size == 1 {
			break
		}
	}
	if n+4 > len(b) {
		return 0, false
	}
	copy(folded[n:], b[n:n+4])
	return maphash.Bytes(seed, folded[:n+4]), true
}

func lower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		c += 'a' - 'A'
	}
	return c
}

// Answers reports whether m can be the response to a query with its ID and the given question. Servers may omit the
// question in an error, and in the response to an update (RFC 2136, section 3.8).
func (m *Message) Answers(question uint64) bool {
	if !m.Response {
		return false
	}
	if !m.HasQuestion {
		return question == 0 || m.Rcode != 0 || m.Opcode != 0
	}
	return m.Question == question
}

// Matches reports whether response answers query. It is for callers that keep the whole query.
func Matches(query, response []byte) bool {
	seed := maphash.MakeSeed()
	q, validQuery := Parse(query, seed)
	r, validResponse := Parse(response, seed)
	return validQuery && validResponse && r.ID == q.ID && r.Opcode == q.Opcode && r.Answers(q.Question)
}

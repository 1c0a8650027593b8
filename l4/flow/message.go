package flow

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/maphash"
)

// message has the fields of a DNS message that are needed to forward it (RFC 1035, section 4.1).
type message struct {
	id          uint16
	response    bool
	opcode      byte
	failed      bool   // the response code is not 0
	hasQuestion bool   // the message has a question
	question    uint64 // hash of name, type and class, without ASCII case (RFC 4343); 0 without a question
}

const (
	dnsHeader   = 12
	maxDNSName  = 255
	maxDNSLabel = 63
)

// parseMessage reads the header and the question, and reports whether they are valid. More than one question is invalid
// (RFC 9619); none is valid (RFC 7873, section 5.4). The server checks the rest.
func parseMessage(msg []byte, seed maphash.Seed) (message, bool) {
	if len(msg) < dnsHeader {
		return message{}, false
	}
	m := message{
		id:       binary.BigEndian.Uint16(msg),
		response: msg[2]&0x80 != 0,
		opcode:   msg[2] >> 3 & 0xf,
		failed:   msg[3]&0xf != 0,
	}
	switch binary.BigEndian.Uint16(msg[4:]) {
	case 0:
		return m, true
	case 1:
		m.hasQuestion = true
		var sound bool
		m.question, sound = hashQuestion(msg[dnsHeader:], seed)
		return m, sound
	}
	return m, false
}

// hashQuestion hashes the question at the start of b. Its name cannot be compressed, because there is no earlier name
// to refer to.
func hashQuestion(b []byte, seed maphash.Seed) (uint64, bool) {
	var folded [maxDNSName + 4]byte
	n := 0
	for {
		if n >= len(b) || b[n] > maxDNSLabel || n+1+int(b[n]) > maxDNSName {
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

// answers reports whether m can be the response to a query with the given question. Servers may omit the question in an
// error, and in the response to an update (RFC 2136, section 3.8).
func (m *message) answers(question uint64) bool {
	if !m.response {
		return false
	}
	if !m.hasQuestion {
		return question == 0 || m.failed || m.opcode != 0
	}
	return m.question == question
}

// isQuery accepts only the flags RD, AD and CD (RFC 4035, section 3.2), and one question with additional records only:
// at most EDNS and a signature.
const (
	flagsOfQueries = 0x0130
	maxAdditional  = 2
	recordFixed    = 10 // type, class, TTL and length of the data (RFC 1035, section 4.1.3)
)

// isQuery reports whether msg is a DNS query from the first to the last byte. Some hundred bits must have the right
// value, so other protocols do not pass by accident.
func isQuery(msg []byte) bool {
	if len(msg) < dnsHeader || binary.BigEndian.Uint16(msg[2:])&^flagsOfQueries != 0 ||
		binary.BigEndian.Uint64(msg[4:])>>16 != 1<<32 || binary.BigEndian.Uint16(msg[10:]) > maxAdditional {
		return false
	}
	at, ok := skipName(msg, dnsHeader)
	if !ok || at+4 > len(msg) || msg[at-1] != 0 {
		return false // a compressed name is invalid here
	}
	at += 4
	for range binary.BigEndian.Uint16(msg[10:]) {
		if at, ok = skipName(msg, at); !ok || at+recordFixed > len(msg) {
			return false
		}
		at += recordFixed + int(binary.BigEndian.Uint16(msg[at+recordFixed-2:]))
	}
	return at == len(msg)
}

// skipName returns the end of the name that starts at the given offset. A compression pointer ends a name (RFC 1035,
// section 4.1.4).
func skipName(msg []byte, at int) (end int, ok bool) {
	for end = at; end < len(msg) && end-at < maxDNSName; {
		switch size := int(msg[end]); {
		case size == 0:
			return end + 1, true
		case size >= 0xc0:
			return end + 2, end+2 <= len(msg) && msg[end+1] != 0 // no pointer refers to the start of the message
		case size > maxDNSLabel:
			return 0, false
		default:
			end += 1 + size
		}
	}
	return 0, false
}

// isRepeatable reports whether msg is an ordinary query, which a second server may receive too. Updates, notifications,
// zone transfers and key exchanges are not.
func isRepeatable(msg []byte) bool {
	const tkey, ixfr, axfr = 249, 251, 252
	if !isQuery(msg) {
		return false
	}
	end, _ := skipName(msg, dnsHeader)
	kind := binary.BigEndian.Uint16(msg[end:])
	return kind != tkey && kind != ixfr && kind != axfr
}

var typeNames = map[uint16]string{
	1: "A", 2: "NS", 5: "CNAME", 6: "SOA", 12: "PTR", 15: "MX", 16: "TXT", 28: "AAAA", 33: "SRV", 65: "HTTPS",
}

// describeQuery returns the name and type of a query that parseMessage has accepted.
func describeQuery(msg []byte) string {
	if binary.BigEndian.Uint16(msg[4:]) == 0 {
		return "query without a question"
	}
	name, rest := "", msg[dnsHeader:]
	for ; rest[0] != 0; rest = rest[1+rest[0]:] {
		name += string(rest[1:1+rest[0]]) + "."
	}
	kind := binary.BigEndian.Uint16(rest[1:])
	return fmt.Sprintf("query for %+q %s", cmp.Or(name, "."), cmp.Or(typeNames[kind], fmt.Sprint("TYPE", kind)))
}

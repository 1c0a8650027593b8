package flow

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/weirlb/weir/internal/dnswire"
)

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
	if len(msg) < dnswire.HeaderSize || binary.BigEndian.Uint16(msg[2:])&^flagsOfQueries != 0 ||
		binary.BigEndian.Uint64(msg[4:])>>16 != 1<<32 || binary.BigEndian.Uint16(msg[10:]) > maxAdditional {
		return false
	}
	return isComplete(msg)
}

// isRequest is like isQuery, but also accepts other requests with one question, such as updates and notifications.
func isRequest(msg []byte) bool {
	const response = 0x80
	return len(msg) >= dnswire.HeaderSize && msg[2]&response == 0 && binary.BigEndian.Uint16(msg[4:]) == 1 && isComplete(msg)
}

// isComplete reports whether a message has exactly one question and the records that its header announces.
func isComplete(msg []byte) bool {
	count := func(at int) int { return int(binary.BigEndian.Uint16(msg[at:])) }
	at, compressed, ok := dnswire.SkipName(msg, dnswire.HeaderSize)
	if !ok || at+4 > len(msg) || compressed {
		return false // a compressed name is invalid here
	}
	at += 4
	for range count(6) + count(8) + count(10) {
		if at, _, ok = dnswire.SkipName(msg, at); !ok || at+recordFixed > len(msg) {
			return false
		}
		at += recordFixed + int(binary.BigEndian.Uint16(msg[at+recordFixed-2:]))
	}
	return at == len(msg)
}

// isRepeatable reports whether msg is an ordinary query, which a second server may receive too. Updates, notifications,
// zone transfers and key exchanges are not.
func isRepeatable(msg []byte) bool {
	const tkey, ixfr, axfr = 249, 251, 252
	if !isQuery(msg) {
		return false
	}
	end, _, _ := dnswire.SkipName(msg, dnswire.HeaderSize)
	kind := binary.BigEndian.Uint16(msg[end:])
	return kind != tkey && kind != ixfr && kind != axfr
}

var typeNames = map[uint16]string{
	1: "A", 2: "NS", 5: "CNAME", 6: "SOA", 12: "PTR", 15: "MX", 16: "TXT", 28: "AAAA", 33: "SRV", 65: "HTTPS",
}

// describeQuery returns the name and type of a query that dnswire.Parse has accepted.
func describeQuery(msg []byte) string {
	if binary.BigEndian.Uint16(msg[4:]) == 0 {
		return "query without a question"
	}
	name, rest := "", msg[dnswire.HeaderSize:]
	for ; rest[0] != 0; rest = rest[1+rest[0]:] {
		name += string(rest[1:1+rest[0]]) + "."
	}
	kind := binary.BigEndian.Uint16(rest[1:])
	return fmt.Sprintf("query for %+q %s", cmp.Or(name, "."), cmp.Or(typeNames[kind], fmt.Sprint("TYPE", kind)))
}

// isBareEDNSError reports whether a response has only an OPT record with an error such as BADVERS, and no question
// (RFC 6891, section 6.1.3).
func isBareEDNSError(msg []byte) bool {
	if len(msg) <= dnswire.HeaderSize+recordFixed || binary.BigEndian.Uint64(msg[4:]) != 1 {
		return false
	}
	const nameAndType, extendedCode = "\x00\x00\x29", 5
	record := msg[dnswire.HeaderSize:]
	return string(record[:len(nameAndType)]) == nameAndType && record[extendedCode] != 0
}

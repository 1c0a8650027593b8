package dnswire

import "encoding/binary"

// Bits of a header's third and fourth byte, and its response codes (RFC 1035, section 4.1.1).
const (
	flagResponse, opcodeBits, flagAuthoritative, flagTruncated, flagRecursionDesired = 0x80, 0x78, 0x04, 0x02, 0x01
	flagRecursionAvailable, flagCheckingDisabled, codeBits                           = 0x80, 0x10, 0x0f

	codeNoError, codeNameError, codeRefused = 0, 3, 5
)

// Record types and classes.
const (
	typeNS, typeOPT, typeTKEY, typeIXFR, typeAXFR = 2, 41, 249, 251, 252
	classInternet, classAny                       = 1, 255
)

const (
	questionFixed = 4  // type and class
	recordFixed   = 10 // type, class, TTL and length of the data
	pointerBits   = 0xc0

	// judgedSize is how many bytes IsRecursive reads at most: up to the data of the first record.
	judgedSize = HeaderSize + MaxName + questionFixed + MaxName + recordFixed
)

// MayBeRecursive is the part of IsRecursive that needs only the header. It is false for almost all other protocols.
func MayBeRecursive(msg []byte) bool {
	return len(msg) >= HeaderSize && msg[2]&(flagResponse|opcodeBits|flagAuthoritative) == flagResponse &&
		msg[3]&flagRecursionAvailable != 0 && binary.BigEndian.Uint16(msg[4:]) == 1
}

// IsRecursive reports whether a message is a response that a server has resolved or taken from its cache. That is a
// response to an ordinary query in which the server offers recursion and claims no authority, unless it is an error or
// a referral: a server that has zones too sends these on their behalf.
func IsRecursive(msg []byte) bool {
	if !MayBeRecursive(msg) {
		return false
	}
	end, _, ok := SkipName(msg, HeaderSize)
	if !ok || end+questionFixed > len(msg) {
		return false
	}
	kind, class := binary.BigEndian.Uint16(msg[end:]), binary.BigEndian.Uint16(msg[end+2:])
	if (class != classInternet && class != classAny) || kind == typeTKEY || kind == typeIXFR || kind == typeAXFR {
		return false
	}
	answers, authorities := binary.BigEndian.Uint16(msg[6:]), binary.BigEndian.Uint16(msg[8:])
	switch first := end + questionFixed; {
	case answers > 0:
		return true
	case authorities > 0:
		return !isReferral(msg, first)
	default:
		code := msg[3] & codeBits
		return (code == codeNoError || code == codeNameError) && msg[2]&flagTruncated == 0 && !hasExtendedCode(msg, first)
	}
}

// isReferral reports whether a response without answers can be a delegation from one of the server's zones. Referrals
// to the root and to top-level domains come from a cache. first is the offset of the first record.
func isReferral(msg []byte, first int) bool {
	fixed, ok := fixedPart(msg, first)
	return ok && binary.BigEndian.Uint16(fixed) == typeNS && msg[2]&flagRecursionDesired == 0 &&
		msg[3]&codeBits == codeNoError && hasTwoLabels(msg, first)
}

// hasExtendedCode reports whether the record at an offset carries an error of EDNS (RFC 6891, section 6.1.3).
func hasExtendedCode(msg []byte, at int) bool {
	fixed, ok := fixedPart(msg, at)
	return ok && binary.BigEndian.Uint16(fixed) == typeOPT && fixed[4] != 0
}

// fixedPart returns what follows the name of the record at an offset, without the data.
func fixedPart(msg []byte, at int) (fixed []byte, ok bool) {
	end, _, ok := SkipName(msg, at)
	if !ok || end+recordFixed > len(msg) {
		return nil, false
	}
	return msg[end : end+recordFixed], true
}

// hasTwoLabels reports whether the name at an offset lies below a top-level domain.
func hasTwoLabels(msg []byte, at int) bool {
	const steps = 4 // a pointer may precede each label
	labels := 0
	for range steps {
		switch {
		case at+1 >= len(msg) || msg[at] == 0:
			return labels >= 2
		case msg[at] >= pointerBits:
			at = int(msg[at]&^pointerBits)<<8 | int(msg[at+1])
		default:
			at += 1 + int(msg[at])
			labels++
		}
	}
	return labels >= 2
}

// SkipName returns the end of the name that starts at the given offset. A compression pointer ends a name (RFC 1035,
// section 4.1.4).
func SkipName(msg []byte, at int) (end int, compressed, ok bool) {
	for end = at; end < len(msg) && end-at < MaxName; {
		switch size := int(msg[end]); {
		case size == 0:
			return end + 1, false, true
		case size >= pointerBits:
			return end + 2, true, end+2 <= len(msg)
		case size > MaxLabel:
			return 0, false, false
		default:
			end += 1 + size
		}
	}
	return 0, false, false
}

// Refuse turns a response for which IsRecursive is true into REFUSED, in place. The result has only the question, so it
// is no larger than the query.
func Refuse(response []byte) []byte {
	end, _, _ := SkipName(response, HeaderSize)
	response[2] &= flagResponse | flagRecursionDesired
	response[3] = response[3]&flagCheckingDisabled | codeRefused
	clear(response[6:HeaderSize])
	return response[:end+questionFixed]
}

package trace

import "bytes"

// Limits of a tracestate (section 3.3.1 of the Recommendation).
const (
	maxMembers = 32
	maxKey     = 256 // bytes
	maxValue   = 256
	maxState   = 512 // bytes in total that every program must be able to pass on
	longMember = 128 // longer members are removed first
)

// CleanState returns a valid tracestate from the comma-joined values of a request's tracestate headers. If ok is false,
// they are invalid and must not be passed on. It works in place. A tracestate over 512 bytes is shortened by whole
// members: first the long ones, then from the end, where the oldest are.
func CleanState(joined []byte) (state []byte, ok bool) {
	n := 0
	for member := range bytes.SplitSeq(joined, []byte{','}) {
		member = bytes.Trim(member, " \t")
		if len(member) == 0 {
			continue
		}
		key, value, _ := bytes.Cut(member, []byte{'='})
		if n++; n > maxMembers || !isKey(key) || !isValue(value) || hasMember(state, key) {
			return nil, false
		}
		if n == 1 {
			state = joined[:0]
		} else {
			state = append(state, ',')
		}
		state = append(state, member...) // in place: state never overtakes the member that is read
	}
	return shorten(state), true
}

// isKey reports whether b is a valid member key. It follows Level 2, which has no separate rule for multi-tenant keys.
func isKey(b []byte) bool {
	if len(b) == 0 || len(b) > maxKey || !isLowerOrDigit(b[0]) {
		return false
	}
	for _, c := range b[1:] {
		if !isLowerOrDigit(c) && c != '_' && c != '-' && c != '*' && c != '/' && c != '@' {
			return false
		}
	}
	return true
}

func isLowerOrDigit(c byte) bool { return ('a' <= c && c <= 'z') || ('0' <= c && c <= '9') }

// isValue reports whether b, without the comma and trailing spaces, is a valid value of a member.
func isValue(b []byte) bool {
	for _, c := range b {
		if c < ' ' || c > '~' || c == '=' {
			return false
		}
	}
	return len(b) > 0 && len(b) <= maxValue
}

func hasMember(list, key []byte) bool {
	for len(list) > 0 {
		member, rest, _ := bytes.Cut(list, []byte{','})
		if len(member) > len(key) && member[len(key)] == '=' && bytes.HasPrefix(member, key) {
			return true
		}
		list = rest
	}
	return false
}

func shorten(b []byte) []byte {
	for _, longer := range [...]int{longMember, 0} {
		for end := len(b); len(b) > maxState && end > 0; {
			from := 1 + bytes.LastIndexByte(b[:end], ',')
			if end-from > longer {
				// with the comma before the member, or after the first one
				b = append(b[:max(from-1, 0)], b[min(end+1-min(from, 1), len(b)):]...)
			}
			end = from - 1
		}
	}
	return b
}

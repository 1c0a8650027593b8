package head

import (
	"encoding/binary"
	"slices"
)

// Classes of bytes.
const (
	classToken  = 1 << iota // RFC 9110 section 5.6.2
	classMethod             // token characters without lower-case letters
	classTarget             // visible ASCII except #
	classHost               // a registered name without escapes and sub-delimiters
	classHex                // a hexadecimal digit
	classSymbol             // token characters other than letters, digits and -
)

var classes = makeClasses() // read-only

func makeClasses() (t [256]uint8) {
	for c := range 256 {
		b := byte(c)
		digit := '0' <= b && b <= '9'
		lower := 'a' <= b && b <= 'z'
		upper := 'A' <= b && b <= 'Z'
		if digit || lower || upper || contains("!#$%&'*+-.^_`|~", b) {
			t[c] |= classToken
			if !digit && !lower && !upper && b != '-' {
				t[c] |= classSymbol
			}
			if !lower {
				t[c] |= classMethod
			}
		}
		if 0x21 <= b && b <= 0x7e && b != '#' {
			t[c] |= classTarget
		}
		if digit || lower || upper || contains("-._~", b) {
			t[c] |= classHost
		}
		if digit || ('a' <= toLower(b) && toLower(b) <= 'f') {
			t[c] |= classHex
		}
	}
	return t
}

func contains(set string, b byte) bool {
	for i := range len(set) {
		if set[i] == b {
			return true
		}
	}
	return false
}

func toLower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}

// IsTokenByte reports whether c is allowed in a token, such as a field name (RFC 9110 section 5.6.2).
func IsTokenByte(c byte) bool { return classes[c]&classToken != 0 }

// TokenLen returns the length of the token at the start of b, and whether it contains an underscore.
func TokenLen(b []byte) (n int, underscore bool) {
	n, symbol := NameLen(b)
	return n, symbol && slices.Contains(b[:n], '_')
}

// IsSymbol reports whether c is a token character other than a letter, a digit or a hyphen. Servers that convert field
// names to variable names confuse these characters with a hyphen.
func IsSymbol(c byte) bool { return classes[c]&classSymbol != 0 }

// NameLen returns the length of the token at the start of b, and whether it contains a symbol: see IsSymbol.
func NameLen(b []byte) (n int, symbol bool) {
	var seen uint8
	for i, c := range b {
		class := classes[c]
		if class&classToken == 0 {
			return i, seen&classSymbol != 0
		}
		seen |= class
	}
	return len(b), seen&classSymbol != 0
}

// IsToken reports whether s is a token: one or more token characters and nothing else.
func IsToken[T ~string | ~[]byte](s T) bool {
	for i := range len(s) {
		if !IsTokenByte(s[i]) {
			return false
		}
	}
	return len(s) > 0
}

// IsValue reports whether b is allowed as a field value: spaces, tabs, visible characters and bytes from 0x80 (RFC 9110
// section 5.5). It checks eight bytes at a time.
func IsValue(b []byte) bool {
	if len(b) < 8 {
		return isValue(b)
	}
	last := b[len(b)-8:] // may overlap bytes that were checked, which is faster than single steps
	for ; len(b) > 8; b = b[8:] {
		if hasControl(b) && !isValue(b[:8]) {
			return false
		}
	}
	return !hasControl(last) || isValue(last)
}

// hasControl reports whether the first eight bytes of b may include a control byte or tab.
func hasControl(b []byte) bool {
	const (
		ones = 0x0101010101010101
		tops = 0x8080808080808080
	)
	w := binary.LittleEndian.Uint64(b)
	del := w ^ 0x7f*ones
	return ((w-' '*ones)&^w|(del-ones)&^del)&tops != 0
}

func isValue[T ~string | ~[]byte](b T) bool {
	for i := range len(b) {
		if c := b[i]; (c < ' ' && c != '\t') || c == 0x7f {
			return false
		}
	}
	return true
}

// EqualFold reports whether a and b are equal, ignoring the case of ASCII letters.
func EqualFold[A, B ~string | ~[]byte](a A, b B) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if a[i] != b[i] && toLower(a[i]) != toLower(b[i]) {
			return false
		}
	}
	return true
}

// HasPrefixFold reports whether b begins with prefix, ignoring the case of ASCII letters.
func HasPrefixFold(b []byte, prefix string) bool {
	return len(b) >= len(prefix) && EqualFold(b[:len(prefix)], prefix)
}

// ContainsFold reports whether list contains name, ignoring the case of ASCII letters.
func ContainsFold(list []string, name []byte) bool {
	for _, s := range list {
		if EqualFold(s, name) {
			return true
		}
	}
	return false
}

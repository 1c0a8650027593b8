package variable

import "strings"

// Context is the kind of text that a template produces.
type Context uint8

// Contexts.
const (
	Raw Context = iota // nothing is escaped
	HeaderValue
	CookieAttribute
	HTML
	JSON
	URL // an absolute URL, or a path with an optional query
)

// Expand expands a template. The result is valid until [Scope.Release], and must not be modified.
func (s *Scope) Expand(t Template, c Context) []byte {
	pieces := s.resolve(t)
	if c == Raw && len(pieces) == 1 {
		return pieces[0].text
	}
	start := len(s.out)
	if c == URL {
		u := urlBuilder{out: s.out, start: start}
		if !u.build(pieces) {
			s.Err = ErrURL
		}
		s.out = u.out
		return s.out[start:]
	}
	for _, p := range pieces {
		if p.kind == literal || c == Raw {
			s.out = append(s.out, p.text...)
		} else {
			s.out = appendText(s.out, p.text, c)
		}
	}
	return s.out[start:]
}

func appendText(dst, text []byte, context Context) []byte {
	for _, c := range text {
		control := c < ' ' || c == 0x7f
		switch {
		case context == HeaderValue && control && c != '\t', context == CookieAttribute && (control || c == ';'):
			dst = appendHex(dst, "%", c)
		case context == HTML && strings.IndexByte(`<>&"'`, c) >= 0:
			dst = append(appendHex(dst, "&#x", c), ';')
		case context == JSON && (control || c == '"' || c == '\\'):
			dst = appendHex(dst, `\u00`, c)
		default:
			dst = append(dst, c)
		}
	}
	return dst
}

func appendHex(dst []byte, prefix string, c byte) []byte {
	const digits = "0123456789ABCDEF"
	return append(append(dst, prefix...), digits[c>>4], digits[c&15])
}

// appendEscaped percent-encodes all bytes except unreserved ones and those in keep. A percent sign in keep preserves
// valid escapes.
func appendEscaped(dst, text []byte, keep string) []byte {
	for i, c := range text {
		if isUnreserved(c) || (strings.IndexByte(keep, c) >= 0 && (c != '%' || isEscape(text[i:]))) {
			dst = append(dst, c)
		} else {
			dst = appendHex(dst, "%", c)
		}
	}
	return dst
}

func isUnreserved(c byte) bool {
	return ('a' <= c|0x20 && c|0x20 <= 'z') || ('0' <= c && c <= '9') || c == '-' || c == '.' || c == '_' || c == '~'
}

func isEscape(b []byte) bool {
	const digits = "0123456789ABCDEFabcdef"
	return len(b) >= 3 && strings.IndexByte(digits, b[1]) >= 0 && strings.IndexByte(digits, b[2]) >= 0
}

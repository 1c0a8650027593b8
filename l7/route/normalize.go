package route

import (
	"bytes"
	"errors"
)

// Errors of NormalizePath. All are caused by the client and answered with 400.
var (
	ErrPathStart = errors.New("path does not start with a slash")
	ErrPathByte  = errors.New("path has an invalid character")
	ErrEscape    = errors.New("path has an invalid percent-encoding")
	ErrEncoded   = errors.New("path has a percent-encoded character that is not allowed")
	ErrTraversal = errors.New("path has a hidden . or .. segment")
)

// Encoded is a set of characters that a path can contain only in percent-encoded form, and that backends interpret
// differently.
type Encoded uint8

const (
	EncodedSlash        Encoded = 1 << iota // %2F
	EncodedBackslash                        // %5C
	EncodedSemicolon                        // %3B
	EncodedPercent                          // %25
	EncodedQuestionMark                     // %3F
	EncodedHash                             // %23
)

// In reports whether a normalized path contains one of the characters.
func (e Encoded) In(path []byte) bool {
	for i := 0; i+2 < len(path); i++ {
		if path[i] == '%' && encoded(unhex(path[i+1])<<4|unhex(path[i+2]))&e != 0 {
			return true
		}
	}
	return false
}

// Normalizer holds the options of normalization. The zero value is that of NormalizePath.
type Normalizer struct {
	// KeepEmpty keeps empty segments, which are significant in RFC 3986. By default they are merged, as in Traefik:
	// most servers read //admin as /admin, so a router for /admin must match it.
	KeepEmpty bool
	// Refuse is the set of percent-encoded characters that make a path invalid. Others are forwarded encoded, never
	// decoded.
	Refuse Encoded
	// Semicolon replaces each semicolon in a query, which only some servers take for a separator. Empty = they stay.
	Semicolon string
}

// Query returns a query with its semicolons replaced.
func (n Normalizer) Query(raw []byte) (query []byte, changed bool) {
	if n.Semicolon == "" || bytes.IndexByte(raw, ';') < 0 {
		return raw, false
	}
	return bytes.ReplaceAll(raw, []byte(";"), []byte(n.Semicolon)), true
}

// NormalizePath converts the path of a request, without query, to the form that is routed and forwarded. It follows RFC
// 3986 section 6.2.2, with additions that keep backends from reading another path than the rules did:
//
//   - percent-encoded unreserved characters are decoded, the digits of all
//     other encodings are upper case;
//   - "." and ".." segments are removed, however they are encoded, and ".."
//     stops at the root;
//   - empty segments are merged, see Normalizer;
//   - the characters " < > ^ ` { | } are encoded, as browsers and servers
//     disagree on whether they have to be;
//   - an empty path is "/".
//
// It rejects invalid encodings and %00; unencoded control characters, spaces, backslashes, non-ASCII bytes, '?' and
// '#'; and dot segments that only some servers recognize: next to an encoded slash or backslash, or before a semicolon,
// as in /..%2Fadmin and /..;/admin.
//
// Normalizing the result again changes nothing. The result is raw itself if nothing had to change, otherwise a new
// slice of at most three times the size; raw is never modified. The * of OPTIONS is not a path.
func NormalizePath(raw []byte) (path []byte, changed bool, err error) {
	return Normalizer{}.Path(raw)
}

// Path is NormalizePath with the options of n.
func (n Normalizer) Path(raw []byte) (path []byte, changed bool, err error) {
	switch {
	case len(raw) == 0:
		return []byte{'/'}, true, nil
	case raw[0] != '/':
		return nil, false, ErrPathStart
	case n.isNormal(raw):
		return raw, false, nil
	}
	path, err = n.recode(raw)
	if err != nil {
		return nil, false, err
	}
	path = n.resolve(path)
	if hidesDots(path) {
		return nil, false, ErrTraversal
	}
	if bytes.Equal(path, raw) {
		return raw, false, nil
	}
	return path, true, nil
}

// AsSent returns a path in normal form, but with its dot segments, or its empty ones, for servers that need them. Each server then reads either this path
// or the normal form. ok is false for paths with both, which have more readings, and for those that lead out of the root.
func (n Normalizer) AsSent(raw []byte) (path []byte, ok bool) {
	if len(raw) == 0 || raw[0] != '/' {
		return nil, false
	}
	path, err := n.recode(raw)
	if err != nil {
		return nil, false
	}
	depth, dots, empty := 0, false, false
	for start := 1; start <= len(path); {
		end := start
		for end < len(path) && path[end] != '/' {
			end++
		}
		switch segment := path[start:end]; {
		case string(segment) == "..":
			dots = true
			if depth--; depth < 0 {
				return nil, false
			}
		case string(segment) == ".":
			dots = true
		case len(segment) > 0:
			depth++
		case end < len(path):
			empty = true
		}
		start = end + 1
	}
	return path, dots != empty
}

// isNormal reports whether raw is certainly in normal form. It can return false for a path that is; for nearly all
// paths this one pass is enough.
func (n Normalizer) isNormal(raw []byte) bool {
	for i := 0; i < len(raw); i++ {
		switch c := raw[i]; {
		case c == '/':
			if rest := raw[i+1:]; len(rest) > 0 && ((rest[0] == '.' && dotted(rest)) || (rest[0] == '/' && !n.KeepEmpty)) {
				return false
			}
		case c == '%':
			if i+2 >= len(raw) || !plainEscape(raw[i+1], raw[i+2]) {
				return false
			}
			i += 2
		case charClass[c]&inPath == 0:
			return false
		}
	}
	return true
}

// dotted reports whether some server could read the first segment as a dot segment. segment includes the rest of the
// path.
func dotted(segment []byte) bool {
	for _, c := range segment {
		switch c {
		case '.':
		case '/', ';', '%':
			return true
		default:
			return false
		}
	}
	return true
}

// plainEscape reports whether the encoding %hl is in normal form and never rejected.
func plainEscape(h, l byte) bool {
	if charClass[h]&upperHex == 0 || charClass[l]&upperHex == 0 {
		return false
	}
	c := unhex(h)<<4 | unhex(l)
	return c != 0 && charClass[c]&unreserved == 0 && encoded(c) == 0
}

// encoded returns the set that contains c, 0 if there is none.
func encoded(c byte) Encoded {
	switch c {
	case '/':
		return EncodedSlash
	case '\\':
		return EncodedBackslash
	case ';':
		return EncodedSemicolon
	case '%':
		return EncodedPercent
	case '?':
		return EncodedQuestionMark
	case '#':
		return EncodedHash
	}
	return 0
}

// recode returns a copy of raw with every character in its normal form.
func (n Normalizer) recode(raw []byte) ([]byte, error) {
	out := make([]byte, 0, len(raw)+8)
	for i := 0; i < len(raw); i++ {
		c := raw[i]
		switch {
		case c == '%':
			if i+2 >= len(raw) || charClass[raw[i+1]]&anyHex == 0 || charClass[raw[i+2]]&anyHex == 0 {
				return nil, ErrEscape
			}
			c = unhex(raw[i+1])<<4 | unhex(raw[i+2])
			i += 2
			if c == 0 || encoded(c)&n.Refuse != 0 {
				return nil, ErrEncoded
			}
			if charClass[c]&unreserved != 0 {
				out = append(out, c)
			} else {
				out = appendEscape(out, c)
			}
		case charClass[c]&inPath != 0:
			out = append(out, c)
		case charClass[c]&loose != 0:
			out = appendEscape(out, c)
		default:
			return nil, ErrPathByte
		}
	}
	return out, nil
}

// resolve removes dot segments from path in place, and empty ones unless KeepEmpty is set. It implements RFC 3986
// section 5.2.4 for paths that start with a slash.
func (n Normalizer) resolve(path []byte) []byte {
	out := path[:0] // never longer than the part already read
	for start := 0; start < len(path); {
		end := start + 1
		for end < len(path) && path[end] != '/' {
			end++
		}
		segment, last := path[start:end], end == len(path) // segment includes its leading slash
		switch {
		case string(segment) == "/.." || string(segment) == "/.":
			if len(segment) == 3 {
				out = out[:max(bytes.LastIndexByte(out, '/'), 0)]
			}
			if last {
				out = append(out, '/')
			}
		case len(segment) > 1 || last || n.KeepEmpty:
			out = append(out, segment...)
		}
		start = end
	}
	return out
}

// hidesDots reports whether a server that decodes slashes and backslashes, or removes path parameters after a
// semicolon, would find a dot segment. path is recoded and resolved.
func hidesDots(path []byte) bool {
	dots, only := 0, true // dots in the current segment; whether it has only dots
	for i := 0; i < len(path); i++ {
		c, wasEscape := path[i], false
		if c == '%' {
			c, wasEscape = unhex(path[i+1])<<4|unhex(path[i+2]), true
			i += 2
		}
		switch {
		case c == '/' || c == '\\' || c == ';':
			if only && (dots == 1 || dots == 2) {
				return true
			}
			// The part after a semicolon is not part of the segment's name.
			dots, only = 0, c != ';'
		case c == '.' && !wasEscape:
			dots++
		default:
			only = false
		}
	}
	return only && (dots == 1 || dots == 2)
}

// pathText appends the text form of a normalized path to dst, as people write it in rules. It decodes all encodings
// except those of reserved characters, the percent sign and control characters, whose meaning would change. Different
// paths have different texts.
func pathText(dst, path []byte) []byte {
	for i := 0; i < len(path); i++ {
		c := path[i]
		if c == '%' && i+2 < len(path) && charClass[path[i+1]]&anyHex != 0 && charClass[path[i+2]]&anyHex != 0 {
			if d := unhex(path[i+1])<<4 | unhex(path[i+2]); charClass[d]&(reserved|control) == 0 {
				c = d
				i += 2
			}
		}
		dst = append(dst, c)
	}
	return dst
}

// rulePath returns the argument of Path or PathPrefix in normalized form, so that /a b, /a%20b and /%61%20b are
// equivalent in a rule. A percent sign that starts no encoding stands for itself. Characters that a normalized path
// never contains unencoded, such as ?, are kept; they match nothing.
func rulePath(arg string) string {
	out := make([]byte, 0, len(arg))
	for i := 0; i < len(arg); i++ {
		c := arg[i]
		switch {
		case c == '%' && i+2 < len(arg) && charClass[arg[i+1]]&anyHex != 0 && charClass[arg[i+2]]&anyHex != 0:
			c = unhex(arg[i+1])<<4 | unhex(arg[i+2])
			i += 2
			if charClass[c]&unreserved != 0 {
				out = append(out, c)
			} else {
				out = appendEscape(out, c)
			}
		case c != '%' && charClass[c]&(unreserved|reserved) != 0:
			out = append(out, c)
		default:
			out = appendEscape(out, c)
		}
	}
	return string(out)
}

// Argument returns a configured path in the form of normalized paths, for comparison with them. See rulePath.
func Argument(path string) string { return rulePath(path) }

func appendEscape(dst []byte, c byte) []byte {
	const digits = "0123456789ABCDEF"
	return append(dst, '%', digits[c>>4], digits[c&15])
}

// unhex returns the value of a hexadecimal digit. The result is undefined for other bytes.
func unhex(c byte) byte {
	if c <= '9' {
		return c - '0'
	}
	return c&^0x20 - 'A' + 10
}

// Classes of characters.
const (
	unreserved = 1 << iota // RFC 3986 section 2.3
	reserved               // RFC 3986 section 2.2, and the percent sign
	inPath                 // unencoded in a normalized path: pchar of RFC 3986, slash, and brackets, which clients often leave unencoded
	loose                  // accepted unencoded, but then encoded
	upperHex               // 0-9 A-F
	anyHex                 // 0-9 A-F a-f
	control                // 0-31 and 127
)

// charClass holds the classes of each byte; read-only.
var charClass = classify()

func classify() (classes [256]uint8) {
	mark := func(chars string, class uint8) {
		for i := range len(chars) {
			classes[chars[i]] |= class
		}
	}
	const digits, upper, lower = "0123456789", "ABCDEFGHIJKLMNOPQRSTUVWXYZ", "abcdefghijklmnopqrstuvwxyz"
	mark(digits+upper+lower+"-._~", unreserved|inPath)
	mark("!$&'()*+,;=:@/[]", reserved|inPath)
	mark("?#%", reserved)
	mark("\"<>^`{|}", loose)
	mark(digits+"ABCDEF", upperHex|anyHex)
	mark("abcdef", anyHex)
	for c := range ' ' {
		classes[c] |= control
	}
	classes[0x7f] |= control
	return classes
}

package variable

import (
	"bytes"
	"encoding/hex"
	"strings"
)

// section is a part of a URL.
type section uint8

const (
	inScheme section = iota // or in the first segment of a relative path
	inAuthority
	inPath
	inQuery // or in the fragment
)

const (
	pathSymbols  = "/:@!$&'()*+,;=[]"
	querySymbols = pathSymbols + "?%"
)

// urlBuilder appends a URL to out, and tracks the section that the next byte belongs to.
type urlBuilder struct {
	out        []byte
	start      int
	section    section
	openScheme bool // a variable is part of the scheme
	openPath   bool // a variable is part of the path
}

// build reports whether the URL has the structure of its template.
func (u *urlBuilder) build(pieces []piece) bool {
	for i, p := range pieces {
		switch {
		case p.kind == literal:
			u.addLiteral(p.text, i == 0)
		case len(p.text) > 0:
			if !u.addValue(p) {
				return false
			}
		case p.kind == wholeQuery && i == len(pieces)-1 && u.endsWith("?&"):
			u.out = u.out[:len(u.out)-1]
		}
	}
	result := u.out[u.start:]
	web := bytes.HasPrefix(result, []byte("http://")) || bytes.HasPrefix(result, []byte("https://"))
	return (web || !u.openScheme) && !(u.openPath && hasDotSegment(result))
}

func (u *urlBuilder) endsWith(chars string) bool {
	return len(u.out) > u.start && strings.IndexByte(chars, u.out[len(u.out)-1]) >= 0
}

// atRoot reports whether another slash would turn the path into a host.
func (u *urlBuilder) atRoot() bool { return string(u.out[u.start:]) == "/" }

func (u *urlBuilder) addLiteral(text []byte, first bool) {
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case u.section == inScheme && bytes.HasPrefix(text[i:], []byte("//")) && ((first && i == 0) || u.endsWith(":")):
			u.out, u.section = append(u.out, '/'), inAuthority
			i++
		case c == ':' && u.section == inScheme:
			u.openScheme = u.openPath
		case c == '/' && u.atRoot():
			continue
		case c == '/':
			u.section = max(u.section, inPath)
		case c == '?' || c == '#':
			u.section = inQuery
		case c <= ' ' || c >= 0x7f || c == '\\':
			u.out = appendHex(u.out, "%", c)
			continue
		}
		u.out = append(u.out, text[i])
	}
}

func (u *urlBuilder) addValue(p piece) bool {
	if u.section == inAuthority {
		startsPath := p.kind.isPath() && p.text[0] == '/'
		switch {
		case u.endsWith("/"), u.endsWith(".-:@") && !startsPath:
			return u.addHost(p)
		case !startsPath: // the value must not extend the host name
			u.out = append(u.out, '/')
		}
		u.section = inPath
	}
	if u.section == inQuery {
		u.addQuery(p)
	} else {
		u.addPath(p)
	}
	return true
}

func (u *urlBuilder) addHost(p piece) bool {
	keep, before := "", len(u.out)
	if p.kind == authority {
		keep = ":[]"
	}
	u.out = appendEscaped(u.out, p.text, keep)
	return len(u.out)-before == len(p.text)
}

func (u *urlBuilder) addPath(p piece) {
	u.openPath = true
	keep := ""
	switch {
	case p.kind == decodedPath:
		keep = pathSymbols
	case p.kind == encodedPath:
		keep = pathSymbols + "%"
	case p.kind == target:
		keep = querySymbols
	case p.kind == encoded:
		keep = "%"
	case p.kind == authority && u.section == inPath:
		keep = ":"
	}
	if p.kind.isPath() {
		if u.section == inScheme {
			u.out, u.section = append(u.out, '/'), inPath
			p.text = bytes.TrimLeft(p.text, "/")
		} else if u.atRoot() {
			p.text = bytes.TrimLeft(p.text, "/")
		}
	}
	u.out = appendEscaped(u.out, p.text, keep)
	if p.kind == target && bytes.IndexByte(p.text, '?') >= 0 {
		u.section = inQuery
	}
}

func (u *urlBuilder) addQuery(p piece) {
	keep := "/:"
	switch {
	case p.kind == wholeQuery && u.endsWith("?&"):
		keep = querySymbols
	case p.kind == encoded:
		keep = "/:%+"
	}
	u.out = appendEscaped(u.out, p.text, keep)
}

// hasDotSegment reports whether a server may find the segment .. in the path of a URL.
func hasDotSegment(address []byte) bool {
	path, _, _ := bytes.Cut(address, []byte("?"))
	dots := 0 // negative if the segment has other characters
	for i := 0; i < len(path); i++ {
		c := [1]byte{path[i]}
		if c[0] == '%' && isEscape(path[i:]) {
			_, _ = hex.Decode(c[:], path[i+1:i+3]) // the digits are valid
			i += 2
		}
		switch {
		case dots == 2 && (c[0] == '/' || c[0] == '\\' || c[0] == ';'):
			return true
		case c[0] == '/' || c[0] == '\\':
			dots = 0
		case c[0] == '.' && dots >= 0:
			dots++
		default:
			dots = -1
		}
	}
	return dots == 2
}

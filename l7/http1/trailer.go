package http1

import (
	"bytes"

	"github.com/weirlb/weir/l7/head"
)

// CheckTrailerName rejects trailer fields that frame or route the message or identify the client, also if spelled with
// _ instead of -. No legitimate client sends them.
func CheckTrailerName(name []byte) error {
	var buf [maxName]byte
	if refusesTrailer(withDashes(&buf, name)) {
		return ErrTrailerName
	}
	return nil
}

// DropsTrailer reports whether a trailer field of that name is not forwarded because it has no meaning there (RFC 9110
// section 6.5.1).
func DropsTrailer(name []byte) bool {
	var buf [maxName]byte
	d := withDashes(&buf, name)
	if head.HasPrefixFold(d, "if-") || refusesTrailer(d) || head.IsClaim(d) {
		return true
	}
	if len(name) > maxName {
		return false
	}
	for _, bad := range misplacedTrailers {
		if head.EqualFold(d, bad) {
			return true
		}
	}
	return head.Lookup(d) != head.Other
}

// CleanTrailer removes the fields for which DropsTrailer is true from a valid trailer section, with or without its
// final empty line. It modifies b.
func CleanTrailer(b []byte) []byte {
	kept := 0
	for rest := b; len(rest) > 0; {
		end := bytes.IndexByte(rest, '\n') + 1
		if end == 0 {
			end = len(rest)
		}
		name, _, isField := bytes.Cut(rest[:end], []byte{':'})
		if !isField || !DropsTrailer(name) {
			kept += copy(b[kept:], rest[:end])
		}
		rest = rest[end:]
	}
	return b[:kept]
}

// withDashes copies up to maxName bytes of a name to buf, with symbols replaced by -.
func withDashes(buf *[maxName]byte, name []byte) []byte {
	d := buf[:copy(buf[:], name)]
	for i, c := range d {
		if head.IsSymbol(c) {
			d[i] = '-'
		}
	}
	return d
}

// refusesTrailer reports whether a trailer field is rejected. name holds at most the first maxName bytes.
func refusesTrailer(name []byte) bool {
	switch head.Lookup(name) {
	case head.Host, head.ContentLength, head.TransferEncoding, head.Trailer, head.Connection, head.KeepAlive, head.Upgrade, head.TE, head.HTTP2Settings,
		head.Authorization, head.Cookie:
		return true
	}
	return head.HasPrefixFold(name, "proxy-") || head.HasPrefixFold(name, "x-forwarded-")
}

// misplacedTrailers are fields without meaning in trailers, in addition to the known fields of package head.
var misplacedTrailers = [...]string{"content-range", "max-forwards", "pragma", "range", "www-authenticate", "realm", "location"}

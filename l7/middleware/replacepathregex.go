package middleware

import (
	"bytes"
	"regexp"

	"github.com/weirlb/weir/l7/exchange"
)

// ReplacePathRegex returns a middleware that replaces each match of the expression in the path, as
// [regexp.Regexp.ReplaceAllString] does; the replacement may contain $1 and ${name}. The old path is sent in
// X-Replaced-Path. A path whose replacement has a dot segment is refused.
func ReplacePathRegex(name string, expression *regexp.Regexp, replacement string) *exchange.Middleware {
	with := []byte(replacement)
	literal, _, _ := bytes.Cut(with, []byte("$"))
	base := string(escapePath(literal))
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		path := x.Head().Path()
		if path[0] != '/' || !expression.Match(path) {
			return exchange.Next
		}
		after := escapePath(expression.ReplaceAll(path, with))
		setReplacedPath(x.Head(), path)
		if len(after) < len(base) || string(after[:len(base)]) != base {
			return exchange.RewritePath(x, "/", after[1:])
		}
		return exchange.RewritePath(x, base, after[len(base):])
	}}
}

// escapePath makes a valid path of any bytes: it adds a leading slash if needed and escapes what a path cannot contain.
func escapePath(b []byte) []byte {
	out := make([]byte, 0, len(b)+1)
	if len(b) == 0 || b[0] != '/' {
		out = append(out, '/')
	}
	const digits = "0123456789ABCDEF"
	for i, c := range b {
		switch {
		case c <= ' ', c >= 0x7f, c == '?', c == '#', c == '\\', c == '%' && !isEscape(b[i:]):
			out = append(out, '%', digits[c>>4], digits[c&15])
		default:
			out = append(out, c)
		}
	}
	return out
}

// isEscape reports whether b begins with a percent sign and two hexadecimal digits.
func isEscape(b []byte) bool { return len(b) >= 3 && isHex(b[1]) && isHex(b[2]) }

func isHex(c byte) bool {
	return ('0' <= c && c <= '9') || ('a' <= c|0x20 && c|0x20 <= 'f')
}

package middleware

import (
	"bytes"
	"net/url"
	"regexp"

	"github.com/weirlb/weir/l7/exchange"
)

// StripPrefixRegex returns a middleware that removes the first matching prefix from the path and adds it to
// X-Forwarded-Prefix. The expressions are tried in order on the path in the form in which it is forwarded, then on the
// decoded one, as in Traefik; a match must begin at its start.
func StripPrefixRegex(name string, expressions []*regexp.Regexp) *exchange.Middleware {
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		path := x.Head().Path()
		n := prefixLen(path, expressions)
		if n == 0 && bytes.IndexByte(path, '%') >= 0 {
			n = encodedLen(path, prefixLen(decoded(path), expressions))
		}
		if n > 0 {
			// This fails only if the head is full; the backend can do without the field.
			_ = x.Head().AddBytes("X-Forwarded-Prefix", path[:n])
			return setStrippedPath(x, path[n:])
		}
		return exchange.Next
	}}
}

// prefixLen returns the length of the prefix that the first expression with a match at the start finds, 0 if none does.
func prefixLen(path []byte, expressions []*regexp.Regexp) int {
	for _, e := range expressions {
		if at := e.FindIndex(path); at != nil && at[0] == 0 && at[1] > 0 {
			return at[1]
		}
	}
	return 0
}

// decoded returns a path without percent-encoding.
func decoded(path []byte) []byte {
	s, err := url.PathUnescape(string(path))
	if err != nil {
		return nil // the path of a request is well-formed
	}
	return []byte(s)
}

// encodedLen returns the length of the part of an encoded path that stands for its first n bytes when decoded.
func encodedLen(path []byte, n int) int {
	i := 0
	for ; n > 0; n-- {
		if path[i] == '%' {
			i += len("%00")
		} else {
			i++
		}
	}
	return i
}

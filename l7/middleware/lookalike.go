package middleware

import (
	"strings"

	"github.com/weirlb/weir/l7/head"
)

// dropLookalikes deletes the headers that a server may confuse with name. CGI and WSGI servers read Remote_User as
// Remote-User, so a client could otherwise override the identity that a middleware passes on.
func dropLookalikes(h *head.Head, name string) {
	for other := range h.All() {
		if isLookalike(other, name) {
			_ = h.Delete(string(other)) // fails only for framing headers, which name no user
		}
	}
}

// isLookalike reports whether two header names differ in their symbols, and otherwise at most in letter case.
func isLookalike(a []byte, b string) (differ bool) {
	if len(a) != len(b) {
		return false
	}
	for i, c := range a {
		x, y := foldHeaderRune(rune(c)), foldHeaderRune(rune(b[i]))
		if x != y {
			return false
		}
		differ = differ || (x == '-' && c != b[i])
	}
	return differ
}

// foldHeader returns a header name in lower case, with a hyphen for each symbol.
func foldHeader(name string) string { return strings.Map(foldHeaderRune, name) }

func foldHeaderRune(r rune) rune {
	switch {
	case 'A' <= r && r <= 'Z':
		return r - 'A' + 'a'
	case 'a' <= r && r <= 'z', '0' <= r && r <= '9':
		return r
	}
	return '-'
}

// DropIdentity returns an [exchange.Middleware.DropIdentity] for some headers. It keeps Authorization and Cookie, which
// the middlewares have yet to verify.
func DropIdentity(names ...string) func(*head.Head) {
	return func(h *head.Head) {
		for _, name := range names {
			if k := head.Lookup(name); k != head.Authorization && k != head.Cookie {
				dropLookalikes(h, name)
				_ = h.Delete(name) // fails only for framing headers
			}
		}
	}
}

package middleware

import (
	"bytes"
	"strings"

	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/route"
)

// StripPrefix returns a middleware that removes the first matching prefix from the path and adds it to
// X-Forwarded-Prefix. Prefixes are normalized and compared byte by byte, as in Traefik: /api turns /apis into /s. To
// match whole segments only, use /api/ in the router's rule.
func StripPrefix(name string, prefixes []string) *exchange.Middleware {
	type prefix struct {
		path  []byte // in normalized form
		value string // as configured, for X-Forwarded-Prefix
	}
	var list []prefix
	for _, p := range prefixes {
		if p = strings.TrimSpace(p); p != "" {
			list = append(list, prefix{[]byte(route.Argument(p)), p})
		}
	}
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		path := x.Head().Path()
		for _, p := range list {
			if !bytes.HasPrefix(path, p.path) {
				continue
			}
			// This fails only if the head is full; the backend can do without the field.
			_ = x.Head().Add("X-Forwarded-Prefix", p.value)
			return setStrippedPath(x, path[len(p.path):])
		}
		return exchange.Next
	}}
}

// pathEmptied is the key of an exchange's value that is true if the path / stands for an empty path.
var pathEmptied = new(exchange.Middleware)

// setStrippedPath sets the path to what remains after a prefix.
func setStrippedPath(x *exchange.Exchange, rest []byte) exchange.Action {
	x.SetValue(pathEmptied, len(rest) == 0)
	return exchange.RewritePath(x, "/", bytes.TrimLeft(rest, "/")) // with two slashes, it would name another host
}

package middleware

import (
	"strings"

	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/route"
)

// ReplacePath returns a middleware that replaces the path and sends the old one in X-Replaced-Path. The query is kept.
func ReplacePath(name, path string) *exchange.Middleware {
	fixed := route.Argument("/" + strings.TrimLeft(path, "/"))
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		before := x.Head().Path()
		if before[0] != '/' { // OPTIONS * has no path
			return exchange.Next
		}
		setReplacedPath(x.Head(), before)
		return exchange.RewritePath(x, fixed, nil)
	}}
}

// setReplacedPath sends the original path to the backend. It overwrites a value from the client.
func setReplacedPath(h *head.Head, path []byte) {
	_ = h.SetBytes("X-Replaced-Path", path) // fails only if the head is full; the backend can do without
}

package middleware

import (
	"bytes"
	"regexp"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/route"
)

// BlockPath returns a middleware that rejects a request if a pattern matches any path that a server might read in it.
func BlockPath(name string, patterns []*regexp.Regexp, status int) *exchange.Middleware {
	allowed := func(path []byte) bool {
		return !matchesAny(patterns, path) && (bytes.IndexByte(path, '%') < 0 || !matchesAny(patterns, decoded(path)))
	}
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		if route.EveryReading(x.Head().Path(), allowed) {
			return exchange.Next
		}
		x.SetDetail("blocked-path")
		x.Reject(status, accesslog.Denied)
		return exchange.Answered
	}}
}

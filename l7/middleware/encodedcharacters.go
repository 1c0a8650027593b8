package middleware

import (
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/route"
)

// EncodedCharacters returns a middleware that answers 400 if the path contains one of the refused characters in
// percent-encoded form. It checks the path as earlier middlewares have changed it.
func EncodedCharacters(name string, refused route.Encoded) *exchange.Middleware {
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		if !refused.In(x.Head().Path()) {
			return exchange.Next
		}
		x.SetDetail("encoded-character")
		x.Reject(400, accesslog.BadRequest)
		return exchange.Answered
	}}
}

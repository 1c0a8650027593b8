package middleware

import (
	"errors"
	"regexp"

	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// Rewrite replaces all matches of a pattern. The replacement may refer to groups as $1 or ${name}.
type Rewrite struct {
	Pattern     *regexp.Regexp
	Replacement []byte
}

// HeaderRewrite is a Rewrite for each value of a header.
type HeaderRewrite struct {
	Header string
	Rewrite
}

// RewriteHeaders returns a middleware that rewrites the values of request and response headers.
func RewriteHeaders(name string, request, response []HeaderRewrite) *exchange.Middleware {
	return &exchange.Middleware{
		Name:    name,
		Request: func(x *exchange.Exchange) exchange.Action { return nextUnlessFull(x, rewriteAll(x.Head(), request)) },
		Response: func(x *exchange.Exchange) {
			_ = rewriteAll(x.ResponseHead(), response) // an invalid value is dropped
		},
	}
}

func rewriteAll(h *head.Head, rewrites []HeaderRewrite) (err error) {
	for _, r := range rewrites {
		var values [][]byte
		for value := range h.Values(r.Header) {
			values = append(values, r.Pattern.ReplaceAll(value, r.Replacement))
		}
		err = errors.Join(err, h.Delete(r.Header))
		for _, value := range values {
			err = errors.Join(err, h.AddBytes(r.Header, head.Trim(value)))
		}
	}
	return err
}

package middleware

import (
	"math"

	"github.com/weirlb/weir/internal/rule/expression"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// maxExpressionAttempts limits the attempts that a retry expression may cause, the first included.
const maxExpressionAttempts = 10

// BufferingOptions configure a buffering middleware.
type BufferingOptions struct {
	MaxRequest, MemRequest   int64  // request body in bytes: the maximum size, 0 = no limit; the most in memory, 0 = streamed
	MaxResponse, MemResponse int64  // response body in bytes: the maximum size, 0 = no limit; the most that is buffered
	RetryExpression          string // with the functions of [expression.Retry]; empty = no retry
	ChunkedOnly              bool   // stream a request body whose length is known
}

// Buffering returns a middleware that forwards a request or response only after its whole body has arrived. A request
// body that exceeds the memory goes to a temporary file, and such a response body is streamed from then on. A request
// body above the maximum size is answered with 413, a response body above it with 500. gRPC calls and streaming
// responses are not buffered. The error is the expression's.
func Buffering(name string, o BufferingOptions) (*exchange.Middleware, error) {
	m := &exchange.Middleware{Name: name, Request: o.request}
	if o.RetryExpression == "" {
		return m, nil
	}
	condition, err := expression.Parse(o.RetryExpression, expression.Retry())
	if err != nil {
		return nil, err
	}
	calls, maxResent := condition.Calls(), int64(math.MaxInt64)
	if o.MemRequest == 0 {
		maxResent = 0
	}
	m.Outcome = func(x *exchange.Exchange, status int) bool {
		n := x.Attempts()
		if n == 0 || n >= maxExpressionAttempts || status < 200 || !x.Replayable(maxResent) ||
			!condition.Holds(func(i int) expression.Value { return expressionValue(x, calls[i].Name, status) }) {
			return false
		}
		return x.Retry(status, 0)
	}
	return m, nil
}

// expressionValue evaluates a function of a retry expression.
func expressionValue(x *exchange.Exchange, call string, status int) expression.Value {
	switch call {
	case "Attempts":
		return expression.Value{Number: float64(x.Attempts())}
	case "IsNetworkError":
		return expression.Value{Bool: status == 502 || status == 504}
	case "RequestMethod":
		return expression.Value{Text: string(x.Head().Method())}
	}
	return expression.Value{Number: float64(status)}
}

func (o *BufferingOptions) request(x *exchange.Exchange) exchange.Action {
	x.BufferResponse(o.MemResponse, o.MaxResponse)
	if o.MaxRequest > 0 && !x.LimitBody(o.MaxRequest) {
		x.Reject(413, accesslog.BodyTooLarge)
		return exchange.Answered
	}
	h := x.Head()
	// A streaming gRPC call may wait for a response before it ends its body.
	streamed := o.MemRequest == 0 || (o.ChunkedOnly && h.Framing().Kind == head.Length) ||
		head.IsGRPC(h.Value(head.ContentType))
	if !streamed {
		return x.BufferBody(o.MemRequest)
	}
	if o.RetryExpression != "" {
		x.KeepBody(o.MemRequest)
	}
	return exchange.Next
}

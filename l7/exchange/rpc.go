package exchange

import (
	"bytes"
	"net/http"
	"strconv"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
)

// gRPC status codes that weir uses (github.com/grpc/grpc/blob/master/doc/statuscodes.md).
const (
	grpcCancelled         = 1
	grpcUnknown           = 2
	grpcDeadlineExceeded  = 4
	grpcPermissionDenied  = 7
	grpcResourceExhausted = 8
	grpcUnimplemented     = 12
	grpcInternal          = 13
	grpcUnavailable       = 14
	grpcDataLoss          = 15
	grpcUnauthenticated   = 16
	grpcStatuses          = 17 // number of codes
)

// grpcNames are the names of the status codes.
var grpcNames = [grpcStatuses]string{
	"OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS",
	"PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED",
	"INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED",
}

// maxTimeoutDigits is the maximum length of grpc-timeout's number (PROTOCOL-HTTP2.md).
const maxTimeoutDigits = 8

// grpcCall is the gRPC state of an exchange.
type grpcCall struct {
	active       bool
	grpcWeb      bool      // gRPC-Web: trailers are sent in the body
	until        time.Time // the deadline, also of other requests (see LimitTime); zero if none
	expired      bool      // the deadline has passed
	status       int       // the gRPC status plus one; zero if unknown
	awaitsStatus bool      // the response has begun without a status
	httpStatus   int       // the HTTP status behind a gRPC error that weir generated
}

// bidirectional reports whether either side may send or idle at any time. gRPC-Web clients send the request first.
func (g *grpcCall) bidirectional() bool { return g.active && !g.grpcWeb }

// enterCall treats the request as a gRPC call.
func (x *Exchange) enterCall() {
	x.rpc.active = true
	if v, ok := x.request.head.Get("grpc-timeout"); ok {
		if d, ok := grpcTimeout(v); ok {
			x.LimitTime(d)
		}
	}
}

// EnterWebCall treats the request as a gRPC-Web call, whose trailers are sent in the body. For Request hooks.
func (x *Exchange) EnterWebCall() {
	x.enterCall()
	x.rpc.grpcWeb = true
}

// grpcTimeout parses grpc-timeout: a number and a unit.
func grpcTimeout(v []byte) (time.Duration, bool) {
	digits := len(v) - 1
	if digits < 1 || digits > maxTimeoutDigits {
		return 0, false
	}
	n, err := strconv.ParseUint(string(v[:digits]), 10, 32)
	if err != nil {
		return 0, false
	}
	unit := time.Duration(0)
	switch v[digits] {
	case 'H':
		unit = time.Hour
	case 'M':
		unit = time.Minute
	case 'S':
		unit = time.Second
	case 'm':
		unit = time.Millisecond
	case 'u':
		unit = time.Microsecond
	case 'n':
		unit = time.Nanosecond
	default:
		return 0, false
	}
	const most = 1 << 62
	if n > uint64(most/unit) {
		return most, true
	}
	return time.Duration(n) * unit, true
}

// pastDeadline reports whether the deadline has passed, or is so close that the server may have acted on it.
func (g *grpcCall) pastDeadline() bool {
	const little = 50 * time.Millisecond
	return g.expired || (!g.until.IsZero() && time.Until(g.until) < little)
}

// grpcOf maps an HTTP status to a gRPC one (doc/http-grpc-status-mapping.md).
func grpcOf(status int) int {
	switch status {
	case 400:
		return grpcInternal
	case 401:
		return grpcUnauthenticated
	case 403:
		return grpcPermissionDenied
	case 404:
		return grpcUnimplemented
	case 429, 502, 503, 504:
		return grpcUnavailable
	}
	return grpcUnknown
}

// httpOf maps a gRPC status to an HTTP one for health checks and retries, as Envoy does: failures of the server are
// 5xx, errors of the caller are 200.
func httpOf(status int) int {
	switch status {
	case grpcUnknown, grpcInternal, grpcDataLoss:
		return 500
	case grpcUnimplemented:
		return 501
	case grpcUnavailable:
		return 503
	case grpcDeadlineExceeded:
		return 504
	case grpcResourceExhausted:
		return 429
	}
	return 200
}

// makeError turns a response that weir generated into a gRPC error without a body.
func (g *grpcCall) makeError(res *response, status int, reason accesslog.Reason) {
	h := &res.head
	g.httpStatus = status
	code, message := grpcOf(status), strconv.Itoa(status)+" "+http.StatusText(status)
	switch {
	case g.pastDeadline():
		code, message = grpcDeadlineExceeded, "the deadline of the call has passed"
	case reason != accesslog.Unknown:
		message += " (" + reason.String() + ")"
	}
	g.status = code + 1
	_ = h.SetStatus(200, "OK") // cannot fail
	_ = h.Set("Content-Type", "application/grpc")
	_ = h.Set("grpc-status", strconv.Itoa(code))
	_ = h.Set("grpc-message", message)
	h.SetFraming(head.Framing{Kind: head.Length})
	if res.client.HTTP2() {
		h.DeleteReceived(head.ContentLength) // END_STREAM marks the end
	}
}

// endWithTrailers ends a call whose response has begun by sending error trailers, and reports whether it could.
func (x *Exchange) endWithTrailers(by accesslog.Side, reason accesslog.Reason) bool {
	c := x.client
	if !x.rpc.active || x.rpc.grpcWeb || (x.phase != answering && x.phase != wrapped) || !x.response.unchunked ||
		!c.HTTP2() || c.Stream == nil || c.Stream.Failed() != nil {
		return false
	}
	x.log.by, x.log.reason = by, reason
	code, message := x.rpc.abortStatus(reason, x.log.detail)
	x.detach()
	x.rpc.status = code + 1
	t := c.Trailers()
	out := append(strconv.AppendInt(append((*t)[:0], "grpc-status: "...), int64(code), 10), "\r\ngrpc-message: "...)
	*t = append(append(out, message...), "\r\n"...)
	x.finish()
	return true
}

// abortStatus returns the gRPC status and message for a response that was cut off (PROTOCOL-HTTP2.md, Errors).
func (g *grpcCall) abortStatus(reason accesslog.Reason, detail string) (code int, message string) {
	switch {
	case g.pastDeadline():
		return grpcDeadlineExceeded, "the deadline of the call has passed"
	case detail == "h2-reset-cancel":
		code = grpcCancelled
	case detail == "h2-reset-enhance-your-calm":
		code = grpcResourceExhausted
	case reason == accesslog.BadResponse, len(detail) > 9 && detail[:9] == "h2-reset-":
		code = grpcInternal
	default:
		code = grpcUnavailable
	}
	message = "the server's answer broke off (" + reason.String()
	if detail != "" {
		message += ", " + detail
	}
	return code, message + ")"
}

// setStatus stores the gRPC status v if it is valid.
func (g *grpcCall) setStatus(v []byte) {
	if n, ok := head.ParseLength(v); ok && n < grpcStatuses {
		g.status = int(n) + 1
	}
}

// readHeadStatus reads the status from the response head, where a trailers-only response has it.
func (g *grpcCall) readHeadStatus(res *response) {
	if !g.active {
		return
	}
	v, found := res.head.Get("grpc-status")
	g.status, g.awaitsStatus = 0, !found && res.upstreamStatus == 200 && head.IsGRPC(res.head.Value(head.ContentType))
	if found {
		g.setStatus(v)
	}
}

// mappedStatus returns the server's status, with a gRPC error mapped to HTTP.
func (g *grpcCall) mappedStatus(res *response) int {
	if g.active && g.status > 0 && res.upstreamStatus == 200 {
		return httpOf(g.status - 1)
	}
	return res.upstreamStatus
}

// declined reports whether the server has refused the call as UNAVAILABLE, without any content.
func (g *grpcCall) declined(res *response) bool {
	return g.active && res.upstreamStatus == 200 && g.status == grpcUnavailable+1 && res.status == 0
}

func (g *grpcCall) readTrailerStatus(res *response) {
	if !g.active || g.status > 0 || res.upstreamStatus != 200 {
		return
	}
	for lines := *res.trailers(); len(lines) > 0; {
		var line []byte
		line, lines, _ = bytes.Cut(lines, []byte("\r\n"))
		name, value, _ := bytes.Cut(line, []byte(":"))
		if head.EqualFold(name, "grpc-status") {
			g.awaitsStatus = false
			g.setStatus(head.Trim(value))
		}
	}
}

// TakeTrailers removes the response's trailers and returns them. They are valid until the exchange ends.
func (x *Exchange) TakeTrailers() []byte {
	x.rpc.readTrailerStatus(&x.response)
	at := x.response.trailers()
	section := *at
	*at = section[:0]
	return section
}

package exchange

import (
	"crypto/tls"
	"log/slog"
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
)

// Action is what happens after a Request hook.
type Action uint8

const (
	Next     Action = iota // continue with the next middleware, or the service
	Answered               // the hook has answered, by Exchange.Answer or the like
	Wait                   // the hook has called Exchange.Go, whose callback calls Exchange.Continue or Exchange.Answer
)

// Middleware has hooks for requests and responses, each of which may be nil. They are called on the request's loop and
// must not block. A Middleware is shared by all loops.
type Middleware struct {
	// Name is its name in the configuration.
	Name string
	// ForRouter, if not nil, returns the middleware that a router uses in place of this one. The server calls it on one
	// goroutine, whenever it builds a route.
	ForRouter func(router string) *Middleware
	// Request is called before the request is sent to the service, and may edit it.
	Request func(*Exchange) Action
	// Response is called with the response's head before it is sent to the client, and may edit it. The response is a
	// backend's, or weir's own where the service or a later middleware has made it.
	Response func(*Exchange)
	// Outcome is called with the status of each response before anything else happens to it, except for those to
	// clients that break HTTP or leave. It returns true if it has dropped the response, by Exchange.Retry or
	// Exchange.ServePage; later middlewares do not see what ServePage brings.
	Outcome func(x *Exchange, status int) bool
	// Compression has the counters of a compress middleware; nil for others.
	Compression *Compression
	// DropIdentity removes the request headers in which the middleware names the user. AnyOf calls it, because the
	// middleware may be skipped.
	DropIdentity func(*head.Head)
	// ReroutePoint marks where a request continues after Reroute.
	ReroutePoint bool
	// Serves means that the middleware responds to every request, in place of a service.
	Serves bool
}

// Client is the client's address: the peer's, or that of a PROXY header.
func (x *Exchange) Client() netip.AddrPort { return x.client.Stream.Remote() }

// SetUser sets the authenticated user for the access log.
func (x *Exchange) SetUser(name string) { x.log.user = name }

// SetRefusedUser sets the name with which a login failed. Only the access log has it.
func (x *Exchange) SetRefusedUser(name string) { x.log.refusedUser = name }

// User is the authenticated user; empty = nobody.
func (x *Exchange) User() string { return x.log.user }

// Head is the request's head. Request hooks may edit it.
func (x *Exchange) Head() *head.Head { return &x.request.head }

// ResponseHead is the response's head. Response hooks may edit it.
func (x *Exchange) ResponseHead() *head.Head { return &x.response.head }

// Secure reports whether the request came over TLS.
func (x *Exchange) Secure() bool { return x.client.TLS != nil }

// Scheme is http or https, as the client speaks to weir; see ClientScheme.
func (x *Exchange) Scheme() string { return x.client.Scheme() }

// TLS is the state of the client's TLS connection; ok is false without TLS.
func (x *Exchange) TLS() (state tls.ConnectionState, ok bool) { return x.client.TLSState() }

// ServerName is the name that the client sent in the TLS handshake (SNI), or "".
func (x *Exchange) ServerName() string {
	if x.client.TLS == nil {
		return ""
	}
	return x.client.TLS.ServerName
}

// Now is the time at which the current phase began. It costs no system call.
func (x *Exchange) Now() time.Time { return x.log.phaseBegan }

// Routed is when the request was routed.
func (x *Exchange) Routed() time.Time { return x.log.began.Add(max(x.log.routed, 0)) }

// Loop is the index of the exchange's event loop. Counters with a part for each loop need no lock.
func (x *Exchange) Loop() int { return x.worker.Loop.ID() }

// Log is the server's log.
func (x *Exchange) Log() *slog.Logger { return x.worker.server.options.Log }

// LimitTime ends the request if it takes longer than d from its head to the end of the response: with 504, or by
// closing the connection if the response has begun. The shortest limit counts, also that of a gRPC call. For Request
// hooks.
func (x *Exchange) LimitTime(d time.Duration) {
	if until := x.log.began.Add(d); x.rpc.until.IsZero() || until.Before(x.rpc.until) {
		x.rpc.until = until
		x.worker.Loop.Arm(&x.deadline, max(time.Until(until), 0), x)
	}
}

// LimitAttempts ends each attempt that takes longer than d from the end of the request to the end of its response: with
// 504, after which another one may follow, or by closing the connection if the response has begun. The shortest limit
// counts. For Request hooks.
func (x *Exchange) LimitAttempts(d time.Duration) {
	if x.attempt.limit == 0 || d < x.attempt.limit {
		x.attempt.limit = d
	}
}

// SetDetail sets the detail of the access log, which is one of a small set of words, such as "no-key".
func (x *Exchange) SetDetail(word string) { x.log.detail = word }

// SetCause sets the error that made a middleware reject the request. The logs and the admin API show its text, so the
// text must not contain secrets. The client never sees it.
func (x *Exchange) SetCause(err error) { x.log.setCause(accesslog.Unknown, err) }

// RequestID is the request's ID in the access log; empty = none.
func (x *Exchange) RequestID() string { return x.log.requestID }

// SetRequestID sets the request's ID in the access log.
func (x *Exchange) SetRequestID(id string) { x.log.requestID = id }

// Scratch is an empty buffer for short values, which saves an allocation. It is valid until the hook returns or calls
// Scratch again.
func (x *Exchange) Scratch() []byte { return x.worker.short[:0] }

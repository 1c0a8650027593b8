package accesslog

import (
	"net/netip"
	"time"
)

// NotReached is the duration of a phase that was not reached or not completed.
const NotReached time.Duration = -1

// Protocol is the kind of a Record.
type Protocol uint8

// The protocols: a TCP connection, a UDP flow or an HTTP request.
const (
	TCP Protocol = iota
	UDP
	HTTP
)

// String returns "tcp", "udp" or "http".
func (p Protocol) String() string {
	switch p {
	case UDP:
		return "udp"
	case HTTP:
		return "http"
	}
	return "tcp"
}

// TLSMode is how weir handled a connection's TLS.
type TLSMode uint8

// The TLS modes. NoTLS also means that weir did not check for TLS.
const (
	NoTLS TLSMode = iota
	Passthrough
	Terminated
)

// String returns "passthrough", "terminated" or the empty string.
func (m TLSMode) String() string {
	switch m {
	case Passthrough:
		return "passthrough"
	case Terminated:
		return "terminated"
	}
	return ""
}

// Record describes a connection, flow or request that has ended. The encoders neither modify nor retain it.
type Record struct {
	Start    time.Time // when the connection was accepted, or the first request byte or datagram arrived
	Protocol Protocol
	By       Side   // who ended it
	Reason   Reason // why it ended

	Client  netip.AddrPort // the client's address, from the PROXY header if there is one
	Peer    netip.AddrPort // the peer address of the socket; invalid or equal to Client without a PROXY header
	Local   netip.AddrPort // the address to which the client connected
	Backend netip.AddrPort // the backend that served it or was tried last; invalid if none

	SourcePort uint16 // the port that the backend sees; zero if unknown; in JSON only

	Entrypoint string
	Router     string // empty if none matched
	Service    string // empty if none was reached

	Empty       bool            // the client of a connection is known to have sent nothing
	BackendName string          // may be empty; only the HAProxy format uses it
	Open        OpenConnections // only the HAProxy format uses it

	// TLS, for connections and requests.

	ServerName string // SNI as the client sent it, not validated; up to 255 bytes are written
	ALPN       string // negotiated, or with passthrough the first offered; not validated; up to 255 bytes are written
	TLS        TLSMode
	TLSVersion uint16 // as in crypto/tls; zero if unknown, as with passthrough
	TLSCipher  uint16 // as in crypto/tls; zero if unknown

	In  int64 // bytes from the client to the backend; not written for requests
	Out int64 // bytes from the backend to the client; not written for requests

	// For flows only.

	DatagramsIn  int64 // from the client to the backend
	DatagramsOut int64 // from the backend to the client
	Moves        int   // how often it was moved to another backend

	// Phase durations, or NotReached for a phase that was not completed. A flow has only Total.
	Route   time.Duration // from Start to the routing decision: PROXY header, peeking, TLS handshake, request headers
	Queue   time.Duration // waiting for a backend slot; zero without a wait
	Connect time.Duration // all connection attempts together; zero if a connection was reused
	Total   time.Duration // from Start to the end

	Retries int // connection attempts after the first; for flows see Moves

	// For failures only.

	Err        error  // the underlying error; nil if Reason and Detail say everything
	Middleware string // the HTTP middleware that rejected the request; empty if none did
	Cause      string // what failed; Buffer sets it before it encodes the record
	Hint       string // the setting or action that fixes the failure; Buffer sets it together with Cause

	// For HTTP requests only, except Detail. The strings may hold any bytes that a client sent.

	Method    string   // up to 32 bytes are written
	Host      string   // with the port if the client sent one; up to 261 bytes are written, a DNS name and a port
	Target    string   // as the client sent it; up to 2048 bytes are written
	Proto     string   // such as "HTTP/1.1"; up to 32 bytes are written
	Scheme    string   // "http" or "https"; up to 32 bytes are written
	User      string   // the authenticated user; up to 255 bytes are written
	RequestID string   // the request's id; up to 128 bytes are written, in JSON only
	TraceID   [16]byte // W3C trace ID; in JSON only; zero if none
	SpanID    [8]byte  // ID of weir's own span; in JSON only; zero if none
	Detail    string   // more about Reason, such as "bad-length"; up to 255 bytes are written

	Unlogged     bool   // the request's router or entrypoint excludes it from the log
	Internal     bool   // weir itself has served the request; only Traefik's dialect uses it
	ForwardedFor string // X-Forwarded-For from a trusted proxy; only Traefik's dialect uses it
	BackendHost  string // name and port of the backend, if it has a name; only Traefik's dialect uses it

	Headers []byte // from Buffer.AppendHeader

	Status       int // sent to the client; zero if none
	OriginStatus int // from the backend; zero if none
	GRPC         int // gRPC status plus one; zero if the call is not gRPC or had no status

	RequestSize  int64  // bytes of content from the client
	ResponseSize int64  // bytes of content to the client
	OriginSize   int64  // bytes of content from the backend
	OriginScheme string // protocol used with the backend: http or https
	RequestCount int    // number of the request on its connection, starting at 1

	FirstByte time.Duration // from Start to the backend's response headers; NotReached if there were none
	Origin    time.Duration // from sending the request to the end of the response; NotReached if it did not end
	Reused    bool          // an open connection to the backend was reused
}

// failed reports whether r describes a failure, including a server's own 5xx response.
func (r *Record) failed() bool { return failed(r.Reason, r.Status) }

// Termination returns two letters similar to HAProxy's termination state. The first is the cause: C client, S backend,
// c client timeout, s server timeout, P rejected by weir (rule, limit, invalid syntax), D backend down, K stopped by an
// operator, I internal error, - normal end. The second is the phase: R before routing, Q queued, C connecting, H
// waiting for HTTP response headers, D transferring data, - normal end. A flow with a backend is always in phase D, and
// an idle timeout is its normal end.
func (r *Record) Termination() (who, phase byte) {
	reason := r.Reason
	if reason >= reasonEnd {
		reason = Unknown
	}
	t := reasons[reason].term
	if r.Protocol == UDP {
		return r.flowTermination(t)
	}
	if t.phase != 0 {
		return t.who, t.phase
	}
	switch {
	case r.Route < 0:
		return t.who, 'R'
	case r.Queue < 0:
		return t.who, 'Q'
	case r.Connect < 0:
		return t.who, 'C'
	case r.Protocol == HTTP && r.FirstByte < 0:
		return t.who, 'H'
	}
	return t.who, 'D'
}

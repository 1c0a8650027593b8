package accesslog

import "strings"

// Reason is why a connection, flow or request ended. The set is small and fixed, for metric labels and array indexes.
type Reason uint8

// The reasons, in the order in which they can occur.
const (
	Unknown           Reason = iota // no reason was set, which is a bug in weir
	Limit                           // a limit of the entrypoint, the process, a middleware or a client was reached
	MalformedProxy                  // the PROXY header is invalid, or missing where it is required
	MalformedHello                  // the TLS ClientHello is invalid
	MalformedPostgres               // the PostgreSQL start-up packet is invalid
	SniffTimeout                    // the client did not send what routing needs in time
	TLSHandshake                    // the TLS handshake with the client failed
	BadRequest                      // HTTP: the request is invalid, or its headers are too large
	RequestTimeout                  // HTTP: the request was not received in time
	Misdirected                     // HTTP: the TLS connection is not valid for the requested host
	NoRoute                         // no router matched
	Denied                          // rejected by an allow list
	RateLimited                     // the source opened connections or flows too fast
	CircuitOpen                     // HTTP: a circuit breaker is open
	BodyTooLarge                    // HTTP: the request's body exceeds the limit
	Answered                        // HTTP: a middleware or a redirect responded; a normal end
	NoBackend                       // the service has no usable backend
	QueueFull                       // every backend was at its limit and the queue was full; not for UDP
	QueueTimeout                    // no backend had a free slot within the queue timeout
	Refused                         // every backend tried refused the connection, or a datagram by ICMP
	ConnectTimeout                  // no backend tried accepted the connection in time
	ConnectFailed                   // connecting failed for another reason (unreachable, no local port, ...)
	BadResponse                     // HTTP: the backend's response is invalid
	ResponseTimeout                 // HTTP: the backend sent no response headers in time
	Done                            // both sides have finished; UDP: all expected responses were received
	ClientAbort                     // the client reset the connection, or closed it before it was served
	BackendAbort                    // the backend reset the connection
	IdleTimeout                     // no byte in either direction for the idle timeout; a normal end for a flow
	BackendDown                     // the backend failed its health checks and its connections were closed
	Drain                           // the backend or entrypoint was removed and its drain timeout expired
	Shutdown                        // weir stopped and its grace period expired
	Internal                        // weir ran out of a resource (descriptors, memory), or a bug
	reasonEnd
)

// NumReasons is the length of an array of counters indexed by Reason.
const NumReasons = int(reasonEnd)

// terminationCode is the termination state for a reason. A zero phase means the phase in which the connection ended.
type terminationCode struct{ who, phase byte }

var reasons = [NumReasons]struct {
	word string
	term terminationCode
}{
	Unknown:           {"unknown", terminationCode{'I', 0}},
	Limit:             {"limit", terminationCode{'P', 'R'}},
	MalformedProxy:    {"malformed-proxy", terminationCode{'P', 'R'}},
	MalformedHello:    {"malformed-hello", terminationCode{'P', 'R'}},
	MalformedPostgres: {"malformed-postgres", terminationCode{'P', 'R'}},
	SniffTimeout:      {"sniff-timeout", terminationCode{'c', 'R'}},
	TLSHandshake:      {"tls-handshake", terminationCode{'P', 'R'}},
	BadRequest:        {"bad-request", terminationCode{'P', 'R'}},
	RequestTimeout:    {"request-timeout", terminationCode{'c', 0}},
	Misdirected:       {"misdirected", terminationCode{'P', 'R'}},
	NoRoute:           {"no-route", terminationCode{'P', 'R'}},
	Denied:            {"denied", terminationCode{'P', 'R'}},
	RateLimited:       {"rate-limited", terminationCode{'P', 'R'}},
	CircuitOpen:       {"circuit-open", terminationCode{'P', 'R'}},
	BodyTooLarge:      {"body-too-large", terminationCode{'P', 0}},
	Answered:          {"answered", terminationCode{'-', '-'}},
	NoBackend:         {"no-backend", terminationCode{'S', 'C'}},
	QueueFull:         {"queue-full", terminationCode{'P', 'Q'}},
	QueueTimeout:      {"queue-timeout", terminationCode{'s', 'Q'}},
	Refused:           {"refused", terminationCode{'S', 'C'}},
	ConnectTimeout:    {"connect-timeout", terminationCode{'s', 'C'}},
	ConnectFailed:     {"connect-failed", terminationCode{'S', 'C'}},
	BadResponse:       {"bad-response", terminationCode{'P', 0}},
	ResponseTimeout:   {"response-timeout", terminationCode{'s', 'H'}},
	Done:              {"done", terminationCode{'-', '-'}},
	ClientAbort:       {"client-abort", terminationCode{'C', 0}},
	BackendAbort:      {"backend-abort", terminationCode{'S', 0}},
	IdleTimeout:       {"idle-timeout", terminationCode{'c', 0}},
	BackendDown:       {"backend-down", terminationCode{'D', 0}},
	Drain:             {"drain", terminationCode{'K', 0}},
	Shutdown:          {"shutdown", terminationCode{'K', 0}},
	Internal:          {"internal", terminationCode{'I', 0}},
}

// String returns the reason as the access log writes it, such as "client-abort".
func (r Reason) String() string {
	if r >= reasonEnd {
		r = Unknown
	}
	return reasons[r].word
}

// Label returns the reason as a metric label, such as "client_abort". It allocates, so do not call it for each record.
func (r Reason) Label() string { return strings.ReplaceAll(r.String(), "-", "_") }

// Rejected reports whether r means that the entrypoint rejected the connection or request, normally before it reached a
// backend. Only a request with an invalid, late or oversized body may have been partly forwarded.
func (r Reason) Rejected() bool { return r >= Limit && r <= BodyTooLarge }

// IsLimit reports whether r means that a limit of connections or of a rate was reached.
func (r Reason) IsLimit() bool { return r == Limit || r == RateLimited }

// Side is the party that ended a connection.
type Side uint8

// The sides. Weir is the zero value.
const (
	Weir Side = iota
	Client
	Backend
	Either // the client or the backend
)

// String returns "weir", "client", "backend" or "either".
func (s Side) String() string {
	switch s {
	case Client:
		return "client"
	case Backend:
		return "backend"
	case Either:
		return "either"
	}
	return "weir"
}

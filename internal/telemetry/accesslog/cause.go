package accesslog

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/url"
	"strconv"
	"strings"
	"syscall"
)

// maxCause is the maximum length of a cause in bytes. An error may quote a certificate or a peer's message.
const maxCause = 512

// Cause is an error that describes a failure completely, in place of the general text for its reason. Create each
// Cause once, so that failing does not allocate.
type Cause struct {
	Text string
	Hint string // the setting or action that fixes the failure; empty if there is none
}

func (c *Cause) Error() string { return c.Text }

// ErrHandshakeTimeout is the cause for a client that did not finish its TLS handshake in time.
var ErrHandshakeTimeout error = &Cause{
	"the TLS handshake with the client timed out", "raise the entrypoint's transport.sniffTimeout",
}

// ErrSendTimeout is the cause for a client that stopped reading its response.
var ErrSendTimeout error = &Cause{
	"the client read nothing for too long", "raise the entrypoint's transport.respondingTimeouts.sendTimeout",
}

// errUnencryptedAlert replaces "bad record MAC" during a handshake. In TLS 1.3, OpenSSL rejects a certificate with an
// unencrypted alert, which crypto/tls tries to decrypt.
var errUnencryptedAlert error = &Cause{
	"the client ended the TLS handshake with an unreadable message, probably because it does not trust weir's certificate",
	`give the client the CA's certificate, and check the names in "weir certificates"`,
}

// Throttled is the detail of Limit for an HTTP/2 connection whose new requests are postponed.
const Throttled = "h2-throttled"

// Retried is the detail of Refused for the error response to a DNS query that another server has answered.
const Retried = "retried"

// UnexpectedAudience is the detail of Denied for a valid token that names an audience, where none is configured.
const UnexpectedAudience = "unexpected-audience"

// Replaced is the error of a request for which an error page replaced an error response of weir.
type Replaced struct {
	Reason Reason
	Detail string
	Err    error
}

func (*Replaced) Error() string { return "an error page replaced the response" }

// explain sets r.Cause and r.Hint. It is the only place that formats r.Err.
func (r *Record) explain() {
	reason, detail, err := r.Reason, r.Detail, r.Err
	if original, ok := err.(*Replaced); ok {
		reason, detail, err = original.Reason, original.Detail, original.Err
	}
	if reason == TLSHandshake && err != nil && mentions(err, "local error: tls: bad record MAC") {
		err = errUnencryptedAlert
	}
	if c, ok := err.(*Cause); ok {
		r.Cause, r.Hint = c.Text, c.Hint
		return
	}
	c := r.generalCause(reason, detail)
	if text := errorText(err); text != "" {
		c.Text += ": " + text
		c.Hint = cmp.Or(r.hintFor(reason, err), c.Hint)
	}
	r.Cause, r.Hint = clip(c.Text, maxCause), c.Hint
}

// generalCause returns what the reason and the detail say about a failure.
func (r *Record) generalCause(reason Reason, detail string) Cause {
	if c, ok := detailCauses[detailKey{reason, detail}]; ok {
		return c
	}
	if ExceedsLimit(reason, detail) {
		return requestLimits[detail]
	}
	if c, ok := flowCauses[reason]; ok && r.Protocol == UDP {
		return c
	}
	switch {
	case reason == Done && r.OriginStatus == 508:
		return Cause{"the server reported a forwarding loop", "check that the server's address does not lead to weir"}
	case reason == Done:
		return Cause{"the server responded with status " + strconv.Itoa(r.Status), "read the server's log"}
	case reason == NoRoute && r.Protocol == HTTP:
		return Cause{"no router matches the request", `run "weir explain URL"`}
	case reason == NoRoute && r.TLS != NoTLS && r.ServerName == "":
		return Cause{"the client sent no server name (SNI), and no router matches", "connect by host name"}
	case reason == NoRoute && r.TLS != NoTLS:
		return Cause{
			"no router with tls matches the server name " + strconv.Quote(r.ServerName),
			"add tls to the router, or correct its rule",
		}
	case reason == BackendAbort && r.OriginScheme == "http" && r.OriginStatus == 0:
		return Cause{
			"the server closed the connection without a response",
			"read the server's log; if the server expects TLS, use https:// instead of http://",
		}
	}
	return reasonCauses[reason]
}

// errorText returns the text of err, or "" if err is nil.
func errorText(err error) string {
	if e, ok := err.(*url.Error); ok {
		err = e.Err // the URL may contain a secret
	}
	if err == nil {
		return ""
	}
	return strings.TrimPrefix(err.Error(), "http: ")
}

// hintFor returns the fix for a specific error, or "".
func (r *Record) hintFor(reason Reason, err error) string {
	switch {
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return `raise the limit of open files; see "weir check --host"`
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return "weir may be out of local ports: widen net.ipv4.ip_local_port_range"
	case reason == TLSHandshake:
		return clientTLSHint(err)
	case reason == ConnectFailed, reason == BackendAbort:
		return r.serverTLSHint(reason, err)
	}
	return ""
}

// serverTLSHint returns the fix for a failed TLS handshake with a server. In TLS 1.3, a server rejects a client
// certificate only after the handshake, so the reason may be BackendAbort.
func (r *Record) serverTLSHint(reason Reason, err error) string {
	closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
	plaintext := is[tls.RecordHeaderError](err)
	switch {
	case CertificateHint(err) != "":
		return CertificateHint(err)
	case r.Protocol == HTTP && reason == ConnectFailed && (plaintext || closed):
		return "if the server does not use TLS, use http:// instead of https://"
	case plaintext:
		return "if the server does not use TLS, remove tls from the service's serversTransport"
	case mentions(err, "tls: certificate required", "tls: bad certificate", "tls: unknown certificate authority"):
		return "set certificates in the service's serversTransport to a client certificate that the server accepts"
	case mentions(err, "tls: unrecognized name", "tls: handshake failure", "remote error: tls: internal error"):
		return "the server may require SNI or a client certificate: set serverName or certificates in the " +
			"service's serversTransport"
	case mentions(err, "protocol version"):
		return "weir and the server have no TLS version in common: check the service's serversTransport"
	}
	return ""
}

// CertificateHint returns the fix if err says that a server's certificate cannot be verified, and otherwise "".
func CertificateHint(err error) string {
	switch {
	case is[x509.UnknownAuthorityError](err):
		return "set rootCAs in the service's serversTransport, or insecureSkipVerify to accept any certificate"
	case is[x509.HostnameError](err):
		return "set serverName in the service's serversTransport to a name in the server's certificate, and rootCAs " +
			"if it is self-signed; or set insecureSkipVerify to accept any certificate"
	case is[x509.CertificateInvalidError](err):
		return "replace the server's certificate, or set insecureSkipVerify in the service's serversTransport"
	}
	return ""
}

// clientTLSHint returns the fix for a failed TLS handshake with a client.
func clientTLSHint(err error) string {
	switch {
	case is[*tls.CertificateVerificationError](err), mentions(err, "didn't provide a certificate"):
		return "the client needs a certificate that clientAuth in the router's TLS options accepts"
	case mentions(err, "remote error") && mentions(err, "certificate"):
		return `the client does not trust weir's certificate; see "weir certificates"`
	case mentions(err, "unsupported versions", "no cipher suite"):
		return "check minVersion and cipherSuites in the router's TLS options"
	case mentions(err, "application protocols"):
		return "check alpnProtocols in the router's TLS options"
	}
	return ""
}

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// mentions reports whether the text of err contains one of the phrases. crypto/tls has no types for most errors.
func mentions(err error, phrases ...string) bool {
	text := err.Error()
	for _, phrase := range phrases {
		if strings.Contains(text, phrase) {
			return true
		}
	}
	return false
}

const (
	seeServers    = `see "weir servers"`
	raiseCapacity = `see "weir status"; if the servers are healthy, ` + "add servers, or raise their maxConnections or "
	raiseHoldFor  = "; if no server was usable, as during a failover, raise holdFor"
)

// reasonCauses has the general cause for each reason except Done.
var reasonCauses = [NumReasons]Cause{
	Unknown:           {"weir recorded no reason, which is a bug", ""},
	Limit:             {"a limit was reached", ""},
	MalformedProxy:    {"the PROXY protocol header is invalid or missing", "check the entrypoint's proxyProtocol"},
	MalformedHello:    {"the client's first message is invalid", "check that the client uses the right protocol"},
	MalformedPostgres: {"the client sent unexpected data with its PostgreSQL request for encryption", ""},
	SniffTimeout:      {"the client did not send enough in time", "raise the entrypoint's transport.sniffTimeout"},
	TLSHandshake:      {"the TLS handshake with the client failed", ""},
	BadRequest:        {"the request is invalid", ""},
	RequestTimeout: {
		"the client sent the request too slowly",
		"raise the entrypoint's transport.respondingTimeouts.readTimeout",
	},
	Misdirected: {
		"the TLS connection is not valid for the requested host",
		"use the same host name in TLS and HTTP, and the same TLS options in all routers of the host",
	},
	NoRoute: {
		"no router matches the connection, which has no TLS and so no server name",
		`enable TLS in the client, or run "weir explain tcp://HOST:PORT"`,
	},
	Denied:         {"the client is not allowed", ""},
	RateLimited:    {"the client exceeded a rate limit", "raise average or burst in the rateLimit middleware"},
	CircuitOpen:    {"the circuit breaker is open", "fix the errors or the latency that tripped it"},
	BodyTooLarge:   {"the request body is too large", "raise maxRequestBodyBytes in the entrypoint or middleware"},
	Answered:       {"a middleware or a service with a fixed response generated the error", ""},
	NoBackend:      {"the service has no usable server", seeServers},
	QueueFull:      {"no server is available, and the queue is full", raiseCapacity + "queue.limit"},
	QueueTimeout:   {"no server became available in time", raiseCapacity + "queue.timeout" + raiseHoldFor},
	Refused:        {"cannot connect to the server", "check that the server is running and listens on this address"},
	ConnectTimeout: {"connecting to the server timed out", "check firewalls and the scheme, or raise connect.timeout"},
	ConnectFailed:  {"cannot connect to the server", ""},
	BadResponse:    {"the server's response is invalid", ""},
	ResponseTimeout: {
		"the server sent no response headers in time",
		"raise forwardingTimeouts.responseHeaderTimeout in the service's serversTransport; by default, the " +
			"entrypoint's transport.respondingTimeouts.streamIdleTimeout applies",
	},
	ClientAbort:  {"the client closed the connection", ""},
	BackendAbort: {"the connection to the server ended early", "read the server's log"},
	IdleTimeout: {
		"the server sent nothing for too long", "raise the entrypoint's transport.respondingTimeouts.streamIdleTimeout",
	},
	BackendDown: {"the server went down", seeServers},
	Drain:       {"the server or entrypoint was drained or removed", ""},
	Shutdown:    {"weir stopped", "raise the entrypoint's transport.lifeCycle.graceTimeOut"},
	Internal:    {"internal error", "read weir's log"},
}

// flowCauses replaces general causes for UDP.
var flowCauses = map[Reason]Cause{
	ResponseTimeout: {"the server did not respond to the datagram", "check the server and firewalls"},
	Refused:         {"the server is unreachable or returned an error", "check that the server is running, and read its log"},
	QueueFull:       {"all usable servers are at their limit", "add servers, or raise their maxConnections"},
	Internal:        {"cannot open a socket to the server", `see "weir check --host"`},
}

type detailKey struct {
	reason Reason
	detail string
}

var (
	headersTooLarge         = Cause{"the request headers are too large", "raise the entrypoint's http.maxHeaderBytes"}
	responseHeadersTooLarge = Cause{
		"the server's response headers are too large",
		"raise maxResponseHeaderBytes in the service's serversTransport",
	}
	tooManyResponseHeaders = Cause{
		"the server's response has too many headers", "raise maxResponseHeaders in the service's serversTransport",
	}
	tooManyInterim = Cause{
		"the server sent too many 1xx responses", "raise maxInterimResponses in the service's serversTransport",
	}
	tooManyHeaders = Cause{"the request has too many headers", "raise the entrypoint's http.maxHeaders"}
)

const raiseResets = "raise the entrypoint's http2.maxResetsPerSecond"

// requestLimits has the causes for requests that exceed a limit, by the detail of BadRequest.
var requestLimits = map[string]Cause{
	"long-head":         headersTooLarge,
	"long-field":        headersTooLarge,
	"long-request-line": headersTooLarge,
	"h2-long-block":     headersTooLarge,
	"many-fields":       tooManyHeaders,
	"h2-fields":         tooManyHeaders,
	"server-head-limit": {"the request headers are too large for the HTTP/2 server", "raise the server's limit"},
	"long-trailer": {
		"the request trailers are too large or too many", "raise the entrypoint's http.maxHeaderBytes or http.maxHeaders",
	},
	"h2-resets": {
		"the client opened too many streams that it cancelled at once, or that were invalid", raiseResets,
	},
	"h2-flood": {
		"the client sent too many control frames", "raise the entrypoint's http2.maxControlFramesPerSecond",
	},
}

// ExceedsLimit reports whether a request was rejected by a limit that can be raised, although it may be well-formed.
func ExceedsLimit(reason Reason, detail string) bool {
	_, ok := requestLimits[detail]
	return ok && reason == BadRequest
}

// detailCauses has the causes that are more specific than the cause for their reason.
var detailCauses = map[detailKey]Cause{
	{BadRequest, "bad-path"}: {
		"the path is invalid", "check the entrypoint's http.encodedCharacters and http.sanitizePath",
	},
	{BadRequest, "encoded-character"}: {"the path has an encoded character that is not allowed", ""},

	{BadResponse, "bad-status-line"}: {
		"the server's response is not HTTP/1.1",
		"check the port; use https:// if the server expects TLS, or h2c:// if it speaks only HTTP/2",
	},
	{BadResponse, "long-response"}: {
		"the response body is too large", "raise maxResponseBodyBytes in the buffering middleware",
	},
	{BadResponse, "long-trailer"}: {
		"the server's response trailers are too large or too many",
		"raise maxResponseHeaderBytes or maxResponseHeaders in the service's serversTransport",
	},
	{BackendAbort, "h2-flood"}: {
		"the server sent too many control frames", "raise maxControlFramesPerSecond in the service's serversTransport",
	},
	{BadResponse, "long-head"}:            responseHeadersTooLarge,
	{BadResponse, "long-field"}:           responseHeadersTooLarge,
	{BadResponse, "long-request-line"}:    responseHeadersTooLarge,
	{BackendAbort, "h2-long-block"}:       responseHeadersTooLarge,
	{BadResponse, "many-fields"}:          tooManyResponseHeaders,
	{BackendAbort, "h2-fields"}:           tooManyResponseHeaders,
	{BadResponse, "many-interim"}:         tooManyInterim,
	{BadResponse, "unasked-101"}:          {"the server's 101 response does not match an upgrade request", ""},
	{BadResponse, "bad-websocket-accept"}: {"the server's Sec-WebSocket-Accept header is wrong", ""},
	{BadResponse, "not-switched"}:         {"the server did not switch to WebSocket", "check the path"},

	{Limit, "server-connections"}: {
		"weir has reached its limit of connections to servers",
		`raise the limit of open files; see "weir check --host"`,
	},
	{Refused, Retried}:   {"another server answered after this one had returned an error", "read the server's log"},
	{Limit, Throttled}:   {"the client cancels many requests, so its new requests are delayed", raiseResets},
	{Limit, "in-flight"}: {"too many requests are in flight", "raise amount in the inFlightReq middleware"},
	{Limit, "body-file"}: {
		"cannot buffer the request body in a temporary file", "free disk space, or set TMPDIR to a writable directory",
	},
	{Limit, "auth-busy"}: {"too many requests are waiting for authentication", ""},

	{
		Denied, "auth-failed",
	}: {"the authentication server failed", "check address and tls in the forwardAuth middleware"},
	{Denied, "auth-timeout"}: {"the authentication server timed out", "raise timeout in the forwardAuth middleware"},
	{Denied, "auth-long-answer"}: {
		"the authentication server's response is too large", "raise maxResponseBodySize in the forwardAuth middleware",
	},
	{Denied, "auth-long-head"}: {
		"the authentication server's response headers are too large",
		"raise maxResponseHeaderBytes in the forwardAuth middleware",
	},
	{Denied, "auth-long-body"}:  {"the request body is too large", "raise maxBodySize in the forwardAuth middleware"},
	{Denied, "auth-denied"}:     {"the authentication server rejected the request", ""},
	{Denied, "no-credentials"}:  {"the request has no credentials", ""},
	{Denied, "bad-credentials"}: {"the user name or the password is wrong", ""},
	{Denied, "bad-host"}:        {"the host is not allowed", "check allowedHosts in the headers middleware"},
	{Denied, "no-middleware"}:   {"the middleware is invalid or undefined", seeProblems},
	{Denied, "no-keys"}:         {"the JWT key set could not be fetched", "weir's log has the error"},
	{Denied, "no-token"}:        {"the request has no token", ""},
	{Denied, "bad-token"}:       {"the token is malformed", ""},
	{Denied, "unknown-key"}:     {"the token was signed with an unknown key", ""},
	{Denied, "bad-signature"}:   {"the token's signature is wrong", ""},
	{Denied, "token-expired"}:   {"the token has expired", ""},
	{Denied, "token-not-yet"}:   {"the token is not valid yet", ""},
	{Denied, "no-expiry"}:       {"the token has no expiry time", ""},
	{Denied, "wrong-issuer"}:    {"the token has another issuer", ""},
	{Denied, "wrong-audience"}:  {"the token has another audience", ""},
	{Denied, "wrong-claim"}:     {"the token lacks a required claim", ""},
	{Denied, UnexpectedAudience}: {
		"a valid token was rejected, because it names an audience and the middleware has none",
		"if the token is meant for this application, set audience in the jwt middleware",
	},

	{Answered, "bad-location"}: {"the redirect's location is invalid", "check replacement in the middleware"},
}

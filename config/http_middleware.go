package config

import (
	"fmt"
	"net/netip"
	"strings"
)

// HTTPMiddleware has exactly one member set.
type HTTPMiddleware struct {
	AddPrefix         *AddPrefix            `yaml:"addPrefix" provider:"yes" restricts:"no" doc:"Adds a prefix to the path."`
	BasicAuth         *BasicAuth            `yaml:"basicAuth" provider:"yes" doc:"Authenticates users by name and password."`
	ContentType       *ContentType          `yaml:"contentType" toggle:"bool" provider:"yes" restricts:"no" doc:"Sets a missing Content-Type of responses, detected from the first bytes of the body."`
	DigestAuth        *DigestAuth           `yaml:"digestAuth" provider:"yes" doc:"Authenticates users by password with digest authentication."`
	EncodedCharacters *PathCharacters       `yaml:"encodedCharacters" provider:"yes" doc:"Rejects paths with certain percent-encoded characters with 400."`
	ForwardAuth       *ForwardAuth          `yaml:"forwardAuth" provider:"yes" doc:"Lets an external server authorize requests."`
	GRPCWeb           *GRPCWeb              `yaml:"grpcWeb" provider:"yes" restricts:"no" doc:"Converts gRPC-Web calls of browsers to gRPC."`
	Headers           *Headers              `yaml:"headers" provider:"yes" doc:"Edits headers, and sets CORS and security headers."`
	InFlightReq       *InFlightReq          `yaml:"inFlightReq" provider:"yes" doc:"Limits the number of concurrent requests."`
	IPDenyList        *HTTPIPDenyList       `yaml:"ipDenyList" provider:"yes" doc:"Rejects requests from the listed client addresses."`
	JWT               *JWT                  `yaml:"jwt" provider:"yes" doc:"Authenticates requests by a signed token."`
	Plugin            map[string]RawOptions `yaml:"plugin" secret:"all" provider:"yes" doc:"A middleware that was compiled in, by its kind, with its own options; see docs/development/writing-middleware.md."`
	PassTLSClientCert *PassTLSClientCert    `yaml:"passTLSClientCert" provider:"yes" doc:"Passes the client certificate to the server."`
	RequestID         *RequestID            `yaml:"requestID" toggle:"bool" provider:"yes" restricts:"no" doc:"Gives every request a unique ID."`
	Timeout           *RequestTimeout       `yaml:"timeout" provider:"yes" restricts:"no" doc:"Limits the time of whole requests."`

	StripPrefix    *StripPrefix     `yaml:"stripPrefix" provider:"yes" restricts:"no" doc:"Removes a prefix from the path."`
	RedirectScheme *RedirectScheme  `yaml:"redirectScheme" provider:"yes" doc:"Redirects requests with another scheme or port."`
	IPAllowList    *HTTPIPAllowList `yaml:"ipAllowList" provider:"yes" doc:"Accepts only requests from the listed client addresses."`
	RateLimit      *HTTPRateLimit   `yaml:"rateLimit" provider:"yes" doc:"Limits the request rate of each client."`

	Buffering        *Buffering        `yaml:"buffering" provider:"yes" doc:"Buffers bodies before they are forwarded."`
	CircuitBreaker   *CircuitBreaker   `yaml:"circuitBreaker" provider:"yes" restricts:"no" doc:"Rejects requests for a while when too many fail or are slow."`
	Chain            *Chain            `yaml:"chain" provider:"yes" doc:"Combines other middlewares."`
	Compress         *Compress         `yaml:"compress" toggle:"bool" provider:"yes" restricts:"no" doc:"Compresses response bodies."`
	Errors           *ErrorPages       `yaml:"errors" provider:"yes" restricts:"no" doc:"Replaces responses with certain statuses by pages of another service."`
	RedirectRegex    *RedirectRegex    `yaml:"redirectRegex" provider:"yes" doc:"Redirects requests whose URL matches a regular expression."`
	ReplacePath      *ReplacePath      `yaml:"replacePath" provider:"yes" doc:"Replaces the path."`
	ReplacePathRegex *ReplacePathRegex `yaml:"replacePathRegex" provider:"yes" doc:"Replaces matches of a regular expression in the path."`
	Retry            *Retry            `yaml:"retry" provider:"yes" restricts:"no" doc:"Sends requests again if the service cannot be reached or responds with certain statuses."`
	StripPrefixRegex *StripPrefixRegex `yaml:"stripPrefixRegex" provider:"yes" restricts:"no" doc:"Removes a prefix that matches a regular expression from the path."`
}

// AddPrefix adds a prefix to the path of a request.
type AddPrefix struct {
	Prefix string `yaml:"prefix" need:"true" secret:"no" provider:"yes" doc:"The prefix; a missing / at its start is added."`
}

func (p *AddPrefix) check(c *checker, at string) { checkAbsolutePath(c, at+".prefix", &p.Prefix) }

// StripPrefix removes the first matching prefix from the path.
type StripPrefix struct {
	Prefixes   []string `yaml:"prefixes" need:"true" secret:"no" provider:"yes" doc:"Prefixes; the first that matches is removed and sent to the server in X-Forwarded-Prefix."`
	ForceSlash bool     `yaml:"forceSlash" provider:"yes" doc:"Accepted for compatibility with Traefik; always true: the remaining path starts with a /."`
}

func (s *StripPrefix) setDefaults() { s.ForceSlash = true }

func (s *StripPrefix) check(c *checker, at string) {
	for i, prefix := range s.Prefixes {
		here := fmt.Sprintf("%s.prefixes[%d]", at, i)
		prefix = strings.TrimSpace(prefix)
		s.Prefixes[i] = prefix
		if prefix != "" && !strings.HasPrefix(prefix, "/") {
			c.warn(here, fmt.Sprintf("has no effect: no path starts with %q", abbreviated(prefix)), fmt.Sprintf("write %q", "/"+abbreviated(prefix)))
			continue
		}
		checkPathPrefix(c, here, prefix)
	}
}

// RedirectScheme redirects a request to the same URL with another scheme or port,
// unless it used them already.
type RedirectScheme struct {
	Scheme    string `yaml:"scheme" need:"true" enum:"http|https" provider:"yes" doc:"Scheme of the new URL."`
	Port      int    `yaml:"port" quoted:"true" min:"1" max:"65535" provider:"yes" doc:"Port of the new URL; default: that of the scheme."`
	Permanent bool   `yaml:"permanent" provider:"yes" doc:"Use a permanent redirect."`

	StatusCode int `yaml:"statusCode" min:"300" max:"399" provider:"yes" doc:"Status for all redirects: 301, 302, 303, 307 or 308; default: by permanent and the method."`
}

func (r *RedirectScheme) check(c *checker, at string) { checkRedirectStatus(c, at, r.StatusCode) }

// HTTPIPAllowList accepts only requests from the listed networks.
type HTTPIPAllowList struct {
	SourceRange      []netip.Prefix `yaml:"sourceRange" need:"true" provider:"yes" doc:"Accepted addresses or networks."`
	IPStrategy       *IPStrategy    `yaml:"ipStrategy" toggle:"bool" provider:"yes" doc:"How to determine the client address; default: the peer address of the connection. Requests without one are rejected."`
	RejectStatusCode int            `yaml:"rejectStatusCode" min:"200" max:"599" provider:"yes" doc:"Status for rejected requests."`
}

func (l *HTTPIPAllowList) setDefaults() { l.RejectStatusCode = 403 }

func (l *HTTPIPAllowList) check(c *checker, at string) { l.IPStrategy.check(c, at+".ipStrategy") }

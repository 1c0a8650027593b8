package config

import (
	"fmt"
	"net/url"
	"strings"
)

// HTTPMiddleware has exactly one member set.
type HTTPMiddleware struct {
	AddPrefix         *AddPrefix            `yaml:"addPrefix" provider:"yes" restricts:"no" doc:"Adds a prefix to the request path."`
	BasicAuth         *BasicAuth            `yaml:"basicAuth" provider:"yes" restricts:"yes" doc:"Authenticates users with HTTP basic authentication."`
	ContentType       *ContentType          `yaml:"contentType" toggle:"bool" provider:"yes" restricts:"no" doc:"Detects the Content-Type of responses that have none, from the first bytes of the body."`
	DigestAuth        *DigestAuth           `yaml:"digestAuth" provider:"yes" restricts:"yes" doc:"Authenticates users with HTTP digest authentication."`
	EncodedCharacters *PathCharacters       `yaml:"encodedCharacters" provider:"yes" doc:"Responds with 400 to requests whose path contains certain percent-encoded characters."`
	ForwardAuth       *ForwardAuth          `yaml:"forwardAuth" provider:"yes" restricts:"yes" doc:"Delegates the authorization of requests to an external server."`
	GRPCWeb           *GRPCWeb              `yaml:"grpcWeb" provider:"yes" restricts:"no" doc:"Translates gRPC-Web calls from browsers to gRPC."`
	Headers           *Headers              `yaml:"headers" provider:"yes" doc:"Modifies request and response headers, and sets CORS and security headers."`
	InFlightReq       *InFlightReq          `yaml:"inFlightReq" provider:"yes" doc:"Limits the number of concurrent requests."`
	IPDenyList        *HTTPIPDenyList       `yaml:"ipDenyList" provider:"yes" restricts:"yes" doc:"Rejects requests from the listed client addresses."`
	JWT               *JWT                  `yaml:"jwt" provider:"yes" restricts:"yes" doc:"Authenticates requests with a JSON Web Token (JWT)."`
	Plugin            map[string]RawOptions `yaml:"plugin" secret:"all" provider:"yes" doc:"A custom middleware that was compiled into weir: its kind, with its options. See docs/development/writing-middleware.md."`
	PassTLSClientCert *PassTLSClientCert    `yaml:"passTLSClientCert" provider:"yes" doc:"Passes the client's TLS certificate to the server in request headers."`
	RequestID         *RequestID            `yaml:"requestID" toggle:"bool" provider:"yes" restricts:"no" doc:"Gives every request a unique ID."`
	Timeout           *RequestTimeout       `yaml:"timeout" provider:"yes" restricts:"no" doc:"Limits the total duration of a request."`

	StripPrefix    *StripPrefix     `yaml:"stripPrefix" provider:"yes" restricts:"no" doc:"Removes a prefix from the request path."`
	RedirectScheme *RedirectScheme  `yaml:"redirectScheme" provider:"yes" doc:"Redirects requests to another scheme or port, usually to HTTPS."`
	IPAllowList    *HTTPIPAllowList `yaml:"ipAllowList" provider:"yes" restricts:"yes" doc:"Accepts only requests from the listed client addresses."`
	RateLimit      *HTTPRateLimit   `yaml:"rateLimit" provider:"yes" doc:"Limits the request rate of each client."`

	Buffering        *Buffering        `yaml:"buffering" provider:"yes" doc:"Buffers request and response bodies before forwarding them."`
	CircuitBreaker   *CircuitBreaker   `yaml:"circuitBreaker" provider:"yes" restricts:"no" doc:"Temporarily rejects requests when too many requests fail or are slow."`
	Chain            *Chain            `yaml:"chain" provider:"yes" doc:"Combines several middlewares under one name."`
	Compress         *Compress         `yaml:"compress" toggle:"bool" provider:"yes" restricts:"no" doc:"Compresses response bodies."`
	Errors           *ErrorPages       `yaml:"errors" provider:"yes" restricts:"no" doc:"Replaces responses that have certain status codes with pages from another service."`
	RedirectRegex    *RedirectRegex    `yaml:"redirectRegex" provider:"yes" doc:"Redirects requests whose URL matches a regular expression."`
	ReplacePath      *ReplacePath      `yaml:"replacePath" provider:"yes" doc:"Replaces the request path."`
	ReplacePathRegex *ReplacePathRegex `yaml:"replacePathRegex" provider:"yes" doc:"Replaces the matches of a regular expression in the request path."`
	Retry            *Retry            `yaml:"retry" provider:"yes" restricts:"no" doc:"Retries requests if the service is unreachable or responds with certain status codes."`
	StripPrefixRegex *StripPrefixRegex `yaml:"stripPrefixRegex" provider:"yes" restricts:"no" doc:"Removes a prefix that matches a regular expression from the request path."`
}

// To add a middleware, add its field above and its type below. The package comment describes the tags. The type may
// have the methods setDefaults, check (see checkMembers) and files (see accessFiles).

func (m *HTTPMiddleware) check(c *checker, at string) {
	c.one(at, m)
	if m.Plugin != nil && len(m.Plugin) != 1 {
		c.fail(at+".plugin", fmt.Sprintf("has %d kinds", len(m.Plugin)), "write one: plugin: { KIND: { ... } }")
	}
	c.checkMembers(at, m)
}

// Chain combines other middlewares, in the order in which they process a request.
type Chain struct {
	Middlewares []string `yaml:"middlewares" need:"true" secret:"no" provider:"yes" doc:"Names of HTTP middlewares, in the order in which they process a request. They may include other chains."`
}

func (chain *Chain) references(c *checker, at string, h *HTTP) []checkedRef {
	var named []uncheckedRef
	for i := range chain.Middlewares {
		named = append(named, uncheckedRef{fmt.Sprintf("%s[%d]", at, i), &chain.Middlewares[i]})
	}
	return checkReferences(c, "http.middlewares", h.Middlewares, named)
}

// Unchained returns the names with chains replaced by their middlewares.
func (h *HTTP) Unchained(names []string) []string {
	var out []string
	for _, name := range names {
		if m := h.Middlewares[name]; m != nil && m.Chain != nil {
			out = append(out, h.Unchained(m.Chain.Middlewares)...)
			continue
		}
		out = append(out, name)
	}
	return out
}

// maxChained is the maximum number of middlewares in a chain after nested chains
// are expanded. Nesting could otherwise use up all memory.
const maxChained = 256

// checkChains checks that the middlewares of chains exist, and that chains have no
// cycles and are not too long.
func (h *HTTP) checkChains(c *checker) {
	next := make(map[string][]checkedRef)
	names := sortedKeys(h.Middlewares)
	for _, name := range names {
		if chain := h.Middlewares[name].Chain; chain != nil {
			next[name] = chain.references(c, "http.middlewares."+name+".chain.middlewares", h)
		}
	}
	before := len(c.problems)
	c.cycles(names, func(name string) []checkedRef { return next[name] })
	if len(c.problems) > before {
		return // sizes are infinite
	}
	sizes := make(map[string]int)
	for _, name := range names {
		if n := chainSize(sizes, next, name); n > maxChained && len(next[name]) > 0 {
			c.failf("http.middlewares."+name+".chain", "has more than %d middlewares after expansion", maxChained)
		}
	}
}

// chainSize returns the number of middlewares after expansion, at most
// maxChained+1. sizes caches the results.
func chainSize(sizes map[string]int, next map[string][]checkedRef, name string) int {
	if n, ok := sizes[name]; ok {
		return n
	}
	if len(next[name]) == 0 {
		return 1
	}
	n := 0
	for _, r := range next[name] {
		n = min(n+chainSize(sizes, next, r.name), maxChained+1)
	}
	sizes[name] = n
	return n
}

// RequestID gives every request a unique ID.
type RequestID struct {
	HeaderName  string `yaml:"headerName" secret:"no" provider:"yes" doc:"Request and response header that contains the request ID."`
	TrustClient bool   `yaml:"trustClient" provider:"yes" doc:"Keeps a request ID that the client sent, if it consists of 1 to 128 letters, digits and the characters - _ . : / + = @."`
}

func (r *RequestID) setDefaults() { r.HeaderName = "X-Request-Id" }

func (r *RequestID) check(c *checker, at string) {
	c.settableHeader(at+".headerName", r.HeaderName)
	if r.HeaderName == "" {
		c.fail(at+".headerName", "must not be empty", "leave it out for X-Request-Id")
	}
}

// RequestTimeout limits the time of whole requests.
type RequestTimeout struct {
	Total Duration `yaml:"total" need:"true" min:"1ms" provider:"yes" doc:"Maximum time from receiving a request's headers to the end of its response, including retries. If there is no response by then, the client gets 504."`
}

// ContentType sets the Content-Type of responses without one.
type ContentType struct {
	AutoDetect bool `yaml:"autoDetect" provider:"yes" doc:"Accepted for compatibility with Traefik. false disables the middleware."`
}

func (t *ContentType) setDefaults() { t.AutoDetect = true }

// GRPCWeb converts gRPC-Web calls to gRPC.
type GRPCWeb struct {
	AllowOrigins []string `yaml:"allowOrigins" secret:"no" provider:"yes" doc:"Origins that may make cross-origin calls. * allows all origins, without credentials. Default: only the same origin."`
}

func (g *GRPCWeb) check(c *checker, at string) {
	for i, origin := range g.AllowOrigins {
		if origin == "*" || origin == "null" {
			continue
		}
		if u, err := url.Parse(origin); err != nil || u.Scheme == "" || u.Host == "" || origin != u.Scheme+"://"+u.Host || strings.Contains(u.Host, "*") {
			c.fail(fmt.Sprintf("%s.allowOrigins[%d]", at, i), fmt.Sprintf("%q is not an origin", abbreviated(origin)), `write it like "https://www.example.com", without a path, or "*"`)
		}
	}
}

package config

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/rule/expression"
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
	Plugin            map[string]RawOptions `yaml:"plugin" secret:"all" provider:"yes" doc:"The name of a plugin, with its options. The plugin is declared in the section experimental, or compiled into a custom program."`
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

	BlockPath      *BlockPath      `yaml:"blockPath" restricts:"yes" provider:"yes" doc:"Rejects requests whose path matches a regular expression."`
	CrowdSec       *CrowdSec       `yaml:"crowdSec" restricts:"yes" provider:"yes" doc:"Rejects clients that CrowdSec has banned, and requests that its AppSec component blocks."`
	GeoBlock       *GeoBlock       `yaml:"geoBlock" restricts:"yes" provider:"yes" doc:"Allows or rejects requests by the client's country."`
	RealIP         *RealIP         `yaml:"realIP" provider:"yes" doc:"Sets X-Real-Ip to the address of the client behind a CDN or another proxy."`
	RewriteBody    *RewriteBody    `yaml:"rewriteBody" provider:"yes" doc:"Replaces the matches of regular expressions in response bodies."`
	RewriteHeaders *RewriteHeaders `yaml:"rewriteHeaders" provider:"yes" doc:"Replaces the matches of regular expressions in header values."`

	AnyOf *AnyOf `yaml:"anyOf" restricts:"yes" provider:"yes" doc:"Accepts a request if at least one of several middlewares accepts it, such as an allow list or a login."`
	Rules *Rules `yaml:"rules" provider:"yes" doc:"Sets headers, redirects, rewrites and responds, with variables and conditions. Also rewrites Location and cookies in responses."`
}

// To add a middleware, add its field above and its type below. The package comment describes the tags. The type may
// have the methods setDefaults, check (see checkMembers) and files (see accessFiles).

func (m *HTTPMiddleware) check(c *checker, at string) {
	c.one(at, m)
	if m.Plugin != nil && len(m.Plugin) != 1 {
		c.fail(at+".plugin", fmt.Sprintf("has %d kinds", len(m.Plugin)), "write one: plugin: { KIND: { ... } }")
	}
	for name := range m.Plugin {
		checkReplacedPlugin(c, at, name)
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

// Unchained returns the names with chains replaced by their middlewares. An anyOf is followed by its members.
func (h *HTTP) Unchained(names []string) []string {
	var out []string
	for _, name := range names {
		if m := h.Middlewares[name]; m != nil && m.Chain != nil {
			out = append(out, h.Unchained(m.Chain.Middlewares)...)
			continue
		}
		out = append(out, name)
		if m := h.Middlewares[name]; m != nil && m.AnyOf != nil {
			out = append(out, m.AnyOf.Middlewares...)
		}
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

// Retry sends failed requests again. In a loaded Config MaxRequestBodyBytes is from
// 0 to 1 MiB.
type Retry struct {
	Attempts                   int           `yaml:"attempts" need:"true" min:"1" max:"100" provider:"yes" doc:"Maximum number of attempts, including the first."`
	InitialInterval            Duration      `yaml:"initialInterval" max:"1h" provider:"yes" doc:"Delay before the second attempt, randomized by 50%. Later delays grow to twice this value. 0 means no delay."`
	Timeout                    Duration      `yaml:"timeout" max:"24h" provider:"yes" doc:"Time from the start of the request after which no new attempt starts. 0 means no limit."`
	AttemptTimeout             Duration      `yaml:"attemptTimeout" max:"24h" provider:"yes" doc:"Maximum duration of each attempt, from the end of the request to the end of its response. If there is no response by then, the status is 504. 0 means no limit."`
	MaxRequestBodyBytes        int           `yaml:"maxRequestBodyBytes" min:"-1" max:"1048576" provider:"yes" doc:"Number of bytes of a request body to keep for another attempt. Requests with a larger body are not retried. -1 means the maximum, 1 MiB."`
	Status                     []StatusRange `yaml:"status" provider:"yes" doc:"Status codes or ranges that cause a retry, in addition to connection failures."`
	DisableRetryOnNetworkError bool          `yaml:"disableRetryOnNetworkError" provider:"yes" doc:"Disables retries after connection failures."`
	RetryNonIdempotentMethod   bool          `yaml:"retryNonIdempotentMethod" provider:"yes" doc:"Also retries non-idempotent requests, such as POST, that the server may already have processed."`
}

func (r *Retry) setDefaults() { r.MaxRequestBodyBytes = defaultBodyCopy }

func (r *Retry) check(c *checker, at string) {
	limitBodyCopy(&r.MaxRequestBodyBytes)
	checkFinalStatuses(c, at+".status", r.Status)
}

// ErrorPages replaces responses by pages of another service.
type ErrorPages struct {
	Status              []StatusRange  `yaml:"status" need:"true" provider:"yes" doc:"Status codes or ranges of the responses to replace."`
	StatusRewrites      map[string]int `yaml:"statusRewrites" provider:"yes" doc:"Status codes to send to the client, by original status code or range. The narrowest matching range applies."`
	Service             string         `yaml:"service" need:"true" secret:"no" provider:"yes" doc:"Name of the HTTP service that serves the error pages."`
	Query               string         `yaml:"query" secret:"url" provider:"yes" doc:"Path of the error page. {status} is replaced with the status sent to the client, {originalStatus} with the status before statusRewrites, and {url} with the request URL. Default: the request path."`
	ErrorRequestHeaders []string       `yaml:"errorRequestHeaders" secret:"no" provider:"yes" doc:"Request headers to send to the error page service. With an empty list, weir sends only the headers that identify the client. Default: all headers."`

	SetRequestHeaders map[string]string `yaml:"setRequestHeaders" secret:"all" provider:"yes" doc:"Headers to set in the request for the error page. The values may contain variables, such as {status}."`
	UsePageStatus     bool              `yaml:"usePageStatus" provider:"yes" doc:"Sends the client the status code with which the error page's server responds."`
}

func (e *ErrorPages) check(c *checker, at string) {
	checkReference(c, at+".service", &e.Service, "http.services", c.cfg.HTTP.Services)
	c.onlyRouted(at+".service", e.Service)
	checkFinalStatuses(c, at+".status", e.Status)
	for _, key := range sortedKeys(e.StatusRewrites) {
		here := at + ".statusRewrites." + key
		if _, err := ParseStatusRange(key); err != nil {
			c.fail(here, err.Error(), `write it like "404" or "500-504"`)
		}
		if to := e.StatusRewrites[key]; to < 200 || to > 599 || to == 204 || to == 205 || to == 304 {
			c.failf(here, "%d is not the status of a response with a body", to)
		}
	}
	query := strings.NewReplacer("{status}", "", "{originalStatus}", "", "{url}", "").Replace(e.Query)
	if strings.ContainsAny(query, "{}\\#") || strings.ContainsFunc(query, notVisible) || strings.ContainsFunc(query, func(r rune) bool { return r > '~' }) {
		c.fail(at+".query", fmt.Sprintf("%q is not a path, with {status}, {originalStatus} and {url} in it", abbreviated(e.Query)), "percent-encode special characters")
	}
	if c.cfg.Written(at+".errorRequestHeaders") && e.ErrorRequestHeaders == nil {
		e.ErrorRequestHeaders = []string{} // an empty list means no headers, nil means all
	}
	checkHeaderTemplates(c, at+".setRequestHeaders", e.SetRequestHeaders)
	c.tokens(at+".errorRequestHeaders", e.ErrorRequestHeaders, "the name of a header")
}

// Rewrites returns the status rewrites, sorted by range.
func (e *ErrorPages) Rewrites() []StatusRewrite {
	var out []StatusRewrite
	for _, key := range sortedKeys(e.StatusRewrites) {
		if r, err := ParseStatusRange(key); err == nil {
			out = append(out, StatusRewrite{r, e.StatusRewrites[key]})
		}
	}
	return out
}

// StatusRewrite replaces the status of a response.
type StatusRewrite struct {
	From StatusRange
	To   int
}

// checkFinalStatuses rejects informational statuses (1xx).
func checkFinalStatuses(c *checker, at string, list []StatusRange) {
	for i, r := range list {
		if r.First != 0 && r.First < 200 {
			c.fail(fmt.Sprintf("%s[%d]", at, i), fmt.Sprintf("%s is not the status of a final response: those start at 200", r), "")
		}
	}
}

// CircuitBreaker rejects requests for a while when its expression is true.
type CircuitBreaker struct {
	Expression       string   `yaml:"expression" need:"true" secret:"no" provider:"yes" doc:"Condition that opens the circuit. It compares NetworkErrorRatio(), ResponseCodeRatio(from, to, dividedByFrom, dividedByTo) and LatencyAtQuantileMS(quantile) with numbers, and combines them with &&, ||, ! and parentheses."`
	CheckPeriod      Duration `yaml:"checkPeriod" min:"1ms" max:"1h" provider:"yes" doc:"Time between evaluations of the expression."`
	FallbackDuration Duration `yaml:"fallbackDuration" min:"1ms" max:"24h" provider:"yes" doc:"How long the open circuit rejects all requests."`
	RecoveryDuration Duration `yaml:"recoveryDuration" min:"1ms" max:"24h" provider:"yes" doc:"Time after fallbackDuration over which the share of accepted requests grows from none to half."`
	ResponseCode     int      `yaml:"responseCode" min:"200" max:"599" provider:"yes" doc:"Status code for rejected requests."`
}

func (b *CircuitBreaker) setDefaults() {
	b.CheckPeriod = Duration(100 * time.Millisecond)
	b.FallbackDuration = Duration(10 * time.Second)
	b.RecoveryDuration = Duration(10 * time.Second)
	b.ResponseCode = 503
}

func (b *CircuitBreaker) check(c *checker, at string) {
	checkCondition(c, at+".expression", b.Expression, expression.Breaker())
}

// checkCondition checks an expression in the syntax of package expression.
func checkCondition(c *checker, at, text string, functions []expression.Function) {
	if text == "" {
		return // a required one is reported as missing elsewhere
	}
	if _, err := expression.Parse(text, functions); err != nil {
		c.fail(at, err.Error(), "")
	}
}

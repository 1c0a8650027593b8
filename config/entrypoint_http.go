package config

import (
	"fmt"
	"math"
	"strings"
)

// EntryPointHTTP has the settings for all HTTP requests of an entrypoint, whichever
// router matches.
type EntryPointHTTP struct {
	Redirections        *Redirections     `yaml:"redirections" doc:"Redirects the plaintext HTTP requests on this entrypoint, usually to HTTPS."`
	Middlewares         []string          `yaml:"middlewares" secret:"no" doc:"HTTP middlewares that run before the router's middlewares."`
	TLS                 *HTTPRouterTLS    `yaml:"tls" toggle:"bool" doc:"TLS settings for the HTTP routers on this entrypoint that have no tls key. These routers then accept only HTTPS requests."`
	MaxHeaderBytes      int               `yaml:"maxHeaderBytes" min:"1024" max:"4194304" doc:"Maximum size of a request's URL and headers together. A single header may be that large. Larger requests get 431, or 414 if the URL alone is too long."`
	MaxHeaders          int               `yaml:"maxHeaders" min:"10" max:"4000" doc:"Maximum number of headers in a request. Requests with more get 431."`
	MaxRequestBodyBytes int               `yaml:"maxRequestBodyBytes" min:"0" doc:"Maximum size of a request body. Larger requests get 413. 0 means no limit."`
	UnderscoreHeaders   string            `yaml:"underscoreHeadersStrategy" enum:"droplookalikes|keep|delete|reject" doc:"Handling of headers with an underscore in their name. droplookalikes removes headers that some servers confuse with a header that weir sets. keep forwards all such headers, delete removes them all, and reject responds with 400."`
	AliasHeaders        string            `yaml:"aliasHeadersStrategy" enum:"keep|delete|reject" doc:"Like underscoreHeadersStrategy, for header names with any character other than letters, digits and hyphens. delete and reject take precedence over that key."`
	QuerySemicolons     string            `yaml:"querySemicolons" enum:"keep|separate|encode" doc:"Handling of semicolons in the query string. keep leaves them unchanged, separate replaces them with &, and encode replaces them with %3B."`
	OtherHost           string            `yaml:"otherHost" enum:"refuse|ignore" doc:"Handling of a Host header that differs from the host in an absolute request URL. refuse responds with 400. ignore forwards the URL's host, and is the default if defaults is traefik."`
	SanitizePath        bool              `yaml:"sanitizePath" doc:"Forwards the normalized path that rules match. With false, weir forwards the path as the client sent it, including backslashes and encoded dot segments, unless that could bypass a router or a middleware."`
	RawPath             bool              `yaml:"rawPath" json:",omitzero" doc:"Matches and forwards the path as the client sent it, like HAProxy, regardless of sanitizePath. A rule for /admin then covers //admin or /%61dmin only if its router restricts access."`
	EncodedCharacters   EncodedCharacters `yaml:"encodedCharacters" doc:"Percent-encoded characters that are allowed in a path. Requests with a disallowed character get 400."`
}

func (h *EntryPointHTTP) setDefaults() {
	*h = EntryPointHTTP{MaxHeaderBytes: 64 << 10, MaxHeaders: 1000, UnderscoreHeaders: "droplookalikes", QuerySemicolons: "keep", OtherHost: "refuse", SanitizePath: true}
}

func (h *EntryPointHTTP) check(c *checker, at string) {
	checkNames(c, at+".middlewares", h.Middlewares, "http.middlewares", c.cfg.http().Middlewares)
	if h.TLS != nil {
		c.tlsOptionsName(at+".tls.options", &h.TLS.Options)
	}
}

// EntryPointHTTP2 has the settings of HTTP/2 connections.
type EntryPointHTTP2 struct {
	MaxConcurrentStreams      int `yaml:"maxConcurrentStreams" min:"1" max:"10000" doc:"Maximum number of concurrent requests per HTTP/2 connection."`
	MaxResetsPerSecond        int `yaml:"maxResetsPerSecond" min:"1" max:"1000000" doc:"Number of requests per second that a connection may cancel before their response, plus one per completed request. Above this rate, weir delays the connection's new requests."`
	MaxControlFramesPerSecond int `yaml:"maxControlFramesPerSecond" min:"1" max:"1000000" doc:"Number of frames without headers or data, such as PING, that a connection may send per second, in addition to those that its traffic justifies. Above this rate, averaged over 10 seconds, weir closes the connection."`
	MaxStreamWindow           int `yaml:"maxStreamWindow" min:"65535" max:"268435456" doc:"Size in bytes up to which the flow-control window of an HTTP/2 or HTTP/3 upload grows. One upload can reach at most this many bytes per round trip."`
}

func (h *EntryPointHTTP2) setDefaults() {
	*h = EntryPointHTTP2{
		MaxConcurrentStreams: 250, MaxResetsPerSecond: 250, MaxControlFramesPerSecond: 100, MaxStreamWindow: 16 << 20,
	}
}

// Redirections redirects the plaintext HTTP requests of an entrypoint.
type Redirections struct {
	EntryPoint *EntryPointRedirection `yaml:"entryPoint" need:"true" doc:"Redirects requests to another entrypoint or port."`
}

// EntryPointRedirection is an implicit router. It matches every plaintext HTTP
// request of its entrypoint that no router with a higher priority matches.
// [Config.RedirectPort] returns the target port.
type EntryPointRedirection struct {
	To        string `yaml:"to" need:"true" secret:"no" doc:"Target of the redirect: the name of an entrypoint, or a port such as \":443\"."`
	Scheme    string `yaml:"scheme" enum:"http|https" doc:"Scheme of the redirect URL."`
	Permanent bool   `yaml:"permanent" doc:"Sends a permanent redirect instead of a temporary one."`
	Priority  int    `yaml:"priority" doc:"Priority of the redirect among the entrypoint's routers."`
}

func (r *EntryPointRedirection) setDefaults() {
	*r = EntryPointRedirection{Scheme: "https", Permanent: true, Priority: math.MaxInt32 - 1}
}

func (r *EntryPointRedirection) check(c *checker, at string) {
	if strings.HasPrefix(r.To, ":") {
		if _, ok := redirectPort(r.To); !ok {
			c.fail(at, fmt.Sprintf("%q is not a port", abbreviated(r.To)), `write it like ":443"`)
		}
		return
	}
	checkReference(c, at, &r.To, "entryPoints", c.cfg.EntryPoints)
	e := c.cfg.EntryPoints[r.To]
	if e == nil {
		return
	}
	l, err := ParseListen(e.Address)
	switch {
	case err != nil: // reported there
	case l.Network != "tcp":
		c.failf(at, "%q listens on %s and HTTP is for tcp", r.To, l.Network)
	case l.First != l.Last || l.First == 0:
		c.fail(at, fmt.Sprintf("%q listens on %s, which is not one port to send clients to", r.To, e.Address), `write the port, like ":443"`)
	}
}

// EncodedCharacters lists percent-encoded characters that servers interpret
// differently, by Traefik's names.
type EncodedCharacters struct {
	AllowEncodedSlash         bool `yaml:"allowEncodedSlash" doc:"Allows an encoded slash (%2F) in the path."`
	AllowEncodedBackSlash     bool `yaml:"allowEncodedBackSlash" doc:"Allows an encoded backslash (%5C) in the path."`
	AllowEncodedNullCharacter bool `yaml:"allowEncodedNullCharacter" doc:"Accepted for compatibility with Traefik, and has no effect. weir always rejects an encoded null character (%00)."`
	AllowEncodedSemicolon     bool `yaml:"allowEncodedSemicolon" doc:"Allows an encoded semicolon (%3B) in the path."`
	AllowEncodedPercent       bool `yaml:"allowEncodedPercent" doc:"Allows an encoded percent sign (%25) in the path."`
	AllowEncodedQuestionMark  bool `yaml:"allowEncodedQuestionMark" doc:"Allows an encoded question mark (%3F) in the path."`
	AllowEncodedHash          bool `yaml:"allowEncodedHash" doc:"Allows an encoded number sign (%23) in the path."`
}

func (e *EncodedCharacters) setDefaults() {
	*e = EncodedCharacters{
		AllowEncodedSlash: true, AllowEncodedBackSlash: true, AllowEncodedSemicolon: true,
		AllowEncodedPercent: true, AllowEncodedQuestionMark: true, AllowEncodedHash: true,
	}
}

// RedirectPort returns the port that r redirects to. In a loaded Config it is valid
// and not 0.
func (c *Config) RedirectPort(r *EntryPointRedirection) uint16 {
	if e := c.EntryPoints[r.To]; e != nil {
		return e.Listen().First
	}
	port, _ := redirectPort(r.To)
	return port
}

// redirectPort parses the :port form of a redirection target.
func redirectPort(to string) (port uint16, ok bool) {
	if len(to) < 2 || to[0] != ':' {
		return 0, false
	}
	port, err := parsePort(to[1:])
	return port, err == nil && port != 0
}

// checkRedirections checks the targets of redirections and that they form no loop.
// Redirects to https cannot loop: only plain HTTP requests are redirected.
func checkRedirections(c *checker, names []string) {
	next := map[string][]checkedRef{}
	for _, name := range names {
		r := c.cfg.EntryPoints[name].HTTP.Redirections
		if r == nil || r.EntryPoint == nil {
			continue
		}
		at := "entryPoints." + name + ".http.redirections.entryPoint.to"
		r.EntryPoint.check(c, at)
		if c.cfg.EntryPoints[r.EntryPoint.To] != nil && r.EntryPoint.Scheme == "http" {
			next[name] = []checkedRef{{at, r.EntryPoint.To}}
		}
	}
	c.cycles(names, func(name string) []checkedRef { return next[name] })
}

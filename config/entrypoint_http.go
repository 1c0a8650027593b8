package config

import (
	"fmt"
	"math"
	"strings"
)

// EntryPointHTTP has the settings for all HTTP requests of an entrypoint, whichever
// router matches.
type EntryPointHTTP struct {
	Redirections        *Redirections     `yaml:"redirections" doc:"Redirects plaintext HTTP requests."`
	Middlewares         []string          `yaml:"middlewares" secret:"no" doc:"HTTP middlewares that run before those of the router."`
	TLS                 *HTTPRouterTLS    `yaml:"tls" toggle:"bool" doc:"TLS settings for routers without tls, which then accept only HTTPS requests."`
	MaxHeaderBytes      int               `yaml:"maxHeaderBytes" min:"1024" max:"4194304" doc:"Maximum size of the request headers; larger ones get 431."`
	MaxRequestBodyBytes int               `yaml:"maxRequestBodyBytes" min:"0" doc:"Maximum size of a request body; larger ones get 413. 0 means no limit."`
	UnderscoreHeaders   string            `yaml:"underscoreHeadersStrategy" enum:"droplookalikes|keep|delete|reject" doc:"Header names with an underscore. droplookalikes: remove those that some servers confuse with a header set by weir. keep or delete: keep or remove all. reject: respond with 400."`
	QuerySemicolons     string            `yaml:"querySemicolons" enum:"keep|separate|encode" doc:"Semicolons in a query. separate: replace them by &. encode: replace them by %3B."`
	OtherHost           string            `yaml:"otherHost" enum:"refuse|ignore" doc:"A Host header that differs from the host in the URL of the request line. refuse: respond with 400. ignore: servers get the host of the URL, the default if defaults is traefik."`
	SanitizePath        bool              `yaml:"sanitizePath" doc:"Servers get the cleaned path that rules see. false: as the client sent it, if routers without middlewares lead both paths to the same service."`
	EncodedCharacters   EncodedCharacters `yaml:"encodedCharacters" doc:"Percent-encoded characters allowed in a path; requests with others get 400."`
}

func (h *EntryPointHTTP) setDefaults() {
	*h = EntryPointHTTP{MaxHeaderBytes: 32 << 10, UnderscoreHeaders: "droplookalikes", QuerySemicolons: "keep", OtherHost: "refuse", SanitizePath: true}
}

func (h *EntryPointHTTP) check(c *checker, at string) {
	checkNames(c, at+".middlewares", h.Middlewares, "http.middlewares", c.cfg.http().Middlewares)
	if h.TLS != nil {
		c.tlsOptionsName(at+".tls.options", &h.TLS.Options)
	}
}

// EntryPointHTTP2 has the settings of HTTP/2 connections.
type EntryPointHTTP2 struct {
	MaxConcurrentStreams int `yaml:"maxConcurrentStreams" min:"1" max:"10000" doc:"Maximum number of concurrent requests per connection."`
}

func (h *EntryPointHTTP2) setDefaults() { h.MaxConcurrentStreams = 250 }

// Redirections redirects the plaintext HTTP requests of an entrypoint.
type Redirections struct {
	EntryPoint *EntryPointRedirection `yaml:"entryPoint" need:"true" doc:"Redirects to another entrypoint."`
}

// EntryPointRedirection is an implicit router. It matches every plaintext HTTP
// request of its entrypoint that no router with a higher priority matches.
// [Config.RedirectPort] returns the target port.
type EntryPointRedirection struct {
	To        string `yaml:"to" need:"true" secret:"no" doc:"Name of an entrypoint, or a port such as \":443\"."`
	Scheme    string `yaml:"scheme" enum:"http|https" doc:"Scheme of the new URL."`
	Permanent bool   `yaml:"permanent" doc:"Use a permanent redirect."`
	Priority  int    `yaml:"priority" doc:"Priority among the routers of the entrypoint."`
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
	AllowEncodedSlash         bool `yaml:"allowEncodedSlash" doc:"%2F."`
	AllowEncodedBackSlash     bool `yaml:"allowEncodedBackSlash" doc:"%5C."`
	AllowEncodedNullCharacter bool `yaml:"allowEncodedNullCharacter" doc:"%00; always false."`
	AllowEncodedSemicolon     bool `yaml:"allowEncodedSemicolon" doc:"%3B."`
	AllowEncodedPercent       bool `yaml:"allowEncodedPercent" doc:"%25."`
	AllowEncodedQuestionMark  bool `yaml:"allowEncodedQuestionMark" doc:"%3F."`
	AllowEncodedHash          bool `yaml:"allowEncodedHash" doc:"%23."`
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

// Package dynamic models the part of the configuration that providers define. Objects that weir builds are structs,
// and objects that users wrote are a [Tree]. [Encode] converts both to the form that package config decodes.
//
// The structs have only the keys that weir sets; package config documents them. A setting that comes from a user as
// text is a string here, whatever its type there, so that package config validates it.
package dynamic

// Router is an HTTP, TCP or UDP router.
type Router struct {
	Extra       Tree       `key:",inline"`
	EntryPoints []string   `key:"entryPoints"`
	Rule        string     `key:"rule"`
	RuleSyntax  string     `key:"ruleSyntax"`
	Priority    int        `key:"priority"`
	ParentRefs  []string   `key:"parentRefs"`
	Middlewares []string   `key:"middlewares"`
	Service     string     `key:"service"`
	TLS         *RouterTLS `key:"tls"`
}

// RouterTLS restricts a router to TLS connections.
type RouterTLS struct {
	Extra       Tree   `key:",inline"`
	Options     string `key:"options"`
	Passthrough *bool  `key:"passthrough"`
}

// Service is an HTTP, TCP or UDP service. Exactly one field is set.
type Service struct {
	LoadBalancer *LoadBalancer `key:"loadBalancer"`
	Weighted     *Weighted     `key:"weighted"`
	Mirroring    *Mirroring    `key:"mirroring"`
	Reply        *Reply        `key:"reply"`
	Failover     *Failover     `key:"failover"`
}

// LoadBalancer distributes traffic over servers. TransportName takes precedence over Transport.
type LoadBalancer struct {
	Extra          Tree       `key:",inline"`
	Servers        []Server   `key:"servers,always"`
	Scheme         string     `key:"scheme"`
	Strategy       string     `key:"strategy"`
	HashKey        string     `key:"hashKey"`
	Sticky         *Sticky    `key:"sticky"`
	PassHostHeader *bool      `key:"passHostHeader"`
	Transport      *Transport `key:"serversTransport"`
	TransportName  string     `key:"serversTransport"`
	HashBy         string     `key:"hashBy"`

	TCPTransport *TCPTransport `key:"serversTransport"`
}

// Server is a server of a load balancer. It has a URL for HTTP, and an address otherwise.
type Server struct {
	Extra    Tree   `key:",inline"`
	URL      string `key:"url"`
	Address  string `key:"address"`
	Weight   *int   `key:"weight"`
	Priority int    `key:"priority"`
}

// Sticky enables sticky sessions.
type Sticky struct {
	Cookie Cookie `key:"cookie"`
}

// Cookie is the cookie of a sticky session.
type Cookie struct {
	Name            string `key:"name"`
	Path            string `key:"path"`
	Domain          string `key:"domain"`
	SameSite        string `key:"sameSite"`
	Secure          string `key:"secure"`
	HTTPOnly        bool   `key:"httpOnly"`
	MaxAge          string `key:"maxAge"`
	SecureOverHTTPS bool   `key:"secureOverHTTPS"`
	Key             string `key:"key"`
}

// Transport configures the connections to HTTP servers.
type Transport struct {
	ServerTLS          `key:",inline"`
	ForwardingTimeouts Timeouts `key:"forwardingTimeouts"`
}

// ServerTLS has the TLS settings for connections to servers.
type ServerTLS struct {
	ServerName         *string   `key:"serverName"`
	InsecureSkipVerify bool      `key:"insecureSkipVerify"`
	RootCAs            []string  `key:"rootCAs"`
	Certificates       []KeyPair `key:"certificates"`
	PeerCertSANs       []SAN     `key:"peerCertSANs"`
}

// TCPTransport has the connection settings for TCP servers.
type TCPTransport struct {
	TLS *ServerTLS `key:"tls"`
}

// SAN is a subject alternative name.
type SAN struct {
	Type  string `key:"type"`
	Value string `key:"value,always"`
}

// Timeouts are the timeouts of a transport.
type Timeouts struct {
	DialTimeout           string `key:"dialTimeout"`
	ResponseHeaderTimeout string `key:"responseHeaderTimeout"`
	StreamIdleTimeout     string `key:"streamIdleTimeout"`
	IdleConnTimeout       string `key:"idleConnTimeout"`
}

// Weighted distributes traffic over other services.
type Weighted struct {
	Services []WeightedService `key:"services,always"`
	Sticky   *Sticky           `key:"sticky"`
}

// WeightedService is a member of a weighted service.
type WeightedService struct {
	Extra  Tree   `key:",inline"`
	Name   string `key:"name,always"`
	Weight int    `key:"weight"`
}

// Mirroring sends requests to a service, and copies to mirrors.
type Mirroring struct {
	Extra   Tree     `key:",inline"`
	Service string   `key:"service,always"`
	Mirrors []Mirror `key:"mirrors,always"`
}

// Mirror is a service that gets copies of requests.
type Mirror struct {
	Extra   Tree   `key:",inline"`
	Name    string `key:"name,always"`
	Percent *int   `key:"percent"`
}

// Reply responds with a fixed status.
type Reply struct {
	Status string `key:"status"`
}

// EntryPoint is the entrypoint of a gateway with its own address.
type EntryPoint struct {
	Address string `key:"address"`
}

// KeyPair is a certificate and its private key, both as PEM text.
type KeyPair struct {
	CertFile string `key:"certFile"`
	KeyFile  string `key:"keyFile"`
}

// TLSOptions are named TLS settings.
type TLSOptions struct {
	Extra      Tree       `key:",inline"`
	ClientAuth ClientAuth `key:"clientAuth"`
}

// ClientAuth requests client certificates.
type ClientAuth struct {
	CAFiles        []string `key:"caFiles"`
	ClientAuthType string   `key:"clientAuthType"`
	CRLFiles       []string `key:"crlFiles"`
}

// TLSStore holds the default certificate.
type TLSStore struct {
	DefaultCertificate KeyPair `key:"defaultCertificate"`
}

// TLSClaim reserves hosts for the certificates of a namespace.
type TLSClaim struct {
	Namespace    string   `key:"namespace,always"`
	Created      int64    `key:"created,always"`
	Hosts        []string `key:"hosts"`
	Certificates []string `key:"certificates"`
	Shared       bool     `key:"shared"`
}

// Middleware is an HTTP middleware. Exactly one field is set.
type Middleware struct {
	BasicAuth        *Auth             `key:"basicAuth"`
	DigestAuth       *Auth             `key:"digestAuth"`
	ForwardAuth      *ForwardAuth      `key:"forwardAuth"`
	IPAllowList      *IPList           `key:"ipAllowList"`
	IPDenyList       *IPList           `key:"ipDenyList"`
	RateLimit        *RateLimit        `key:"rateLimit"`
	InFlightReq      *InFlightReq      `key:"inFlightReq"`
	Buffering        *Buffering        `key:"buffering"`
	Headers          *Headers          `key:"headers"`
	RedirectRegex    *RedirectRegex    `key:"redirectRegex"`
	RedirectScheme   *RedirectScheme   `key:"redirectScheme"`
	ReplacePath      *ReplacePath      `key:"replacePath"`
	ReplacePathRegex *ReplacePathRegex `key:"replacePathRegex"`
	Retry            *Retry            `key:"retry"`
	Timeout          *Timeout          `key:"timeout"`
	AnyOf            *AnyOf            `key:"anyOf"`
	Compress         *Compress         `key:"compress"`
	Errors           *Errors           `key:"errors"`
	RewriteBody      *RewriteBody      `key:"rewriteBody"`
	Rules            *Rules            `key:"rules"`
}

// Auth is basic or digest authentication.
type Auth struct {
	Users []string `key:"users,always"`
	Realm string   `key:"realm"`
}

// ForwardAuth delegates authentication to a server.
type ForwardAuth struct {
	Address             string            `key:"address,always"`
	AuthResponseHeaders []string          `key:"authResponseHeaders"`
	AuthSigninURL       string            `key:"authSigninURL"`
	AuthRequestHeaders  []string          `key:"authRequestHeaders"`
	Cookies             []string          `key:"addAuthCookiesToResponse"`
	SetRequestHeaders   map[string]string `key:"setRequestHeaders"`
	Variables           bool              `key:"variables"`
	Method              string            `key:"method"`
	PreserveMethod      bool              `key:"preserveRequestMethod"`
	PreserveLocation    bool              `key:"preserveLocationHeader"`
	Protocol            string            `key:"protocol"`
	ForwardBody         bool              `key:"forwardBody"`
	MaxBodySize         int               `key:"maxBodySize"`
	TLS                 *ClientTLS        `key:"tls"`
	ServerName          string            `key:"serverName"`
}

// IPList is an allow list or a deny list.
type IPList struct {
	SourceRange []string   `key:"sourceRange,always"`
	IPStrategy  IPStrategy `key:"ipStrategy"`
}

// IPStrategy selects the client address.
type IPStrategy struct {
	TrustedProxies bool     `key:"trustedProxies"`
	Depth          int      `key:"depth"`
	ExcludedIPs    []string `key:"excludedIPs"`
	IPv6Subnet     int      `key:"ipv6Subnet"`
}

// SourceCriterion groups requests for a limit.
type SourceCriterion struct {
	IPStrategy IPStrategy `key:"ipStrategy"`
}

// RateLimit limits the request rate.
type RateLimit struct {
	Average         int             `key:"average"`
	Burst           int             `key:"burst,always"`
	Period          string          `key:"period"`
	SourceCriterion SourceCriterion `key:"sourceCriterion"`
}

// InFlightReq limits concurrent requests.
type InFlightReq struct {
	Amount          int             `key:"amount"`
	SourceCriterion SourceCriterion `key:"sourceCriterion"`
}

// Buffering buffers request bodies, and limits their size.
type Buffering struct {
	MaxRequestBodyBytes int  `key:"maxRequestBodyBytes"`
	RequestsOnly        bool `key:"requestsOnly"`
	LimitsOnly          bool `key:"limitsOnly"`
	ChunkedOnly         bool `key:"chunkedOnly"`
}

// Headers edits headers and implements CORS.
type Headers struct {
	CustomRequestHeaders  map[string]string `key:"customRequestHeaders"`
	CustomResponseHeaders map[string]string `key:"customResponseHeaders"`
	AddRequestHeaders     map[string]string `key:"addRequestHeaders"`
	AddResponseHeaders    map[string]string `key:"addResponseHeaders"`
	AllowOrigins          []string          `key:"accessControlAllowOriginList"`
	AllowOriginsRegex     []string          `key:"accessControlAllowOriginListRegex"`
	AllowMethods          []string          `key:"accessControlAllowMethods"`
	AllowHeaders          []string          `key:"accessControlAllowHeaders"`
	ExposeHeaders         []string          `key:"accessControlExposeHeaders"`
	AllowCredentials      *bool             `key:"accessControlAllowCredentials"`
	MaxAge                *int              `key:"accessControlMaxAge"`
	AddVaryHeader         bool              `key:"addVaryHeader"`
}

// RedirectRegex redirects requests whose URL matches.
type RedirectRegex struct {
	Regex       string `key:"regex"`
	Replacement string `key:"replacement,always"`
	StatusCode  string `key:"statusCode"`
	SameURL     bool   `key:"sameURL"`
}

// RedirectScheme redirects requests to another scheme.
type RedirectScheme struct {
	Scheme     string `key:"scheme"`
	StatusCode int    `key:"statusCode"`
}

// ReplacePath replaces the path.
type ReplacePath struct {
	Path string `key:"path"`
}

// ReplacePathRegex replaces a path that matches.
type ReplacePathRegex struct {
	Regex       string `key:"regex"`
	Replacement string `key:"replacement,always"`
}

// Retry retries failed requests.
type Retry struct {
	Attempts        int    `key:"attempts"`
	AttemptTimeout  string `key:"attemptTimeout"`
	InitialInterval string `key:"initialInterval"`
	Status          []int  `key:"status"`
	Timeout         string `key:"timeout"`
	AnyMethod       bool   `key:"retryNonIdempotentMethod"`
}

// Timeout limits the duration of a request.
type Timeout struct {
	Total string `key:"total"`
}

// Failover uses a fallback while a service has no servers.
type Failover struct {
	Service  string `key:"service"`
	Fallback string `key:"fallback"`
}

// ClientTLS configures the connections to an authentication server.
type ClientTLS struct {
	InsecureSkipVerify bool   `key:"insecureSkipVerify"`
	CA                 string `key:"ca"`
	Cert               string `key:"cert"`
	Key                string `key:"key"`
}

// AnyOf accepts a request if one of the middlewares does.
type AnyOf struct {
	Middlewares []string `key:"middlewares"`
}

// Compress compresses responses.
type Compress struct {
	Encodings []string `key:"encodings"`
	Types     []string `key:"includedContentTypes"`
	MinBytes  int      `key:"minResponseBodyBytes"`
}

// Errors replaces responses with pages from a service.
type Errors struct {
	Status            []int             `key:"status"`
	Service           string            `key:"service"`
	Query             string            `key:"query"`
	SetRequestHeaders map[string]string `key:"setRequestHeaders"`
	UsePageStatus     bool              `key:"usePageStatus"`
}

// RewriteBody rewrites response bodies.
type RewriteBody struct {
	Rewrites     []BodyRewrite `key:"rewrites"`
	ContentTypes []string      `key:"contentTypes"`
}

// BodyRewrite replaces the matches of a regular expression.
type BodyRewrite struct {
	Regex       string `key:"regex"`
	Replacement string `key:"replacement"`
}

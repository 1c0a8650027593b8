package config

// Headers edits the headers of requests and responses, handles cross-origin requests
// (CORS), and sets security headers for browsers.
type Headers struct {
	CustomRequestHeaders  map[string]string `yaml:"customRequestHeaders" secret:"all" provider:"yes" doc:"Request headers to set; an empty value removes the header."`
	CustomResponseHeaders map[string]string `yaml:"customResponseHeaders" secret:"all" provider:"yes" doc:"Response headers to set; an empty value removes the header."`

	AddRequestHeaders  map[string]string `yaml:"addRequestHeaders" secret:"all" provider:"yes" doc:"Request headers to add; those of the same name stay."`
	AddResponseHeaders map[string]string `yaml:"addResponseHeaders" secret:"all" provider:"yes" doc:"Response headers to add; those of the same name stay."`

	AccessControlAllowCredentials     bool     `yaml:"accessControlAllowCredentials" provider:"yes" doc:"Value of Access-Control-Allow-Credentials: allow cross-origin requests with cookies and credentials."`
	AccessControlAllowHeaders         []string `yaml:"accessControlAllowHeaders" secret:"no" provider:"yes" doc:"Headers allowed in cross-origin requests."`
	AccessControlAllowMethods         []string `yaml:"accessControlAllowMethods" secret:"no" provider:"yes" doc:"Methods allowed in cross-origin requests."`
	AccessControlAllowOriginList      []string `yaml:"accessControlAllowOriginList" secret:"no" provider:"yes" doc:"Origins allowed to read responses; * means all."`
	AccessControlAllowOriginListRegex []string `yaml:"accessControlAllowOriginListRegex" secret:"no" provider:"yes" doc:"Regular expressions for such origins. Use ^ and $: otherwise matching a part of the origin is enough."`
	AccessControlExposeHeaders        []string `yaml:"accessControlExposeHeaders" secret:"no" provider:"yes" doc:"Response headers that scripts of other origins can read."`
	AccessControlMaxAge               int      `yaml:"accessControlMaxAge" min:"0" provider:"yes" doc:"Seconds for which browsers cache the response to a preflight request."`
	AddVaryHeader                     bool     `yaml:"addVaryHeader" provider:"yes" doc:"Add Origin to the Vary header."`

	AllowedHosts      []string          `yaml:"allowedHosts" secret:"no" provider:"yes" doc:"Accepted Host values, with the port if the client sends it; others get 403. Default: all."`
	HostsProxyHeaders []string          `yaml:"hostsProxyHeaders" secret:"no" provider:"yes" doc:"Request headers that replace Host for this check, if present."`
	SSLProxyHeaders   map[string]string `yaml:"sslProxyHeaders" secret:"all" provider:"yes" doc:"Headers, with their values, by which a proxy indicates that the client used HTTPS."`

	STSSeconds           int  `yaml:"stsSeconds" min:"0" provider:"yes" doc:"max-age of Strict-Transport-Security, sent over HTTPS; 0 means that the header is not sent."`
	STSIncludeSubdomains bool `yaml:"stsIncludeSubdomains" provider:"yes" doc:"Add includeSubDomains to it."`
	STSPreload           bool `yaml:"stsPreload" provider:"yes" doc:"Add preload to it."`
	ForceSTSHeader       bool `yaml:"forceSTSHeader" provider:"yes" doc:"Send it over plaintext HTTP too."`

	FrameDeny                       bool   `yaml:"frameDeny" provider:"yes" doc:"Send X-Frame-Options: DENY."`
	CustomFrameOptionsValue         string `yaml:"customFrameOptionsValue" secret:"all" provider:"yes" doc:"Value of X-Frame-Options instead."`
	ContentTypeNosniff              bool   `yaml:"contentTypeNosniff" provider:"yes" doc:"Send X-Content-Type-Options: nosniff."`
	BrowserXSSFilter                bool   `yaml:"browserXssFilter" provider:"yes" doc:"Send X-XSS-Protection: 1; mode=block."`
	CustomBrowserXSSValue           string `yaml:"customBrowserXSSValue" secret:"all" provider:"yes" doc:"Value of X-XSS-Protection instead."`
	ContentSecurityPolicy           string `yaml:"contentSecurityPolicy" secret:"all" provider:"yes" doc:"Value of Content-Security-Policy."`
	ContentSecurityPolicyReportOnly string `yaml:"contentSecurityPolicyReportOnly" secret:"all" provider:"yes" doc:"Value of Content-Security-Policy-Report-Only."`
	PublicKey                       string `yaml:"publicKey" secret:"all" provider:"yes" doc:"Value of Public-Key-Pins, which browsers no longer support."`
	ReferrerPolicy                  string `yaml:"referrerPolicy" secret:"all" provider:"yes" doc:"Value of Referrer-Policy."`
	PermissionsPolicy               string `yaml:"permissionsPolicy" secret:"all" provider:"yes" doc:"Value of Permissions-Policy."`
	IsDevelopment                   bool   `yaml:"isDevelopment" provider:"yes" doc:"Disable allowedHosts, sts* and publicKey, for development."`
}

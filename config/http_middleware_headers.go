package config

import (
	"fmt"
	"slices"
	"strings"
)

// Headers edits the headers of requests and responses, handles cross-origin requests
// (CORS), and sets security headers for browsers.
type Headers struct {
	CustomRequestHeaders  map[string]string `yaml:"customRequestHeaders" secret:"all" provider:"yes" doc:"Request headers to set. An empty value removes the header."`
	CustomResponseHeaders map[string]string `yaml:"customResponseHeaders" secret:"all" provider:"yes" doc:"Response headers to set. An empty value removes the header."`

	AddRequestHeaders  map[string]string `yaml:"addRequestHeaders" secret:"all" provider:"yes" doc:"Request headers to add. Existing headers of the same name are kept."`
	AddResponseHeaders map[string]string `yaml:"addResponseHeaders" secret:"all" provider:"yes" doc:"Response headers to add. Existing headers of the same name are kept."`

	AccessControlAllowCredentials     bool     `yaml:"accessControlAllowCredentials" provider:"yes" doc:"Sends Access-Control-Allow-Credentials, which allows cross-origin (CORS) requests with cookies and credentials."`
	AccessControlAllowHeaders         []string `yaml:"accessControlAllowHeaders" secret:"no" provider:"yes" doc:"Request headers that are allowed in cross-origin requests."`
	AccessControlAllowMethods         []string `yaml:"accessControlAllowMethods" secret:"no" provider:"yes" doc:"Methods that are allowed in cross-origin requests."`
	AccessControlAllowOriginList      []string `yaml:"accessControlAllowOriginList" secret:"no" provider:"yes" doc:"Origins that may read responses. * allows all origins, but only for requests without credentials."`
	AccessControlAllowOriginListRegex []string `yaml:"accessControlAllowOriginListRegex" secret:"no" provider:"yes" doc:"Regular expressions for origins that may read responses. Anchor them with ^ and $, because a partial match is enough."`
	AccessControlExposeHeaders        []string `yaml:"accessControlExposeHeaders" secret:"no" provider:"yes" doc:"Response headers that scripts from other origins may read."`
	AccessControlMaxAge               int      `yaml:"accessControlMaxAge" min:"0" provider:"yes" doc:"Number of seconds for which browsers may cache a preflight response."`
	AddVaryHeader                     bool     `yaml:"addVaryHeader" provider:"yes" doc:"Adds Origin to the Vary response header."`

	AllowedHosts      []string          `yaml:"allowedHosts" secret:"no" provider:"yes" doc:"Accepted values of the Host header, including the port if the client sends one. Other requests get 403. Default: all hosts."`
	HostsProxyHeaders []string          `yaml:"hostsProxyHeaders" secret:"no" provider:"yes" doc:"Request headers that allowedHosts checks instead of Host, if they are present."`
	SSLProxyHeaders   map[string]string `yaml:"sslProxyHeaders" secret:"all" provider:"yes" doc:"Request headers and values with which a proxy indicates that the client used HTTPS."`

	STSSeconds           int  `yaml:"stsSeconds" min:"0" provider:"yes" doc:"max-age of the Strict-Transport-Security (HSTS) header, which is sent over HTTPS. 0 disables the header."`
	STSIncludeSubdomains bool `yaml:"stsIncludeSubdomains" provider:"yes" doc:"Adds includeSubDomains to Strict-Transport-Security."`
	STSPreload           bool `yaml:"stsPreload" provider:"yes" doc:"Adds preload to Strict-Transport-Security."`
	ForceSTSHeader       bool `yaml:"forceSTSHeader" provider:"yes" doc:"Also sends Strict-Transport-Security over plaintext HTTP."`

	FrameDeny                       bool   `yaml:"frameDeny" provider:"yes" doc:"Sends X-Frame-Options: DENY."`
	CustomFrameOptionsValue         string `yaml:"customFrameOptionsValue" secret:"all" provider:"yes" doc:"Value of the X-Frame-Options header. Takes precedence over frameDeny."`
	ContentTypeNosniff              bool   `yaml:"contentTypeNosniff" provider:"yes" doc:"Sends X-Content-Type-Options: nosniff."`
	BrowserXSSFilter                bool   `yaml:"browserXssFilter" provider:"yes" doc:"Sends X-XSS-Protection: 1; mode=block."`
	CustomBrowserXSSValue           string `yaml:"customBrowserXSSValue" secret:"all" provider:"yes" doc:"Value of the X-XSS-Protection header. Takes precedence over browserXssFilter."`
	ContentSecurityPolicy           string `yaml:"contentSecurityPolicy" secret:"all" provider:"yes" doc:"Value of Content-Security-Policy."`
	ContentSecurityPolicyReportOnly string `yaml:"contentSecurityPolicyReportOnly" secret:"all" provider:"yes" doc:"Value of Content-Security-Policy-Report-Only."`
	PublicKey                       string `yaml:"publicKey" secret:"all" provider:"yes" doc:"Value of Public-Key-Pins, which browsers no longer support."`
	ReferrerPolicy                  string `yaml:"referrerPolicy" secret:"all" provider:"yes" doc:"Value of Referrer-Policy."`
	PermissionsPolicy               string `yaml:"permissionsPolicy" secret:"all" provider:"yes" doc:"Value of Permissions-Policy."`
	IsDevelopment                   bool   `yaml:"isDevelopment" provider:"yes" doc:"Disables allowedHosts, Strict-Transport-Security and publicKey, for development."`
}

func (h *Headers) check(c *checker, at string) {
	checkHeaderEdits(c, at+".customRequestHeaders", h.CustomRequestHeaders)
	checkHeaderEdits(c, at+".customResponseHeaders", h.CustomResponseHeaders)
	checkAddedHeaders(c, at+".addRequestHeaders", h.AddRequestHeaders)
	checkAddedHeaders(c, at+".addResponseHeaders", h.AddResponseHeaders)
	if _, ok := h.CustomResponseHeaders["Host"]; ok {
		c.failf(at+".customResponseHeaders.Host", "responses have no Host header")
	}
	c.headers(at+".sslProxyHeaders", h.SSLProxyHeaders)
	for i, text := range h.AccessControlAllowOriginListRegex {
		c.regexp(fmt.Sprintf("%s.accessControlAllowOriginListRegex[%d]", at, i), text)
	}
	checkHeaderList(c, at+".accessControlAllowHeaders", h.AccessControlAllowHeaders)
	checkHeaderList(c, at+".accessControlAllowMethods", h.AccessControlAllowMethods)
	checkHeaderList(c, at+".accessControlExposeHeaders", h.AccessControlExposeHeaders)
	c.tokens(at+".hostsProxyHeaders", h.HostsProxyHeaders, "a token")
	for i, origin := range h.AccessControlAllowOriginList {
		checkHeaderValue(c, fmt.Sprintf("%s.accessControlAllowOriginList[%d]", at, i), origin)
	}
	if h.AccessControlAllowCredentials && slices.Contains(h.AccessControlAllowOriginList, "*") && !c.cfg.likeTraefik() {
		c.warn(at+".accessControlAllowOriginList", `browsers block requests with credentials from origins that only "*" allows`,
			`replace "*" with the origins of your sites, or remove accessControlAllowCredentials`)
	}
	for _, v := range []struct{ key, value string }{
		{"contentSecurityPolicy", h.ContentSecurityPolicy}, {"contentSecurityPolicyReportOnly", h.ContentSecurityPolicyReportOnly},
		{"customBrowserXSSValue", h.CustomBrowserXSSValue}, {"customFrameOptionsValue", h.CustomFrameOptionsValue},
		{"permissionsPolicy", h.PermissionsPolicy}, {"publicKey", h.PublicKey}, {"referrerPolicy", h.ReferrerPolicy},
	} {
		checkHeaderValue(c, at+"."+v.key, v.value)
	}
}

// checkHeaderList checks the tokens that weir joins to the value of a header. Traefik accepts any text, such as several
// tokens with commas.
func checkHeaderList(c *checker, at string, tokens []string) {
	if !c.cfg.likeTraefik() {
		c.tokens(at, tokens, "a token")
		return
	}
	for i, token := range tokens {
		tokens[i] = strings.TrimSpace(token)
		checkHeaderValue(c, fmt.Sprintf("%s[%d]", at, i), tokens[i])
	}
}

// checkAddedHeaders checks headers to add to others of the same name.
func checkAddedHeaders(c *checker, at string, added map[string]string) {
	checkHeaderEdits(c, at, added)
	for _, name := range sortedKeys(added) {
		switch {
		case strings.EqualFold(name, "host"):
			c.fail(at+"."+name, "there is only one Host", "write customRequestHeaders")
		case added[name] == "":
			c.fail(at+"."+name, "must not be empty", "")
		}
	}
}

// checkHeaderEdits checks headers to set, or to remove if the value is empty.
func checkHeaderEdits(c *checker, at string, edits map[string]string) {
	c.headers(at, edits)
	seen := map[string]string{}
	for _, name := range sortedKeys(edits) {
		value, low := edits[name], strings.ToLower(name)
		checkHeaderValue(c, at+"."+name, value)
		switch {
		case slices.Contains(connectionHeaders, low):
			c.fail(at+"."+name, "is connection-specific or frames the message", "weir sets it")
		case low == "host" && (value == "" || strings.ContainsFunc(value, notVisible)):
			c.failf(at+"."+name, "%q is not a host", abbreviated(value))
		case seen[low] != "":
			c.failf(at+"."+name, "duplicates %s: header names are case-insensitive", seen[low])
		}
		seen[low] = name
	}
}

// checkHeaderValue rejects what is not valid in a header value.
func checkHeaderValue(c *checker, at, value string) {
	switch {
	case len(value) > 16<<10:
		c.failf(at, "is longer than 16384 bytes")
	case value != strings.Trim(value, " \t"):
		c.failf(at, "%q begins or ends with a space or tab", abbreviated(value))
	case strings.ContainsFunc(value, func(r rune) bool { return (r < ' ' && r != '\t') || r == 0x7f }):
		c.failf(at, "%q has a control character", abbreviated(value))
	}
}

// PassTLSClientCert passes the client certificate to servers in request headers.
type PassTLSClientCert struct {
	PEM  bool               `yaml:"pem" provider:"yes" doc:"Sends the client's certificates in X-Forwarded-Tls-Client-Cert, as comma-separated PEM without line breaks and delimiters."`
	Info *TLSClientCertInfo `yaml:"info" provider:"yes" doc:"Fields of the client certificate to send in X-Forwarded-Tls-Client-Cert-Info, URL-encoded."`
}

func (p *PassTLSClientCert) check(c *checker, at string) {
	if !p.PEM && p.Info == nil {
		c.tolerate(at, "sends nothing", "write pem: true or info")
	}
}

// TLSClientCertInfo selects fields of a certificate.
type TLSClientCertInfo struct {
	NotAfter     bool                  `yaml:"notAfter" provider:"yes" doc:"Includes the end of the validity period, as Unix time."`
	NotBefore    bool                  `yaml:"notBefore" provider:"yes" doc:"Includes the start of the validity period, as Unix time."`
	Sans         bool                  `yaml:"sans" provider:"yes" doc:"Includes the subject alternative names: DNS names, email addresses, IP addresses and URIs."`
	SerialNumber bool                  `yaml:"serialNumber" provider:"yes" doc:"Includes the certificate's serial number."`
	Subject      *TLSClientCertSubject `yaml:"subject" provider:"yes" doc:"Fields of the certificate's subject to include."`
	Issuer       *TLSClientCertIssuer  `yaml:"issuer" provider:"yes" doc:"Fields of the certificate's issuer to include."`
}

// TLSClientCertIssuer selects fields of the issuer name.
type TLSClientCertIssuer struct {
	CommonName      bool `yaml:"commonName" provider:"yes" doc:"Includes the common name (CN)."`
	Country         bool `yaml:"country" provider:"yes" doc:"Includes the country (C)."`
	DomainComponent bool `yaml:"domainComponent" provider:"yes" doc:"Includes the domain components (DC)."`
	Locality        bool `yaml:"locality" provider:"yes" doc:"Includes the locality (L)."`
	Organization    bool `yaml:"organization" provider:"yes" doc:"Includes the organization (O)."`
	Province        bool `yaml:"province" provider:"yes" doc:"Includes the state or province (ST)."`
	SerialNumber    bool `yaml:"serialNumber" provider:"yes" doc:"Includes the serial number attribute (SN)."`
}

// TLSClientCertSubject selects fields of the subject name.
type TLSClientCertSubject struct {
	CommonName         bool `yaml:"commonName" provider:"yes" doc:"Includes the common name (CN)."`
	Country            bool `yaml:"country" provider:"yes" doc:"Includes the country (C)."`
	DomainComponent    bool `yaml:"domainComponent" provider:"yes" doc:"Includes the domain components (DC)."`
	Locality           bool `yaml:"locality" provider:"yes" doc:"Includes the locality (L)."`
	Organization       bool `yaml:"organization" provider:"yes" doc:"Includes the organization (O)."`
	OrganizationalUnit bool `yaml:"organizationalUnit" provider:"yes" doc:"Includes the organizational unit (OU)."`
	Province           bool `yaml:"province" provider:"yes" doc:"Includes the state or province (ST)."`
	SerialNumber       bool `yaml:"serialNumber" provider:"yes" doc:"Includes the serial number attribute (SN)."`
}

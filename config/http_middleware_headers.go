package config

import (
	"fmt"
	"slices"
	"strings"
)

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
	c.tokens(at+".accessControlAllowHeaders", h.AccessControlAllowHeaders, "a token")
	c.tokens(at+".accessControlAllowMethods", h.AccessControlAllowMethods, "a token")
	c.tokens(at+".accessControlExposeHeaders", h.AccessControlExposeHeaders, "a token")
	c.tokens(at+".hostsProxyHeaders", h.HostsProxyHeaders, "a token")
	for i, origin := range h.AccessControlAllowOriginList {
		checkHeaderValue(c, fmt.Sprintf("%s.accessControlAllowOriginList[%d]", at, i), origin)
	}
	for _, v := range []struct{ key, value string }{
		{"contentSecurityPolicy", h.ContentSecurityPolicy}, {"contentSecurityPolicyReportOnly", h.ContentSecurityPolicyReportOnly},
		{"customBrowserXSSValue", h.CustomBrowserXSSValue}, {"customFrameOptionsValue", h.CustomFrameOptionsValue},
		{"permissionsPolicy", h.PermissionsPolicy}, {"publicKey", h.PublicKey}, {"referrerPolicy", h.ReferrerPolicy},
	} {
		checkHeaderValue(c, at+"."+v.key, v.value)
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
	case strings.ContainsFunc(value, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }):
		c.failf(at, "%q has a control character", abbreviated(value))
	}
}

// PassTLSClientCert passes the client certificate to servers in request headers.
type PassTLSClientCert struct {
	PEM  bool               `yaml:"pem" provider:"yes" doc:"Send the certificates in X-Forwarded-Tls-Client-Cert: PEM without line breaks and delimiters, separated by commas."`
	Info *TLSClientCertInfo `yaml:"info" provider:"yes" doc:"Certificate fields to send in X-Forwarded-Tls-Client-Cert-Info, URL-encoded."`
}

func (p *PassTLSClientCert) check(c *checker, at string) {
	if !p.PEM && p.Info == nil {
		c.fail(at, "sends nothing", "write pem: true or info")
	}
}

// TLSClientCertInfo selects fields of a certificate.
type TLSClientCertInfo struct {
	NotAfter     bool                  `yaml:"notAfter" provider:"yes" doc:"End of validity, as Unix time."`
	NotBefore    bool                  `yaml:"notBefore" provider:"yes" doc:"Start of validity, as Unix time."`
	Sans         bool                  `yaml:"sans" provider:"yes" doc:"Subject alternative names: DNS names, email addresses, IP addresses and URIs."`
	SerialNumber bool                  `yaml:"serialNumber" provider:"yes" doc:"Serial number."`
	Subject      *TLSClientCertSubject `yaml:"subject" provider:"yes" doc:"Fields of the subject."`
	Issuer       *TLSClientCertIssuer  `yaml:"issuer" provider:"yes" doc:"Fields of the issuer."`
}

// TLSClientCertIssuer selects fields of the issuer name.
type TLSClientCertIssuer struct {
	CommonName      bool `yaml:"commonName" provider:"yes" doc:"Common name, CN."`
	Country         bool `yaml:"country" provider:"yes" doc:"Country, C."`
	DomainComponent bool `yaml:"domainComponent" provider:"yes" doc:"Domain components, DC."`
	Locality        bool `yaml:"locality" provider:"yes" doc:"Locality, L."`
	Organization    bool `yaml:"organization" provider:"yes" doc:"Organization, O."`
	Province        bool `yaml:"province" provider:"yes" doc:"Province, ST."`
	SerialNumber    bool `yaml:"serialNumber" provider:"yes" doc:"Serial number, SN."`
}

// TLSClientCertSubject selects fields of the subject name.
type TLSClientCertSubject struct {
	CommonName         bool `yaml:"commonName" provider:"yes" doc:"Common name, CN."`
	Country            bool `yaml:"country" provider:"yes" doc:"Country, C."`
	DomainComponent    bool `yaml:"domainComponent" provider:"yes" doc:"Domain components, DC."`
	Locality           bool `yaml:"locality" provider:"yes" doc:"Locality, L."`
	Organization       bool `yaml:"organization" provider:"yes" doc:"Organization, O."`
	OrganizationalUnit bool `yaml:"organizationalUnit" provider:"yes" doc:"Organizational unit, OU."`
	Province           bool `yaml:"province" provider:"yes" doc:"Province, ST."`
	SerialNumber       bool `yaml:"serialNumber" provider:"yes" doc:"Serial number, SN."`
}

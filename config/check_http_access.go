package config

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// checkUsers checks password entries in the configuration.
func checkUsers(c *checker, at string, users []string, file string, parts int, form string) {
	if len(users) == 0 && file == "" && !c.brokenWithin(at) {
		c.fail(at, "has no users", "write users or usersFile")
	}
	c.notContent(at+".usersFile", file)
	for i, line := range users {
		fields := strings.SplitN(line, ":", parts)
		if len(fields) != parts || slices.Contains(fields, "") {
			// Do not repeat the line: it may contain a password.
			c.fail(fmt.Sprintf("%s.users[%d]", at, i), "is not a valid entry", "write "+form)
		}
	}
}

// checkRealm rejects values that would need escaping in a quoted string.
func checkRealm(c *checker, at, realm string) {
	if realm == "" || strings.ContainsFunc(realm, func(r rune) bool { return r < ' ' || r >= 0x7f || r == '"' || r == '\\' }) {
		c.failf(at, "%q is not a valid realm: use printable ASCII without quotes and backslashes", abbreviated(realm))
	}
}

// connectionHeaders are connection-specific or frame the message. They cannot be
// configured.
var connectionHeaders = []string{"connection", "content-length", "http2-settings", "keep-alive", "proxy-connection", "te", "transfer-encoding", "upgrade"}

// settableHeader checks the name of a header that weir sets. An empty name is allowed.
func (c *checker) settableHeader(at, name string) {
	switch {
	case name == "":
	case !isToken(name):
		c.failf(at, "%q is not a header name", abbreviated(name))
	case strings.EqualFold(name, "host"), slices.Contains(connectionHeaders, strings.ToLower(name)):
		c.failf(at, "%s cannot be set here", name)
	}
}

// webURL checks the URL of a server that weir sends requests to.
func (c *checker) webURL(at, text string) {
	if text == "" {
		return
	}
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		c.fail(at, fmt.Sprintf("%q is not an http or https URL", abbreviated(text)), `write it like "https://auth.example.com/verify"`)
	case u.Fragment != "":
		c.fail(at, "a fragment in the URL would not be sent", "remove what follows the #")
	case u.User.Username() == hidden:
		c.fail(at, "has the placeholder for a secret in a dump", "use weir config dump --secrets")
	}
}

func (f *ForwardAuth) check(c *checker, at string) {
	c.webURL(at+".address", f.Address)
	for i, name := range f.AuthRequestHeaders {
		if !isToken(name) && name != "" {
			c.failf(fmt.Sprintf("%s.authRequestHeaders[%d]", at, i), "%q is not a header name", abbreviated(name))
		}
	}
	for i, name := range f.AuthResponseHeaders {
		c.settableHeader(fmt.Sprintf("%s.authResponseHeaders[%d]", at, i), name)
	}
	for i, name := range f.AddAuthCookiesToResponse {
		if !isToken(name) && name != "" {
			c.failf(fmt.Sprintf("%s.addAuthCookiesToResponse[%d]", at, i), "%q is not the name of a cookie", abbreviated(name))
		}
	}
	if f.AuthResponseHeadersRegex != "" {
		c.regexp(at+".authResponseHeadersRegex", f.AuthResponseHeadersRegex)
	}
	if f.HeaderField != "" && !isToken(f.HeaderField) {
		c.failf(at+".headerField", "%q is not a header name", abbreviated(f.HeaderField))
	}
	if s := f.AuthSigninURL; s != "" {
		if u, err := url.Parse(s); err != nil || strings.ContainsFunc(s, notVisible) || u.Scheme != "" && u.Scheme != "http" && u.Scheme != "https" {
			c.failf(at+".authSigninURL", "%q is not a URL", abbreviated(s))
		}
	}
	for _, size := range [...]*int{&f.MaxBodySize, &f.MaxResponseBodySize} {
		if *size < 0 {
			*size = 16 << 20
		}
	}
	if t := f.TLS; t != nil {
		c.clientTLS(at+".tls", t.CA, t.Cert, t.Key)
		if strings.HasPrefix(f.Address, "http://") {
			c.fail(at+".tls", "the address is not https", "write https:// or remove tls")
		}
	}
}

func (f *ForwardAuth) files(at string) []NamedFile {
	if f.TLS == nil {
		return nil
	}
	return []NamedFile{{at + ".tls.ca", f.TLS.CA}, {at + ".tls.cert", f.TLS.Cert}, {at + ".tls.key", f.TLS.Key}}
}

// check checks the property by which clients are distinguished.
func (s *SourceCriterion) check(c *checker, at string) {
	if s == nil {
		return
	}
	var given []string
	if s.IPStrategy != nil {
		given = append(given, "ipStrategy")
		s.IPStrategy.check(c, at+".ipStrategy")
	}
	if s.RequestHeaderName != "" {
		given = append(given, "requestHeaderName")
		if !isToken(s.RequestHeaderName) {
			c.failf(at+".requestHeaderName", "%q is not a header name", abbreviated(s.RequestHeaderName))
		}
	}
	if s.RequestHost {
		given = append(given, "requestHost")
	}
	if len(given) > 1 {
		c.fail(at, strings.Join(given, " and ")+" are mutually exclusive", "keep one of them")
	}
}

func (s *IPStrategy) check(c *checker, at string) {
	if s != nil && s.Depth > 0 && len(s.ExcludedIPs) > 0 {
		c.fail(at+".excludedIPs", "has no effect with depth", "keep one of them")
	}
}

// jwtAlgorithms are the supported algorithms. "none" is not supported.
var jwtAlgorithms = []string{
	"HS256", "HS384", "HS512", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA", "Ed25519",
}

func (j *JWT) check(c *checker, at string) {
	if len(j.Keys) == 0 && j.JWKSURL == "" && !c.brokenWithin(at) {
		c.fail(at, "has no keys", "write keys or jwksUrl")
	}
	c.webURL(at+".jwksUrl", j.JWKSURL)
	secrets := false
	for i := range j.Keys {
		k, here := &j.Keys[i], fmt.Sprintf("%s.keys[%d]", at, i)
		var given []string
		for _, v := range []struct{ key, value string }{{"file", k.File}, {"secret", k.Secret}, {"secretFile", k.SecretFile}} {
			if v.value != "" {
				given = append(given, v.key)
			}
		}
		if len(given) != 1 && !c.brokenWithin(here) {
			c.fail(here, "is not exactly one of file, secret and secretFile", "add a list entry for each key")
		}
		c.fileOrPEM(here+".file", k.File)
		c.notContent(here+".secretFile", k.SecretFile)
		if k.Secret != "" {
			checkJwtSecret(c, here+".secret", k.Secret)
		}
		secrets = secrets || k.File == ""
	}
	c.listed(at+".algorithms", j.Algorithms, jwtAlgorithms, "algorithm")
	for i, name := range j.Algorithms {
		if strings.HasPrefix(name, "HS") && !secrets {
			c.fail(fmt.Sprintf("%s.algorithms[%d]", at, i), name+" needs a secret", "a public key could otherwise be used to sign tokens")
		}
	}
	for _, name := range sortedKeys(j.ForwardHeaders) {
		c.settableHeader(at+".forwardHeaders."+name, name)
		if j.ForwardHeaders[name] == "" {
			c.failf(at+".forwardHeaders."+name, "must not be empty")
		}
	}
	if j.Header != "" && !isToken(j.Header) {
		c.failf(at+".header", "%q is not a header name", abbreviated(j.Header))
	}
	if j.Cookie != "" && !isToken(j.Cookie) {
		c.failf(at+".cookie", "%q is not the name of a cookie", abbreviated(j.Cookie))
	}
	if j.RemoveToken {
		c.settableHeader(at+".header", j.Header)
	}
	if j.Header == "" && j.Cookie == "" && j.Query == "" {
		c.fail(at+".header", "must not be empty", "or write cookie or query")
	}
}

func (j *JWT) files(at string) (all []NamedFile) {
	for i, k := range j.Keys {
		here := fmt.Sprintf("%s.keys[%d]", at, i)
		all = append(all, NamedFile{here + ".file", k.File}, NamedFile{here + ".secretFile", k.SecretFile})
	}
	return all
}

// checkJwtSecret rejects secrets that are too short (RFC 7518 section 3.2), without
// repeating them.
func checkJwtSecret(c *checker, at, secret string) {
	if len(secret) < 32 {
		c.fail(at, fmt.Sprintf("has %d bytes, fewer than 32", len(secret)), "openssl rand -base64 32 makes a good one")
	}
}

// accessFiles returns the files with users, secrets, certificates and keys that the admin endpoint, middlewares and tracing use.
func (c *Config) accessFiles() []NamedFile {
	all := c.Admin.tokenFiles()
	add := func(at, file string) {
		if file != "" {
			all = append(all, NamedFile{at, file})
		}
	}
	if c.Tracing != nil && c.Tracing.OTLP != nil {
		if at, t := c.Tracing.OTLP.TLSOf(); t != nil {
			add(at+".ca", t.CA)
			add(at+".cert", t.Cert)
			add(at+".key", t.Key)
		}
	}
	for _, name := range sortedKeys(c.TCP.Services) {
		if l := c.TCP.Services[name].LoadBalancer; l != nil && l.HealthCheck != nil {
			add("tcp.services."+name+".loadBalancer.healthCheck.passwordFile", l.HealthCheck.PasswordFile)
			if s := l.HealthCheck.Sentinel; s != nil {
				add("tcp.services."+name+".loadBalancer.healthCheck.sentinel.passwordFile", s.PasswordFile)
			}
		}
	}
	if c.HTTP == nil {
		return all
	}
	for _, name := range sortedKeys(c.HTTP.Middlewares) {
		if c.HTTP.Middlewares[name] == nil {
			continue
		}
		for key, m := range members[interface{ files(at string) []NamedFile }](c.HTTP.Middlewares[name]) {
			for _, f := range m.files("http.middlewares." + name + "." + key) {
				add(f.At, f.File)
			}
		}
	}
	return all
}

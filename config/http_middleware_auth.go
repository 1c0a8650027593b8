package config

import (
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"
)

// AnyOf accepts a request if one of its middlewares does.
type AnyOf struct {
	Middlewares []string `yaml:"middlewares" need:"true" secret:"no" provider:"yes" doc:"Names of the middlewares to try, in order. If all reject the request, the client gets the response of the last one."`
}

const maxAlternatives = 16

func (a *AnyOf) check(c *checker, at string) {
	at += ".middlewares"
	if len(a.Middlewares) > maxAlternatives {
		c.failf(at, "has more than %d middlewares", maxAlternatives)
	}
	all := c.cfg.HTTP.Middlewares
	checkNames(c, at, a.Middlewares, "http.middlewares", all)
	for i, name := range a.Middlewares {
		if m := all[name]; m != nil && !m.isAlternative() {
			c.fail(fmt.Sprintf("%s[%d]", at, i), name+" cannot be a member of anyOf", "use basicAuth, digestAuth, "+
				"forwardAuth, jwt, ipAllowList, ipDenyList, geoBlock, rateLimit, inFlightReq or rules")
		}
	}
}

// isAlternative reports whether anyOf can use the middleware. The placeholder for a missing one rejects all requests.
func (m *HTTPMiddleware) isAlternative() bool {
	return m.BasicAuth != nil || m.DigestAuth != nil || m.ForwardAuth != nil || m.JWT != nil || m.IPAllowList != nil ||
		m.IPDenyList != nil || m.GeoBlock != nil || m.RateLimit != nil || m.InFlightReq != nil ||
		(m.Rules != nil && !m.Rules.ReroutePoint) || reflect.ValueOf(*m).IsZero()
}

// BasicAuth authenticates users by name and password (RFC 7617).
type BasicAuth struct {
	Users        []string `yaml:"users" secret:"hash" provider:"yes" doc:"Users in htpasswd format, name:hash. The hash is bcrypt, apr1 MD5 or {SHA}. Create an entry with htpasswd -nB NAME."`
	UsersFile    string   `yaml:"usersFile" secret:"no" provider:"users" doc:"File with users in htpasswd format. weir reads the file again when it changes. If a user is also in users, that entry takes precedence."`
	Realm        string   `yaml:"realm" secret:"no" provider:"yes" doc:"Realm that browsers show to the user."`
	HeaderField  string   `yaml:"headerField" secret:"no" provider:"yes" doc:"Request header in which weir passes the user name to the server."`
	RemoveHeader bool     `yaml:"removeHeader" provider:"yes" doc:"Removes the Authorization header before the request is forwarded."`
}

func (b *BasicAuth) setDefaults() { b.Realm = "traefik" }

func (b *BasicAuth) check(c *checker, at string) {
	checkUsers(c, at, b.Users, b.UsersFile, 2, "name:hash, as htpasswd writes it")
	checkRealm(c, at+".realm", b.Realm)
	c.settableHeader(at+".headerField", b.HeaderField)
}

func (b *BasicAuth) files(at string) []NamedFile {
	return []NamedFile{{at + ".usersFile", b.UsersFile}}
}

// DigestAuth authenticates users by a challenge, so that the password itself is not
// sent (RFC 7616, with MD5 and qop auth).
type DigestAuth struct {
	Users        []string `yaml:"users" secret:"hash" provider:"yes" doc:"Users in htdigest format, name:realm:hash."`
	UsersFile    string   `yaml:"usersFile" secret:"no" provider:"users" doc:"File with users in htdigest format. weir reads the file again when it changes. If a user is also in users, that entry takes precedence."`
	Realm        string   `yaml:"realm" secret:"no" provider:"yes" doc:"Realm that browsers show to the user. Only users of this realm are accepted."`
	HeaderField  string   `yaml:"headerField" secret:"no" provider:"yes" doc:"Request header in which weir passes the user name to the server."`
	RemoveHeader bool     `yaml:"removeHeader" provider:"yes" doc:"Removes the Authorization header before the request is forwarded."`
}

func (d *DigestAuth) setDefaults() { d.Realm = "traefik" }

func (d *DigestAuth) check(c *checker, at string) {
	checkUsers(c, at, d.Users, d.UsersFile, 3, "name:realm:hash, as htdigest writes it")
	checkRealm(c, at+".realm", d.Realm)
	c.settableHeader(at+".headerField", d.HeaderField)
}

func (d *DigestAuth) files(at string) []NamedFile {
	return []NamedFile{{at + ".usersFile", d.UsersFile}}
}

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

// ForwardAuth lets an external server authorize requests.
type ForwardAuth struct {
	Address                  string          `yaml:"address" need:"true" secret:"url" provider:"yes" doc:"http or https URL of the authorization server. A 2xx response allows the request. Any other response is returned to the client."`
	TrustForwardHeader       bool            `yaml:"trustForwardHeader" provider:"yes" doc:"Sends the authorization server the X-Forwarded-* headers from trusted proxies, instead of the headers that weir sets."`
	AuthRequestHeaders       []string        `yaml:"authRequestHeaders" secret:"no" provider:"yes" doc:"Request headers to send to the authorization server. Default: all headers."`
	AuthResponseHeaders      []string        `yaml:"authResponseHeaders" secret:"no" provider:"yes" doc:"Headers to copy from the authorization response to the request. They replace request headers of the same name. * copies all headers except Date and Content-*."`
	AuthResponseHeadersRegex string          `yaml:"authResponseHeadersRegex" secret:"no" provider:"yes" doc:"Regular expression for the names of more headers to copy from the authorization response. The client's headers with a matching name are removed."`
	AddAuthCookiesToResponse []string        `yaml:"addAuthCookiesToResponse" secret:"no" provider:"yes" doc:"Cookies to copy from the authorization response to the client's response. They replace the server's cookies of the same name. * adds all cookies, also to the redirect to authSigninURL."`
	ForwardBody              bool            `yaml:"forwardBody" provider:"yes" doc:"Also sends the request body to the authorization server, which requires buffering the body."`
	MaxBodySize              int             `yaml:"maxBodySize" min:"-1" max:"16777216" provider:"yes" doc:"Maximum size of a request body with forwardBody. Larger requests get 401. -1 means 16 MiB."`
	HeaderField              string          `yaml:"headerField" secret:"no" provider:"yes" doc:"Header of the authorization response that contains the user name for the access log."`
	MaxResponseBodySize      int             `yaml:"maxResponseBodySize" min:"-1" max:"16777216" provider:"yes" doc:"Maximum body size of the authorization response. A larger body is an error. -1 means 16 MiB."`
	MaxResponseHeaderBytes   int             `yaml:"maxResponseHeaderBytes" min:"1024" max:"1048576" provider:"yes" doc:"Maximum size of the authorization response's headers. Larger headers are an error."`
	PreserveLocationHeader   bool            `yaml:"preserveLocationHeader" provider:"yes" doc:"Returns the authorization response's Location header unchanged, instead of converting it to an absolute URL."`
	PreserveRequestMethod    bool            `yaml:"preserveRequestMethod" provider:"yes" doc:"Sends the authorization request with the original request's method instead of GET."`
	AuthSigninURL            string          `yaml:"authSigninURL" secret:"url" provider:"yes" doc:"URL to redirect the client to if the authorization server responds with 401."`
	Timeout                  Duration        `yaml:"timeout" min:"1ms" max:"5m" provider:"yes" doc:"Timeout of the authorization request."`
	TLS                      *ForwardAuthTLS `yaml:"tls" provider:"yes" doc:"TLS settings for an https address."`

	Variables         bool              `yaml:"variables" provider:"yes" doc:"Expands variables, such as {host}, in address and authSigninURL."`
	SetRequestHeaders map[string]string `yaml:"setRequestHeaders" secret:"all" provider:"yes" doc:"Headers to set in the authorization request. The values may contain variables. An empty value removes the header."`
	Method            string            `yaml:"method" secret:"no" provider:"yes" doc:"Method of the authorization request, unless preserveRequestMethod is set. Default: GET."`
	Protocol          string            `yaml:"protocol" enum:"traefik|nginx|envoy" provider:"yes" doc:"Interpretation of the authorization response. With nginx, the client gets 401, 403 or else 500, without the response's body. With envoy, only 200 allows the request. Default: traefik."`
	ServerName        string            `yaml:"serverName" secret:"no" provider:"yes" doc:"Server name to send (SNI) and to verify for an https address. Default: the host in address."`
}

func (f *ForwardAuth) setDefaults() {
	f.MaxBodySize, f.MaxResponseBodySize, f.Timeout = -1, 1<<20, Duration(30*time.Second)
	f.MaxResponseHeaderBytes = 64 << 10
}

func (f *ForwardAuth) check(c *checker, at string) {
	address, signin := f.Address, f.AuthSigninURL
	if f.Variables {
		address, signin = checkTemplate(c, at+".address", address), checkTemplate(c, at+".authSigninURL", signin)
	}
	c.webURL(at+".address", address)
	checkHeaderTemplates(c, at+".setRequestHeaders", f.SetRequestHeaders)
	c.token(at+".method", f.Method, "a method")
	c.tokens(at+".authRequestHeaders", f.AuthRequestHeaders, "a header name")
	for i, name := range f.AuthResponseHeaders {
		c.settableHeader(fmt.Sprintf("%s.authResponseHeaders[%d]", at, i), name)
	}
	c.tokens(at+".addAuthCookiesToResponse", f.AddAuthCookiesToResponse, "the name of a cookie")
	if f.AuthResponseHeadersRegex != "" {
		c.regexp(at+".authResponseHeadersRegex", f.AuthResponseHeadersRegex)
	}
	c.token(at+".headerField", f.HeaderField, "a header name")
	if s := signin; s != "" {
		if u, err := url.Parse(s); err != nil || strings.ContainsFunc(s, notVisible) || (u.Scheme != "" && u.Scheme != "http" && u.Scheme != "https") {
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

// ForwardAuthTLS has the TLS settings for the server of ForwardAuth.
type ForwardAuthTLS struct {
	CA                 string `yaml:"ca" secret:"no" provider:"pem" doc:"CA certificates that verify the server's certificate, as a PEM file or PEM text. Default: the system's CA certificates."`
	Cert               string `yaml:"cert" secret:"no" provider:"pem" doc:"Client certificate for mTLS, as a PEM file or PEM text. Requires key."`
	Key                string `yaml:"key" secret:"no" provider:"pem" doc:"Private key of the client certificate, as a PEM file or PEM text."`
	InsecureSkipVerify bool   `yaml:"insecureSkipVerify" provider:"yes" doc:"Disables verification of the server's certificate. Use it only for tests."`
}

// JWT accepts requests with a valid signed token (RFC 7519).
type JWT struct {
	Keys           []JWTKey          `yaml:"keys" provider:"yes" doc:"Keys that verify token signatures."`
	JWKSURL        string            `yaml:"jwksUrl" secret:"url" provider:"yes" doc:"https or http URL of a JSON Web Key Set (RFC 7517). weir fetches the key set when the first token arrives, and caches it."`
	JWKSRefresh    Duration          `yaml:"jwksRefresh" min:"1s" provider:"yes" doc:"Age after which weir fetches the key set again. The cached key set stays in use during the refresh."`
	Algorithms     []string          `yaml:"algorithms" secret:"no" provider:"yes" doc:"Accepted signature algorithms. Default: the algorithms that fit the keys, excluding HS256, HS384 and HS512 for a key set."`
	Issuer         string            `yaml:"issuer" secret:"no" provider:"yes" doc:"Required value of the iss claim. Default: any issuer."`
	Audience       []string          `yaml:"audience" secret:"no" provider:"yes" doc:"Accepted values of the aud claim. * accepts any audience. Default: only tokens without an audience are accepted."`
	Leeway         Duration          `yaml:"leeway" max:"1h" provider:"yes" doc:"Tolerated clock skew for the exp, nbf and iat claims."`
	AllowNoExpiry  bool              `yaml:"allowNoExpiry" provider:"yes" doc:"Accepts tokens without an exp claim, which never expire."`
	RequiredClaims map[string]string `yaml:"requiredClaims" secret:"no" provider:"yes" doc:"Required claims and their values. If a claim is a list, it must contain the value."`
	ForwardHeaders map[string]string `yaml:"forwardHeaders" secret:"no" provider:"yes" doc:"Claims to pass to the server, by the name of the request header. The client's headers with these names are removed."`
	Header         string            `yaml:"header" secret:"no" provider:"yes" doc:"Request header that contains the token, optionally with the prefix Bearer."`
	Cookie         string            `yaml:"cookie" secret:"no" provider:"yes" doc:"Cookie that contains the token. Used if the header is missing."`
	Query          string            `yaml:"query" secret:"no" provider:"yes" doc:"Query parameter that contains the token. Used if the header and the cookie are missing."`
	RemoveToken    bool              `yaml:"removeToken" provider:"yes" doc:"Removes the header with the token before the request is forwarded."`
}

func (j *JWT) setDefaults() {
	*j = JWT{JWKSRefresh: Duration(10 * time.Minute), Leeway: Duration(30 * time.Second), Header: "Authorization"}
}

func (j *JWT) check(c *checker, at string) {
	if len(j.Keys) == 0 && j.JWKSURL == "" && !c.brokenWithin(at) {
		c.fail(at, "has no keys", "write keys or jwksUrl")
	}
	c.webURL(at+".jwksUrl", j.JWKSURL)
	c.notEmpty(at+".issuer", len(j.Issuer))
	c.notEmpty(at+".audience", len(j.Audience))
	if _, required := j.RequiredClaims["aud"]; len(j.Audience) == 0 && !required && !c.brokenWithin(at) {
		c.warn(at, "has no audience, so it rejects every token with an aud claim",
			`if your tokens have one, write its value as audience; "weir status" shows the value of rejected tokens`)
	}
	c.notEmpty(at+".algorithms", len(j.Algorithms))
	c.notEmpty(at+".requiredClaims", len(j.RequiredClaims))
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
		if n := len(k.Secret); n > 0 && n < 32 { // RFC 7518 section 3.2
			c.fail(here+".secret", "has "+plural(n, "byte")+", fewer than 32", "openssl rand -base64 32 makes a good one")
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
	c.token(at+".header", j.Header, "a header name")
	c.token(at+".cookie", j.Cookie, "the name of a cookie")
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

// JWTKey is a key: exactly one of File, Secret and SecretFile is set.
type JWTKey struct {
	File       string `yaml:"file" secret:"no" provider:"pem" doc:"RSA, ECDSA or Ed25519 public key or certificate, as a PEM file or PEM text."`
	Secret     string `yaml:"secret" secret:"all" provider:"yes" doc:"Shared secret for HS256, HS384 and HS512, at least 32 bytes long."`
	SecretFile string `yaml:"secretFile" secret:"no" provider:"no" doc:"File that contains a shared secret for HS256, HS384 and HS512. Surrounding white space is ignored."`
	ID         string `yaml:"id" secret:"no" provider:"yes" doc:"Key ID. The key verifies only tokens with this kid. Default: the key verifies all tokens."`
}

// jwtAlgorithms are the supported algorithms. "none" is not supported.
var jwtAlgorithms = []string{
	"HS256", "HS384", "HS512", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA", "Ed25519",
}

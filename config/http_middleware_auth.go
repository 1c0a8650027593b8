package config

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
)

// BasicAuth authenticates users by name and password (RFC 7617).
type BasicAuth struct {
	Users        []string `yaml:"users" secret:"hash" provider:"yes" doc:"Users in htpasswd format, name:hash; the hash is bcrypt, apr1 MD5 or {SHA}."`
	UsersFile    string   `yaml:"usersFile" secret:"no" provider:"no" doc:"File with such lines, read again when it changes. For users in both places, users takes precedence."`
	Realm        string   `yaml:"realm" secret:"no" provider:"yes" doc:"Realm that browsers show to the user."`
	HeaderField  string   `yaml:"headerField" secret:"no" provider:"yes" doc:"Request header that passes the user name to the server."`
	RemoveHeader bool     `yaml:"removeHeader" provider:"yes" doc:"Remove Authorization from the request."`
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
	UsersFile    string   `yaml:"usersFile" secret:"no" provider:"no" doc:"File with such lines, read again when it changes. For users in both places, users takes precedence."`
	Realm        string   `yaml:"realm" secret:"no" provider:"yes" doc:"Realm that browsers show to the user; only users of this realm are accepted."`
	HeaderField  string   `yaml:"headerField" secret:"no" provider:"yes" doc:"Request header that passes the user name to the server."`
	RemoveHeader bool     `yaml:"removeHeader" provider:"yes" doc:"Remove Authorization from the request."`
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
	Address                  string          `yaml:"address" need:"true" secret:"url" provider:"yes" doc:"URL of the authorization server, http or https. A 2xx response allows the request; any other is returned to the client."`
	TrustForwardHeader       bool            `yaml:"trustForwardHeader" provider:"yes" doc:"Send the X-Forwarded-* headers received from trusted proxies, instead of those set by weir."`
	AuthRequestHeaders       []string        `yaml:"authRequestHeaders" secret:"no" provider:"yes" doc:"Request headers to send to the authorization server; default: all."`
	AuthResponseHeaders      []string        `yaml:"authResponseHeaders" secret:"no" provider:"yes" doc:"Headers of its response that replace those of the request."`
	AuthResponseHeadersRegex string          `yaml:"authResponseHeadersRegex" secret:"no" provider:"yes" doc:"Regular expression for further such headers; headers of the client with a matching name are removed."`
	AddAuthCookiesToResponse []string        `yaml:"addAuthCookiesToResponse" secret:"no" provider:"yes" doc:"Cookies of its response to add to the response for the client, in place of the server's."`
	ForwardBody              bool            `yaml:"forwardBody" provider:"yes" doc:"Send the request body too; it is buffered for that."`
	MaxBodySize              int             `yaml:"maxBodySize" min:"-1" max:"16777216" provider:"yes" doc:"Maximum size of that body; larger requests get 401. -1 means the maximum."`
	HeaderField              string          `yaml:"headerField" secret:"no" provider:"yes" doc:"Header of its response with the user name for the access log."`
	MaxResponseBodySize      int             `yaml:"maxResponseBodySize" min:"-1" max:"16777216" provider:"yes" doc:"Maximum size of its response body; a larger one is an error. -1 means the maximum."`
	PreserveLocationHeader   bool            `yaml:"preserveLocationHeader" provider:"yes" doc:"Do not convert Location to an absolute URL."`
	PreserveRequestMethod    bool            `yaml:"preserveRequestMethod" provider:"yes" doc:"Use the method of the request instead of GET."`
	AuthSigninURL            string          `yaml:"authSigninURL" secret:"url" provider:"yes" doc:"URL to redirect clients to if the response is 401."`
	Timeout                  Duration        `yaml:"timeout" min:"1ms" max:"5m" provider:"yes" doc:"Timeout of the authorization request."`
	TLS                      *ForwardAuthTLS `yaml:"tls" provider:"yes" doc:"TLS settings for an https address."`
}

func (f *ForwardAuth) setDefaults() {
	f.MaxBodySize, f.MaxResponseBodySize, f.Timeout = -1, 1<<20, Duration(30*time.Second)
}

func (f *ForwardAuth) check(c *checker, at string) {
	c.webURL(at+".address", f.Address)
	c.tokens(at+".authRequestHeaders", f.AuthRequestHeaders, "a header name")
	for i, name := range f.AuthResponseHeaders {
		c.settableHeader(fmt.Sprintf("%s.authResponseHeaders[%d]", at, i), name)
	}
	c.tokens(at+".addAuthCookiesToResponse", f.AddAuthCookiesToResponse, "the name of a cookie")
	if f.AuthResponseHeadersRegex != "" {
		c.regexp(at+".authResponseHeadersRegex", f.AuthResponseHeadersRegex)
	}
	c.token(at+".headerField", f.HeaderField, "a header name")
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

// ForwardAuthTLS has the TLS settings for the server of ForwardAuth.
type ForwardAuthTLS struct {
	CA                 string `yaml:"ca" secret:"no" provider:"pem" doc:"PEM file with the CA certificates that verify the server, or their text; default: those of the system."`
	Cert               string `yaml:"cert" secret:"no" provider:"pem" doc:"PEM file with the client certificate, or its text; requires key."`
	Key                string `yaml:"key" secret:"no" provider:"pem" doc:"PEM file with the key of cert, or its text."`
	InsecureSkipVerify bool   `yaml:"insecureSkipVerify" provider:"yes" doc:"Accept any certificate. For tests only."`
}

// JWT accepts requests with a valid signed token (RFC 7519).
type JWT struct {
	Keys           []JWTKey          `yaml:"keys" provider:"yes" doc:"Keys for verifying signatures."`
	JWKSURL        string            `yaml:"jwksUrl" secret:"url" provider:"yes" doc:"URL of a JSON Web Key Set (RFC 7517), https or http. It is fetched when the first token arrives, and cached."`
	JWKSRefresh    Duration          `yaml:"jwksRefresh" min:"1s" provider:"yes" doc:"Age after which the key set is fetched again; the old one is used meanwhile."`
	Algorithms     []string          `yaml:"algorithms" secret:"no" provider:"yes" doc:"Accepted algorithms; default: those that fit the keys, without HS* for a key set."`
	Issuer         string            `yaml:"issuer" secret:"no" provider:"yes" doc:"Required value of the iss claim; default: any."`
	Audience       []string          `yaml:"audience" secret:"no" provider:"yes" doc:"Accepted values of the aud claim; default: any."`
	Leeway         Duration          `yaml:"leeway" max:"1h" provider:"yes" doc:"Tolerated clock difference for exp and nbf."`
	AllowNoExpiry  bool              `yaml:"allowNoExpiry" provider:"yes" doc:"Accept tokens without exp, which never expire."`
	RequiredClaims map[string]string `yaml:"requiredClaims" secret:"no" provider:"yes" doc:"Claims that a token must have, with their values; a list must contain the value."`
	ForwardHeaders map[string]string `yaml:"forwardHeaders" secret:"no" provider:"yes" doc:"Request headers that pass claims to the server, by header name. Headers of the client with these names are removed."`
	Header         string            `yaml:"header" secret:"no" provider:"yes" doc:"Header with the token, optionally after Bearer."`
	Cookie         string            `yaml:"cookie" secret:"no" provider:"yes" doc:"Cookie with the token, used if the header is missing."`
	Query          string            `yaml:"query" secret:"no" provider:"yes" doc:"Query parameter with the token, used if header and cookie are missing."`
	RemoveToken    bool              `yaml:"removeToken" provider:"yes" doc:"Remove the header from the request."`
}

func (j *JWT) setDefaults() {
	*j = JWT{JWKSRefresh: Duration(10 * time.Minute), Leeway: Duration(30 * time.Second), Header: "Authorization"}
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
		if n := len(k.Secret); n > 0 && n < 32 { // RFC 7518 section 3.2
			c.fail(here+".secret", fmt.Sprintf("has %d bytes, fewer than 32", n), "openssl rand -base64 32 makes a good one")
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
	File       string `yaml:"file" secret:"no" provider:"pem" doc:"PEM file with a public key or a certificate, or its text: RSA, ECDSA or Ed25519."`
	Secret     string `yaml:"secret" secret:"all" provider:"yes" doc:"Secret for HS256, HS384 and HS512; at least 32 bytes."`
	SecretFile string `yaml:"secretFile" secret:"no" provider:"no" doc:"File with such a secret; surrounding white space is ignored."`
	ID         string `yaml:"id" secret:"no" provider:"yes" doc:"Key ID: use this key only for tokens with this kid; default: for all tokens."`
}

// jwtAlgorithms are the supported algorithms. "none" is not supported.
var jwtAlgorithms = []string{
	"HS256", "HS384", "HS512", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA", "Ed25519",
}

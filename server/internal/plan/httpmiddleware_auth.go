package plan

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

// readUsers returns the lines of usersFile followed by the listed users. The last line for a user wins.
func readUsers[T any](c *compiler, at string, listed []string, file string, parse func([]string) (T, error)) []string {
	listed = skipInvalidUsers(c, at+".users", listed, parse)
	if _, err := parse(listed); !c.ok(at+".users", err) {
		return nil
	}
	if file == "" {
		return listed
	}
	lines := strings.Split(strings.ReplaceAll(string(c.files[file]), "\r\n", "\n"), "\n")
	lines = skipInvalidUsers(c, at+".usersFile", lines, parse)
	if _, err := parse(lines); err != nil {
		c.fail(at+".usersFile", fmt.Sprintf("%s: %v", file, err), "")
		return nil
	}
	return slices.Concat(lines, listed)
}

// skipInvalidUsers applies Traefik's rule, if the configuration has Traefik's defaults: a user with an invalid hash
// cannot log in, and the other users can.
func skipInvalidUsers[T any](c *compiler, at string, lines []string, parse func([]string) (T, error)) []string {
	if !c.cfg.HasTraefikDefaults() {
		return lines
	}
	invalid := make(map[string]bool)
	for i, line := range lines {
		user, _, hasHash := strings.Cut(strings.TrimSpace(line), ":")
		if _, err := parse(lines[i : i+1]); err != nil && hasHash {
			invalid[user] = true
			cause := strings.TrimPrefix(err.Error(), "line 1: ")
			c.plan.Warnings = append(c.plan.Warnings, fmt.Sprintf("%s: the user in line %d cannot log in: %s", at, i+1, cause))
		}
	}
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		user, _, _ := strings.Cut(strings.TrimSpace(line), ":")
		return invalid[user] // an earlier password of the user must not become valid again
	})
}

func basicAuth(name string, b *config.BasicAuth, lines []string) (*exchange.Middleware, error) {
	users, err := middleware.NewBasicUsers(lines)
	if err != nil {
		return nil, err
	}
	return middleware.BasicAuth(name, middleware.BasicAuthOptions{
		Users: users, Realm: b.Realm, HeaderField: b.HeaderField, RemoveHeader: b.RemoveHeader,
	}), nil
}

func digestAuth(name string, d *config.DigestAuth, lines []string) (*exchange.Middleware, error) {
	users, err := middleware.NewDigestUsers(lines)
	if err != nil {
		return nil, err
	}
	return middleware.DigestAuth(name, middleware.DigestAuthOptions{
		Users: users, Realm: d.Realm, HeaderField: d.HeaderField, RemoveHeader: d.RemoveHeader,
	}), nil
}

func forwardAuth(name string, f *config.ForwardAuth, tls *ClientTLS) (m *exchange.Middleware, err error) {
	o := middleware.ForwardAuthOptions{
		Timeout:         time.Duration(f.Timeout),
		MaxBody:         int64(f.MaxResponseBodySize),
		MaxHeaderBytes:  int64(f.MaxResponseHeaderBytes),
		TrustForwarded:  f.TrustForwardHeader,
		RequestHeaders:  f.AuthRequestHeaders,
		ResponseHeaders: f.AuthResponseHeaders,
		Cookies:         f.AddAuthCookiesToResponse,
		UserField:       f.HeaderField,
		KeepLocation:    f.PreserveLocationHeader,
		KeepMethod:      f.PreserveRequestMethod,
		TellBody:        f.ForwardBody,
		MaxTold:         int64(f.MaxBodySize),
		Signin:          f.AuthSigninURL,
		TLS:             NewClientTLS(tls),
	}
	if o.Address, err = url.Parse(f.Address); err != nil {
		return nil, err
	}
	if f.AuthResponseHeadersRegex != "" {
		if o.ResponsePattern, err = regexp.Compile(f.AuthResponseHeadersRegex); err != nil {
			return nil, err
		}
	}
	return middleware.ForwardAuth(name, o), nil
}

// minSecret is the minimum length of an HMAC key in bytes (RFC 7518, section 3.2).
const minSecret = 32

// jwtKey is either a public key in PEM format or a shared secret.
type jwtKey struct {
	id          string
	pem, secret []byte
}

func (c *compiler) jwtKeys(at string, j *config.JWT) (keys []jwtKey) {
	for i, k := range j.Keys {
		here, key := fmt.Sprintf("%s.keys[%d]", at, i), jwtKey{id: k.ID}
		switch {
		case k.File != "":
			key.pem = c.pem(k.File)
			if _, err := middleware.ParseJWTKey(key.pem); err != nil {
				c.fail(here+".file", fmt.Sprintf("%s: %v", config.FileName(k.File, "the text"), err), "")
			}
		case k.SecretFile != "":
			key.secret = c.secretFile(here+".secretFile", k.SecretFile, minSecret)
		default:
			key.secret = []byte(k.Secret)
		}
		keys = append(keys, key)
	}
	return keys
}

func jwt(name string, j *config.JWT, keys []jwtKey) (m *exchange.Middleware, err error) {
	o := middleware.JWTOptions{
		KeySetURL:     j.JWKSURL,
		Refresh:       time.Duration(j.JWKSRefresh),
		Algorithms:    j.Algorithms,
		Issuer:        j.Issuer,
		Audience:      j.Audience,
		Leeway:        time.Duration(j.Leeway),
		AllowNoExpiry: j.AllowNoExpiry,
		Required:      editsOf(j.RequiredClaims),
		Forward:       editsOf(j.ForwardHeaders),
		Header:        j.Header,
		Cookie:        j.Cookie,
		Query:         j.Query,
		RemoveToken:   j.RemoveToken,
	}
	for _, k := range keys {
		key := middleware.JWTKey{ID: k.id, Secret: k.secret}
		if k.pem != nil {
			if key.Public, err = middleware.ParseJWTKey(k.pem); err != nil {
				return nil, err
			}
		}
		o.Keys = append(o.Keys, key)
	}
	return middleware.JWT(name, o), nil
}

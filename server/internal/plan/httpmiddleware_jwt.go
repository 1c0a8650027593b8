package plan

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

// minSecret is the minimum length in bytes of an HMAC key (RFC 7518, section 3.2).
const minSecret = 32

// jwtPlan is a jwt middleware. Keys are kept as in their files.
type jwtPlan struct {
	options middleware.JWTOptions
	keys    []jwtKeyPlan
}

// jwtKeyPlan is a public key (pem) or a shared secret.
type jwtKeyPlan struct {
	id          string
	pem, secret []byte
}

func (c *compiler) jwt(at string, j *config.JWT) HTTPMiddleware {
	p := jwtPlan{options: middleware.JWTOptions{
		KeySetURL:     j.JWKSURL,
		Refresh:       time.Duration(j.JWKSRefresh),
		Algorithms:    slices.Clone(j.Algorithms),
		Issuer:        j.Issuer,
		Audience:      slices.Clone(j.Audience),
		Leeway:        time.Duration(j.Leeway),
		AllowNoExpiry: j.AllowNoExpiry,
		Required:      editsOf(j.RequiredClaims),
		Forward:       editsOf(j.ForwardHeaders),
		Header:        j.Header,
		Cookie:        j.Cookie,
		Query:         j.Query,
		RemoveToken:   j.RemoveToken,
	}}
	for i, k := range j.Keys {
		here, key := fmt.Sprintf("%s.keys[%d]", at, i), jwtKeyPlan{id: k.ID}
		switch {
		case k.File != "":
			key.pem = c.pem(k.File)
			if _, err := middleware.ParseJWTKey(key.pem); err != nil {
				c.fail(here+".file", fmt.Sprintf("%s: %v", config.FileName(k.File, "the text"), err), "")
			}
		case k.SecretFile != "":
			if key.secret = bytes.TrimSpace(c.files[k.SecretFile]); len(key.secret) < minSecret {
				c.fail(here+".secretFile", fmt.Sprintf("%s has %d bytes; a secret needs at least %d", k.SecretFile, len(key.secret), minSecret),
					"make a key with: openssl rand -base64 32")
			}
		default:
			key.secret = []byte(k.Secret)
		}
		p.keys = append(p.keys, key)
	}
	return p
}

func (p jwtPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	o := p.options
	for _, k := range p.keys {
		key := middleware.JWTKey{ID: k.id, Secret: k.secret}
		if k.pem != nil {
			public, err := middleware.ParseJWTKey(k.pem)
			if err != nil {
				return nil, err // not reached: parsed at compile time
			}
			key.Public = public
		}
		o.Keys = append(o.Keys, key)
	}
	return middleware.JWT(name, o), nil
}

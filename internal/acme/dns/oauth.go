package dns

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// accessToken is an OAuth 2.0 token response (RFC 6749, section 5.1).
type accessToken struct {
	Token     string      `json:"access_token"`
	ExpiresIn json.Number `json:"expires_in"` // some servers send a string
}

// tokenSource caches a bearer token, and fetches a new one shortly before it expires.
type tokenSource struct {
	fetch   func(ctx context.Context) (accessToken, error)
	token   string
	expires time.Time
}

// staticToken returns a source for a token that the user supplied.
func staticToken(token string) *tokenSource {
	return &tokenSource{token: token, expires: time.Now().Add(24 * time.Hour)}
}

func (s *tokenSource) header(ctx context.Context) (http.Header, error) {
	if time.Until(s.expires) < time.Minute {
		t, err := s.fetch(ctx)
		if err != nil {
			return nil, err
		}
		if t.Token == "" {
			return nil, errors.New("the provider's response has no access token")
		}
		seconds, _ := t.ExpiresIn.Int64() // without a lifetime, each request fetches a new token
		s.token, s.expires = t.Token, time.Now().Add(time.Duration(seconds)*time.Second)
	}
	return http.Header{"Authorization": {"Bearer " + s.token}}, nil
}

// signJWT returns a JSON Web Token signed with RS256 (RFC 7515, RFC 7519).
func signJWT(key *rsa.PrivateKey, header, claims map[string]any) (string, error) {
	header["alg"], header["typ"] = "RS256", "JWT"
	var parts []string
	for _, part := range [...]map[string]any{header, claims} {
		data, err := json.Marshal(part)
		if err != nil {
			return "", err
		}
		parts = append(parts, base64.RawURLEncoding.EncodeToString(data))
	}
	text := strings.Join(parts, ".")
	sum := sha256.Sum256([]byte(text))
	signature, err := rsa.SignPKCS1v15(rand.Reader, key, crypto.SHA256, sum[:])
	return text + "." + base64.RawURLEncoding.EncodeToString(signature), err
}

// parseRSAKey returns the first RSA key in PEM text.
func parseRSAKey(text []byte) (*rsa.PrivateKey, error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if key, err := x509.ParsePKCS8PrivateKey(block.Bytes); err == nil {
			if key, ok := key.(*rsa.PrivateKey); ok {
				return key, nil
			}
		}
		if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
			return key, nil
		}
	}
	return nil, errors.New("there is no RSA key in PEM format")
}

// getToken requests an access token from an OAuth 2.0 server.
func (n Network) getToken(ctx context.Context, address string, form url.Values) (t accessToken, err error) {
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	data, err := n.request(ctx, http.MethodPost, address, header, []byte(form.Encode()))
	if err == nil {
		err = json.Unmarshal(data, &t)
	}
	return t, err
}

// tokens returns a source that calls getToken.
func (n Network) tokens(address string, form url.Values) *tokenSource {
	return &tokenSource{fetch: func(ctx context.Context) (accessToken, error) { return n.getToken(ctx, address, form) }}
}

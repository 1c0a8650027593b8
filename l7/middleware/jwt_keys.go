package middleware

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/weirlb/weir/internal/httpclient"
)

// JWTKey is a key that verifies tokens.
type JWTKey struct {
	ID        string // key ID that a token must name; empty = the key is tried for all tokens
	Algorithm string // the only algorithm the key is for; empty = all that fit its type
	Secret    []byte // secret for HS256, HS384 and HS512; nil = Public is the key
	Public    crypto.PublicKey
}

// fits reports whether the key may be used with an algorithm. The key decides this, never the token: otherwise a token
// could be signed by using the public key as an HMAC secret (RFC 8725 section 3.1).
func (k *JWTKey) fits(algorithm string) bool {
	if k.Algorithm != "" && !sameAlgorithm(k.Algorithm, algorithm) {
		return false
	}
	if k.Secret != nil {
		return algorithm == "HS256" || algorithm == "HS384" || algorithm == "HS512"
	}
	switch p := k.Public.(type) {
	case *rsa.PublicKey:
		switch algorithm {
		case "RS256", "RS384", "RS512", "PS256", "PS384", "PS512":
			return true
		}
	case *ecdsa.PublicKey:
		switch p.Curve {
		case elliptic.P256():
			return algorithm == "ES256"
		case elliptic.P384():
			return algorithm == "ES384"
		case elliptic.P521():
			return algorithm == "ES512"
		}
	case ed25519.PublicKey:
		return sameAlgorithm(algorithm, ed25519Name)
	}
	return false
}

// verifier returns the key in the form that the library takes.
func (k *JWTKey) verifier() any {
	if k.Secret != nil {
		return k.Secret
	}
	if p, ok := k.Public.(ed25519.PublicKey); ok {
		return edVerifier(p)
	}
	return k.Public
}

// edVerifier verifies Ed25519 signatures under both names of the algorithm; the library knows only EdDSA.
type edVerifier ed25519.PublicKey

func (v edVerifier) VerifyPayload(payload, signature []byte, _ jose.SignatureAlgorithm) error {
	if !ed25519.Verify(ed25519.PublicKey(v), payload, signature) {
		return jose.ErrCryptoFailure
	}
	return nil
}

// ErrKey is the error for keys that cannot verify tokens.
var ErrKey = errors.New("not a public key for verifying tokens")

// ParseJWTKey parses a PEM-encoded public key or certificate: RSA with 2048 to 8192 bits, ECDSA on P-256, P-384 or
// P-521, or Ed25519. All errors wrap ErrKey.
func ParseJWTKey(text []byte) (crypto.PublicKey, error) {
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, fmt.Errorf("%w: no PEM block found", ErrKey)
	}
	var key crypto.PublicKey
	var err error
	switch block.Type {
	case "CERTIFICATE":
		var cert *x509.Certificate
		if cert, err = x509.ParseCertificate(block.Bytes); err == nil {
			key = cert.PublicKey
		}
	case "PUBLIC KEY":
		key, err = x509.ParsePKIXPublicKey(block.Bytes)
	case "RSA PUBLIC KEY":
		key, err = x509.ParsePKCS1PublicKey(block.Bytes)
	default:
		return nil, fmt.Errorf("%w: the PEM block is %q, not PUBLIC KEY or CERTIFICATE", ErrKey, block.Type)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrKey, err)
	}
	return key, checkKey(key)
}

// checkKey rejects keys that are weak, or so large that verification would be a denial of service.
func checkKey(key crypto.PublicKey) error {
	switch k := key.(type) {
	case *rsa.PublicKey:
		if n := k.N.BitLen(); n < 2048 || n > 8192 || k.E < 3 || k.E > 1<<31-1 {
			return fmt.Errorf("%w: RSA key has %d bits, want 2048 to 8192", ErrKey, n)
		}
		return nil
	case *ecdsa.PublicKey:
		if k.Curve == elliptic.P256() || k.Curve == elliptic.P384() || k.Curve == elliptic.P521() {
			return nil
		}
	case ed25519.PublicKey:
		return nil
	}
	return fmt.Errorf("%w: %T", ErrKey, key)
}

const (
	maxKeySet        = 1 << 20          // bytes of a key set
	maxKeysInSet     = 256              // keys used of one set
	keySetTimeout    = 10 * time.Second // timeout of a fetch
	keySetMinRefresh = 30 * time.Second // minimum interval between fetches caused by unknown keys
	keySetRetry      = time.Second      // minimum interval between fetches while none has succeeded
)

// keySet is a remote JWK set (RFC 7517). It is fetched when a token needs it, by one goroutine at a time. If a fetch
// fails, the last keys stay in use. Safe for concurrent use.
type keySet struct {
	url      string
	refresh  time.Duration
	client   *http.Client
	fetching chan struct{}             // semaphore: full while a fetch is in progress
	last     atomic.Pointer[keys]      // keys of the last successful fetch; nil = none yet
	tried    atomic.Pointer[time.Time] // time of the last attempt; nil = never
}

// keys is the result of a successful fetch.
type keys struct {
	list []JWTKey
	at   time.Time
}

func newKeySet(url string, refresh time.Duration) *keySet {
	client := httpclient.New(&http.Transport{DisableKeepAlives: true})
	return &keySet{url: url, refresh: refresh, fetching: make(chan struct{}, 1), client: client}
}

// due reports whether the set should be fetched now. unknown means that a token was signed by a key that is not in it.
func (s *keySet) due(now time.Time, unknown bool) bool {
	k, tried := s.last.Load(), s.tried.Load()
	switch {
	case tried == nil:
		return true
	case k == nil:
		return now.Sub(*tried) >= keySetRetry
	}
	return (unknown || now.Sub(k.at) >= s.refresh) && now.Sub(*tried) >= min(keySetMinRefresh, s.refresh)
}

// stale reports whether the set should be refreshed in the background and no fetch is in progress.
func (s *keySet) stale(now time.Time) bool { return len(s.fetching) == 0 && s.due(now, false) }

// fetch fetches the set, unless another goroutine has done so in the meantime. It blocks.
func (s *keySet) fetch(unknown bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), keySetTimeout)
	defer cancel()
	select {
	case s.fetching <- struct{}{}:
		defer func() { <-s.fetching }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !s.due(time.Now(), unknown) {
		return nil
	}
	list, err := s.get(ctx)
	now := time.Now()
	s.tried.Store(&now)
	if err != nil {
		return err
	}
	s.last.Store(&keys{list, now})
	return nil
}

// refetch is fetch for a refresh in the background: it returns at once if a fetch is in progress.
func (s *keySet) refetch() error {
	select {
	case s.fetching <- struct{}{}:
		<-s.fetching
		return s.fetch(false)
	default:
		return nil
	}
}

func (s *keySet) get(ctx context.Context) ([]JWTKey, error) {
	req, err := http.NewRequestWithContext(ctx, "GET", s.url, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "application/jwk-set+json, application/json")
	resp, err := s.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != 200 {
		return nil, fmt.Errorf("key set request failed with status %d", resp.StatusCode)
	}
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxKeySet+1))
	switch {
	case err != nil:
		return nil, err
	case len(b) > maxKeySet:
		return nil, fmt.Errorf("key set is longer than %d bytes", maxKeySet)
	}
	return parseKeySet(b)
}

// parseKeySet returns the public keys of a set that verify signatures. Other keys are skipped, secrets included: a
// published secret is worthless.
func parseKeySet(b []byte) ([]JWTKey, error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(b, &set); err != nil {
		return nil, fmt.Errorf("not a JWK set: %w", err)
	}
	var list []JWTKey
	for _, raw := range set.Keys {
		var k jose.JSONWebKey
		if k.UnmarshalJSON(raw) != nil || !k.IsPublic() || (k.Use != "" && k.Use != "sig") || checkKey(k.Key) != nil {
			continue
		}
		if list = append(list, JWTKey{ID: k.KeyID, Algorithm: k.Algorithm, Public: k.Key}); len(list) == maxKeysInSet {
			break
		}
	}
	if len(list) == 0 {
		return nil, errors.New("no usable key in the set")
	}
	return list, nil
}

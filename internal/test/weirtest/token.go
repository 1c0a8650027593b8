package weirtest

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// TokenKeys holds one key of each kind for signing JSON web tokens.
type TokenKeys struct {
	RSA     *rsa.PrivateKey
	EC      *ecdsa.PrivateKey
	Ed25519 ed25519.PrivateKey
	Secret  []byte
}

// NewTokenKeys generates the keys.
func NewTokenKeys(t testing.TB) *TokenKeys {
	t.Helper()
	r, err1 := rsa.GenerateKey(rand.Reader, 2048)
	e, err2 := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	_, d, err3 := ed25519.GenerateKey(rand.Reader)
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	return &TokenKeys{r, e, d, []byte("0123456789abcdef0123456789abcdef")}
}

// Token returns claims signed with a key. kid is the key id; empty = none.
func Token(t testing.TB, algorithm jose.SignatureAlgorithm, key any, kid string, claims any) string {
	t.Helper()
	o := new(jose.SignerOptions)
	if kid != "" {
		o = o.WithHeader("kid", kid)
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: key}, o)
	if err != nil {
		t.Fatal(err)
	}
	payload, err := json.Marshal(claims)
	if err != nil {
		t.Fatal(err)
	}
	object, err := signer.Sign(payload)
	if err != nil {
		t.Fatal(err)
	}
	text, err := object.CompactSerialize()
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// RawToken returns a token made of any parts, which need not be valid.
func RawToken(header, payload, signature string) string {
	enc := base64.RawURLEncoding.EncodeToString
	return enc([]byte(header)) + "." + enc([]byte(payload)) + "." + enc([]byte(signature))
}

// Claims returns the claims of a valid token, with changes; nil removes a claim.
func Claims(more map[string]any) map[string]any {
	c := map[string]any{"sub": "ada", "exp": time.Now().Add(time.Hour).Unix()}
	for k, v := range more {
		if v == nil {
			delete(c, k)
		} else {
			c[k] = v
		}
	}
	return c
}

// KeySet is a server with a JSON web key set that can be changed. It returns status 500 while it has no keys.
type KeySet struct {
	*httptest.Server
	Asked atomic.Int64
	body  atomic.Pointer[[]byte]
}

// NewKeySet starts a server without keys.
func NewKeySet(t testing.TB) *KeySet {
	t.Helper()
	s := new(KeySet)
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		s.Asked.Add(1)
		if body := s.body.Load(); body != nil {
			_, _ = w.Write(*body)
			return
		}
		w.WriteHeader(500)
	}))
	t.Cleanup(s.Close)
	return s
}

// Serve replaces the keys. Without any, the server returns status 500.
func (s *KeySet) Serve(t testing.TB, keys ...jose.JSONWebKey) {
	t.Helper()
	if len(keys) == 0 {
		s.body.Store(nil)
		return
	}
	b, err := json.Marshal(jose.JSONWebKeySet{Keys: keys})
	if err != nil {
		t.Fatal(err)
	}
	s.body.Store(&b)
}

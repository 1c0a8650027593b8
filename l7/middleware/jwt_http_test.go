package middleware_test

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

// publicKeys returns the keys for checking tokens.
func publicKeys(s *weirtest.TokenKeys) []middleware.JWTKey {
	return []middleware.JWTKey{{Public: &s.RSA.PublicKey}, {Public: &s.EC.PublicKey}, {Public: s.Ed25519.Public()}, {Secret: s.Secret}}
}

func TestJWT(t *testing.T) {
	s := weirtest.NewTokenKeys(t)
	now := time.Now()
	hs := func(more map[string]any) string {
		return "Authorization: Bearer " + weirtest.Token(t, jose.HS256, s.Secret, "", weirtest.Claims(more)) + "\r\n"
	}
	ed25519Token := func(other string) string { // the library cannot sign under that name
		signed := weirtest.RawToken(`{"alg":"Ed25519"}`, fmt.Sprintf(`{"sub":"ada","exp":%d}`, now.Add(time.Hour).Unix()), "")
		signature := ed25519.Sign(s.Ed25519, []byte(strings.TrimSuffix(signed, ".")+other))
		return "Authorization: Bearer " + signed + base64.RawURLEncoding.EncodeToString(signature) + "\r\n"
	}
	with := func(edit func(*middleware.JWTOptions)) []*Middleware {
		o := middleware.JWTOptions{Keys: publicKeys(s), Header: "Authorization"}
		if edit != nil {
			edit(&o)
		}
		return []*Middleware{middleware.JWT("jwt", o)}
	}
	plain := with(nil)
	onlyRSA := with(func(o *middleware.JWTOptions) { o.Keys = o.Keys[:1] })
	der, err := x509.MarshalPKIXPublicKey(&s.RSA.PublicKey)
	if err != nil {
		t.Fatal(err)
	}
	publicText := pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})
	telling := with(func(o *middleware.JWTOptions) {
		o.Forward = []middleware.FieldEdit{{Name: "X-Groups", Value: "groups"}, {Name: "X-Level", Value: "a.b"}, {Name: "X-None", Value: "none"}, {Name: "X-User", Value: "sub"}}
		o.RemoveToken = true
	})
	runTable(t, func(w http.ResponseWriter, r *http.Request) {
		for name := range maps.Keys(r.Header) {
			if name == "Authorization" {
				r.Header.Set(name, "sent on")
			}
		}
		echoHeaders(w, r)
	}, []tableCase{
		{name: "no token", m: plain, status: 401, want: []string{"WWW-Authenticate: Bearer\r\n"}, record: []string{`"denied"`, `"no-token"`}},
		{name: "HS256", m: plain, request: hs(nil), want: []string{"sent on"}, record: []string{`"ClientUsername":"ada"`}},
		{name: "RS256", m: plain, request: "Authorization: bearer " + weirtest.Token(t, jose.RS256, s.RSA, "any", weirtest.Claims(nil)) + "\r\n"},
		{name: "PS512", m: plain, request: "Authorization: Bearer " + weirtest.Token(t, jose.PS512, s.RSA, "", weirtest.Claims(nil)) + "\r\n"},
		{name: "ES256", m: plain, request: "Authorization: Bearer " + weirtest.Token(t, jose.ES256, s.EC, "", weirtest.Claims(nil)) + "\r\n"},
		{name: "EdDSA", m: plain, request: "Authorization: Bearer " + weirtest.Token(t, jose.EdDSA, s.Ed25519, "", weirtest.Claims(nil)) + "\r\n"},
		{name: "Ed25519", m: plain, request: ed25519Token("")},
		{name: "Ed25519 where EdDSA is listed", m: with(func(o *middleware.JWTOptions) { o.Algorithms = []string{"EdDSA"}; o.Keys[2].Algorithm = "EdDSA" }), request: ed25519Token("")},
		{name: "Ed25519 with another signature", m: plain, request: ed25519Token("x"), status: 401, record: []string{`"bad-signature"`}},
		{name: "basic", m: plain, request: basic("a:b"), status: 401, record: []string{`"no-token"`}},
		{name: "two headers", m: plain, request: hs(nil) + hs(nil), status: 401, record: []string{`"no-token"`}},
		{name: "garbage", m: plain, request: "Authorization: Bearer a.b.c\r\n", status: 401, want: []string{`Bearer error="invalid_token"`}, record: []string{`"bad-token"`}},
		{name: "another secret", m: plain, request: "Authorization: Bearer " + weirtest.Token(t, jose.HS256, []byte(strings.Repeat("x", 32)), "", weirtest.Claims(nil)) + "\r\n", status: 401, record: []string{`"bad-signature"`}},
		{name: "none", m: plain, request: "Authorization: Bearer " + weirtest.RawToken(`{"alg":"none"}`, `{"sub":"ada","exp":9999999999}`, "") + "\r\n", status: 401, record: []string{`"bad-token"`}},
		{name: "None", m: plain, request: "Authorization: Bearer " + weirtest.RawToken(`{"alg":"None"}`, `{"sub":"ada","exp":9999999999}`, "x") + "\r\n", status: 401, record: []string{`"bad-token"`}},
		{name: "a public key as a secret", m: onlyRSA, request: "Authorization: Bearer " + weirtest.Token(t, jose.HS256, publicText, "", weirtest.Claims(nil)) + "\r\n", status: 401, record: []string{`"unknown-key"`}},
		{name: "the bytes of a public key as a secret", m: onlyRSA, request: "Authorization: Bearer " + weirtest.Token(t, jose.HS256, der, "", weirtest.Claims(nil)) + "\r\n", status: 401, record: []string{`"unknown-key"`}},
		{name: "a key that the token brings along", m: onlyRSA, status: 401, record: []string{`"bad-signature"`},
			request: "Authorization: Bearer " + weirtest.Token(t, jose.RS256, weirtest.NewTokenKeys(t).RSA, "x", weirtest.Claims(nil)) + "\r\n"},
		{name: "an algorithm that is not listed", m: with(func(o *middleware.JWTOptions) { o.Algorithms = []string{"RS256"} }), request: hs(nil), status: 401, record: []string{`"bad-token"`}},
		{name: "a critical extension", m: plain, request: "Authorization: Bearer " + weirtest.RawToken(`{"alg":"HS256","crit":["x"],"x":1}`, `{}`, "x") + "\r\n", status: 401},
		{name: "no object", m: with(func(o *middleware.JWTOptions) { o.AllowNoExpiry = true }), request: "Authorization: Bearer " + weirtest.Token(t, jose.HS256, s.Secret, "", nil) + "\r\n", status: 401, record: []string{`"bad-token"`}},

		{name: "expired", m: plain, request: hs(map[string]any{"exp": now.Add(-time.Minute).Unix()}), status: 401, record: []string{`"token-expired"`}},
		{name: "expired within the leeway", m: with(func(o *middleware.JWTOptions) { o.Leeway = time.Hour }), request: hs(map[string]any{"exp": now.Add(-time.Minute).Unix()})},
		{name: "not yet", m: plain, request: hs(map[string]any{"nbf": now.Add(time.Hour).Unix()}), status: 401, record: []string{`"token-not-yet"`}},
		{name: "signed in the future", m: plain, request: hs(map[string]any{"iat": now.Add(time.Hour).Unix()}), status: 401, record: []string{`"token-not-yet"`}},
		{name: "for ever", m: plain, request: hs(map[string]any{"exp": nil}), status: 401, record: []string{`"no-expiry"`}},
		{name: "for ever, which may be", m: with(func(o *middleware.JWTOptions) { o.AllowNoExpiry = true }), request: hs(map[string]any{"exp": nil})},
		{name: "expiry that is text", m: plain, request: hs(map[string]any{"exp": "soon"}), status: 401, record: []string{`"bad-token"`}},

		{name: "issuer", m: with(func(o *middleware.JWTOptions) { o.Issuer = "i" }), request: hs(map[string]any{"iss": "i"})},
		{name: "another issuer", m: with(func(o *middleware.JWTOptions) { o.Issuer = "i" }), request: hs(map[string]any{"iss": "j"}), status: 401, record: []string{`"wrong-issuer"`}},
		{name: "audience", m: with(func(o *middleware.JWTOptions) { o.Audience = []string{"a", "b"} }), request: hs(map[string]any{"aud": []string{"c", "b"}})},
		{name: "an audience where none is configured", m: plain, request: hs(map[string]any{"aud": []string{"wiki"}}), status: 401, record: []string{`"unexpected-audience"`, `aud is [\"wiki\"]`}},
		{name: "an empty audience", m: plain, request: hs(map[string]any{"aud": ""})},
		{name: "any audience", m: with(func(o *middleware.JWTOptions) { o.Audience = []string{"*"} }), request: hs(map[string]any{"aud": "c"})},
		{name: "any audience, and none", m: with(func(o *middleware.JWTOptions) { o.Audience = []string{"*"} }), request: hs(nil)},
		{name: "a token for any audience", m: with(func(o *middleware.JWTOptions) { o.Audience = []string{"a"} }), request: hs(map[string]any{"aud": "*"}), status: 401},
		{name: "the audience as a required claim", m: with(func(o *middleware.JWTOptions) { o.Required = []middleware.FieldEdit{{Name: "aud", Value: "a"}} }), request: hs(map[string]any{"aud": "a"})},
		{name: "another audience", m: with(func(o *middleware.JWTOptions) { o.Audience = []string{"a"} }), request: hs(map[string]any{"aud": "c"}), status: 401, record: []string{`"wrong-audience"`}},
		{name: "claim", m: with(func(o *middleware.JWTOptions) {
			o.Required = []middleware.FieldEdit{{Name: "groups", Value: "b"}, {Name: "a.b", Value: "7"}, {Name: "ok", Value: "true"}}
		}),
			request: hs(map[string]any{"groups": []string{"a", "b"}, "a": map[string]any{"b": 7}, "ok": true})},
		{name: "another claim", m: with(func(o *middleware.JWTOptions) { o.Required = []middleware.FieldEdit{{Name: "groups", Value: "b"}} }), request: hs(map[string]any{"groups": "a,b"}),
			status: 403, want: []string{`Bearer error="insufficient_scope"`}, record: []string{`"wrong-claim"`}},

		{name: "the server is told", m: telling, request: "X-None: root\r\nX-User: root\r\nX_User: root\r\n" + hs(map[string]any{"groups": []string{"a", "b"}, "a": map[string]any{"b": 1.5}}),
			want: []string{`X-Groups=["a,b"]`, `X-Level=["1.5"]`, `X-User=["ada"]`}, wantNot: []string{"X-None", "root", "sent on"}},
		{name: "what cannot be told", m: telling, request: "X-User: root\r\nX-Groups: root\r\n" + hs(map[string]any{"sub": "a\r\nX-Evil: 1", "groups": []string{"a", "b,c"}}),
			wantNot: []string{"X-User", "X-Groups", "Evil"}},

		{name: "another header", m: with(func(o *middleware.JWTOptions) { o.Header = "X-Token" }), request: "X-Token: " + weirtest.Token(t, jose.HS256, s.Secret, "", weirtest.Claims(nil)) + "\r\n"},
		{name: "cookie", m: with(func(o *middleware.JWTOptions) { o.Cookie = "t" }), request: "Cookie: a=b; t=" + weirtest.Token(t, jose.HS256, s.Secret, "", weirtest.Claims(nil)) + "\r\n"},
		{name: "query", m: with(func(o *middleware.JWTOptions) { o.Query = "t" }), request: "GET /?a=b&t=" + weirtest.Token(t, jose.HS256, s.Secret, "", weirtest.Claims(nil)) + " HTTP/1.1\r\nHost: a\r\n"},
		{name: "the header comes first", m: with(func(o *middleware.JWTOptions) { o.Query = "t" }), status: 401,
			request: "GET /?t=" + weirtest.Token(t, jose.HS256, s.Secret, "", weirtest.Claims(nil)) + " HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer x\r\n"},
		{name: "kid of another key", m: with(func(o *middleware.JWTOptions) { o.Keys = []middleware.JWTKey{{ID: "1", Secret: s.Secret}} }),
			request: "Authorization: Bearer " + weirtest.Token(t, jose.HS256, s.Secret, "2", weirtest.Claims(nil)) + "\r\n", status: 401, record: []string{`"unknown-key"`}},
		{name: "kid", m: with(func(o *middleware.JWTOptions) {
			o.Keys = []middleware.JWTKey{{ID: "1", Secret: []byte("x")}, {ID: "2", Secret: s.Secret}}
		}),
			request: "Authorization: Bearer " + weirtest.Token(t, jose.HS256, s.Secret, "2", weirtest.Claims(nil)) + "\r\n"},
	})
}

func TestJWTWithAKeySet(t *testing.T) {
	s, keys := weirtest.NewTokenKeys(t), weirtest.NewKeySet(t)
	m := middleware.JWT("jwt", middleware.JWTOptions{KeySetURL: keys.URL, Refresh: time.Hour, Header: "Authorization", Keys: []middleware.JWTKey{{Secret: s.Secret}}})
	b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, echoHeaders)}, Middlewares: []*Middleware{m}})
	n := 0
	ask := func(text string, status int, detail string) {
		t.Helper()
		answer := b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nAuthorization: Bearer " + text + "\r\n\r\n")
		n++
		if e := b.Entries(n)[n-1]; e.DownstreamStatus != status || e.Detail != detail {
			t.Errorf("%d %s, want %d %s:\n%s", e.DownstreamStatus, e.Detail, status, detail, answer)
		}
	}
	one := weirtest.Token(t, jose.RS256, s.RSA, "1", weirtest.Claims(nil))
	two := weirtest.Token(t, jose.ES256, s.EC, "2", weirtest.Claims(nil))
	began := time.Now()
	ask(weirtest.Token(t, jose.HS256, s.Secret, "", weirtest.Claims(nil)), 200, "") // needs no set
	if keys.Asked.Load() > 1 {
		t.Error("asked too often")
	}
	weirtest.Eventually(t, Patience, func() bool { return keys.Asked.Load() == 1 }, "the set is fetched behind the request")

	// It cannot be had, and for a while nobody asks again.
	ask(one, 503, "no-keys")
	ask(one, 503, "no-keys")
	if got := keys.Asked.Load(); int(got) > 1+int(time.Since(began)/time.Second) { // a failed fetch may be repeated after a second
		t.Errorf("asked %d times", got)
	}
	keys.Serve(t, jose.JSONWebKey{Key: &s.RSA.PublicKey, KeyID: "1", Use: "sig", Algorithm: "RS256"}, jose.JSONWebKey{Key: s.Secret, KeyID: "3"})
	fresh := middleware.JWT("jwt", middleware.JWTOptions{KeySetURL: keys.URL, Refresh: time.Hour, Header: "Authorization"})
	b = newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, echoHeaders)}, Middlewares: []*Middleware{fresh}})
	n = 0
	ask(one, 200, "")
	ask(two, 401, "unknown-key") // for it was fetched just now
	ask(weirtest.Token(t, jose.PS256, s.RSA, "1", weirtest.Claims(nil)), 401, "unknown-key")
	ask(weirtest.Token(t, jose.HS256, s.Secret, "3", weirtest.Claims(nil)), 401, "unknown-key") // a secret in public is none
}

func TestParseJWTKey(t *testing.T) {
	s := weirtest.NewTokenKeys(t)
	text := func(kind string, b []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b}) }
	pkix := func(key crypto.PublicKey) []byte {
		b, err := x509.MarshalPKIXPublicKey(key)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	private, err := x509.MarshalPKCS8PrivateKey(s.EC)
	if err != nil {
		t.Fatal(err)
	}
	p224, err := ecdsa.GenerateKey(elliptic.P224(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		text []byte
		good bool
	}{
		"RSA":            {text("PUBLIC KEY", pkix(&s.RSA.PublicKey)), true},
		"old RSA":        {text("RSA PUBLIC KEY", x509.MarshalPKCS1PublicKey(&s.RSA.PublicKey)), true},
		"EC":             {text("PUBLIC KEY", pkix(&s.EC.PublicKey)), true},
		"Ed25519":        {text("PUBLIC KEY", pkix(s.Ed25519.Public())), true},
		"a private key":  {text("PRIVATE KEY", private), false},
		"another curve":  {text("PUBLIC KEY", pkix(&p224.PublicKey)), false},
		"a secret":       {s.Secret, false},
		"broken":         {text("PUBLIC KEY", []byte("x")), false},
		"no certificate": {text("CERTIFICATE", []byte("x")), false},
	} {
		if key, err := middleware.ParseJWTKey(tt.text); (err == nil) != tt.good || (err != nil && !errors.Is(err, middleware.ErrKey)) || (err == nil && key == nil) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

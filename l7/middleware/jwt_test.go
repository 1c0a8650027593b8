package middleware

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// A key set is fetched when it is old or lacks a key, but not too often. A failed fetch leaves the old keys in use.
func TestKeySetRefetches(t *testing.T) {
	s, keys := weirtest.NewTokenKeys(t), weirtest.NewKeySet(t)
	keys.Serve(t, jose.JSONWebKey{Key: &s.RSA.PublicKey, KeyID: "1", Use: "sig", Algorithm: "RS256"})
	j := newKeySet(keys.URL, time.Hour)
	if !j.due(time.Now(), false) {
		t.Error("a set that was never fetched is not due")
	}
	if err := j.fetch(true); err != nil {
		t.Fatal(err)
	}
	at := j.last.Load().at
	for _, tt := range []struct {
		after   time.Duration
		unknown bool
		want    bool
	}{
		{time.Second, true, false}, {keySetMinRefresh, true, true}, {keySetMinRefresh, false, false}, {time.Hour, false, true},
	} {
		if got := j.due(at.Add(tt.after), tt.unknown); got != tt.want {
			t.Errorf("after %v, unknown %v: due %v", tt.after, tt.unknown, got)
		}
	}
	keys.Serve(t)
	long := time.Now().Add(-2 * time.Hour)
	j.tried.Store(&long)
	j.last.Load().at = long
	if err := j.refetch(); err == nil {
		t.Error("a failed fetch returns no error")
	}
	if k := j.last.Load(); k == nil || len(k.list) != 1 || !j.tried.Load().After(long) {
		t.Error("a failed fetch removed the keys or was not recorded")
	}
}

func TestParseKeySet(t *testing.T) {
	s := weirtest.NewTokenKeys(t)
	small, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	b, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{
		{Key: &s.RSA.PublicKey, KeyID: "a"}, {Key: s.EC, KeyID: "private"}, {Key: s.Secret, KeyID: "secret"}, {Key: &s.RSA.PublicKey, KeyID: "enc", Use: "enc"},
		{Key: &small.PublicKey, KeyID: "weak"}, {Key: s.Ed25519.Public(), KeyID: "b", Algorithm: "EdDSA"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(string(b), `"keys":[`, `"keys":[{"kty":"new"},5,`, 1)
	list, err := parseKeySet([]byte(text))
	if err != nil || len(list) != 2 || list[0].ID != "a" || list[1].ID != "b" || list[1].fits("RS256") || !list[1].fits("EdDSA") {
		t.Errorf("%v, %v", list, err)
	}
	for _, text := range []string{``, `{}`, `[]`, `{"keys":[]}`, `{"keys":5}`} {
		if _, err := parseKeySet([]byte(text)); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

// Key sets are bounded: surplus keys are ignored, and a response that is too long is rejected.
func TestKeySetIsBounded(t *testing.T) {
	s := weirtest.NewTokenKeys(t)
	var set jose.JSONWebKeySet
	for i := range maxKeysInSet + 10 {
		set.Keys = append(set.Keys, jose.JSONWebKey{Key: s.Ed25519.Public(), KeyID: fmt.Sprint(i)})
	}
	text, err := json.Marshal(set)
	if err != nil {
		t.Fatal(err)
	}
	serve := func(padding int) *keySet {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = w.Write(append(text, strings.Repeat(" ", padding)...))
		}))
		t.Cleanup(server.Close)
		return newKeySet(server.URL, time.Hour)
	}
	k := serve(maxKeySet - len(text))
	if err := k.fetch(false); err != nil || len(k.last.Load().list) != maxKeysInSet {
		t.Errorf("%v, %d keys", err, len(k.last.Load().list))
	}
	k = serve(maxKeySet - len(text) + 1)
	if err := k.fetch(false); err == nil || k.last.Load() != nil {
		t.Error("a response that is too long is accepted")
	}
}

// FuzzJWT checks that only tokens signed with one of the keys are accepted.
func FuzzJWT(f *testing.F) {
	s := weirtest.NewTokenKeys(f)
	j := &jwtAuth{JWTOptions: JWTOptions{Keys: []JWTKey{{Public: &s.RSA.PublicKey}, {Public: &s.EC.PublicKey}, {Public: s.Ed25519.Public()}, {Secret: s.Secret}}}, algorithms: tokenAlgorithms}
	now := time.Now()
	seeds := []string{
		weirtest.Token(f, jose.HS256, s.Secret, "1", weirtest.Claims(nil)), weirtest.Token(f, jose.ES256, s.EC, "", weirtest.Claims(nil)), weirtest.Token(f, jose.EdDSA, s.Ed25519, "", weirtest.Claims(nil)),
		weirtest.RawToken(`{"alg":"none"}`, `{}`, ""), weirtest.RawToken(`{"alg":"HS256","b64":false,"crit":["b64"]}`, `{"exp":1}`, "x"),
	}
	for _, t := range seeds {
		f.Add(t)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if c, err := j.verify(text, j.Keys, now); err == nil && !slices.Contains(seeds, text) && c["sub"] != "ada" {
			t.Errorf("%q is accepted with the claims %v", text, c)
		}
		queryParameter([]byte(text), "t")
	})
}

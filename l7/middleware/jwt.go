package middleware

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

const (
	maxToken        = 8 << 10 // bytes of a token
	maxTokenKeys    = 16      // keys tried for one token
	maxFetching     = 4       // concurrent fetches of a key set, and requests waiting for one
	maxFetchWaiting = 1024    // further requests queued for that
)

// JWTOptions configure a jwt middleware.
type JWTOptions struct {
	Keys       []JWTKey
	KeySetURL  string        // URL of a JWK set with further keys; empty = none
	Refresh    time.Duration // interval at which the key set is fetched again
	Algorithms []string      // accepted signature algorithms; none = all that fit the keys

	Issuer        string   // empty = any
	Audience      []string // accepted audiences; * = any; none = only tokens that name no audience
	Leeway        time.Duration
	AllowNoExpiry bool
	Required      []FieldEdit // required claims and their values

	Forward     []FieldEdit // request fields to set, each with the name of the claim that it forwards
	Header      string      // request field with the token; empty = none
	Cookie      string      // cookie with the token, used if Header is absent; empty = none
	Query       string      // query parameter with the token, used last; empty = none
	RemoveToken bool        // do not forward Header
}

// JWT returns a middleware that requires a signed token (RFC 7519). Other requests are answered with 401 or 403 and an
// error code (RFC 6750 section 3). Remote keys are fetched outside of the event loop.
func JWT(name string, o JWTOptions) *exchange.Middleware {
	j := &jwtAuth{JWTOptions: o, name: name, fetching: exchange.NewBlockingPool(maxFetching, maxFetchWaiting)}
	if o.KeySetURL != "" {
		j.set = newKeySet(o.KeySetURL, o.Refresh)
	}
	for _, a := range tokenAlgorithms {
		if len(o.Algorithms) == 0 || slices.ContainsFunc(o.Algorithms, func(name string) bool { return sameAlgorithm(name, string(a)) }) {
			j.algorithms = append(j.algorithms, a)
		}
	}
	return &exchange.Middleware{Name: name, Request: j.request}
}

// tokenAlgorithms are the supported algorithms. "none" is not supported.
var tokenAlgorithms = []jose.SignatureAlgorithm{
	jose.HS256, jose.HS384, jose.HS512, jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512,
	jose.ES256, jose.ES384, jose.ES512, jose.EdDSA, ed25519Name,
}

// ed25519Name is the name that RFC 9864 gives to EdDSA with Ed25519, the only curve supported here.
const ed25519Name = "Ed25519"

func sameAlgorithm(a, b string) bool {
	isEdDSA := func(name string) bool { return name == ed25519Name || name == string(jose.EdDSA) }
	return a == b || (isEdDSA(a) && isEdDSA(b))
}

type jwtAuth struct {
	JWTOptions
	name       string
	algorithms []jose.SignatureAlgorithm
	set        *keySet // nil = none
	fetching   *exchange.BlockingPool
}

// tokenError is why a token is rejected: word is the detail in the access log, code the error code for the client.
type tokenError struct {
	status     int
	word, code string
}

func (f *tokenError) Error() string { return f.word }

// Reasons to reject a request. errNoToken has no code because the client sent no token (RFC 6750 section 3.1).
var (
	errNoToken            = &tokenError{401, "no-token", ""}
	errBadToken           = &tokenError{401, "bad-token", "invalid_token"}
	errUnknownKey         = &tokenError{401, "unknown-key", "invalid_token"}
	errBadSignature       = &tokenError{401, "bad-signature", "invalid_token"}
	errExpired            = &tokenError{401, "token-expired", "invalid_token"}
	errNotYet             = &tokenError{401, "token-not-yet", "invalid_token"}
	errNoExpiry           = &tokenError{401, "no-expiry", "invalid_token"}
	errIssuer             = &tokenError{401, "wrong-issuer", "invalid_token"}
	errAudience           = &tokenError{401, "wrong-audience", "invalid_token"}
	errUnexpectedAudience = &tokenError{401, accesslog.UnexpectedAudience, "invalid_token"}
	errClaim              = &tokenError{403, "wrong-claim", "insufficient_scope"}
)

func (j *jwtAuth) request(x *exchange.Exchange) exchange.Action {
	token, ok := j.token(x.Head())
	if !ok {
		return j.refuse(x, errNoToken)
	}
	keys := j.keys()
	c, err := j.verify(token, keys, x.Now())
	if err == nil {
		if j.set != nil && j.set.stale(x.Now()) {
			go j.logFetch(x.Log(), j.set.refetch)
		}
		return j.admit(x, c)
	}
	if err != errUnknownKey || j.set == nil {
		return j.refuseToken(x, c, err)
	}
	if !j.set.due(x.Now(), true) {
		if j.set.last.Load() == nil {
			x.SetDetail("no-keys")
			x.Reject(503, accesslog.Denied)
			return exchange.Answered
		}
		return j.refuse(x, err)
	}
	log := x.Log()
	if x.GoIn(j.fetching, func() {
		j.logFetch(log, func() error { return j.set.fetch(true) })
	}, func() { j.retry(x, token) }) != nil {
		x.SetDetail("auth-busy")
		x.Reject(503, accesslog.Limit)
		return exchange.Answered
	}
	return exchange.Wait
}

// logFetch calls fetch and logs its error.
func (j *jwtAuth) logFetch(log *slog.Logger, fetch func() error) {
	if err := panics.Call("JWT key set fetch", j.name, fetch); err != nil {
		log.Warn("cannot fetch JWT key set", "middleware", j.name, "error", err)
	}
}

// retry verifies a token again after its key set was fetched.
func (j *jwtAuth) retry(x *exchange.Exchange, token string) {
	if j.set.last.Load() == nil {
		x.SetDetail("no-keys")
		x.Reject(503, accesslog.Denied)
		return
	}
	c, err := j.verify(token, j.keys(), x.Now())
	if err != nil {
		j.refuseToken(x, c, err)
		return
	}
	if j.admit(x, c) == exchange.Next {
		x.Continue()
	}
}

// keys returns the configured keys, then those of the key set.
func (j *jwtAuth) keys() []JWTKey {
	if j.set == nil {
		return j.Keys
	}
	k := j.set.last.Load()
	switch {
	case k == nil:
		return j.Keys
	case len(j.Keys) == 0:
		return k.list
	}
	return slices.Concat(j.Keys, k.list)
}

// refuseToken is refuse for a token with the claims c, which are nil unless its signature is valid.
func (j *jwtAuth) refuseToken(x *exchange.Exchange, c claims, f *tokenError) exchange.Action {
	if f == errUnexpectedAudience {
		x.SetCause(fmt.Errorf("aud is %.200s", fmt.Sprintf("%q", c["aud"])))
	}
	return j.refuse(x, f)
}

// refuse answers the request with an error.
func (j *jwtAuth) refuse(x *exchange.Exchange, f *tokenError) exchange.Action {
	value := "Bearer"
	if f.code != "" {
		value = `Bearer error="` + f.code + `"`
	}
	x.SetDetail(f.word)
	x.RejectWith(f.status, accesslog.Denied, func(h *head.Head) { _ = h.Set("WWW-Authenticate", value) })
	return exchange.Answered
}

// admit records the user in the access log and forwards claims to the backend. Fields whose claim is missing are
// removed, so that the backend never sees the client's own value. If the head is full, it answers 431.
func (j *jwtAuth) admit(x *exchange.Exchange, c claims) exchange.Action {
	h := x.Head()
	user, _ := claimText(c["sub"])
	x.SetUser(user)
	var err error
	if j.RemoveToken && j.Header != "" {
		err = h.Delete(j.Header)
	}
	for _, f := range j.Forward {
		dropLookalikes(h, f.Name)
	}
	for _, f := range j.Forward {
		text, ok := claimText(c.find(f.Value))
		if !ok || h.Set(f.Name, text) == head.ErrValue { // the claim may contain bytes that a field cannot
			err = errors.Join(err, h.Delete(f.Name))
		} else if got, _ := h.Get(f.Name); string(got) != text {
			err = errors.Join(err, head.ErrFull)
		}
	}
	if err != nil {
		x.SetDetail("long-head")
		x.Reject(431, accesslog.BadRequest)
		return exchange.Answered
	}
	return exchange.Next
}

// token returns the token of a request. If the header field occurs more than once there is none.
func (j *jwtAuth) token(h *head.Head) (string, bool) {
	if j.Header != "" {
		n := 0
		var value []byte
		for v := range h.Values(j.Header) {
			n, value = n+1, v
		}
		if n > 1 {
			return "", false
		}
		if t, bearer := cutBearer(value); bearer || (len(t) > 0 && !head.EqualFold(j.Header, "Authorization")) {
			return string(t), len(t) > 0
		}
	}
	if j.Cookie != "" {
		token := ""
		head.Cookies(h, j.Cookie, func(v []byte) bool { token = string(v); return true })
		if token != "" {
			return token, true
		}
	}
	if query, ok := h.Query(); ok && j.Query != "" {
		return queryParameter(query, j.Query)
	}
	return "", false
}

// cutBearer removes the scheme from credentials (RFC 6750 section 2.1).
func cutBearer(value []byte) (token []byte, ok bool) {
	const scheme = "bearer "
	if len(value) >= len(scheme) && head.EqualFold(value[:len(scheme)], scheme) {
		return head.Trim(value[len(scheme):]), true
	}
	return value, false
}

// queryParameter returns the first non-empty value of a query parameter.
func queryParameter(query []byte, name string) (string, bool) {
	for pair := range bytes.SplitSeq(query, []byte{'&'}) {
		k, v, _ := bytes.Cut(pair, []byte{'='})
		if len(v) == 0 || len(v) > 3*maxToken {
			continue
		}
		if key, err := url.QueryUnescape(string(k)); err != nil || key != name {
			continue
		}
		value, err := url.QueryUnescape(string(v))
		return value, err == nil && value != ""
	}
	return "", false
}

// claims are the claims of a token.
type claims map[string]any

// find returns a claim by its name, or a nested one by its path with dots.
func (c claims) find(name string) any {
	if v, ok := c[name]; ok {
		return v
	}
	first, rest, dotted := strings.Cut(name, ".")
	if inner, ok := c[first].(map[string]any); ok && dotted {
		return claims(inner).find(rest)
	}
	return nil
}

// claimText returns a claim as the value of a header field; lists are joined by commas. ok is false for objects, nested
// lists and empty values.
func claimText(v any) (text string, ok bool) {
	switch v := v.(type) {
	case string:
		return v, v != ""
	case bool:
		return strconv.FormatBool(v), true
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64), true
	case json.Number:
		return v.String(), true
	case []any:
		var texts []string
		for _, e := range v {
			if _, nested := e.([]any); nested {
				return "", false
			}
			text, ok := claimText(e)
			if !ok || strings.Contains(text, ",") { // a comma would make two elements of one
				return "", false
			}
			texts = append(texts, text)
		}
		return strings.Join(texts, ","), len(texts) > 0
	}
	return "", false
}

// claimHas reports whether a claim equals want or is a list that contains it.
func claimHas(v any, want string) bool {
	if list, ok := v.([]any); ok {
		return slices.ContainsFunc(list, func(e any) bool {
			_, nested := e.([]any)
			return !nested && claimHas(e, want)
		})
	}
	text, ok := claimText(v)
	return ok && text == want
}

// verify checks the signature of a token with the keys that fit it, then its claims. known begins with the configured
// keys.
func (j *jwtAuth) verify(token string, known []JWTKey, now time.Time) (claims, *tokenError) {
	if len(token) > maxToken {
		return nil, errBadToken
	}
	t, err := jwt.ParseSigned(token, j.algorithms)
	if err != nil || len(t.Headers) != 1 {
		return nil, errBadToken
	}
	var std jwt.Claims
	var all claims
	id, algorithm := t.Headers[0].KeyID, t.Headers[0].Algorithm
	tried, triedSet := 0, j.set == nil
	for i := range known {
		k := &known[i]
		if (k.ID != "" && id != "" && k.ID != id) || !k.fits(algorithm) || tried == maxTokenKeys {
			continue
		}
		tried++
		triedSet = triedSet || i >= len(j.Keys)
		std, all = jwt.Claims{}, nil
		if err = t.Claims(k.verifier(), &std, &all); err == nil && all != nil {
			return all, j.checkClaims(&std, all, now)
		} else if !errors.Is(err, jose.ErrCryptoFailure) {
			return nil, errBadToken
		}
	}
	if tried == 0 || !triedSet { // the key may be in a key set that is not loaded yet
		return nil, errUnknownKey
	}
	return nil, errBadSignature
}

// checkClaims checks the registered claims and the required ones.
func (j *jwtAuth) checkClaims(std *jwt.Claims, all claims, now time.Time) *tokenError {
	if std.Expiry == nil && !j.AllowNoExpiry {
		return errNoExpiry
	}
	expected := jwt.Expected{Issuer: j.Issuer, Time: now}
	if !slices.Contains(j.Audience, "*") {
		expected.AnyAudience = j.Audience
	}
	switch err := std.ValidateWithLeeway(expected, j.Leeway); {
	case err == nil:
	case errors.Is(err, jwt.ErrExpired):
		return errExpired
	case errors.Is(err, jwt.ErrNotValidYet), errors.Is(err, jwt.ErrIssuedInTheFuture):
		return errNotYet
	case errors.Is(err, jwt.ErrInvalidIssuer):
		return errIssuer
	case errors.Is(err, jwt.ErrInvalidAudience):
		return errAudience
	default:
		return errBadToken
	}
	for _, r := range j.Required {
		if !claimHas(all.find(r.Name), r.Value) {
			return errClaim
		}
	}
	// A recipient that does not identify itself with the claim must reject the token (RFC 7519 section 4.1.3).
	if len(j.Audience) == 0 && slices.ContainsFunc(std.Audience, func(name string) bool { return name != "" }) &&
		!slices.ContainsFunc(j.Required, func(r FieldEdit) bool { return r.Name == "aud" }) {
		return errUnexpectedAudience
	}
	return nil
}

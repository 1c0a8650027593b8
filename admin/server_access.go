package admin

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Access says who may use the endpoint. The zero value has no TLS and gives the role full to every client but weir
// itself; see MarkProcess. Only root and this process's user may then change the configuration.
type Access struct {
	Login         bool             // require a token or a client certificate
	RoutedLogin   bool             // the same for requests that come through a router, see ServeRouted
	Tokens        []Token          //
	ClientCAs     *x509.CertPool   // verify client certificates; nil = none are accepted
	Roles         map[string]Role  // roles by certificate name; * matches all other names
	Certificate   *tls.Certificate // the endpoint's certificate; nil disables TLS
	PublicProbes  bool             // /livez, /healthz and /readyz need no login
	PublicMetrics bool             // /metrics needs no login
	AuditLog      string           // path of a file for the audit log; empty = only Options.Log

	OthersReadOnly bool // without a login, only root and the process's own user can change anything
	// RestrictOthers implies OthersReadOnly, and hides the paths of requests from such readers, also through a router.
	// Other hosts get the role metrics.
	RestrictOthers bool
}

// Token gives a role to everybody who knows the secret.
type Token struct {
	Name   string
	Role   Role
	Secret Secret
}

// access is the active Access, prepared for checking requests.
type access struct {
	Access
	digests [][sha256.Size]byte // of the tokens
	tls     *tls.Config         // nil = no TLS
}

func newAccess(a Access) *access {
	v := &access{Access: a, tls: newTLSConfig(a)}
	for _, t := range a.Tokens {
		v.digests = append(v.digests, sha256.Sum256(t.Secret))
	}
	return v
}

// SetAccess replaces the access rules for later requests. Open connections keep their certificate.
func (s *Server) SetAccess(a Access) {
	s.access.Store(newAccess(a))
	if err := testAuditLog(a.AuditLog); err != nil {
		s.o.Log.Error("cannot write audit log; admin commands are only in this log", "error", err)
	}
}

// user is the sender of a request.
type user struct {
	name  string
	role  Role
	login string // token, certificate, router or none

	privileged bool // may change the configuration without a login
	hidesPaths bool // may not see the paths of requests

	hint string // how a client without a login gets more permissions; empty if it has the role full
}

type userKey struct{}

// userOf returns the sender of a request. The zero user has no role.
func userOf(r *http.Request) user {
	u, _ := r.Context().Value(userKey{}).(user)
	return u
}

// operatorOf returns the name of the logged-in user, or "". It is recorded for commands that name no operator.
func operatorOf(r *http.Request) string {
	if name := userOf(r).name; isOperatorName(name) {
		return name
	}
	return ""
}

// refusal is why a request is not served.
type refusal struct {
	status int
	text   string
	wait   time.Duration // of status 429

	localName string // the socket on which the request may be allowed; empty if there is none
}

// identifier returns who has sent a request that needs a right. Whether the user has the right is up to authorize.
type identifier func(r *http.Request, needed right) (user, *refusal)

// authenticate serves the requests of users who may use the endpoint at all.
func (m router) authenticate(identify identifier, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		u, refused := identify(r, m.needs(r))
		if refused != nil {
			refuseLogin(w, r, refused)
			return
		}
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), userKey{}, u)))
	})
}

// identify is the identifier of the endpoint itself. Where no login is required, a credential still adds to the
// permissions that the connection gives.
func (s *Server) identify(r *http.Request, needed right) (user, *refusal) {
	a := s.access.Load()
	switch {
	case onLocalSocket(r):
		return identifyLocal(r)
	case a.isPublic(needed):
		return user{role: RoleMetrics, login: "none"}, nil
	case a.Login:
		u, refused := s.login(a, r, time.Now())
		if refused != nil && isLocalCommand(r) && !a.offersLogin(r) {
			refused.localName = s.localName
		}
		return u, refused
	}
	u, err := anonymous(r)
	if err == nil && !u.privileged {
		u = a.limit(u, peerOf(r).Remote())
	}
	switch {
	case u.check(needed) != nil && a.offersLogin(r):
		return s.login(a, r, time.Now())
	case err != nil:
		return user{}, &refusal{status: http.StatusForbidden, text: fmt.Sprintf("the admin endpoint requires a login because %v: "+
			"connect directly, send a token (admin.tokens), or publish the dashboard with a service of the kind admin", err)}
	case u.role != RoleFull && needed == rightRead && a.offersLogin(r):
		// A credential that fails takes nothing away: it may be meant for a proxy in front of the endpoint.
		if named, refused := s.login(a, r, time.Now()); refused == nil && named.role.includes(u.role) {
			return named, nil
		}
	}
	return u, nil
}

// How clients without a login get more permissions.
const (
	hintToken  = "log in with a token that has the role full (admin.tokens)"
	hintLocal  = "connect as root or as weir's user (sudo), use a Unix socket (admin.address), or " + hintToken
	hintRemote = "other hosts get only the probes and /metrics: connect on weir's host, or log in with a token (admin.tokens)"
)

// limit reduces the permissions of an unprivileged client without a login.
func (a *access) limit(u user, remote bool) user {
	switch {
	case a.RestrictOthers && remote:
		u.role, u.hint = RoleMetrics, hintRemote
	case a.RestrictOthers || a.OthersReadOnly:
		u.role, u.hint, u.hidesPaths = RoleReadOnly, hintLocal, a.RestrictOthers
	}
	return u
}

// offersLogin reports whether a request has a kind of credential that the endpoint accepts.
func (a *access) offersLogin(r *http.Request) bool {
	_, hasToken := credentials(r)
	return (hasToken && len(a.Tokens) > 0) || (a.ClientCAs != nil && r.TLS != nil && len(r.TLS.PeerCertificates) > 0)
}

func refuseLogin(w http.ResponseWriter, r *http.Request, refused *refusal) {
	switch refused.status {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", challenge(r))
		if refused.localName != "" {
			w.Header().Set(localHeader, refused.localName)
		}
	case http.StatusTooManyRequests:
		w.Header().Set("Retry-After", strconv.Itoa(int(refused.wait/time.Second)+1))
	}
	replyError(w, refused.status, refused.text)
}

// challenge returns the WWW-Authenticate header (RFC 9110, section 11.6.1). Basic makes browsers prompt for a password,
// so scripts, which have their own prompt, get Bearer.
func challenge(r *http.Request) string {
	if r.Header.Get("Sec-Fetch-Dest") == "empty" {
		return `Bearer realm="weir"`
	}
	return `Basic realm="weir", charset="UTF-8"`
}

// login authenticates a request by its token, or else by its client certificate.
func (s *Server) login(a *access, r *http.Request, now time.Time) (user, *refusal) {
	token, given := credentials(r)
	if !given {
		if u, ok := a.userOfCertificate(r.TLS, now); ok {
			return u, nil
		}
		return user{}, &refusal{status: http.StatusUnauthorized, text: "log in: send a token, as a bearer token or as the password of any user, or a client certificate"}
	}
	from := clientOf(r)
	if wait := s.failures.blocked(from, now); wait > 0 {
		return user{}, &refusal{status: http.StatusTooManyRequests, text: "too many wrong tokens from your address", wait: wait}
	}
	digest := sha256.Sum256([]byte(token))
	if t := a.find(digest); t != nil {
		return user{name: t.Name, role: t.Role, login: "token"}, nil
	}
	if n := s.failures.add(from, digest, now); n == 1 || n == maxFailures {
		s.o.Log.Warn("admin endpoint: wrong token", "from", sourceOf(r), "blocked", n == maxFailures)
	}
	return user{}, &refusal{status: http.StatusUnauthorized, text: "wrong token"}
}

// credentials returns the bearer token (RFC 6750) or the password (RFC 7617) of a request.
func credentials(r *http.Request) (token string, given bool) {
	scheme, rest, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if strings.EqualFold(scheme, "Bearer") {
		return strings.TrimSpace(rest), true
	}
	_, password, given := r.BasicAuth()
	return password, given
}

// find returns the token with a digest, nil if there is none. Its duration does not depend on the digests.
func (a *access) find(digest [sha256.Size]byte) *Token {
	found := -1
	for i := range a.digests {
		found = subtle.ConstantTimeSelect(subtle.ConstantTimeCompare(a.digests[i][:], digest[:]), i, found)
	}
	if found < 0 {
		return nil
	}
	return &a.Tokens[found]
}

func (s *Server) whoami(w http.ResponseWriter, r *http.Request) {
	u := userOf(r)
	replyJSON(w, http.StatusOK, WhoAmI{Name: u.name, Role: u.role, Login: u.login, Hint: u.hint})
}

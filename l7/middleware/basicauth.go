package middleware

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	htpasswd "github.com/tg123/go-htpasswd"
	"golang.org/x/crypto/bcrypt"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

const (
	maxCredentials = 1024            // bytes of user name and password together; limits the cost of hashing
	maxBcryptCost  = 16              // a higher cost takes many seconds per password
	passwordTTL    = 5 * time.Minute // how long a verified password is not hashed again
	passwordSlots  = 4096            // cached passwords
	maxHashWaiting = 256             // requests waiting for a password hash
)

// BasicAuthOptions configure a basicAuth middleware.
type BasicAuthOptions struct {
	Users        *BasicUsers
	Realm        string // visible ASCII without quotes and backslashes
	HeaderField  string // request header that passes the user name to the server; empty = none
	RemoveHeader bool   // do not forward Authorization
}

// BasicAuth returns a middleware that requires a user name and password (RFC 7617). Password hashes are slow by design,
// so a small pool of goroutines computes them, and a verified password is cached for passwordTTL by its keyed hash.
func BasicAuth(name string, o BasicAuthOptions) *exchange.Middleware {
	hashing := exchange.NewBlockingPool(max(runtime.GOMAXPROCS(0)/2, 1), maxHashWaiting)
	cache := newPasswordCache()
	challenge := `Basic realm="` + o.Realm + `"`
	userHeaders := userHeaders{o.HeaderField, o.RemoveHeader}
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		user, password, ok := credentials(x.Head().Value(head.Authorization))
		if !ok || x.Head().Repeated(head.Authorization) {
			return sendChallenge(x, challenge, "no-credentials")
		}
		mac := cache.mac(user, password)
		if cache.has(&mac, x.Now()) {
			return userHeaders.admit(x, user)
		}
		valid := false
		err := x.GoIn(hashing, func() {
			if valid = o.Users.match(user, password); valid {
				cache.put(&mac, time.Now())
			}
		}, func() {
			if !valid {
				x.SetRefusedUser(user)
				sendChallenge(x, challenge, "bad-credentials")
				return
			}
			if userHeaders.admit(x, user) == exchange.Next {
				x.Continue()
			}
		})
		if err != nil {
			x.SetDetail("auth-busy")
			x.SetCause(err)
			x.Reject(503, accesslog.Limit)
			return exchange.Answered
		}
		return exchange.Wait
	}}
}

// sendChallenge answers 401 with a WWW-Authenticate value (RFC 9110 section 11.6.1). detail is for the access log.
func sendChallenge(x *exchange.Exchange, value, detail string) exchange.Action {
	x.SetDetail(detail)
	x.RejectWith(401, accesslog.Denied, func(h *head.Head) { _ = h.Set("WWW-Authenticate", value) }) // cannot fail: the configuration check has validated the realm
	return exchange.Answered
}

// userHeaders says how the request head changes after successful authentication.
type userHeaders struct {
	field  string // request header that passes the user name to the server; empty = none
	remove bool   // do not forward Authorization
}

// admit records the user in the access log and edits the request head. If the head is full, it answers 431.
func (u userHeaders) admit(x *exchange.Exchange, user string) exchange.Action {
	x.SetUser(user)
	if u.remove {
		_ = x.Head().Delete("Authorization")
	}
	if u.field == "" {
		return exchange.Next
	}
	dropLookalikes(x.Head(), u.field)
	if err := x.Head().Set(u.field, user); err != nil { // forwarding without it would let the client's own value through
		x.SetDetail("long-head")
		x.Reject(431, accesslog.BadRequest)
		return exchange.Answered
	}
	return exchange.Next
}

// credentials parses the value of Authorization.
func credentials(value []byte) (user, password string, ok bool) {
	const scheme = "basic "
	if len(value) < len(scheme) || !head.EqualFold(value[:len(scheme)], scheme) {
		return "", "", false
	}
	value = head.Trim(value[len(scheme):])
	if len(value) > base64.StdEncoding.EncodedLen(maxCredentials) {
		return "", "", false
	}
	plain, err := base64.StdEncoding.Strict().DecodeString(string(value))
	if err != nil {
		return "", "", false
	}
	user, password, ok = strings.Cut(string(plain), ":")
	return user, password, ok && user != ""
}

// BasicUsers holds user names and password hashes. It is immutable.
type BasicUsers struct {
	hashes map[string]htpasswd.EncodedPasswd
	// dummy is the most expensive hash of all users. Passwords of unknown users are checked against it, so that the
	// response time does not reveal which users exist.
	dummy htpasswd.EncodedPasswd
}

// ErrUser is the error for an invalid line of users. The wrapping error has the line number but none of the line's
// content.
var ErrUser = errors.New("invalid user")

// NewBasicUsers parses lines in htpasswd format, name:hash, with bcrypt, apr1 MD5 or {SHA} hashes. Empty lines and
// lines that begin with # are skipped. If a user occurs twice, the last line counts. All errors wrap ErrUser.
func NewBasicUsers(lines []string) (*BasicUsers, error) {
	u := &BasicUsers{hashes: make(map[string]htpasswd.EncodedPasswd)}
	maxCost := -1
	for i, line := range slices.Backward(lines) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		user, hash, ok := strings.Cut(line, ":")
		if !ok || !isUserName(user) {
			return nil, fmt.Errorf("line %d: %w: want name:hash", i+1, ErrUser)
		}
		password, cost, err := parseHash(hash)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w: %s", i+1, ErrUser, err)
		}
		if _, known := u.hashes[user]; known {
			continue
		}
		u.hashes[user] = password
		if cost > maxCost {
			maxCost, u.dummy = cost, password
		}
	}
	return u, nil
}

// isUserName reports whether the name can be forwarded in a header.
func isUserName(s string) bool {
	return s != "" && len(s) <= 255 && strings.TrimSpace(s) == s &&
		!strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r == 0x7f || r == ':' })
}

// parseHash parses a password hash. cost orders hashes by how slow they are.
func parseHash(hash string) (p htpasswd.EncodedPasswd, cost int, err error) {
	switch {
	case strings.HasPrefix(hash, "$apr1$"), strings.HasPrefix(hash, "$1$"):
		cost = 1
	case strings.HasPrefix(hash, "$2"):
		cost, err = bcrypt.Cost([]byte(hash))
		switch {
		case err != nil || len(hash) != 60:
			return nil, 0, errors.New("malformed bcrypt hash")
		case cost > maxBcryptCost:
			return nil, 0, fmt.Errorf("bcrypt cost %d is above the maximum %d", cost, maxBcryptCost)
		}
	}
	for _, accept := range []htpasswd.PasswdParser{htpasswd.AcceptBcrypt, htpasswd.AcceptMd5, htpasswd.AcceptSha} {
		if p, err = accept(hash); err != nil {
			return nil, 0, errors.New("malformed password hash")
		} else if p != nil {
			return p, cost, nil
		}
	}
	const problem = "hash format is none of bcrypt, apr1 MD5 and {SHA}; "
	if strings.HasPrefix(hash, "$$") {
		return nil, 0, errors.New(problem + "$$ is only for Compose files, use the output of htpasswd -nB NAME")
	}
	return nil, 0, errors.New(problem + "plain passwords are not accepted, create a hash with htpasswd -nB NAME")
}

// match reports whether the password is the user's. It blocks for as long as the hash takes.
func (u *BasicUsers) match(user, password string) bool {
	hash, known := u.hashes[user]
	if !known {
		hash = u.dummy
	}
	return hash != nil && hash.MatchesPassword(password) && known
}

// passwordCache remembers verified passwords by a keyed hash, in a table of fixed size. A new entry replaces the one in
// its slot. Safe for concurrent use, without locks.
type passwordCache struct {
	key   [32]byte
	slots []atomic.Pointer[cachedPassword]
}

type cachedPassword struct {
	mac   [sha256.Size]byte
	until time.Time
}

func newPasswordCache() *passwordCache {
	p := &passwordCache{slots: make([]atomic.Pointer[cachedPassword], passwordSlots)}
	_, _ = rand.Read(p.key[:]) // never fails
	return p
}

func (p *passwordCache) mac(user, password string) (mac [sha256.Size]byte) {
	h := hmac.New(sha256.New, p.key[:])
	h.Write([]byte(user))
	h.Write([]byte{':'}) // a user name cannot contain a colon
	h.Write([]byte(password))
	h.Sum(mac[:0])
	return mac
}

func (p *passwordCache) slot(mac *[sha256.Size]byte) *atomic.Pointer[cachedPassword] {
	return &p.slots[binary.LittleEndian.Uint64(mac[:])%uint64(len(p.slots))]
}

func (p *passwordCache) has(mac *[sha256.Size]byte, now time.Time) bool {
	f := p.slot(mac).Load()
	return f != nil && subtle.ConstantTimeCompare(f.mac[:], mac[:]) == 1 && now.Before(f.until)
}

func (p *passwordCache) put(mac *[sha256.Size]byte, now time.Time) {
	p.slot(mac).Store(&cachedPassword{*mac, now.Add(passwordTTL)})
}

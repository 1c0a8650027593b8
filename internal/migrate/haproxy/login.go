package haproxy

import (
	"cmp"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"regexp"
	"strings"

	"github.com/weirlb/weir/internal/migrate"
)

// loginTest is the assumed result of http_auth.
type loginTest struct {
	passes   bool
	userList string
}

func (t *loginTest) test(userList string) (migrate.Condition, error) {
	t.userList = cmp.Or(t.userList, userList)
	if userList != t.userList {
		return nil, errors.New("several user lists have no translation")
	}
	return migrate.Constant(t.passes), nil
}

// addLogin translates a rule that asks for a password until the client has sent a valid one.
func (r *ruleSet) addLogin(l line, realm string) error {
	r.login = &loginTest{passes: true}
	defer func() { r.login = nil }()
	if r.condition(l) != nil {
		return errors.New("only a condition that a successful http_auth ends can be translated")
	}
	r.login.passes = false
	when := r.pending(l)
	if when == nil {
		return nil
	}
	users := r.c.users(r.login.userList)
	if len(users) == 0 {
		return errors.New("the user list has no user that can be translated")
	}
	r.requireLogin(r.widen(l, when), users, cmp.Or(realm, r.name))
	return nil
}

// unquotable matches what weir does not allow in a realm, which is only a label.
var unquotable = regexp.MustCompile(`["\\]|[^ -~]`)

func (r *ruleSet) requireLogin(when migrate.Condition, users []string, realm string) {
	r.flush()
	realm = unquotable.ReplaceAllString(realm, " ")
	name := r.define("login", migrate.Of("basicAuth", migrate.Of("users", users, "realm", realm)))
	if !when.Always() {
		rules := migrate.Of("request", r.conditional(when, migrate.Of("status", 401)))
		public := r.define("public", migrate.Of("rules", rules))
		name = r.define("public-or-login", migrate.Of("anyOf", migrate.Of("middlewares", []string{public, name})))
	}
	r.middlewares = append(r.middlewares, name)
}

func (c *converter) users(listName string) (users []string) {
	list := c.userLists[listName]
	if list == nil || list.closed {
		return nil
	}
	for _, l := range list.all("user") {
		switch {
		case !c.t.Spend(len(l.text())):
		case l.arg(1) == "insecure-password" && len(l.args) > 2:
			users = append(users, htpasswd(l.arg(0), l.arg(2)))
		case l.arg(1) == "password" && strings.HasPrefix(l.arg(2), "$2"):
			users = append(users, l.arg(0)+":"+l.arg(2))
		default:
			list.lose(l, "weir cannot verify this password: create a new entry with htpasswd -nB")
		}
	}
	return users
}

// htpasswd returns an entry for a password that the input has in plaintext. The hash has no salt, so that all nodes get
// the same configuration.
func htpasswd(user, password string) string {
	sum := sha1.Sum([]byte(password))
	return user + ":{SHA}" + base64.StdEncoding.EncodeToString(sum[:])
}

package config

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// check checks the admin endpoint.
func (a *Admin) check(c *checker) {
	if a.checkAddress(c) {
		a.checkTLS(c)
		a.checkLogin(c)
	}
}

// checkAddress checks the address and reports whether it is valid.
func (a *Admin) checkAddress(c *checker) bool {
	const at = "admin.address"
	if path, isUnix := strings.CutPrefix(a.Address, "unix:"); isUnix {
		if !filepath.IsAbs(path) {
			c.fail(at, "the path of the socket is not absolute", `write it like "unix:/run/weir/admin.sock"`)
		}
		return filepath.IsAbs(path)
	}
	l, err := ParseListen(a.Address)
	switch {
	case a.Address == "":
		return false
	case err != nil:
		c.fail(at, err.Error(), "")
		return false
	case l.Network != "tcp" || l.First != l.Last:
		c.failf(at, "%s: the admin endpoint listens on one TCP port", a.Address)
		return false
	}
	return true
}

func (a *Admin) checkTLS(c *checker) {
	t := a.TLS
	if t == nil {
		return
	}
	if strings.HasPrefix(a.Address, "unix:") {
		c.fail("admin.tls", "is not possible on a Unix socket", "remove it; the permissions of the socket file protect it")
	}
	switch {
	case len(t.CAFiles) > 0 && len(t.Roles) == 0:
		c.fail("admin.tls.caFiles", "gives no role to anybody, because roles is missing", `write roles: { "*": readOnly, NAME: full }`)
	case len(t.CAFiles) == 0 && len(t.Roles) > 0:
		c.fail("admin.tls.roles", "has no effect without caFiles", "name the CA of the client certificates in caFiles")
	}
	for _, name := range sortedKeys(t.Roles) {
		i := slices.IndexFunc(adminRoles[:], func(role string) bool { return strings.EqualFold(role, t.Roles[name]) })
		if i < 0 {
			c.fail("admin.tls.roles."+name, fmt.Sprintf("unknown role %q", abbreviated(t.Roles[name])), "one of "+strings.Join(adminRoles[:], ", "))
			continue
		}
		t.Roles[name] = adminRoles[i]
	}
}

// checkLogin checks who needs a login. Releases without login accepted every address, so a configuration that says nothing
// about access stays valid and open, with a warning. One that does must say so if the endpoint is to be open.
func (a *Admin) checkLogin(c *checker) {
	const at = "admin.address"
	open := fmt.Sprintf("anyone who can connect to %s can control weir: the admin endpoint has no login", a.Address)
	remedy := "add admin.tokens or admin.tls.caFiles, or listen on this host only: "
	if l, err := ParseListen(a.Address); err == nil {
		remedy += `"127.0.0.1:` + strconv.Itoa(int(l.First)) + `"`
	}
	switch {
	case a.Login == "never" && a.hasLogin():
		c.warn("admin.login", "never lets clients read and drain without the tokens and client certificates", "remove login, or the tokens and caFiles")
	case a.Login == "never":
	case a.Login == "always" && !a.hasLogin():
		c.fail("admin.login", "nobody could log in", "add admin.tokens or admin.tls.caFiles")
	case a.isLocal() && a.hasLogin() && a.Login != "always" && !routesAdmin(c):
		c.warnf("admin.login", "write login: always, or remove the tokens and caFiles",
			"nobody needs to log in at %s, because only this host can reach it", a.Address)
	case a.isLocal():
	case !a.hasLogin() && (a.TLS != nil || a.Login != ""):
		c.fail(at, open, remedy+". If it must be open, write admin.login: never")
	case !a.hasLogin():
		c.warn(at, open, remedy+". If it must be open, write admin.login: never")
	case len(a.Tokens) > 0 && a.TLS == nil:
		c.warn("admin.tokens", "the network can read the tokens, because the endpoint has no TLS", "add admin.tls")
	}
}

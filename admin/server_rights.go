package admin

import (
	"fmt"
	"net/http"
)

// right is the permission that a route requires.
type right uint8

const (
	rightPage      right = iota + 1 // files that are the same for everybody, like a login page
	rightProbe                      // liveness and readiness
	rightMetrics                    // metrics
	rightRead                       // state and configuration, without secrets
	rightOperate                    // commands that steer traffic within the configuration
	rightConfigure                  // everything that can run code, change the configuration or reveal secrets
)

// role returns the lowest role that has the right.
func (r right) role() Role {
	switch r {
	case rightPage, rightProbe, rightMetrics:
		return RoleMetrics
	case rightRead:
		return RoleReadOnly
	}
	return RoleFull
}

// isPublic reports whether everybody has a right.
func (a *access) isPublic(r right) bool {
	return r == rightPage || (r == rightProbe && a.PublicProbes) || (r == rightMetrics && a.PublicMetrics)
}

// check returns an error unless the user has a right.
func (u user) check(needed right) error {
	switch {
	case !u.role.includes(needed.role()) && u.login == "none":
		return fmt.Errorf("a client without a token has the role %s, and this needs %s; %s", u.role, needed.role(), u.hint)
	case !u.role.includes(needed.role()):
		return fmt.Errorf("%s has the role %s, and this needs %s", u.name, u.role, needed.role())
	case needed == rightConfigure && u.login == "none" && !u.privileged:
		return errNotPrivileged
	}
	return nil
}

var errNotPrivileged = fmt.Errorf("this request can run programs or read files as weir's user: "+
	"send it as root or as that user on weir's host, use a Unix socket (admin.address), or log in with the role %s (admin.tokens)", RoleFull)

// router finds the handler of a request, and the right that the request needs.
type router struct {
	*http.ServeMux
	rights map[string]right // by pattern
}

func newRouter(routes []route) router {
	m := router{http.NewServeMux(), make(map[string]right)}
	for _, r := range routes {
		pattern := r.method + " " + r.path
		if r.right == 0 {
			panic("admin: no right for " + pattern)
		}
		m.HandleFunc(pattern, r.handle)
		m.rights[pattern] = r.right
	}
	return m
}

// needs returns the right that a request needs. Requests that will get 404 or 405 need one too, so that they reveal
// nothing.
func (m router) needs(r *http.Request) right {
	_, pattern := m.Handler(r)
	switch needed, known := m.rights[pattern]; {
	case pattern == "GET /readyz" && isVerbose(r):
		return rightRead
	case known:
		return needed
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		return rightRead
	}
	return rightOperate
}

// authorize rejects requests for which the user lacks the right.
func (m router) authorize(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := userOf(r).check(m.needs(r)); err != nil {
			replyError(w, http.StatusForbidden, err.Error())
			return
		}
		next.ServeHTTP(w, r)
	})
}

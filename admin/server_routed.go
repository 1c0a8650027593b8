package admin

import (
	"bytes"
	"context"
	"net/http"
	"strings"
	"time"
)

// Routed selects the parts of the endpoint that a router exposes.
type Routed struct {
	Serves   string // all, api, dashboard, metrics or haproxyStats
	BasePath string // prefix of all paths; may be empty
}

// Limits of requests through a router.
const (
	MaxRoutedBody = maxBodyBytes // a configuration is applied at the endpoint itself
	RoutedTimeout = writeTimeout
)

// ServeRouted answers a request that has come through a router. by is the user that the router's middlewares have
// authenticated, or "".
//
// Such requests are read-only unless they have a token.
func (s *Server) ServeRouted(w http.ResponseWriter, r *http.Request, o Routed, by string) {
	r = r.WithContext(context.WithValue(r.Context(), routerUserKey{}, by))
	if o.Serves == "haproxyStats" {
		guard(s.contain(http.HandlerFunc(s.haproxyStats))).ServeHTTP(w, r)
		return
	}
	path, below := strings.CutPrefix(r.URL.Path, o.BasePath)
	if !below || (path != "" && path[0] != '/') {
		replyError(w, http.StatusNotFound, "weir's pages are below "+o.BasePath+"/")
		return
	}
	if o.Serves == "metrics" {
		path = "/metrics"
	}
	page := o.Serves == "all" || o.Serves == "dashboard"
	switch path {
	case "", "/", "/dashboard":
		if page && r.Method == http.MethodGet {
			redirectToDashboard(w, r, o.BasePath)
			return
		}
	case "/dashboard/":
		if page && r.Method == http.MethodGet {
			serveDashboardPage(w)
			return
		}
	}
	if !o.shows(path) {
		replyError(w, http.StatusNotFound, "not here: weir has /dashboard/ and /api/v1/status, see its manual")
		return
	}
	u := *r.URL
	u.Path, u.RawPath = path, ""
	r.URL = &u
	s.routed.ServeHTTP(w, r)
}

// haproxyStats needs the same right as the metrics, which every role has.
func (s *Server) haproxyStats(w http.ResponseWriter, r *http.Request) {
	switch _, refused := s.identifyRouted(r, rightMetrics); {
	case refused != nil:
		refuseLogin(w, r, refused)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		w.Header().Set("Allow", "GET, HEAD")
		replyError(w, http.StatusMethodNotAllowed, "the statistics are read-only")
	case s.o.HAProxyStats == nil:
		replyError(w, http.StatusNotImplemented, "the statistics are not available")
	default:
		s.lists.pass(s.o.HAProxyStats)(w, r)
	}
}

// shows reports whether a path of the endpoint is served.
func (o Routed) shows(path string) bool {
	switch {
	case strings.HasPrefix(path, "/dashboard/"):
		return o.Serves == "all" || o.Serves == "dashboard"
	case strings.HasPrefix(path, "/api/"):
		return o.Serves == "all" || o.Serves == "api"
	case path == "/metrics":
		return o.Serves == "metrics"
	}
	return false
}

// redirectToDashboard redirects to the page. It restores a prefix that a middleware has stripped.
func redirectToDashboard(w http.ResponseWriter, r *http.Request, base string) {
	prefix := strings.TrimSuffix(r.Header.Get("X-Forwarded-Prefix"), "/")
	if !plainPath.MatchString(prefix) {
		prefix = ""
	}
	w.Header().Set("Location", prefix+base+"/dashboard/")
	w.WriteHeader(http.StatusFound)
}

// serveDashboardPage serves the page at /dashboard/, next to the files that it loads.
func serveDashboardPage(w http.ResponseWriter) {
	page, err := builtDashboard.ReadFile("dashboard/dist/index.html")
	if err != nil {
		replyError(w, http.StatusInternalServerError, err.Error())
		return
	}
	setPageHeaders(w)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = w.Write(bytes.ReplaceAll(page, []byte(`="./dashboard/`), []byte(`="./`)))
}

type routerUserKey struct{}

// identifyRouted is the identifier of requests that have come through a router. Without a token, they can at most read.
func (s *Server) identifyRouted(r *http.Request, needed right) (user, *refusal) {
	if by, _ := r.Context().Value(routerUserKey{}).(string); by != "" {
		return user{name: by, role: RoleReadOnly, login: "router"}, nil
	}
	a := s.access.Load()
	if a.RoutedLogin || len(a.Tokens) > 0 {
		if u, refused := s.login(a, r, time.Now()); refused == nil || (a.RoutedLogin && !a.isPublic(needed)) {
			return u, refused
		}
	}
	return user{role: RoleReadOnly, login: "none", hidesPaths: a.RestrictOthers, hint: hintToken}, nil
}

package admin

import (
	"bytes"
	"embed"
	"io/fs"
	"net/http"
	"regexp"
	"strings"
)

// builtDashboard has the files that `make dashboard` builds: dashboard/dist/index.html, and what it loads from
// dashboard/.
//
//go:embed dashboard/dist
var builtDashboard embed.FS

// dashboardPolicy restricts the page to its own origin, and keeps scripts from turning text into markup.
const dashboardPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// root serves the dashboard to browsers, and the list of paths to other clients.
func (s *Server) root(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Vary", "Accept")
	if strings.Contains(r.Header.Get("Accept"), "text/html") {
		w.Header().Add("Vary", "X-Forwarded-Prefix")
		servePage(w, r)
		return
	}
	s.index(w, r)
}

// dashboardFile serves the scripts, styles and images of the dashboard.
func (s *Server) dashboardFile(w http.ResponseWriter, r *http.Request) {
	serveDashboard(w, r, "dashboard/"+r.PathValue("file"))
}

// plainPath matches prefixes that need no escaping in the page.
var plainPath = regexp.MustCompile(`^(/[A-Za-z0-9._~-]+)+$`)

// servePage serves the dashboard's page. Its links are relative, so that a proxy can serve it below a prefix. They
// would break at /prefix without a trailing slash, so X-Forwarded-Prefix makes them absolute.
func servePage(w http.ResponseWriter, r *http.Request) {
	prefix := strings.TrimSuffix(r.Header.Get("X-Forwarded-Prefix"), "/")
	if !plainPath.MatchString(prefix) {
		serveDashboard(w, r, "index.html")
		return
	}
	page, err := builtDashboard.ReadFile("dashboard/dist/index.html")
	if err != nil {
		replyError(w, http.StatusInternalServerError, err.Error())
		return
	}
	setPageHeaders(w)
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = w.Write(bytes.ReplaceAll(page, []byte(`="./`), []byte(`="`+prefix+`/`)))
}

func serveDashboard(w http.ResponseWriter, r *http.Request, name string) {
	files, err := fs.Sub(builtDashboard, "dashboard/dist")
	if err != nil {
		replyError(w, http.StatusInternalServerError, err.Error())
		return
	}
	setPageHeaders(w)
	http.ServeFileFS(w, r, files, name)
}

func setPageHeaders(w http.ResponseWriter) {
	w.Header().Set("Content-Security-Policy", dashboardPolicy)
	w.Header().Set("Referrer-Policy", "no-referrer")
}

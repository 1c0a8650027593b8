package server

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/parttest"
)

// siteFiles is a server that watches a directory. Each file has the same number of routers, each with its own service.
type siteFiles struct {
	*Server
	t              testing.TB
	dir, addr, app string
	perFile        int
	first          uint64 // the generation before any change
	log            *parttest.Log
}

// startSiteFiles also defines a number of Ingresses, unless that is zero.
func startSiteFiles(t testing.TB, files, perFile, ingresses int) *siteFiles {
	s := &siteFiles{t: t, dir: t.TempDir(), addr: weirtest.FreeAddr(t), perFile: perFile, log: parttest.NewLog(t)}
	s.app = s.newApp(http.StatusOK)
	kubernetes := ""
	if ingresses > 0 {
		t.Setenv("KUBERNETES_SERVICE_HOST", "")
		templates := routeTargets(t)
		templates["ingresses"] = strings.Replace(plainIngress, ".example.com", ".example.org", 1)
		kubernetes = fmt.Sprintf("kubernetesIngress: { endpoint: %q, ingressClass: weir }",
			serveRoutes(t, ingresses, templates, "", nil))
	}
	s.write(".static", fmt.Sprintf("%sentryPoints: { web: { address: %q } }\nproviders: { file: { directory: %q }, %s }\n",
		configHead, s.addr, s.dir, kubernetes))
	for i := range files {
		s.write(fmt.Sprint(i), s.text(i, 0))
	}
	loader := config.Loader{Paths: []string{filepath.Join(s.dir, ".static.yaml")}}
	h := history.Open("", NewLog(s.log).Logger)
	loader.Previous = h.PreviousContent
	cfg, err := loader.Load()
	if err != nil {
		t.Fatal(err)
	}
	s.Server = New(Options{
		Config: cfg, Load: loader.Load, Watch: true, Log: NewLog(s.log), history: h,
	})
	done := make(chan error, 1)
	go func() { done <- s.Run(t.Context()) }()
	select {
	case <-s.Ready():
		t.Cleanup(func() { <-done })
	case err := <-done:
		t.Fatal(err)
	}
	weirtest.Eventually(t, 5*time.Minute, func() bool { return len(s.topology.View().Pools) >= files*perFile+ingresses },
		"all routes exist")
	s.reload.Active() // waits until the control goroutine has recorded them
	s.first = s.topology.View().Config.Generation
	return s
}

func (s *siteFiles) newApp(status int) (url string) {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
	s.t.Cleanup(app.Close)
	return app.URL
}

// text returns the content of a file. The version is a part of its first host.
func (s *siteFiles) text(file, version int) string {
	var routers, services strings.Builder
	for i := file * s.perFile; i < (file+1)*s.perFile; i, version = i+1, 0 {
		routers.WriteString(fillTemplate("    r#: { rule: \"Host(`"+routeHost+"`)\", service: s# }\n", i, version))
		fmt.Fprintf(&services, "    s%d: { loadBalancer: { servers: [ { url: %q } ] } }\n", i, s.app)
	}
	return "http:\n  routers:\n" + routers.String() + "  services:\n" + services.String()
}

// write renames a file into place.
func (s *siteFiles) write(name string, text ...string) {
	draft := filepath.Join(s.dir, ".draft")
	f, err := os.Create(draft)
	for i := 0; err == nil && i < len(text); i++ { // joining the parts would add garbage to the measured process
		_, err = f.WriteString(text[i])
	}
	if err = errors.Join(err, f.Close(), os.Rename(draft, filepath.Join(s.dir, name+".yaml"))); err != nil {
		s.t.Fatal(err)
	}
}

// status returns the status of a request for a version of the first host.
func (s *siteFiles) status(version int) int {
	req := httptest.NewRequest(http.MethodGet, "http://"+s.addr, nil)
	req.Host = fillTemplate(routeHost, 0, version)
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

func (s *siteFiles) awaitChanges(n int) {
	weirtest.Eventually(s.t, time.Minute, func() bool { return s.topology.View().Config.Generation >= s.first+uint64(n) },
		"the change is recorded")
}

func TestChangedFileIsReloaded(t *testing.T) {
	t.Run("many files", func(t *testing.T) { testFileChanges(t, startSiteFiles(t, 20, 2, 0)) })
	t.Run("many files and a provider", func(t *testing.T) { testFileChanges(t, startSiteFiles(t, 20, 2, 1)) })
}

func testFileChanges(t *testing.T, s *siteFiles) {
	const closed = "  middlewares: { closed: { ipAllowList: { sourceRange: 10.0.0.1 } } }\n"
	for i, tt := range []struct {
		name, text string
		status     int
	}{
		{"host", s.text(0, 1), http.StatusOK},
		{"server", strings.Replace(s.text(0, 1), s.app, s.newApp(http.StatusTeapot), 1), http.StatusTeapot},
		{"middleware", strings.Replace(s.text(0, 1), "s0 }", "s0, middlewares: closed }", 1) + closed, http.StatusForbidden},
		{"removal", "http:\n" + closed, http.StatusNotFound},
	} {
		s.write("0", tt.text)
		s.awaitChanges(i + 1)
		view := s.topology.View()
		if got := s.status(1); got != tt.status {
			t.Errorf("%s: got status %d, want %d", tt.name, got, tt.status)
		}
		stored, err := config.LoadTexts(s.reload.Active().Texts())
		if err != nil || history.Hash(stored) != view.Config.Hash {
			t.Errorf("%s: the files in the history give another configuration: %v", tt.name, err)
		}
	}
}

// These changes leave the effective configuration as it is.
func TestProblemsOfChangedFilesAreReported(t *testing.T) {
	s := startSiteFiles(t, 1, 1, 0)
	for _, tt := range []struct{ want, text string }{
		{"left out", "http: { routers: { new: { rule: Path(`/`), service: nowhere } } }"},
		{"has become empty", "\n"},
	} {
		s.write("new", tt.text)
		weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(s.log.String(), tt.want) }, tt.want)
	}
	s.write("new", "# Nothing.")
	s.awaitChanges(3)
	if p := s.topology.View().Plan; len(p.Missing)+len(p.Warnings) > 0 {
		t.Errorf("problems remain: %v, %v", p.Missing, p.Warnings)
	}
}

// BenchmarkFileEvent is like BenchmarkRouteEvent for a change to one file. Each case is named after its number of
// services.
func BenchmarkFileEvent(b *testing.B) {
	for _, tt := range []struct {
		name                      string
		files, perFile, ingresses int
	}{
		{"1000", 1, 1000, 0}, {"5000", 1, 5000, 0}, {"50000", 1, 50_000, 0},
		{"50000InManyFiles", 1000, 50, 0}, {"50000Ingresses", 1, 1, 50_000},
	} {
		b.Run(tt.name, func(b *testing.B) {
			s := startSiteFiles(b, tt.files, tt.perFile, tt.ingresses)
			head, tail, _ := strings.Cut(s.text(0, 0), fillTemplate(routeHost, 0, 0))
			measureChanges(b, func(version int) time.Duration {
				s.write("0", head, fillTemplate(routeHost, 0, version), tail)
				began := time.Now()
				weirtest.Eventually(b, time.Minute, func() bool { return s.status(version) == http.StatusOK }, "the host is served")
				defer s.awaitChanges(version)
				return time.Since(began)
			})
		})
	}
}

package admin

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Browsers get the dashboard at /, other clients the list of paths.
func TestRoot(t *testing.T) {
	s := New(Options{Weir: &fixed{}})
	for _, tt := range []struct{ accept, contentType, want string }{
		{"text/html,application/xhtml+xml,*/*;q=0.8", "text/html; charset=utf-8", "<main"},
		{"*/*", "text/plain; charset=utf-8", "GET  /api/v1/status"},
		{"", "text/plain; charset=utf-8", "GET  /api/v1/status"},
	} {
		rec := call(t, s, "GET", "/", "", "Accept", tt.accept)
		if rec.Code != 200 || rec.Header().Get("Content-Type") != tt.contentType || !strings.Contains(rec.Body.String(), tt.want) {
			t.Errorf("Accept %q: %d %v %.80q", tt.accept, rec.Code, rec.Header(), rec.Body)
		}
	}
}

// The page loads nothing but embedded files, and what it loads is there.
func TestDashboardFiles(t *testing.T) {
	s := New(Options{Weir: &fixed{}})
	page := call(t, s, "GET", "/", "", "Accept", "text/html")
	if policy := page.Header().Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'; script-src 'self';") {
		t.Errorf("the policy is %q", policy)
	}
	loaded := regexp.MustCompile(`(?:src|href)="([^"#]+)"`).FindAllStringSubmatch(page.Body.String(), -1)
	if len(loaded) != 3 {
		t.Errorf("the page loads %q, want a script, a style and an icon", loaded)
	}
	for _, m := range loaded {
		path, relative := strings.CutPrefix(m[1], "./")
		if rec := call(t, s, "GET", "/"+path, ""); !relative || rec.Code != 200 || rec.Body.Len() == 0 {
			t.Errorf("%s: %d", m[1], rec.Code)
		}
	}
	for _, path := range []string{"/dashboard/none.js", "/dashboard/", "/dashboard/..%2findex.html"} {
		if rec := call(t, s, "GET", path, ""); rec.Code < 400 {
			t.Errorf("%s: %d", path, rec.Code)
		}
	}
}

// A proxy may serve the page below a prefix that it removes, with or without a slash after it.
func TestDashboardBelowAPrefix(t *testing.T) {
	s := New(Options{Weir: &fixed{}})
	for _, tt := range []struct{ prefix, want string }{
		{"/weir", `src="/weir/dashboard/index.js"`},
		{"/tools/weir/", `src="/tools/weir/dashboard/index.js"`},
		{"", `src="./dashboard/index.js"`},
		{"//elsewhere.example", `src="./dashboard/index.js"`},
		{`/"><script>`, `src="./dashboard/index.js"`},
	} {
		page := call(t, s, "GET", "/", "", "Accept", "text/html", "X-Forwarded-Prefix", tt.prefix)
		if page.Code != 200 || !strings.Contains(page.Body.String(), tt.want) || page.Header().Get("Content-Security-Policy") == "" {
			t.Errorf("%q: %d %v\n%s", tt.prefix, page.Code, page.Header(), page.Body)
		}
	}
}

// `make dashboard` notes which sources it has built.
func TestDashboardIsBuilt(t *testing.T) {
	noted, err := os.ReadFile("dashboard/built.sha256")
	if err != nil {
		t.Fatal(err)
	}
	sources := []string{"index.html", "package.json", "package-lock.json", "tsconfig.json", "vite.config.ts"}
	for _, dir := range []string{"src", "public"} {
		err := fs.WalkDir(os.DirFS("dashboard"), dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				sources = append(sources, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, source := range sources {
		text, err := os.ReadFile(filepath.Join("dashboard", source))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(noted), fmt.Sprintf("%x  %s\n", sha256.Sum256(text), source)) {
			t.Errorf("%s has changed since the dashboard was built: run make dashboard, and commit what it writes", source)
		}
	}
	if n := strings.Count(string(noted), "\n"); n != len(sources) {
		t.Errorf("the dashboard was built of %d files, now there are %d: run make dashboard", n, len(sources))
	}
}

// The script stays small: it is loaded over slow links, when something is broken.
func TestDashboardSize(t *testing.T) {
	const limit = 100_000
	size := int64(0)
	err := fs.WalkDir(builtDashboard, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".js") {
			return err
		}
		info, err := d.Info()
		size += info.Size()
		return err
	})
	if err != nil || size == 0 || size > limit {
		t.Errorf("the scripts have %d bytes, want at most %d: %v", size, limit, err)
	}
}

func TestCertificates(t *testing.T) {
	if rec := call(t, New(Options{Weir: &fixed{}}), "GET", "/api/v1/certificates", ""); rec.Code != 501 {
		t.Errorf("without a server behind it: %d, want 501", rec.Code)
	}
	s := New(Options{Weir: &fixed{}, Certificates: func() []Certificate { return []Certificate{{Names: []string{"a.example"}}, {}} }})
	rec := call(t, s, "GET", "/api/v1/certificates?per_page=1", "")
	if rec.Code != 200 || rec.Header().Get("X-Total-Count") != "2" || !strings.Contains(rec.Body.String(), `"a.example"`) {
		t.Errorf("%d %v %s", rec.Code, rec.Header(), rec.Body)
	}
}

func TestBackendsByAddress(t *testing.T) {
	state := busyDiscovery()
	s := New(Options{Weir: &fixed{state: state}})
	first, second := state.Backends[0].Address, state.Backends[1].Address
	for query, want := range map[string]int{"backend=" + first: 1, "backend=" + first + "&backend=" + second: 2, "backend=none": 0} {
		rec := call(t, s, "GET", "/api/v1/backends?service=orders&"+query, "")
		if got := strings.Count(rec.Body.String(), `"address"`); got != want {
			t.Errorf("%s: %d backends, want %d", query, got, want)
		}
	}
}

//go:build system

package e2e_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// randomSpelling returns a path that some server may read as the given one.
func randomSpelling(r *rand.Rand, path string) string {
	pick := func(all ...string) string { return all[r.IntN(len(all))] }
	slash := func() string { return pick("/", "/", "/", "/", "%2F", "%2f", "//", "/%2F", "%5C", `\`) }
	dot := func() string { return pick(".", ".", "%2e", "%2E") }
	var b strings.Builder
	for i, segment := range strings.Split(path, "/")[1:] {
		switch {
		case i == 0:
			b.WriteString("/")
		case r.IntN(8) > 0: // without the slash, stripPrefix cuts inside a segment
			b.WriteString(slash())
		}
		switch r.IntN(14) {
		case 0:
			b.WriteString(dot() + slash())
		case 1:
			b.WriteString(pick("x", "open") + slash() + dot() + dot() + pick("", "", ";") + slash())
		case 2:
			b.WriteString(pick("", ";x") + slash())
		case 3:
			b.WriteString(dot() + dot() + slash())
		}
		for _, c := range []byte(segment) {
			if r.IntN(12) == 0 {
				fmt.Fprintf(&b, "%%%02"+pick("x", "X"), c)
			} else {
				b.WriteByte(c)
			}
		}
		if r.IntN(12) == 0 {
			b.WriteString(pick(";x", "%3Bx", slash()+dot(), slash()+"x"+slash()+dot()+dot()))
		}
	}
	return b.String()
}

// No spelling of a path gets a protected file from nginx or from Go's file server without the login.
func TestRandomSpellingsOfProtectedPaths(t *testing.T) {
	t.Parallel()
	const content = "protected content"
	files := []string{"/admin/users.txt", "/@corp/package", "/key.txt"}
	root, err := os.MkdirTemp("", "weir-e2e-") // nginx's worker has no access to t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(root) })
	for _, name := range files {
		if err := errors.Join(os.Chmod(root, 0o755), os.MkdirAll(filepath.Dir(root+name), 0o755),
			os.WriteFile(root+name, []byte(content), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	nginx := weirtest.FreeAddr(t)
	weirtest.Nginx(t, weirtest.NginxOptions{Listen: []string{nginx}, HTTP: fmt.Sprintf("server { listen %s; root %s; }", nginx, root)})
	fileServer := httptest.NewServer(http.FileServer(http.Dir(root)))
	t.Cleanup(fileServer.Close)

	for name, url := range map[string]string{"nginx": "http://" + nginx, "go": fileServer.URL} {
		t.Run(name, func(t *testing.T) {
			w := weirtest.Weir(t, strings.ReplaceAll(fmt.Sprintf(`
entryPoints:
  web: { address: "127.0.0.1:0" }
  kept: { address: "127.0.0.1:0", http: { sanitizePath: false } }
  raw: { address: "127.0.0.1:0", http: { rawPath: true } }
http:
  routers:
    site:  { rule: "Host('site')", service: files }
    login: { rule: "Host('site') && (PathPrefix('/admin/') || PathPrefix('/@corp/') || Path('/key.txt'))", service: files, middlewares: [login] }
    alias: { rule: "Host('site') && PathPrefix('/app')", service: files, middlewares: [strip] }
    regex: { rule: "Host('site') && PathPrefix('/old')", service: files, middlewares: [regex] }
    app:   { rule: "Host('app') && PathPrefix('/app')", service: files, middlewares: [strip] }
    inner: { rule: "Host('app') && (PathPrefix('/app/admin/') || PathPrefix('/app/@corp/') || Path('/app/key.txt'))", service: files, middlewares: [login, strip] }
  middlewares:
    login: { %s }
    strip: { stripPrefix: { prefixes: [/app] } }
    regex: { replacePathRegex: { regex: "^/old(.*)", replacement: "/$1" } }
  services:
    files: { loadBalancer: { servers: [ { url: "%s" } ] } }
`, adasLogin, url), "'", "`"))
			r := random.New(t)
			for _, entrypoint := range []string{"web", "kept", "raw"} {
				addr, served := addressOf(t, w, entrypoint), 0
				const rounds = 1000
				for range rounds {
					host, prefix, _ := strings.Cut([]string{"site ", "site /app", "site /old", "app /app"}[r.IntN(4)], " ")
					path := randomSpelling(r, prefix+files[r.IntN(len(files))])
					request := "GET " + path + " HTTP/1.1\r\nHost: " + host + "\r\nConnection: close\r\n"
					if strings.Contains(rawHTTP(t, addr, request+"\r\n"), content) {
						t.Fatalf("entrypoint %s serves %s%s without a login", entrypoint, host, path)
					}
					if strings.Contains(rawHTTP(t, addr, request+adasPassword+"\r\n"), content) {
						served++
					}
				}
				if served < rounds/10 {
					t.Errorf("entrypoint %s: only %d of %d spellings reach the file with a login", entrypoint, served, rounds)
				}
			}
		})
	}
}

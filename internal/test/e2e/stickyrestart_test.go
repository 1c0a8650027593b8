package e2e_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestStickyCookieSurvivesRestart(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	traefikCookie := fmt.Sprintf("s=%.8x", sha256.Sum256([]byte(server.URL)))
	for _, defaults := range []string{"weir", "traefik"} {
		addr := weirtest.FreeAddr(t)
		w := weirtest.Weir(t, fmt.Sprintf(`
defaults: %s
entryPoints: { web: { address: %q } }
http:
  routers: { app: { rule: 'PathPrefix("/")', service: app } }
  services: { app: { loadBalancer: { sticky: { cookie: { name: s } }, servers: [ { url: %q } ] } } }
`, defaults, addr, server.URL))
		cookie := replacementOf(t, addr, "s=invalid")
		w.Stop()
		w.Start()
		if next := replacementOf(t, addr, cookie); cookie == "" || next != "" {
			t.Errorf("%s: after a restart, %q is replaced with %q", defaults, cookie, next)
		}
		if accepted := replacementOf(t, addr, traefikCookie) == ""; accepted != (defaults == "traefik") {
			t.Errorf("%s: Traefik's cookie is accepted: %t", defaults, accepted)
		}
	}
}

// replacementOf sends a cookie, and returns the cookie that the response sets.
func replacementOf(t *testing.T, addr, cookie string) string {
	req, err := http.NewRequest(http.MethodGet, "http://"+addr, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Cookie", cookie)
	req.Close = true
	resp, err := (&http.Client{Timeout: soon}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.Header.Get("Set-Cookie")
}

//go:build system

package e2e_test

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestDashboard walks through the dashboard with the keyboard alone, drains a backend, and looks for errors and for markup made of
// names.
func TestDashboard(t *testing.T) {
	t.Parallel()
	const hostile = `<img src=x onerror=alert(1)>`
	good := serveHTTP(t, func(http.ResponseWriter, *http.Request) {})
	other := serveHTTP(t, func(http.ResponseWriter, *http.Request) {})
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" } }
accessLog: { path: %[5]s }
http:
  routers:
    "\u202Egpj.shop": { rule: "PathPrefix(%[1]s/%[1]s)", service: "%[2]s" }
    gone:             { rule: "PathPrefix(%[1]s/gone%[1]s)", service: gone }
  services:
    "%[2]s": { loadBalancer: { servers: [ %[3]s ] } }
    gone:    { loadBalancer: { servers: [ %[4]s ] } }
`, "`", hostile, urls(good, other), urls(weirtest.FreeAddr(t)), filepath.Join(t.TempDir(), "access.log")))
	path := "/gone/<img/src=x/onerror=alert(1)>" + strings.Repeat("x", 4000)
	if got := rawHTTP(t, addressOf(t, w, "web"), "GET "+path+" HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.1 502 ") {
		t.Errorf("a request to a dead backend: %q", got)
	}

	p := openPage(t, "http://"+w.Admin+"/")
	p.await(`document.querySelector("#content h1")?.textContent === "Overview"`)
	for _, view := range []string{"Map", "Services", "Connections", "Errors", "Events", "Orders", "Discovery", "Certificates", "Cluster", "Configuration"} {
		p.tabTo("#menu", view)
		p.press("Enter")
		p.await(fmt.Sprintf(`document.querySelector("#content h1")?.textContent.startsWith(%q)`, view))
		if got := p.eval(`document.images.length > 0 || /[\u202a-\u202e\u2066-\u2069]/.test(document.body.textContent)`); got != false {
			t.Errorf("%s: a name has become markup or changes the direction of the text", view)
		}
		if view == "Errors" && p.eval(fmt.Sprintf("document.body.textContent.includes(%q)", path[:40])) != true {
			t.Errorf("the failed request is missing in: %v", p.eval("document.body.innerText"))
		}
	}

	p.tabTo("#menu", "Backends")
	p.press("Enter")
	p.await(`document.querySelectorAll("tbody tr").length === 3`)
	p.tabTo("#content", "Drain "+good)
	p.press("Enter")
	p.await(`document.querySelector("dialog[open]")`)
	p.tabTo("#dialog", "Drain")
	p.press("Enter")
	p.await(fmt.Sprintf(`[...document.querySelectorAll("tbody tr")].some((r) => r.innerText.includes(%q) && r.innerText.includes("draining"))`, good))
	if !backendAt(t, w, good).Draining {
		t.Error("the page says draining, the API does not")
	}

	if problems := p.complaints(); len(problems) > 0 {
		t.Errorf("errors in the browser:\n%s", strings.Join(problems, "\n"))
	}
}

// TestDashboardBelowAPrefix opens the page through another weir, without a slash at the end.
func TestDashboardBelowAPrefix(t *testing.T) {
	t.Parallel()
	inner := weirtest.Weir(t, "entryPoints: {}")
	// The proxy is not a weir, whose connections would need a login.
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: inner.Admin})
	front := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("X-Forwarded-Prefix", "/tools/weir")
		http.StripPrefix("/tools/weir", proxy).ServeHTTP(w, r)
	})
	for _, end := range []string{"", "/"} {
		p := openPage(t, "http://"+front+"/tools/weir"+end)
		p.await(`document.querySelector("#content h1")?.textContent === "Overview"`)
		if problems := p.complaints(); len(problems) > 0 {
			t.Errorf("errors in the browser:\n%s", strings.Join(problems, "\n"))
		}
	}
}

// TestDashboardLogin logs in with a token, which allows no orders.
func TestDashboardLogin(t *testing.T) {
	t.Parallel()
	const token = "0123456789abcdef0123456789abcdef"
	w := weirtest.Weir(t, fmt.Sprintf(`
admin: { address: %q, login: always, tokens: { viewer: { file: %s } } }
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { shop: { rule: "PathPrefix(%[3]s/%[3]s)", service: shop } }
  services: { shop: { loadBalancer: { servers: [ %[4]s ] } } }
`, weirtest.FreeAddr(t), writeTemp(t, token), "`", urls(weirtest.FreeAddr(t))))
	p := openPage(t, "http://"+w.Admin+"/#/backends")
	p.await(`document.activeElement.name === "token"`)
	p.typeText("wrong" + token)
	p.press("Enter")
	p.await(`document.querySelector("[role=alert]")?.textContent.includes("wrong token")`)
	p.eval(`document.activeElement.select()`)
	p.typeText(token)
	p.press("Enter")
	p.await(`document.querySelectorAll("tbody tr").length === 1 && document.querySelector("header").textContent.includes("viewer, may only read")`)
	if got := p.eval(`[...document.querySelectorAll("button")].some((b) => b.textContent.includes("Drain"))`); got != false {
		t.Error("somebody who may only read sees a button for orders")
	}
}

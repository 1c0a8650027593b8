//go:build system

package e2e_test

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestDashboard walks through the dashboard with the keyboard alone, drains a server, and looks for errors and for markup made of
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
	for _, view := range []string{
		"Map", "Routers", "Middlewares", "Services", "Connections", "Errors", "Events", "Overrides", "Discovery", "Certificates", "Cluster",
		"Configuration",
	} {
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

	p.tabTo("#menu", "Servers")
	p.press("Enter")
	p.await(`document.querySelector("#content h1").textContent === "Servers" && document.querySelectorAll("td[data-title=Server]").length === 3`)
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

// TestDashboardDialogs types into every dialog and clicks its button, which takes the focus from the field.
func TestDashboardDialogs(t *testing.T) {
	t.Parallel()
	server := serveHTTP(t, func(http.ResponseWriter, *http.Request) {})
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { shop: { rule: "PathPrefix(%[1]s/%[1]s)", service: shop } }
  services: { shop: { loadBalancer: { servers: [ { url: "http://%[2]s", weight: 3 } ] } } }
`, "`", server))
	p := openPage(t, "http://"+w.Admin+"/#/servers")
	confirm := func(button, message string) {
		t.Helper()
		p.click("#dialog .buttons", button)
		p.await(fmt.Sprintf(`!document.querySelector("dialog form") && document.querySelector("#message").textContent.includes(%q)`, message))
		p.eval(`document.querySelector("#message").textContent = ""`) // it could cover a button
	}
	confirmAs := func(name, button, message string) {
		t.Helper()
		p.fill("#dialog", "Your name", name)
		confirm(button, message)
		var events []admin.Event
		w.JSON("/api/v1/events", &events)
		if !slices.ContainsFunc(events, func(e admin.Event) bool { return e.By == name }) {
			t.Errorf("%s: no event is by %s: %+v", button, name, events)
		}
	}
	expect := func(weight int, draining bool) {
		t.Helper()
		var servers []admin.Backend
		w.JSON("/api/v1/backends", &servers)
		if b := servers[0]; b.Weight != weight || b.Draining != draining {
			t.Errorf("got weight %d and draining %t, want %d and %t", b.Weight, b.Draining, weight, draining)
		}
	}

	p.click("#content", "Weight of "+server)
	p.fill("#dialog", "Weight", "5")
	confirmAs("ada", "Set weight", "Weight 5 set")
	expect(5, false)

	p.click("#content", "Weight of "+server)
	p.fill("#dialog", "Weight", "abc")
	p.click("#dialog .buttons", "Set weight")
	p.await(`document.querySelector("#dialog [role=alert]") && document.querySelector("#dialog [name=weight]").value === "abc"`)
	expect(5, false)
	p.fill("#dialog", "Weight", "")
	confirmAs("bob", "Set weight", "Restored the configured weight")
	expect(3, false)

	p.click("#content", "Drain "+server)
	confirmAs("carol", "Drain", "Drained")
	expect(3, true)
	p.click("#content", "Undrain "+server)
	confirmAs("dave", "Undrain", "Undrained")
	expect(3, false)

	weirtest.Run(t, weirtest.Binary(t), "hold", "shop", "--for", "10m", "--admin", w.Admin)
	p.visit("overrides", "held")
	p.click("#content", "Release shop")
	confirmAs("erin", "Release", "Released")

	client, err := net.Dial("tcp", addressOf(t, w, "web"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	_ = client.SetDeadline(time.Now().Add(soon))
	_, _ = io.WriteString(client, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	if _, err := client.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	p.visit("connections")
	p.click("#content tbody", "Close")
	confirm("Close", "1 connection closed")
	if _, err := io.Copy(io.Discard, client); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection is still open")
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

// TestDashboardReader follows the hint for a client that may only read, as every client of another proxy is.
func TestDashboardReader(t *testing.T) {
	t.Parallel()
	const token = "0123456789abcdef0123456789abcdef"
	w := weirtest.Weir(t, fmt.Sprintf(`
admin: { address: %q, tokens: { ops: { file: %s, role: full } } }
listen: { app: { address: "127.0.0.1:0", servers: [ %q ] } }
`, weirtest.FreeAddr(t), writeTemp(t, token), weirtest.FreeAddr(t)))
	front := serveHTTP(t, httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: w.Admin}).ServeHTTP)
	p := openPage(t, "http://"+front+"/#/servers")
	const reads, drains = `document.body.textContent.includes("You can only read")`, `document.body.textContent.includes("Drain…")`
	p.await(reads + ` && document.querySelector("td[data-title=Server]") && !` + drains)
	p.click("#content", "Log in")
	p.fill(".login", "Token", "wrong"+token)
	p.click(".login", "Log in")
	p.await(`document.querySelector("[role=alert]")?.textContent.includes("does not accept")`)
	p.fill(".login", "Token", token)
	p.click(".login", "Log in")
	p.await(drains + " && !" + reads)
}

// TestDashboardLogin logs in with a token, which is read-only.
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
	p.await(`document.querySelectorAll("td[data-title=Server]").length === 1 && document.querySelector("header").textContent.includes("viewer, read-only")`)
	if got := p.eval(`[...document.querySelectorAll("button")].some((b) => b.textContent.includes("Drain"))`); got != false {
		t.Error("a read-only user sees the Drain button")
	}
}

// dashboardSite runs weir with a chain, a weighted service and the given number of further services. Its routers, services
// and entrypoints are in different alphabetical orders, so their edges cross unless the map reorders them.
func dashboardSite(t *testing.T, tenants int) (w *weirtest.WeirProcess, broken string) {
	t.Helper()
	good := serveHTTP(t, func(http.ResponseWriter, *http.Request) {})
	broken = serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
	var routers, services strings.Builder
	for i := range tenants {
		fmt.Fprintf(&routers, "\n    tenant-%d: { rule: \"Host(`t%[1]d.example`)\", service: tenant-%[1]d, entryPoints: [web] }", i)
		fmt.Fprintf(&services, "\n    tenant-%d: { loadBalancer: { servers: [ %s ] } }", i, urls(good, broken))
	}
	return weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { internal: { address: "127.0.0.1:0" }, web: { address: "127.0.0.1:0" } }
http:
  middlewares:
    public: { chain: { middlewares: [ no-frames ] } }
    no-frames: { headers: { frameDeny: true } }
  routers:
    api:  { rule: "PathPrefix(%[1]s/api%[1]s)", service: weighted, entryPoints: [web], middlewares: [public], priority: 77 }
    jobs: { rule: "PathPrefix(%[1]s/%[1]s)", service: worker, entryPoints: [internal] }
    shop: { rule: "PathPrefix(%[1]s/shop%[1]s)", service: broken, entryPoints: [web] }
    www:  { rule: "PathPrefix(%[1]s/www%[1]s)", service: canary, entryPoints: [web] }%[4]s
  services:
    weighted: { weighted: { services: [ { name: stable, weight: 9 }, { name: canary, weight: 1 } ] } }
    stable: { loadBalancer: { servers: [ %[2]s ] } }
    canary: { loadBalancer: { servers: [ %[2]s ] } }
    worker: { loadBalancer: { servers: [ %[2]s ] } }
    broken: { loadBalancer: { servers: [ %[3]s ] } }%[5]s
`, "`", urls(good), urls(broken), &routers, &services)), broken
}

// keepRequesting sends ten requests per second until the test ends, so that recent rates do not depend on the test's speed.
func keepRequesting(t *testing.T, addr, path string) {
	var requests sync.WaitGroup
	t.Cleanup(requests.Wait)
	requests.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); t.Context().Err() == nil; <-tick {
			if _, err := exchange(addr, "GET "+path+" HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"); err != nil {
				t.Errorf("GET %s: %v", path, err)
				return
			}
		}
	})
}

// visit opens a page of the dashboard, and waits until its content has all the texts.
func (p *browserPage) visit(page string, texts ...string) {
	p.t.Helper()
	p.eval(fmt.Sprintf(`document.querySelector("#content h1")?.remove(); location.hash = %q`, "#/"+page))
	p.await(`document.querySelector("#content h1")`)
	for _, text := range texts {
		p.await(fmt.Sprintf(`document.querySelector("#content").textContent.includes(%q)`, text))
	}
}

// mapNodes returns an expression for the sorted names of the map's nodes that match a selector.
func mapNodes(selector string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%q)].map((n) => n.firstChild.lastChild.textContent).sort().join(" ")`, selector)
}

// crossingEdges is an expression for the number of pairs of edges that cross on the map.
const crossingEdges = `(() => {
	const heights = [...document.querySelectorAll(".edge")].map((edge) => {
		const ends = [...edge.getAttribute("d").matchAll(/[M ]([\d.]+),([\d.]+)(?=C|h|$)/g)].map((m) => Number(m[2]));
		const column = Math.round(parseFloat(edge.getAttribute("d").slice(1)) / 21);
		return new Map(ends.map((y, i) => [column + i, y]));
	});
	const above = (a, b) => [...a].some(([column, y]) => y < b.get(column));
	return heights.flatMap((a) => heights.filter((b) => above(a, b) && above(b, a))).length / 2;
})()`

func TestDashboardPages(t *testing.T) {
	t.Parallel()
	w, broken := dashboardSite(t, 0)
	keepRequesting(t, addressOf(t, w, "web"), "/shop/cart")
	p := openPage(t, "http://"+w.Admin+"/")

	p.visit("map")
	p.await(`document.querySelectorAll(".edge").length === 14 && document.querySelector(".service.warning")`)
	if got := p.eval(crossingEdges); got != 0.0 {
		t.Errorf("%v pairs of edges cross", got)
	}
	const width = `Number(document.querySelector(%q).getAttribute("stroke-width"))`
	if p.eval(fmt.Sprintf(width+" > "+width, ".edge.warning", ".edge.quiet")) != true {
		t.Error("an edge with traffic is not thicker than an idle edge")
	}
	const path = "api canary stable web weighted"
	p.tabTo(".graph", "router api")
	p.await(fmt.Sprintf("%s === %q", mapNodes(".node:not(.server, .dim)"), path))
	p.press("Enter")
	p.await(fmt.Sprintf("%s === %q", mapNodes(".node:not(.server)"), path))

	weirtest.Eventually(t, soon, func() bool {
		var failures []admin.Failure
		w.JSON("/api/v1/errors", &failures)
		return len(failures) > 1
	}, "weir has kept two errors")
	p.visit("errors", "500 from the server", "GET a/shop/cart")
	if got := p.eval(`document.querySelectorAll("tbody tr").length`); got != 1.0 {
		t.Errorf("errors with one cause take %v rows", got)
	}
	p.tabTo("#content", "Samples")
	p.press("Enter")
	p.await(`document.querySelectorAll("[aria-label=Samples] tbody tr").length > 1`)

	if r := weir(t, "hold", "worker", "--for", "10m", "--admin", w.Admin); r.code != 0 {
		t.Fatalf("weir hold: %+v", r)
	}
	p.visit("overrides", "held", "worker")
	p.tabTo("#content", "Release worker")
	p.press("Enter")
	p.await(`document.querySelector("dialog[open]")`)
	p.tabTo("#dialog", "Release")
	p.press("Enter")
	p.await(`document.querySelector("#content").textContent.includes("No drain, weight or hold is active")`)
	// The confirmation floats above the page for some seconds, and is not part of its layout.
	p.await(`document.querySelector("#message").textContent.includes("Released service worker")`)
	p.eval(`document.querySelector("#message").textContent = ""`)

	pages := map[string][]string{
		"":                             {"Error rate", "failing"},
		"map":                          {"weighted"},
		"routers":                      {"PathPrefix(`/api`)", "no-frames"},
		"router/http/api":              {"77", "no-frames", "headers", "canary"},
		"middlewares":                  {"public", "chain"},
		"middleware/http/no-frames":    {"frameDeny: true", "public", "PathPrefix(`/api`)"},
		"middleware/http/public":       {"PathPrefix(`/api`)"},
		"services":                     {"worker"},
		"service/http/broken":          {"Error rate", broken, "GET a/shop/cart"},
		"servers":                      {broken},
		"server/http/broken/" + broken: {"Error rate", "GET a/shop/cart"},
		"errors":                       {"GET a/shop/cart"},
		"configuration?q=framedeny":    {"no-frames:", "frameDeny: true"},
	}
	for _, width := range []int{1440, 390} {
		p.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": false}, nil)
		for _, page := range slices.Sorted(maps.Keys(pages)) {
			p.visit(page, pages[page]...)
			if errors := p.eval(layoutErrors); errors != "" {
				t.Errorf("the page %q at %d pixels: %s", page, width, errors)
			}
		}
	}
	if problems := p.complaints(); len(problems) > 0 {
		t.Errorf("errors in the browser:\n%s", strings.Join(problems, "\n"))
	}
}

// A large map has pages, collapses the servers, and can be searched.
func TestDashboardLargeMap(t *testing.T) {
	t.Parallel()
	w, _ := dashboardSite(t, 300)
	p := openPage(t, "http://"+w.Admin+"/")
	p.visit("map", "1–25 of 304", "2 servers")
	p.await(`document.querySelectorAll(".node.router").length === 25`)
	p.press("/")
	p.typeText("t299.example")
	p.await(mapNodes(".node:not(.server)") + ` === "tenant-299 tenant-299 web" && document.querySelectorAll(".node.server").length === 2`)
}

// The traffic of one node shows in the totals on another node, and in the charts of its own service and server.
func TestDashboardTraffic(t *testing.T) {
	t.Parallel()
	server := serveHTTP(t, func(http.ResponseWriter, *http.Request) {})
	admins, webs := holdCluster(t, server)
	p := openPage(t, "http://"+admins[0]+"/#/cluster")
	keepRequesting(t, webs[1], "/")
	const shares = `[...document.querySelectorAll("td[data-title=Share]")].map((c) => c.textContent).join() === "0 %,100 %,0 %,100 %"`
	p.await(shares)
	p.visit("")
	p.await(shares)

	p = openPage(t, "http://"+admins[1]+"/#/servers")
	p.await(`document.querySelector("tbody a")`)
	links := p.eval(`[...document.querySelectorAll("tbody a")].map((a) => a.hash.slice(2))`).([]any)
	for i, uniqueText := range []string{"Servers in use", "Last health check"} { // the pages of the service and the server
		p.visit(links[i].(string), uniqueText)
		for _, chart := range []string{"Rate", "Latency"} {
			p.await(fmt.Sprintf(`document.querySelector(".chart[data-title=%s] path.line0")?.getBBox().y < 100`, chart))
		}
	}
}

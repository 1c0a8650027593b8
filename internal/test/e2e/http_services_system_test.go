//go:build system

package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestServices sends requests through every kind of service.
func TestServices(t *testing.T) {
	t.Parallel()
	type copied struct{ path, body string }
	copies := make(chan copied, 8)
	mirror := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		copies <- copied{r.URL.Path, string(body)}
		<-r.Context().Done() // the response of a mirror is ignored; this one never comes
	})
	main, other := named(t, "main"), named(t, "other")
	config := fmt.Sprintf(`
engine: { loops: 1 }
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers:
    weighted: { rule: "Host(%[1]sweighted%[1]s)", service: weighted }
    highest:  { rule: "Host(%[1]shighest%[1]s)", service: highest }
    failover: { rule: "Host(%[1]sfailover%[1]s)", service: failover }
    mirrored: { rule: "Host(%[1]smirrored%[1]s)", service: mirrored }
    sticky:   { rule: "Host(%[1]ssticky%[1]s)", service: sticky }
  services:
    main:     { loadBalancer: { servers: [ %[2]s ], slowStart: 0s } }
    other:    { loadBalancer: { servers: [ %[3]s ], slowStart: 0s } }
    mirror:   { loadBalancer: { servers: [ %[4]s ] } }
    weighted: { weighted: { services: [ { name: main, weight: 3 }, { name: other, weight: 1 } ] } }
    highest:  { highestRandomWeight: { services: [ { name: main }, { name: other } ] } }
    failover: { failover: { service: main, fallback: other, errors: { status: [ "500-599" ] } } }
    mirrored: { mirroring: { service: main, mirrors: [ { name: mirror, percent: 100 } ] } }
    sticky:   { loadBalancer: { servers: [ %[2]s, %[3]s ], slowStart: 0s, sticky: { cookie: { name: stay, httpOnly: true } } } }
`, "`", urls(main), urls(other), urls(mirror))
	w := weirtest.Weir(t, config)
	addr := addressOf(t, w, "web")
	c := browser(t)
	ask := func(host, method, path, body string) (int, string) {
		t.Helper()
		resp, text := do(t, c, request(t, method, addr, host, path, strings.NewReader(body)))
		return resp.StatusCode, text
	}

	counts := make(map[string]int)
	for range 40 {
		_, text := ask("weighted", "GET", "/", "")
		counts[text]++
	}
	if counts["main / "] != 30 || counts["other / "] != 10 {
		t.Errorf("40 requests by 3 to 1 go to %v", counts)
	}
	clear(counts)
	for range 10 {
		_, text := ask("highest", "GET", "/", "")
		counts[text]++
	}
	if len(counts) != 1 {
		t.Errorf("one client goes to %v", counts)
	}
	for path, want := range map[string]string{"/good": "main /good hello", "/fail": "other fails\n"} {
		if _, text := ask("failover", "POST", path, "hello"); text != want {
			t.Errorf("failover of %s: %q, want %q", path, text, want)
		}
	}
	if status, text := ask("mirrored", "POST", "/shown", "hello"); status != 200 || text != "main /shown hello" {
		t.Errorf("status %d, %q", status, text)
	}
	if got := within(t, copies, "the mirror gets its copy"); got != (copied{"/shown", "hello"}) {
		t.Errorf("the mirror gets %+v", got)
	}
	checkSticky(t, w, addr, config)
}

// checkSticky checks with curl that a cookie selects the same server, even after a reload, and that a forged cookie is
// ignored.
func checkSticky(t *testing.T, w *weirtest.WeirProcess, addr, config string) {
	t.Helper()
	jar := filepath.Join(t.TempDir(), "jar")
	get := func(args ...string) string {
		t.Helper()
		args = append([]string{"-sS", "--max-time", "60", "--connect-to", "sticky:80:" + addr}, args...)
		return weirtest.Run(t, "curl", append(args, "http://sticky/")...)
	}
	first := get("-c", jar)
	for range 6 {
		if got := get("-b", jar); got != first {
			t.Errorf("a client with a cookie goes to %q and then to %q", first, got)
		}
	}
	w.Reload(config + "accessLog: { path: " + filepath.Join(t.TempDir(), "access.log") + " }\n")
	for range 4 {
		if got := get("-b", jar); got != first {
			t.Errorf("after a reload a client with a cookie goes to %q, before it to %q", got, first)
		}
	}
	for _, args := range [][]string{nil, {"-b", "stay=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"}} {
		seen := make(map[string]bool)
		for range 6 {
			seen[get(args...)] = true
		}
		if len(seen) != 2 {
			t.Errorf("clients with %v all go to %v", args, seen)
		}
	}
	if head := get("-D", "-"); !strings.Contains(head, "\r\nSet-Cookie: stay=") || !strings.Contains(head, "; HttpOnly") {
		t.Errorf("no cookie: %q", head)
	}
}

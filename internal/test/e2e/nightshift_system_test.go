//go:build system

package e2e_test

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestNightShift has four faults at one time: a slow backend, a client that holds 2,000 connections, a certificate about to expire and
// a refused reload. The manual (docs/guide/troubleshooting.md) names a command for each, which must name the culprit; so must the
// first page of the dashboard.
func TestNightShift(t *testing.T) {
	t.Parallel()
	const greedy, connections = "127.0.0.77", 2000
	fast := serveHTTP(t, func(http.ResponseWriter, *http.Request) {})
	// Servers are ranked by their p99, so a single stalled request to the fast one must not take longer than this.
	slow := serveHTTP(t, func(http.ResponseWriter, *http.Request) { time.Sleep(5 * time.Second) })
	echo := weirtest.Serve(t, weirtest.Echo)
	certificate := weirtest.CA(t).ServerOfAge(89*24*time.Hour, "shop.example")
	config := fmt.Sprintf(`
entryPoints:
  web: { address: "127.0.0.1:0" }
  db:  { address: "127.0.0.1:0" }
tls: { certificates: [ { certFile: %[1]s, keyFile: %[2]s } ] }
http:
  routers:
    shop:   { rule: "PathPrefix(%[3]s/%[3]s)", service: shop, entryPoints: [web] }
    secure: { rule: "Host(%[3]sshop.example%[3]s)", service: shop, entryPoints: [web], tls: {} }
  services: { shop: { loadBalancer: { servers: [ %[4]s ] } } }
tcp:
  routers:  { db: { rule: "HostSNI(%[3]s*%[3]s)", service: db, entryPoints: [db] } }
  services: { db: { loadBalancer: { servers: [ { address: %[5]q } ] } } }
`, certificate.CertFile, certificate.KeyFile, "`", urls(fast, slow), echo.Addr)
	w := weirtest.Weir(t, config)

	db, web := addressOf(t, w, "db"), addressOf(t, w, "web")
	from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(greedy)}}
	for range connections {
		conn, err := from.Dial("tcp", db)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	if err := together(40, webClient(web)); err != nil {
		t.Fatal(err)
	}
	w.Write(strings.Replace(config, "loadBalancer", "laodBalancer", 1))

	p := openPage(t, "http://"+w.Admin+"/")
	for _, tt := range []struct {
		fault, command string
		heading        string // of the table that must begin with the culprit; empty = any line
		culprit        string
	}{
		{"a slow backend", "top --once", "SLOWEST", slow},
		{"a greedy client", "top --once", "CLIENT", greedy},
		{"an old certificate", "certificates", "NAMES", "shop.example"},
		{"a refused reload", "events --kind reload-failed", "", "laodBalancer"},
	} {
		weirtest.Await(t, soon, func() string {
			r := weir(t, append(strings.Fields(tt.command), "--admin", w.Admin)...)
			_, below, _ := strings.Cut("\n"+r.stdout, "\n"+tt.heading)
			if tt.heading != "" {
				_, below, _ = strings.Cut(below, "\n")
				below, _, _ = strings.Cut(below, "\n")
			}
			if !strings.Contains(below, tt.culprit) {
				return fmt.Sprintf("%s: weir %s does not name %s:\n%s%s", tt.fault, tt.command, tt.culprit, r.stdout, r.stderr)
			}
			return ""
		})
		p.await(fmt.Sprintf("document.querySelector('#content')?.innerText.includes(%q)", tt.culprit))
	}
}

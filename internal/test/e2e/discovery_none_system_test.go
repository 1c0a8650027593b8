//go:build system

package e2e_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestDNSLosesServersThatWork has name servers give the answers that have caused outages of other load balancers, while all servers
// work: no such name, no such record, one record of three, no answer.
func TestDNSLosesServersThatWork(t *testing.T) {
	t.Parallel()
	var addrs, names []string
	for _, name := range []string{"one", "two", "three"} {
		addrs, names = append(addrs, weirtest.Serve(t, weirtest.WhoWhenAsked(name)).Addr), append(names, name)
	}
	const service = "_app._tcp.weir.test."
	z := zoneOf(map[string][]string{"_app._tcp": addrs})
	// Two, because weir asks another one before it believes that there is nothing.
	servers := []*weirtest.DNSServer{weirtest.BIND(t, z), weirtest.BIND(t, z)}
	update := func(lines ...string) {
		t.Helper()
		for _, s := range servers {
			weirtest.NSUpdate(t, s.Addr, strings.Join(lines, "\n"))
		}
	}
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { app: { address: "127.0.0.1:0" } }
tcp:
  routers: { app: { rule: "HostSNI(%[1]s*%[1]s)", service: app } }
  services: { app: { loadBalancer: { slowStart: 0s, healthCheck: { timeout: 1m, interval: 100ms, rise: 1 }, discovery: { dnsSRV: { name: _app._tcp.weir.test, resolver: ours } } } } }
resolvers: { ours: { nameservers: [ %[2]q, %[3]q ], holdObsolete: 0s } }
`, "`", servers[0].Addr, servers[1].Addr))
	addr := addressOf(t, w, "app")
	allServe := func() bool {
		var heard []string
		for range 12 {
			conn := dial(t, addr)
			heard = append(heard, ask(t, conn, "who"))
			conn.Close()
		}
		return !slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(heard, name) })
	}
	type status struct {
		Outcome                string
		Unconfirmed, Endpoints int
	}
	source := func() status {
		var list []status
		w.JSON("/api/v1/sources", &list)
		return list[0]
	}
	unconfirmed := func(n int, why string) {
		t.Helper()
		weirtest.Eventually(t, soon, func() bool { return source().Unconfirmed == n }, fmt.Sprintf("%s: %d servers are unconfirmed", why, n))
		if !allServe() {
			t.Errorf("%s: not all servers are in use", why)
		}
	}
	weirtest.Eventually(t, soon, allServe, "all servers are in use")

	update("update delete " + service)
	weirtest.Eventually(t, soon, func() bool { return source().Outcome == "empty" }, "there is no such name")
	if !allServe() {
		t.Error("no such name: not all servers are in use")
	}
	update("update add " + service + ` 1 TXT "x"`)
	unconfirmed(3, "no such record")
	update("update add " + srvRecord(service, addrs[0]))
	weirtest.Eventually(t, soon, func() bool { s := source(); return s.Unconfirmed == 0 && s.Endpoints == 1 }, "one record of three")
	update("update add "+srvRecord(service, addrs[1]), "update add "+srvRecord(service, addrs[2]))
	weirtest.Eventually(t, soon, allServe, "all servers are in use again")
	unconfirmed(0, "all records")
	for _, s := range servers {
		s.Kill()
	}
	weirtest.Eventually(t, soon, func() bool { return source().Outcome == "failed" }, "there is no answer")
	unconfirmed(0, "no answer")
	for _, s := range servers {
		s.Start()
	}

	// Whoever has really taken the service away says so.
	update("update delete " + service)
	unconfirmed(3, "no such name, again")
	if r := weir(t, "discovery", "confirm", "app", "--admin", w.Admin); r.code != 0 {
		t.Fatal(r.stderr)
	}
	if s := source(); s.Endpoints != 0 || s.Unconfirmed != 0 {
		t.Errorf("after the confirmation: %+v", s)
	}
}

package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// nest puts the load balancers that are named app under weighted services with that name.
func nest(text string) string {
	return strings.ReplaceAll(text, "app: { loadBalancer", "app: { weighted: { services: [ { name: v1 } ] } }, v1: { loadBalancer")
}

func TestNestingKeepsSessionsAndDrains(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisMaster)
	plain := discoveryConfig(fmt.Sprintf("healthCheck: { timeout: 1m }, servers: [ { address: %q }, { address: %q } ]", a.addr, b.addr))
	plain = strings.Replace(plain, "127.0.0.1:0", weirtest.FreeAddr(t), 1)
	r := start(t, plain)
	if err := r.drain(b.addr, true); err != nil {
		t.Fatal(err)
	}
	session := dial(t, r.addr("web")).expectServer(t, "a")
	for _, text := range []string{nest(plain), plain, nest(plain)} {
		taken := strings.Replace(text, "web: {", fmt.Sprintf("taken: { address: %q }, web: {", a.addr), 1)
		if r.tryReload(taken) == nil {
			t.Fatal("a reload with an address in use has succeeded")
		}
		r.mustReload(text)
		r.endDraining()
		session.expectServer(t, "a")
		for range 4 {
			dial(t, r.addr("web")).expectServer(t, "a")
		}
	}
}

func TestNestingKeepsFlowsAndHTTPServers(t *testing.T) {
	t.Parallel()
	web := serveHTTP(t, "web").addr
	plain := fmt.Sprintf(`
entryPoints: { web: { address: %q }, udp: { address: %s/udp } }
udp:
  routers: { all: { service: app } }
  services: { app: { loadBalancer: { servers: [ { address: %q }, { address: %q } ] } } }
http:
  routers: { all: { rule: "PathPrefix(`+"`/`"+`)", service: outer } }
  services: { outer: { weighted: { services: [ { name: app } ] } }, app: { loadBalancer: { servers: [ { url: "http://%s" } ] } } }
`, weirtest.FreeAddr(t), weirtest.FreeAddr(t), serveUDPNamed(t, "a"), serveUDPNamed(t, "b"), web)
	r := start(t, plain)
	r.dialUDP("udp").ask()
	flow, client := r.dialUDP("udp"), dial(t, r.addr("web"))
	before := flow.ask()
	for _, text := range []string{nest(plain), plain} {
		client.get("/")
		r.mustReload(text)
		r.endDraining()
		if got := flow.ask(); got != before {
			t.Errorf("the flow has moved from %s to %s", before, got)
		}
		if r.backend(web).Connections == 0 {
			t.Error("the HTTP server has lost its counters")
		}
		if status, _ := client.get("/"); status != 200 {
			t.Errorf("status %d, want 200", status)
		}
	}
}

package server

import (
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// instanceOf returns an instance of a service in Consul, with tags that are separated by semicolons.
func instanceOf(t *testing.T, id, addr, tags string) weirtest.ConsulInstance {
	t.Helper()
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	number, _ := strconv.Atoi(port)
	return weirtest.ConsulInstance{Node: "n", NodeAddress: host, ID: id, Service: "shop", Port: number, Tags: strings.Split(tags, ";")}
}

func TestConsulCatalogProvider(t *testing.T) {
	t.Parallel()
	file, a, b := serveHTTP(t, "file"), serveHTTP(t, "a"), serveHTTP(t, "b")
	consul := weirtest.StartConsul(t)
	consul.Set(instanceOf(t, "a", a.addr, "traefik.http.routers.a.rule=PathPrefix(`/a`)"))
	r := start(t, "providers: { consulCatalog: { watch: true, endpoint: { address: \""+consul.Address+"\" } } }\n"+httpConfig("", "", file.addr))
	if got := r.get("/a"); got != "a" {
		t.Errorf("the first request gets %q: weir is ready before it has asked Consul", got)
	}

	// A rolling update with another tag: the route is never missing.
	consul.Set(
		instanceOf(t, "a", a.addr, "traefik.http.routers.a.rule=PathPrefix(`/a`)"),
		instanceOf(t, "b", b.addr, "traefik.http.routers.a.rule=PathPrefix(`/a`);traefik.http.services.shop.loadbalancer.passhostheader=false"),
	)
	r.eventually(func() bool {
		got := r.get("/a")
		if got != "a" && got != "b" {
			t.Errorf("during the update: %q", got)
		}
		return got == "b"
	}, "the new instance is served")
	consul.Set(instanceOf(t, "b", b.addr, "traefik.http.routers.a.rule=PathPrefix(`/a`)"))
	r.eventually(func() bool { return r.get("/a")+r.get("/a") == "bb" }, "the old instance is gone")

	// The route stays without a healthy instance, and without Consul.
	consul.SetStatus("n", "b", "critical")
	r.eventually(func() bool { return r.get("/a") == "503" }, "the last instance is critical")
	consul.SetStatus("n", "b", "passing")
	r.eventually(func() bool { return r.get("/a") == "b" }, "it is well again")
	consul.Stop()
	r.eventually(func() bool { return r.sourceStatus("consulcatalog")[0].Outcome == "failed" }, "Consul is away")
	if got := r.get("/a"); got != "b" {
		t.Errorf("without Consul: %q", got)
	}
	consul.Start()
	r.eventually(func() bool { return r.sourceStatus("consulcatalog")[0].Outcome == "ok" }, "Consul is back")

	// A mistake costs what has it. Control characters are no more than text.
	consul.Set(instanceOf(t, "b", b.addr, "traefik.http.routers.a.rule=PathPrefix(`/a`);traefik.http.routers.bad\n\x1b[2J.rule=Hots(`x`)"))
	r.eventually(func() bool { return len(r.sourceStatus("service b on n")) == 1 }, "the mistake is shown")
	if got := r.get("/a"); got != "b" {
		t.Errorf("beside a mistake: %q", got)
	}
}

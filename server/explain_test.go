package server

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestExplainActiveConfiguration(t *testing.T) {
	up, down := weirtest.Serve(t, weirtest.Answer(emptyOK)).Addr, weirtest.Refused(t)
	r := start(t, strings.ReplaceAll(fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers:
    shop: { rule: "Host('shop.test')", service: both, middlewares: [zip] }
    staff: { rule: "Host('shop.test') && Header('X-Key', 'secret')", service: blue }
  middlewares: { zip: { compress: {} } }
  services:
    both: { weighted: { services: [ { name: blue }, { name: green } ] } }
    blue: { loadBalancer: { servers: [ { url: "http://%s" } ] } }
    green: { loadBalancer: { healthCheck: { path: /, interval: 20ms, timeout: 1m, fall: 1 }, servers: [ { url: "http://%s" } ] } }
`, up, down), "'", "`"))
	r.eventually(func() bool { return r.backend(down).Health == "down" }, "a server is down")
	explain := func(url string, headers ...string) admin.Explanation {
		t.Helper()
		q, err := admin.ParseQuestion(url, "", headers, "", "")
		if err != nil {
			t.Fatal(err)
		}
		all, err := r.status.Explain(q)
		if err != nil || len(all) != 1 {
			t.Fatalf("%v, %v", all, err)
		}
		return all[0]
	}
	e := explain("http://shop.test")
	got := fmt.Sprint(e.Router, e.Middlewares)
	for _, s := range e.Services {
		got += " " + s.Name
		for _, server := range s.Servers {
			got += "=" + server.Address + "," + server.State
		}
	}
	if want := "shop[zip] both blue=" + up + ",up green=" + down + ",down"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := r.status.ServiceTraffic("both").Services[0]; got.Reason != "no usable server in green" {
		t.Errorf("the weighted service is %s (%s), want degraded by green", got.State, got.Reason)
	}
	if v := e.Verdicts[0]; v.Matched || !strings.Contains(v.Finding, "no header X-Key") || strings.Contains(fmt.Sprint(e), "secret") {
		t.Errorf("the verdict must name the header and hide its value: %+v", v)
	}
	if e := explain("http://localhost/", "Host: shop.test", "X-Key: secret"); e.Router != "staff" {
		t.Errorf("with the headers: %+v", e)
	}
	if e := explain("http://other.test/"); e.Router != "" || e.Services != nil {
		t.Errorf("another host: %+v", e)
	}
}

func TestExplainShowsFailingService(t *testing.T) {
	t.Parallel()
	broken := weirtest.Serve(t, weirtest.Answer("HTTP/1.1 500 Oops\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"))
	r := start(t, httpConfig("", "", broken.Addr))
	target := &url.URL{Scheme: "http", Host: r.addr("web"), Path: "/"}
	r.eventually(func() bool {
		fetchText(t, target.String())
		return r.status.Sample().Services[0].State == "failing"
	}, "the service is failing")
	routes, err := r.status.Explain(admin.Question{URL: target, Method: "GET"})
	if err != nil || len(routes) != 1 || routes[0].Services[0].State != "failing" {
		t.Errorf("%+v, %v", routes, err)
	}
}

func TestExplainConnections(t *testing.T) {
	t.Parallel()
	r := start(t, withRules(`
entryPoints: { web: { address: "127.0.0.1:0", rawServerName: true }, dns: { address: "127.0.0.1:0/udp" } }
http:
  routers: { site: { rule: "PathPrefix('/')", service: site, tls: {} } }
  services: { site: { reply: { status: 200 } } }
tcp:
  routers:
    vault: { rule: "HostSNI('vault.test')", service: app, tls: { passthrough: true } }
    mqtt: { rule: "HostSNI('vault.test') && ALPN('mqtt')", service: app, tls: { passthrough: true } }
    orders: { rule: "PostgresDatabase('orders')", service: app }
    reports: { rule: "HostSNI('db.test') && PostgresUser('reports')", service: app, tls: {} }
  services: { app: { loadBalancer: { servers: [ { address: %q } ] } } }
udp:
  routers: { dns: { service: app } }
  services: { app: { loadBalancer: { servers: [ { address: %[1]q } ] } } }
`, weirtest.Refused(t)))
	for target, want := range map[string]string{
		"https://vault.test": "vault", "https://other.test": "site", "tls://VAULT.test": "vault",
		"tls://vault.test?alpn=mqtt": "mqtt", "tcp://vault.test": "", "udp://" + r.addr("dns"): "dns",
		"postgres://db.test/orders?sslmode=disable": "orders", "postgres://reports@db.test": "reports",
		"postgres://other@db.test": "", "https://vault.test.": "site",
	} {
		q, err := admin.ParseQuestion(target, "", nil, "", "")
		if err != nil {
			t.Fatal(err)
		}
		got, err := r.status.Explain(q)
		if err != nil || len(got) != 1 || got[0].Router != want || (len(got[0].Services) == 0) != (want == "") {
			t.Errorf("%s: got %+v, %v; want the router %q", target, got, err, want)
		}
	}
}

func TestExplainServersAndTheirChoice(t *testing.T) {
	t.Parallel()
	a, b, backup := weirtest.Serve(t, weirtest.Echo).Addr, weirtest.Serve(t, weirtest.Echo).Addr, weirtest.Serve(t, weirtest.Echo).Addr
	down := weirtest.Refused(t)
	r := start(t, checkedWithBackup("strategy: hrw, ", a, b, down, backup))
	expect := func(server, state, reason, evidence, change string) {
		t.Helper()
		weirtest.Await(t, time.Minute, func() string {
			got := r.status.ExplainAddress(server)
			if len(got) == 1 && got[0].State == state && strings.Contains(got[0].Reason, reason) &&
				strings.Contains(fmt.Sprint(got[0].Evidence), evidence) && strings.Contains(got[0].Change, change) {
				return ""
			}
			return fmt.Sprintf("got %+v, want %s", got, state)
		})
	}
	expect(a, "up", "", "50% of the weight", "weir drain app "+a)
	expect(down, "down", "refused", "health check failed", "passes")
	expect(backup, "backup", "only while no preferred", "no new clients", "all preferred servers")
	if byService, unknown := r.status.ExplainAddress("app"), r.status.ExplainAddress("other"); len(byService) != 4 || unknown != nil {
		t.Errorf("got %+v for the service, and %+v for an unknown name", byService, unknown)
	}

	q, err := admin.ParseQuestion("tcp://"+r.addr("web"), "", nil, "", "")
	if err != nil {
		t.Fatal(err)
	}
	routes, err := r.status.Explain(q)
	if err != nil || routes[0].Services[0].Strategy != "hrw" {
		t.Fatalf("%+v, %v", routes, err)
	}
	dial(t, r.addr("web")).say("hello")
	if chosen := routes[0].Services[0].Chosen; r.backend(chosen).Active != 1 {
		t.Errorf("the client has not reached %q", chosen)
	}

	for _, server := range []string{a, b} {
		if _, err := r.operator.Override(t.Context(), admin.Order{Service: "app", Backend: server, Drain: new(true)}); err != nil {
			t.Fatal(err)
		}
	}
	expect(a, "draining", "an operator", "no new clients", "weir undrain app "+a)
	expect(backup, "backup", "is in use", "100% of the weight", "usable again")
}

func TestExplainSlowStart(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisMaster)
	for strategy, want := range map[string]bool{"wrr": true, "hrw": false} {
		keys := "slowStart: 1h, strategy: " + strategy + ", servers: [ " + a.addr
		listen := weirtest.FreeAddr(t)
		r := start(t, "listen:\n"+listenEntry("db", listen, keys+" ]"))
		r.mustReload("listen:\n" + listenEntry("db", listen, keys+", "+b.addr+" ]"))
		if got := fmt.Sprint(r.status.ExplainAddress(b.addr)); strings.Contains(got, "in slow start") != want {
			t.Errorf("%s: got %s; want a note on the slow start: %t", strategy, got, want)
		}
	}
}

// withReadPort returns a configuration with the services db, db-read and db-read-replicas.
func withReadPort(a, b *roleServer) string {
	return withRules(`
entryPoints: { web: { address: "127.0.0.1:0" } }
tcp:
  routers: { db: { rule: "HostSNI('*')", service: db-read } }
  services:
    db-read: { failover: { service: db-read-replicas, fallback: db } }
    db: { loadBalancer: { servers: [ { address: %q }, { address: %q } ], healthCheck: { role: primary, %s } } }
    db-read-replicas: { loadBalancer: { servers: [ { address: %[1]q }, { address: %[2]q } ], healthCheck: { role: replica, %[3]s } } }
`, a.addr, b.addr, "type: redis, interval: 20ms, timeout: 1m")
}

func TestExplainDatabaseServers(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
	r := start(t, withReadPort(a, b))
	expect := func(name, want string) {
		t.Helper()
		weirtest.Await(t, 20*time.Second, func() string {
			if got := fmt.Sprint(r.status.ExplainAddress(name)); !strings.Contains(got, want) {
				return fmt.Sprintf("got %s, want %q", got, want)
			}
			return ""
		})
	}
	expect(b.addr, "ago, in the role replica 0 open now, 0 opened by this process")
	expect(a.addr, "weir drain db "+a.addr)
	if got := r.status.ExplainAddress("db-read"); len(got) != 4 {
		t.Errorf("got %+v, want the servers of both nested services", got)
	}
	a.role.Store(redisLoading)
	b.role.Store(redisMaster)
	expect(a.addr, "the primary is "+b.addr+", so it becomes a standby when it runs as a replica; weir fences")
	if _, err := r.operator.Hold(t.Context(), admin.Hold{Service: "db", For: time.Minute}); err != nil {
		t.Fatal(err)
	}
	expect(b.addr, `run "weir release db"`)
	b.role.Store(redisSilent)
	expect(b.addr, "problem check-")
}

package server

import (
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/plan"
)

// A client that closes its side while it waits is connected later, unless it is a database client.
func TestHalfClosedClientInTheQueue(t *testing.T) {
	t.Parallel()
	for check, want := range map[string]string{primaryCheck: "", "type: tcp, timeout: 1m": "a\n"} {
		a := startRoleServer(t, "a", redisMaster)
		text := withBalancer(tcpConfig("127.0.0.1:0", a.addr), "healthCheck: {"+check+"}")
		r := start(t, strings.Replace(text, a.addr+`"`, a.addr+`", maxConnections: 1`, 1))
		r.eventually(func() bool { return r.backend(a.addr).Health == "up" }, "the server is up")
		first := dial(t, r.addr("web"))
		first.say("who")
		second := dial(t, r.addr("web")).Conn.(*net.TCPConn)
		r.eventually(func() bool { return r.State().Services[0].Waiting == 1 }, "the second client waits")
		_, _ = io.WriteString(second, "who\n")
		_ = second.CloseWrite()
		if want == "" {
			r.eventually(func() bool { return r.State().Services[0].Waiting == 0 }, "the database client leaves the queue")
		}
		_ = first.Close()
		_ = second.SetDeadline(time.Now().Add(time.Minute))
		if got, _ := io.ReadAll(second); string(got) != want {
			t.Errorf("%s: the client received %q, want %q", check, got, want)
		}
	}
}

// A promoted replica keeps its sessions only while it is reachable.
func TestSparedSessionsEndWhenTheServerHangs(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisReplica), startRoleServer(t, "b", redisLoading)
	const check = "type: redis, role: replica, interval: 20ms, timeout: "
	r := start(t, checkedBy(check+"1m", a, b))
	r.eventually(func() bool { return r.backend(a.addr).Health == "up" }, "a is up")
	client := dial(t, r.addr("web"))
	client.say("who")
	a.role.Store(redisMaster)
	b.role.Store(redisReplica)
	r.eventually(func() bool { return r.backend(a.addr).Health == "down" && r.backend(b.addr).Health == "up" }, "a is promoted")
	client.say("who")
	r.mustReload(checkedBy(check+"300ms", a, b))
	a.role.Store("")
	client.waitClosed()
}

// A primary that still responds loses its sessions when another node has replaced it, even if no server is up here.
func TestSparedSessionsEndWhenARecordArrives(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisLoading)
	r := start(t, checkedBy(primaryCheck, a, b))
	r.eventually(func() bool { return r.backend(a.addr).Health == "up" }, "a is up")
	client := dial(t, r.addr("web"))
	client.say("who")
	a.role.Store("malformed\r\n")
	r.eventually(func() bool { return r.backend(a.addr).Health == "down" }, "a is down")
	a.role.Store(redisSilent)
	checks := r.backend(a.addr).Checks
	r.eventually(func() bool { return r.backend(a.addr).Checks > checks+5 }, "a rejects several probes")
	client.say("who")
	r.loop.Call(func() {
		records, service := r.topology.Primaries(), plan.TCP.Key("app")
		records.Adopt(service, records.Record(service).Choose(netip.MustParseAddrPort(b.addr), time.Now()))
	})
	client.waitClosed()
}

// A client of a read port waits for whichever server returns first.
func TestWaitingReaderTakesAnyServer(t *testing.T) {
	t.Parallel()
	for _, role := range []string{redisMaster, redisReplica} {
		a := startRoleServer(t, "a", redisLoading)
		balancer := func(role string) string {
			check := strings.Replace(primaryCheck, "primary", role, 1)
			return `{loadBalancer: {servers: [{address: "` + a.addr + `"}], holdFor: 10m, healthCheck: {` + check + `}}}`
		}
		r := start(t, withRules(`entryPoints: {web: {address: "127.0.0.1:0"}}
tcp:
  routers: {all: {rule: "HostSNI('*')", service: read}}
  services: {read: {failover: {service: replicas, fallback: app}}, replicas: %s, app: %s}
`, balancer("replica"), balancer("primary")))
		r.eventually(func() bool {
			backends := r.State().Backends
			return backends[0].Health == "down" && backends[1].Health == "down"
		}, "the server is down in both services")
		client := dial(t, r.addr("web"))
		r.eventually(func() bool {
			return slices.ContainsFunc(r.State().Services, func(s admin.Service) bool { return s.Waiting == 1 })
		}, "the client waits")
		a.role.Store(role)
		client.say("who")
	}
}

package server

import (
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestTrafficOfConnections(t *testing.T) {
	up, refused := weirtest.Serve(t, weirtest.Echo), weirtest.Refused(t)
	r := start(t, tcpConfig("127.0.0.1:0", up.Addr, refused))
	r.status.Sample() // the sample with which the windows begin
	const conns = 20
	for range conns {
		c := dial(t, r.addr("web"))
		c.say("hello")
		c.Close()
	}
	var got *admin.TrafficReport
	r.eventually(func() bool {
		got = r.status.Sample()
		return got.Total.Active == 0
	}, "connections end")
	got = r.status.Sample() // the bytes of the last one may have been read before its end was

	e := got.Entrypoints[0]
	if n := e.Last10s.Connections * e.Last10s.Seconds; int(n+0.5) != conns {
		t.Errorf("the entrypoint has %v connections, want %d", n, conns)
	}
	if n := e.Last1m.BytesOut * e.Last1m.Seconds; int(n+0.5) != conns*len("hello\n") {
		t.Errorf("the entrypoint has sent %v bytes", n)
	}
	if len(e.History) == 0 || len(got.Total.History) != len(e.History) {
		t.Errorf("%d and %d points", len(e.History), len(got.Total.History))
	}
	if s := got.Services[0]; s.Service != "app" || s.Protocol != "tcp" || s.Last1m.P50 == 0 || s.Last1m.Connections == 0 {
		t.Errorf("service: %+v", s)
	}
	at := func(addr string) admin.BackendTraffic {
		return got.Backends[slices.IndexFunc(got.Backends, func(b admin.BackendTraffic) bool { return b.Address == addr })]
	}
	if b := at(up.Addr); b.State != "up" || !b.Since.IsZero() || b.Last10s.P99 == 0 || b.Last10s.Errors != 0 {
		t.Errorf("backend that serves: %+v", b)
	}
	if b := at(refused); b.State == "up" || b.Reason == "" || b.Since.IsZero() || b.Last10s.Errors == 0 || b.Last10s.P99 != 0 {
		t.Errorf("backend that refuses: %+v", b)
	}
}

// HTTP requests count for the entrypoint, the service, the backend and the client, and a response 5xx is kept with its record.
func TestTrafficOfRequests(t *testing.T) {
	r := start(t, `
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { all: { rule: "PathPrefix(`+"`/`"+`)", service: app } }
  services: { app: { loadBalancer: { servers: [ { url: "http://`+weirtest.Serve(t, weirtest.Answer("HTTP/1.1 200 OK\r\nContent-Length: 5\r\nConnection: close\r\n\r\nhello")).Addr+`" } ] } } }
`)
	r.status.Sample()
	const requests = 10
	for range requests {
		resp, err := http.Get("http://" + r.addr("web") + "/")
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
	}
	var got *admin.TrafficReport
	r.eventually(func() bool {
		got = r.status.Sample()
		b := &got.Backends[0].Last10s
		return int(b.Requests*b.Seconds+0.5) == requests
	}, "all requests are counted")
	got = r.status.Sample() // the others are counted before the backend, but may have been read earlier
	for name, rates := range map[string]*admin.Rates{
		"entrypoint": &got.Entrypoints[0].Last10s, "total": &got.Total.Last10s, "service": &got.Services[0].Last10s, "backend": &got.Backends[0].Last10s,
	} {
		if n := int(rates.Requests*rates.Seconds + 0.5); n != requests || rates.P50 == 0 || rates.P99 < rates.P50 || rates.Errors != 0 {
			t.Errorf("%s: %d requests, %+v", name, n, rates)
		}
	}
	if c := r.status.Clients(); len(c) != 1 || c[0].Client != "127.0.0.1" || c[0].Requests == 0 || c[0].BytesOut == 0 {
		t.Errorf("clients: %+v", c)
	}
}

// A service that is removed and configured again has the same backend, whose old connections are not traffic of late.
func TestNoBurstAfterReload(t *testing.T) {
	a, other := weirtest.Serve(t, weirtest.Echo), weirtest.Serve(t, weirtest.Echo)
	with := tcpConfig("127.0.0.1:0", a.Addr)
	r := start(t, with)
	open := dial(t, r.addr("web")) // keeps the backend while it is not configured
	open.say("hello")
	for range 50 {
		c := dial(t, r.addr("web"))
		c.say("hello")
		c.Close()
	}
	r.mustReload(tcpConfig("127.0.0.1:0", other.Addr))
	r.status.Sample()
	r.mustReload(with)
	r.status.Sample()
	got := r.status.Sample()
	if b := got.Backends[0]; b.Address != a.Addr || r.backend(a.Addr).Connections < 51 {
		t.Fatalf("the backend is another one: %+v", b)
	}
	if n := got.Backends[0].Last10s.Connections * got.Backends[0].Last10s.Seconds; n > 51.5 {
		t.Errorf("%v connections of late, but there were 51", n)
	}
	open.say("hello")
}

func TestHeldServiceIsNotDown(t *testing.T) {
	r := start(t, tcpConfig("127.0.0.1:0", weirtest.Serve(t, weirtest.Echo).Addr))
	held, err := r.operator.Hold(t.Context(), admin.Hold{Service: "app", For: time.Hour, By: "alice"})
	if err != nil {
		t.Fatal(err)
	}
	report, want := r.status.Sample(), "held by alice until "+held.Until.UTC().Format(time.TimeOnly)+" UTC; 0 waiting"
	if s := report.Services[0]; s.State != "held" || s.Reason != want || !r.State().Services[0].Held {
		t.Errorf("the service is %s (%s), want held (%s)", s.State, s.Reason, want)
	}
	if b := report.Backends[0]; b.State != "up" {
		t.Errorf("its server is %s", b.State)
	}
	if _, err := r.operator.Hold(t.Context(), admin.Hold{Service: "app"}); err != nil {
		t.Fatal(err)
	}
	if s := r.status.Sample().Services[0]; s.State != "ok" || r.State().Services[0].Held {
		t.Errorf("after the release, the service is %s (%s)", s.State, s.Reason)
	}
}

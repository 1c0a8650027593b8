package server

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestConnectionsAreListedAndClosed(t *testing.T) {
	a, udp := weirtest.Serve(t, weirtest.Echo), weirtest.EchoUDP(t)
	r := start(t, `
entryPoints: { web: { address: "127.0.0.1:0" }, dgram: { address: "127.0.0.1:0/udp" } }
tcp:
  routers: { all: { rule: "HostSNI(`+"`*`"+`)", service: app, entryPoints: [web] } }
  services: { app: { loadBalancer: { servers: [ { address: "`+a.Addr+`" } ] } } }
udp:
  routers: { all: { service: app, entryPoints: [dgram] } }
  services: { app: { loadBalancer: { servers: [ { address: "`+udp.Addr+`" } ] } } }
`)
	var clients []*lineClient
	for i := range 5 {
		c := dial(t, r.addr("web"))
		c.say(strings.Repeat("x", 100*(i+1)))
		clients = append(clients, c)
	}
	flow, err := net.Dial("udp", r.addr("dgram"))
	if err != nil {
		t.Fatal(err)
	}
	defer flow.Close()
	newLineClient(t, flow).say("hello")

	list, matching, err := r.account.Connections(admin.ConnectionFilter{Protocol: "tcp"}, false, 3)
	if err != nil || matching != 5 || len(list) != 3 {
		t.Fatalf("%d of %d connections, %v", len(list), matching, err)
	}
	biggest := list[0]
	if biggest.Client != clients[4].LocalAddr().String() || biggest.BytesIn != 501 || biggest.BytesOut != 501 || biggest.Service != "app" ||
		biggest.Backend != a.Addr || biggest.Entrypoint != "web" || biggest.State != "relaying" || biggest.Kind != "connection" {
		t.Errorf("the biggest connection is %+v", biggest)
	}
	list, _, err = r.account.Connections(admin.ConnectionFilter{Entrypoint: "dgram"}, true, 10)
	if err != nil || len(list) != 1 || list[0].Kind != "flow" || list[0].Client != flow.LocalAddr().String() || list[0].BytesIn != 6 || list[0].Service != "app" {
		t.Errorf("flows: %+v, %v", list, err)
	}

	closeWhere := func(f admin.ConnectionFilter, want int) {
		t.Helper()
		if n, err := r.account.CloseConnections(admin.CloseConnections{ConnectionFilter: f, By: "alice"}); err != nil || n != want {
			t.Fatalf("%+v: closed %d, %v; want %d", f, n, err, want)
		}
	}
	closeWhere(admin.ConnectionFilter{IDs: []string{biggest.ID}}, 1)
	clients[4].waitClosed()
	closeWhere(admin.ConnectionFilter{IDs: []string{biggest.ID}}, 0)
	closeWhere(admin.ConnectionFilter{Client: clients[0].LocalAddr().String()[:9], Backend: a.Addr}, 4)
	for _, c := range clients[:4] {
		c.waitClosed()
	}
	closeWhere(admin.ConnectionFilter{Protocol: "udp"}, 1)
	r.eventually(func() bool { return r.topology.Engine().Flows() == 0 && r.topology.Engine().Active() == 0 }, "all are closed")
	if e := r.loop.Events.List()[0]; e.Kind != "order" || e.By != "alice" {
		t.Errorf("event %+v", e)
	}
}

func TestConnectionFiltersThatMatchNothing(t *testing.T) {
	r := start(t, tcpConfig("127.0.0.1:0", weirtest.Refused(t)))
	for _, tt := range []struct {
		filter admin.ConnectionFilter
		want   error
	}{
		{admin.ConnectionFilter{Entrypoint: "wbe"}, admin.ErrNoSuch},
		{admin.ConnectionFilter{Backend: "10.0.0.1:1"}, admin.ErrNoSuch},
		{admin.ConnectionFilter{Client: "x"}, admin.ErrInvalid},
		{admin.ConnectionFilter{IDs: []string{"1"}}, admin.ErrInvalid},
		{admin.ConnectionFilter{Service: "app", MinAge: 1}, nil},
	} {
		if _, n, err := r.account.Connections(tt.filter, false, 10); !errors.Is(err, tt.want) || n != 0 {
			t.Errorf("%+v: %d, %v; want %v", tt.filter, n, err, tt.want)
		}
	}
}

func TestRequestsAreListedAndClosed(t *testing.T) {
	slow := weirtest.Serve(t, weirtest.Stall("HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\nbegin"))
	r := start(t, `
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { all: { rule: "PathPrefix(`+"`/`"+`)", service: app } }
  services: { app: { loadBalancer: { servers: [ { url: "http://`+slow.Addr+`" } ] } } }
`)
	var clients []*lineClient
	for range 3 {
		c := dial(t, r.addr("web"))
		if _, err := io.WriteString(c, "GET /report?day=1 HTTP/1.1\r\nHost: a.example\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		if _, err := c.r.ReadString('b'); err != nil { // of the body
			t.Fatal(err)
		}
		clients = append(clients, c)
	}
	list, matching, err := r.account.Connections(admin.ConnectionFilter{Kind: "request", Backend: slow.Addr}, true, 10)
	if err != nil || matching != 3 {
		t.Fatalf("%d requests, %v", matching, err)
	}
	first := list[0]
	if first.Client != clients[0].LocalAddr().String() || first.Method != "GET" || first.Host != "a.example" || first.Path != "/report?(hidden)" ||
		first.Service != "app" || first.State != "responding" || first.Entrypoint != "web" || first.Protocol != "http" {
		t.Errorf("the oldest request is %+v", first)
	}
	if _, n, _ := r.account.Connections(admin.ConnectionFilter{Protocol: "http"}, true, 10); n != 6 {
		t.Errorf("%d HTTP connections and requests, want 6", n)
	}
	for _, tt := range []struct {
		filter admin.ConnectionFilter
		want   int
	}{{admin.ConnectionFilter{IDs: []string{first.ID}}, 1}, {admin.ConnectionFilter{Service: "app"}, 2}, {admin.ConnectionFilter{Kind: "request"}, 0}} {
		if n, err := r.account.CloseConnections(admin.CloseConnections{ConnectionFilter: tt.filter}); err != nil || n != tt.want {
			t.Errorf("%+v: closed %d, %v; want %d", tt.filter, n, err, tt.want)
		}
	}
	for _, c := range clients {
		if _, err := io.Copy(io.Discard, c.r); os.IsTimeout(err) {
			t.Fatal("a request does not end")
		}
	}
	r.eventually(func() bool { return r.topology.Engine().Active() == 0 }, "the connections end")
}

// The names of the provider http end like the keys of HTTP services. They must be shown as they are.
func TestServiceNamesOfHTTPProvider(t *testing.T) {
	echo := weirtest.Serve(t, weirtest.Echo)
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `
tcp:
  routers: { all: { rule: "HostSNI(`+"`*`"+`)", service: shop } }
  services: { shop: { loadBalancer: { servers: [ { address: "`+echo.Addr+`" } ] } } }
`)
	}))
	defer site.Close()
	r := start(t, `
entryPoints: { web: { address: "127.0.0.1:0" } }
providers: { http: { endpoint: "`+site.URL+`" } }
`)
	dial(t, r.addr("web")).say("hello")

	list, _, err := r.account.Connections(admin.ConnectionFilter{Service: "shop@http"}, false, 10)
	if err != nil || len(list) != 1 || list[0].Service != "shop@http" || list[0].Protocol != "tcp" {
		t.Errorf("connections: %+v, %v", list, err)
	}
	outcomes := r.status.CountOutcomes(r.topology.View(), nil)
	if _, ok := outcomes["connections to service shop@http failed"]; !ok {
		t.Errorf("a trial reports the service under another name: %v", outcomes)
	}
	if b := r.backend(echo.Addr); b.Service != "shop@http" || b.Protocol != "tcp" {
		t.Errorf("the backend belongs to %s service %s", b.Protocol, b.Service)
	}
}

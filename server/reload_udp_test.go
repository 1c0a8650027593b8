package server

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// serveUDPNamed starts a UDP server that prefixes each datagram with its name.
func serveUDPNamed(t *testing.T, name string) string {
	t.Helper()
	return weirtest.ServeUDP(t, func(_ netip.AddrPort, p []byte) [][]byte { return [][]byte{append([]byte(name+":"), p...)} }).Addr
}

// udpConfig returns a configuration with one UDP entrypoint. keys go to the load balancer, more to the entrypoint.
func udpConfig(keys, more string, servers ...string) string {
	var list []string
	for _, s := range servers {
		list = append(list, fmt.Sprintf("{ address: %q }", s))
	}
	return fmt.Sprintf(`entryPoints: { e: { address: "127.0.0.1:0/udp"%s } }
udp:
  routers: { r: { service: s } }
  services: { s: { loadBalancer: { slowStart: 0s, %s servers: [ %s ] } } }
`, more, keys, strings.Join(list, ", "))
}

// udpClient is a UDP client.
type udpClient struct {
	*net.UDPConn
	t testing.TB
}

func (r *running) dialUDP(entrypoint string) udpClient {
	r.t.Helper()
	conn, err := net.Dial("udp", r.addr(entrypoint))
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { conn.Close() })
	return udpClient{conn.(*net.UDPConn), r.t}
}

// ask sends a datagram and returns the name of the server that answers.
func (d udpClient) ask() string {
	d.t.Helper()
	if _, err := d.Write([]byte("x")); err != nil {
		d.t.Fatal(err)
	}
	return d.answer()
}

func (d udpClient) answer() string {
	d.t.Helper()
	_ = d.SetReadDeadline(time.Now().Add(time.Minute))
	buf := make([]byte, 100)
	n, err := d.Read(buf)
	if err != nil {
		d.t.Fatalf("waiting for an answer: %v", err)
	}
	name, _, _ := strings.Cut(string(buf[:n]), ":")
	return name
}

func TestReloadMovesFlows(t *testing.T) {
	a, b := serveUDPNamed(t, "a"), serveUDPNamed(t, "b")
	r := start(t, udpConfig("", "", a))
	c, live := r.dialUDP("e"), r.topology.Entrypoint("e").UDP()
	if got := c.ask(); got != "a" {
		t.Fatalf("answer from %q", got)
	}

	r.mustReload(udpConfig("", "", a, b))
	if got := c.ask(); got != "a" {
		t.Errorf("a flow moves from a server that stays to %q", got)
	}
	if got := r.dialUDP("e").ask(); got != "b" {
		t.Errorf("the next flow goes to %q", got)
	}

	r.mustReload(udpConfig("", ", transport: { lifeCycle: { graceTimeOut: 1h } }", b))
	if got := c.ask(); got != "a" {
		t.Errorf("got %q, want the session to stay with the removed server for the grace period", got)
	}
	if got := r.dialUDP("e").ask(); got != "b" {
		t.Errorf("a new flow goes to %q, which was removed", got)
	}
	if r.topology.Entrypoint("e").UDP() != live {
		t.Error("the entrypoint was opened anew")
	}

	r.mustReload("entryPoints: { e: { address: \"127.0.0.1:0/udp\" } }\nrollout: { allowRemoval: true }\n")
	if _, err := c.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	r.eventually(func() bool { return r.entrypoint("e").UDP.Dropped["unrouted"] == 1 }, "what comes after the last router is gone is dropped")
	r.eventually(func() bool { return r.State().Flows.Active == 0 }, "the flows are over")

	r.mustReload(udpConfig("affinity: none, protocol: oneWay, ", "", a))
	if _, err := c.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	r.eventually(func() bool { return r.backend(a).BytesIn > 0 && r.entrypoint("e").UDP.Dropped["unasked"] == 1 }, "a datagram goes one way")

	r.mustReload(udpConfig("", "", a))
	if got := c.ask(); got != "a" {
		t.Errorf("answer from %q", got)
	}
}

// An entrypoint may change between UDP and TCP on one address.
func TestReloadBetweenNetworks(t *testing.T) {
	addr := weirtest.FreeAddr(t)
	a, b := serveUDPNamed(t, "a"), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	udp := strings.Replace(udpConfig("", "", a), "127.0.0.1:0/udp", addr+"/udp", 1)
	tcp := strings.Replace(tcpConfig(addr, b.Addr), "web", "e", -1)
	r := start(t, udp)
	for range 2 {
		if got := r.dialUDP("e").ask(); got != "a" {
			t.Errorf("answer from %q", got)
		}
		r.mustReload(tcp)
		if got := dial(t, addr).say("x"); got != "b" {
			t.Errorf("answer from %q", got)
		}
		r.mustReload(udp)
	}
}

// A reload that fails to bind an address does not affect open flows.
func TestUDPAddressTakenLeavesEverythingAsItWas(t *testing.T) {
	taken, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	text := udpConfig("", "", serveUDPNamed(t, "a"))
	r := start(t, text)
	c := r.dialUDP("e")
	c.ask()
	err = r.tryReload(strings.Replace(text, "entryPoints: {", `entryPoints: { more: { address: "`+taken.LocalAddr().String()+`/udp" },`, 1))
	if err == nil || !strings.Contains(err.Error(), "more") || !strings.Contains(err.Error(), taken.LocalAddr().String()) {
		t.Fatalf("reload: %v, want it to name the entrypoint and the address", err)
	}
	c.ask()
	if s := r.State(); s.Flows.Active != 1 || s.Generation != 1 {
		t.Errorf("%d flows at generation %d, want 1 at 1", s.Flows.Active, s.Generation)
	}
}

// A stopping server serves old and new flows until they are over or their grace time ends.
func TestStopWaitsForFlows(t *testing.T) {
	r := start(t, udpConfig("", `, udp: { timeout: 1h }, transport: { lifeCycle: { graceTimeOut: 1h } }`, serveUDPNamed(t, "a")))
	old, late := r.dialUDP("e"), r.dialUDP("e")
	old.ask()
	r.signals <- syscall.SIGTERM
	r.eventually(func() bool { return len(r.State().NotReady) > 0 }, "readiness goes red")
	r.eventually(func() bool { return strings.Contains(r.log.String(), "listeners closed") }, "the drain begins")
	late.ask()
	old.ask()
	if n, err := r.account.CloseConnections(admin.CloseConnections{ConnectionFilter: admin.ConnectionFilter{Protocol: "udp"}}); n != 2 || err != nil {
		t.Errorf("%d flows are closed, %v", n, err)
	}
	select {
	case <-r.done:
	case <-time.After(time.Minute):
		t.Error("does not stop when the last flow is over")
	}
}

func TestStopServesDNSWhileItWaits(t *testing.T) {
	t.Parallel()
	r := start(t, fmt.Sprintf(`
entryPoints: { e: { address: "127.0.0.1:0", transport: { lifeCycle: { graceTimeOut: 1h } } } }
tcp:
  routers: { r: { rule: "ClientIP(%[1]s127.0.0.1%[1]s)", service: s } }
  services: { s: { loadBalancer: { servers: [ { address: %[2]q } ], healthCheck: { type: dns, timeout: 50ms }, panicThreshold: 1 } } }
`, "`", weirtest.Serve(t, weirtest.WhoWhenAsked("a")).Addr))
	addr := r.addr("e")
	old := dial(t, addr)
	old.say("x")
	r.signals <- syscall.SIGTERM
	r.eventually(func() bool { return strings.Contains(r.log.String(), "listeners closed") }, "the drain begins")
	late := dial(t, addr)
	if got := late.say("x") + old.say("x"); got != "aa" {
		t.Errorf("got the responses %q, want aa", got)
	}
	old.Close()
	late.Close()
	select {
	case <-r.done:
	case <-time.After(time.Minute):
		t.Error("does not stop after the last connection")
	}
}

func TestStopEndsFlowsAfterGraceTime(t *testing.T) {
	r := start(t, udpConfig("", `, udp: { timeout: 1h }, transport: { lifeCycle: { graceTimeOut: 100ms } }`, serveUDPNamed(t, "a")))
	r.dialUDP("e").ask()
	r.signals <- syscall.SIGTERM
	select {
	case <-r.done:
	case <-time.After(time.Minute):
		t.Error("a flow outlives its grace time")
	}
}

// A removed entrypoint keeps its flows, and its port is free at once.
func TestRemovedEntrypointFinishesItsFlows(t *testing.T) {
	a, b := serveUDPNamed(t, "a"), serveUDPNamed(t, "b")
	port := weirtest.FreeAddr(t)
	text := strings.Replace(udpConfig("", "", a), "127.0.0.1:0/udp", port+"/udp", 1)
	r := start(t, text)
	c := r.dialUDP("e")
	c.ask()
	r.mustReload(tcpConfig("127.0.0.1:0", "127.0.0.1:1"))
	if got := c.ask(); got != "a" {
		t.Errorf("answer from %q", got)
	}
	r.mustReload(strings.NewReplacer(" e:", " f:", a, b).Replace(text))
	if got := c.ask(); got != "b" {
		t.Errorf("answer from %q, of an entrypoint that is gone", got)
	}
}

// Flows move away from a backend that fails its health check.
func TestBackendDownMovesFlows(t *testing.T) {
	a, b := serveUDPNamed(t, "a"), serveUDPNamed(t, "b")
	well := weirtest.Serve(t, weirtest.Echo)
	_, port, _ := net.SplitHostPort(well.Addr)
	r := start(t, udpConfig("healthCheck: { type: tcp, port: "+port+", interval: 50ms, timeout: 1m, fall: 1, rise: 1 }, panicThreshold: 0, ", "", a, b))
	r.eventually(func() bool { return r.backend(a).Health == "up" && r.backend(b).Health == "up" }, "both are up")
	c := r.dialUDP("e")
	c.ask()
	well.Kill()
	r.eventually(func() bool { return r.backend(a).Health == "down" && r.backend(b).Health == "down" }, "both are down")
	if _, err := c.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	r.eventually(func() bool { return r.entrypoint("e").UDP.Ended["no-backend"] == 1 }, "the flow ends for want of a server")
}

//go:build system

package e2e_test

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// kernelScene has a client, two servers and balancers whose kernels forward, each on a host of its own.
type kernelScene struct {
	t         *testing.T
	client    *weirtest.Host
	servers   []*weirtest.Host
	backends  []*weirtest.Backend
	balancers []*weirtest.Host
	weirs     []*weirtest.WeirProcess
}

const kernelConfig = `
admin: { address: "127.0.0.1:9901" }
accessLog: { format: json }
engine: { loops: 1 }
entryPoints:
  db: { address: "ADDRESS:5432", forwarding: kernel, transport: { lifeCycle: { graceTimeOut: 1s } }, keepClientAddress: KEEP }
  echo: { address: "ADDRESS:5433/udp", forwarding: kernel, transport: { lifeCycle: { graceTimeOut: 1s } }, keepClientAddress: KEEP }
  ports: { address: ":7100-7101", forwarding: auto, transport: { lifeCycle: { graceTimeOut: 5m } } }
tcp:
  routers: { db: { entryPoints: db, rule: "HostSNI(BT*BT)", service: db }, ports: { entryPoints: ports, rule: "HostSNI(BT*BT)", service: ports } }
  services:
    ports: { loadBalancer: { servers: [ { address: "SERVER-0:5432" } ], keepPort: true, healthCheck: { type: tcp, interval: 100ms, timeout: 1m } } }
    db:
      loadBalancer:
        servers: [ { address: "SERVER-0:5432" }, { address: "SERVER-1:5432" } ]
        strategy: STRATEGY
        onUnhealthy: close
        slowStart: 0s
        healthCheck: { type: tcp, interval: 100ms, timeout: 2s, fall: 1, rise: 1 }
udp:
  routers: { echo: { service: echo } }
  services: { echo: { loadBalancer: { servers: [ { address: "SERVER-0:5433" } ] } } }
MORE`

// kernelCluster makes two balancers have the same virtual addresses, one after the other.
const kernelCluster = `
cluster:
  name: pair
  node: NODE
  bind: "OWN:7946"
  join: [ "FIRST" ]
  keyFile: "DIR/key"
  stateFile: "DIR/NODE"
  addresses: [ { address: 10.99.0.100, prefer: [ lb-0, lb-1 ] }, { address: 10.99.0.101, prefer: [ lb-0, lb-1 ] } ]
`

// newKernelScene starts the first of the balancers. changes are those of the configuration.
func newKernelScene(t *testing.T, balancers int, changes ...string) *kernelScene {
	t.Helper()
	n := weirtest.NewNetwork(t)
	s := &kernelScene{t: t, client: n.Host()}
	changes = append(changes, "BT", "`", "MORE", "")
	for i, name := range []string{"a", "b"} {
		host := n.Host()
		s.servers, s.backends = append(s.servers, host), append(s.backends, host.Serve(5432, sendsWhenAsked(name)))
		changes = append(changes, fmt.Sprintf("SERVER-%d", i), host.Addr.String())
	}
	s.serveDatagrams()
	for i := range balancers {
		host := n.Host()
		if i == 0 {
			changes = append(changes, "FIRST", host.Addr.String())
		}
		s.run(host, "sysctl", "-w", "net.ipv4.ip_forward=1")
		here := append(slices.Clone(changes), "NODE", fmt.Sprintf("lb-%d", i), "OWN", host.Addr.String())
		text := strings.NewReplacer(changes...).Replace(kernelConfig) // may bring more to replace
		w := host.PrepareWeir(0, strings.NewReplacer(here...).Replace(text))
		s.balancers, s.weirs = append(s.balancers, host), append(s.weirs, w)
	}
	s.start(0)
	return s
}

// start starts a balancer, and returns when its kernel forwards.
func (s *kernelScene) start(balancer int) {
	s.t.Helper()
	s.weirs[balancer].Start()
	s.awaitRules(s.balancers[balancer])
}

// sendsWhenAsked answers "who" by its name, and a number by as many bytes.
func sendsWhenAsked(name string) weirtest.Behaviour {
	return func(conn net.Conn) {
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			answer := name
			if n, err := strconv.Atoi(lines.Text()); err == nil {
				answer = strings.Repeat(".", n)
			}
			if _, err := io.WriteString(conn, answer+"\n"); err != nil {
				return
			}
		}
	}
}

// awaitRules waits until a balancer's kernel forwards to servers of both entrypoints.
func (s *kernelScene) awaitRules(host *weirtest.Host) {
	s.t.Helper()
	weirtest.Eventually(s.t, time.Minute, func() bool {
		rules := s.run(host, "nft", "list", "ruleset")
		return strings.Contains(rules, "map slots_ip4_db") && strings.Contains(rules, "map slots_ip4_echo")
	}, "the rules are loaded")
}

// serve starts a further server on a host.
func (s *kernelScene) serve(host *weirtest.Host, addr, name string) {
	s.t.Helper()
	var l net.Listener
	var err error
	host.Do(func() { l, err = net.Listen("tcp", addr) })
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go sendsWhenAsked(name)(conn)
		}
	}()
}

// serveDatagrams sends datagrams to the first server back.
func (s *kernelScene) serveDatagrams() {
	var conn net.PacketConn
	var err error
	s.servers[0].Do(func() { conn, err = net.ListenPacket("udp", s.servers[0].Addr.String()+":5433") })
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { conn.Close() })
	go func() {
		b := make([]byte, 100)
		for {
			n, from, err := conn.ReadFrom(b)
			if err != nil {
				return
			}
			_, _ = conn.WriteTo(b[:n], from)
		}
	}()
}

// run runs a program on a host and returns its output.
func (s *kernelScene) run(host *weirtest.Host, program string, args ...string) string {
	s.t.Helper()
	out, err := host.Command(program, args...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v: %s", program, err, out)
	}
	return string(out)
}

// kernelClient is a connection on which the client asks for the name of its server.
type kernelClient struct {
	net.Conn
	lines *bufio.Reader
}

// connect makes a connection that has to succeed.
func (s *kernelScene) connect(network, addr string) (*kernelClient, error) {
	return s.connectWithin(time.Minute, network, addr)
}

// tryConnect makes a connection that may fail, for callers that then make another one.
func (s *kernelScene) tryConnect(addr string) (*kernelClient, error) {
	return s.connectWithin(2*time.Second, "tcp", addr)
}

func (s *kernelScene) connectWithin(limit time.Duration, network, addr string) (*kernelClient, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	conn, err := s.client.Dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	s.t.Cleanup(func() { conn.Close() })
	return &kernelClient{conn, bufio.NewReader(conn)}, nil
}

func (c *kernelClient) ask() (name string, err error) { return c.say("who") }

func (c *kernelClient) say(what string) (answer string, err error) {
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.WriteString(c, what+"\n"); err != nil {
		return "", err
	}
	answer, err = c.lines.ReadString('\n')
	return strings.TrimSpace(answer), err
}

// connectTo connects until the server with that name answers.
func (s *kernelScene) connectTo(addr, name string) *kernelClient {
	s.t.Helper()
	var found *kernelClient
	weirtest.Eventually(s.t, time.Minute, func() bool {
		c, err := s.tryConnect(addr)
		if err != nil {
			return false
		}
		got, err := c.ask()
		found = c
		return err == nil && got == name
	}, "a connection reaches "+name)
	return found
}

// connectWhile makes connections while f runs, and returns them.
func (s *kernelScene) connectWhile(addr string, f func()) (open []*kernelClient) {
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			case <-time.After(2 * time.Millisecond):
			}
			if c, err := s.tryConnect(addr); err == nil {
				open = append(open, c)
			}
		}
	}()
	f()
	close(stop)
	<-stopped
	return open
}

// TestKernelForwards checks that the kernel forwards connections to healthy servers, and goes on while weir is not there.
func TestKernelForwards(t *testing.T) {
	t.Parallel()
	s := newKernelScene(t, 1, "ADDRESS", "", "KEEP", "false", "STRATEGY", "wrr")
	weir, host := s.weirs[0], s.balancers[0].Addr.String()
	toA, toB := s.connectTo(host+":5432", "a"), s.connectTo(host+":5432", "b")
	datagrams, err := s.connect("udp", host+":5433")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := datagrams.ask(); got != "who" || err != nil {
		t.Fatalf("a datagram is answered by %q, %v", got, err)
	}

	s.serve(s.servers[0], s.servers[0].Addr.String()+":7100", "patient")
	patient := s.connectTo(host+":7100", "patient")

	var list []struct{ Backend, Client, Protocol string }
	weirtest.Eventually(t, time.Minute, func() bool { weir.JSON("/api/v1/connections", &list); return len(list) >= 4 }, "weir knows all open connections")

	s.backends[0].Refuse()
	weirtest.Eventually(t, time.Minute, func() bool { _, err := toA.ask(); return err != nil }, "the connection to a server that is down ends")
	weirtest.Eventually(t, time.Minute, func() bool {
		for line := range strings.Lines(weir.Log()) {
			if strings.Contains(line, `"Reason":"backend-down"`) && strings.Contains(line, toA.LocalAddr().String()) && !strings.Contains(line, `"BytesOut":0`) {
				return true
			}
		}
		return false
	}, "the access log has the connection")
	for range 10 {
		if got, err := s.connectTo(host+":5432", "b").ask(); got != "b" || err != nil {
			t.Errorf("%q answers, %v", got, err)
		}
	}

	answers := func(when string) {
		t.Helper()
		if got, err := toB.ask(); got != "b" || err != nil {
			t.Errorf("%s, %q answers on an open connection, %v", when, got, err)
		}
		if got, err := datagrams.ask(); got != "who" || err != nil {
			t.Errorf("%s, a datagram is answered by %q, %v", when, got, err)
		}
	}
	answers("at first")

	for range 3 {
		s.run(s.balancers[0], "nft", "flush", "ruleset") // as a restart of the service nftables
		s.awaitRules(s.balancers[0])
	}
	answers("after somebody has removed the rules")

	s.run(s.balancers[0], "sysctl", "-w", "net.ipv4.ip_forward=0") // the rules would lead nowhere
	weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(weir.Log(), "ip_forward=1") }, "the log says what is missing")
	s.connectTo(host+":5432", "b")
	s.run(s.balancers[0], "sysctl", "-w", "net.ipv4.ip_forward=1")
	s.awaitRules(s.balancers[0])
	weir.Kill()
	answers("without weir")
	s.connectTo(host+":5432", "b")
	during := s.connectWhile(host+":5432", weir.Start)
	answers("after a restart")
	weir.Kill()
	for i, c := range during {
		if _, err := c.ask(); err != nil {
			t.Fatalf("of %d connections that began while weir started, number %d ended with it: %v", len(during), i, err)
		}
	}
	weir.Start()

	weirtest.Eventually(t, time.Minute, func() bool { weir.JSON("/api/v1/connections", &list); return len(list) >= 3 }, "weir knows the open connections again")
	weir.Signal(syscall.SIGTERM)
	weirtest.Eventually(t, time.Minute, func() bool { _, err := toB.ask(); return err != nil }, "connections end after the graceTimeOut of their entrypoint")
	if got, err := patient.ask(); got != "patient" || err != nil {
		t.Errorf("%q answers at an entrypoint with more time, %v", got, err)
	}
	weir.Stop()
	if got := s.run(s.balancers[0], "nft", "list", "ruleset"); strings.Contains(got, "weir") {
		t.Errorf("rules that are left after a stop:\n%s", got)
	}
	var failed net.Error
	if _, err := s.connect("tcp", host+":5432"); err == nil || (errors.As(err, &failed) && failed.Timeout()) {
		t.Errorf("after a stop, connections are not refused: %v", err)
	}
}

// TestConnectionsOutliveTheirBalancer checks that connections go on at another machine when theirs dies: the address for clients and the gateway
// address for servers move there. The servers are chosen randomly, so the other machine depends on the replication of the flows.
func TestConnectionsOutliveTheirBalancer(t *testing.T) {
	t.Parallel()
	const service, gateway = "10.99.0.100", "10.99.0.101"
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/key", []byte(base64.StdEncoding.EncodeToString(make([]byte, 32))), 0o600); err != nil {
		t.Fatal(err)
	}
	s := newKernelScene(t, 2, "ADDRESS", "", "KEEP", "true", "STRATEGY", "wrr", "MORE", kernelCluster, "DIR", dir,
		"graceTimeOut: 1s", "graceTimeOut: 1m") // a balancer that stops gives the addresses away first, however slowly
	for _, server := range s.servers {
		s.run(server, "ip", "route", "add", s.client.Addr.String(), "via", gateway)
	}
	awaitAddresses := func(host *weirtest.Host) {
		t.Helper()
		weirtest.Eventually(t, time.Minute, func() bool {
			addrs := s.run(host, "ip", "addr", "show", "dev", "eth0")
			return strings.Contains(addrs, service+"/32") && strings.Contains(addrs, gateway+"/32")
		}, "a balancer has the addresses")
	}
	awaitAddresses(s.balancers[0])
	s.start(1) // only now, or it could have them first
	awaitMembers(t, s.weirs[1], 2)
	var open []*kernelClient
	for range 5 {
		c, err := s.connect("tcp", service+":5432")
		if err != nil {
			t.Fatal(err)
		}
		open = append(open, c)
	}
	datagrams, err := s.connect("udp", service+":5433")
	if err != nil {
		t.Fatal(err)
	}
	before := make([]string, len(open))
	for i, c := range open {
		if before[i], err = c.ask(); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := datagrams.ask(); got != "who" || err != nil {
		t.Errorf("a datagram is answered by %q, %v", got, err)
	}

	awaitPins := func(host *weirtest.Host) {
		t.Helper()
		weirtest.Eventually(t, time.Minute, func() bool {
			rules := s.run(host, "nft", "list", "ruleset")
			return !slices.ContainsFunc(open, func(c *kernelClient) bool {
				return !strings.Contains(rules, fmt.Sprintf("tcp . %d . 5432", c.LocalAddr().(*net.TCPAddr).Port))
			})
		}, "the other machine knows the servers of the connections")
	}
	config, err := os.ReadFile(s.weirs[0].File)
	if err != nil {
		t.Fatal(err)
	}
	s.weirs[0].Reload(strings.NewReplacer( // the names of the entrypoints do not matter
		"db: { address", "ports: { address", "ports: { address", "db: { address",
		"entryPoints: db", "entryPoints: ports", "entryPoints: ports", "entryPoints: db").Replace(string(config)))
	awaitPins(s.balancers[1])
	s.balancers[0].SetLink(false)
	s.weirs[0].Kill()
	awaitAddresses(s.balancers[1])
	for i, c := range open {
		if got, err := c.ask(); got != before[i] || err != nil {
			t.Errorf("connection %d had the server %s, and has %q after the failover, %v", i, before[i], got, err)
		}
	}
	if got, err := datagrams.ask(); got != "who" || err != nil {
		t.Errorf("after the failover, a datagram is answered by %q, %v", got, err)
	}

	// When the addresses return, the first machine must not go by what it remembers.
	const megabyte = 1 << 20
	if got, err := open[0].say(strconv.Itoa(megabyte)); len(got) != megabyte || err != nil {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	s.balancers[0].SetLink(true)
	s.weirs[0].Start()
	weirtest.Eventually(t, time.Minute, func() bool {
		return !strings.Contains(s.run(s.balancers[0], "cat", "/proc/net/nf_conntrack"), "dst="+service)
	}, "the first machine forgets the connections")
	awaitPins(s.balancers[0])
	s.weirs[1].Stop()
	awaitAddresses(s.balancers[0])
	for i, c := range open {
		if got, err := c.ask(); got != before[i] || err != nil {
			t.Errorf("connection %d had the server %s, and has %q at the first machine again, %v", i, before[i], got, err)
		}
	}
}

// TestKernelForwardsIPv6 checks IPv6, that a firewall which keeps packets from servers is named with its remedy, and the limit of a server.
func TestKernelForwardsIPv6(t *testing.T) {
	t.Parallel()
	s := newKernelScene(t, 1, "ADDRESS", "", "KEEP", "false", "STRATEGY", "wrr", "SERVER-1", "[fd99::2]", `"SERVER-0:5432" }`, `"10.99.0.2:5432", maxConnections: 12 }`)
	weir, balancer := s.weirs[0], s.balancers[0]
	for i, host := range []*weirtest.Host{s.client, s.servers[0], balancer} {
		s.run(host, "ip", "addr", "add", fmt.Sprintf("fd99::%d/64", i+1), "dev", "eth0", "nodad")
	}
	s.run(balancer, "sysctl", "-w", "net.ipv6.conf.all.forwarding=1")
	// Killed first, so that the warning in the log is that of the next process.
	weir.Kill()
	s.run(balancer, "ip6tables", "-P", "FORWARD", "DROP") // as Docker does
	s.serve(s.servers[0], "[fd99::2]:5432", "six")
	weir.Start()
	mend := ""
	weirtest.Eventually(t, time.Minute, func() bool {
		_, after, found := strings.Cut(weir.Log(), `mend="ip6tables`)
		mend, _, _ = strings.Cut(after, `"`)
		return found
	}, "the log says how to open the firewall")
	s.connectTo("[fd99::3]:5432", "six") // by the relay
	var status struct{ Forwarding []string }
	weir.JSON("/api/v1/status", &status)
	if len(status.Forwarding) == 0 {
		t.Error("the status does not name the firewall")
	}
	s.run(balancer, "ip6tables", strings.Fields(mend)...)
	weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(weir.Log(), "no longer blocks") }, "weir notices that the firewall is open")

	reached := func() string { // by a connection that stays open
		c, err := s.connect("tcp", balancer.Addr.String()+":5432")
		if err != nil {
			t.Fatal(err)
		}
		name, err := c.ask()
		if err != nil {
			t.Fatal(err)
		}
		return name
	}
	toA, others := 0, 0 // in a row
	weirtest.Eventually(t, time.Minute, func() bool {
		if reached() == "a" {
			toA, others = toA+1, 0
		} else {
			others++
		}
		return others == 5
	}, "a server gets no more connections at its limit")
	if toA < 5 { // others may be open still
		t.Errorf("a server that may have 12 connections has got %d", toA)
	}
	s.serve(s.servers[0], "10.99.0.2:7101", "port")
	weir.Kill()
	s.connectTo("[fd99::3]:5432", "six")
	s.connectTo(balancer.Addr.String()+":7101", "port")
}

// TestRestartClosesConnectionsToDownServer has a server that fails while only the kernel forwards.
func TestRestartClosesConnectionsToDownServer(t *testing.T) {
	t.Parallel()
	s := newKernelScene(t, 1, "ADDRESS", "", "KEEP", "false", "STRATEGY", "wrr")
	weir, addr := s.weirs[0], s.balancers[0].Addr.String()+":5432"
	defer weir.Kill()
	weir.Kill()
	toA, toB := s.connectTo(addr, "a"), s.connectTo(addr, "b")
	s.backends[0].Refuse()
	weir.Start()
	weirtest.Eventually(t, time.Minute, func() bool {
		_, err := toA.ask()
		return err != nil
	}, "the connection to the server that is down ends")
	if got, err := toB.ask(); got != "b" {
		t.Errorf("got %q, %v on the other connection, want b", got, err)
	}
}

// The health check of the service ports takes a minute, and keeps the restarted process from loading its own rules.
func TestRestartLeavesDownServerBeforeOtherChecksEnd(t *testing.T) {
	t.Parallel()
	s := newKernelScene(t, 1, "ADDRESS", "", "KEEP", "false", "STRATEGY", "wrr")
	weir, addr := s.weirs[0], s.balancers[0].Addr.String()+":5432"
	defer weir.Kill()
	weir.Kill()
	toA, toB := s.connectTo(addr, "a"), s.connectTo(addr, "b")
	// The rule drops only the checks, so server a would still respond to forwarded clients.
	s.run(s.balancers[0], "nft", "table ip checks { chain c { type filter hook output priority 0; ip daddr "+
		s.servers[0].Addr.String()+" tcp flags syn drop; }; }")
	weir.Start()
	weirtest.Eventually(t, 50*time.Second, func() bool {
		_, err := toA.ask()
		return err != nil
	}, "the connection to the server that is down ends")
	if got, err := toB.ask(); got != "b" {
		t.Errorf("got %q, %v on the other connection, want b", got, err)
	}
	for range 20 {
		c, err := s.connect("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := c.ask(); got != "b" {
			t.Fatalf("a new client got %q, %v, want b", got, err)
		}
	}
}

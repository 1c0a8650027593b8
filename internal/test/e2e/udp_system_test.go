//go:build system

package e2e_test

import (
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// udpAddr returns the address of a UDP entrypoint.
func udpAddr(t *testing.T, w *weirtest.WeirProcess, entrypoint string) (host, port string) {
	t.Helper()
	var entrypoints []struct{ Name, Address string }
	w.JSON("/api/v1/entrypoints", &entrypoints)
	for _, e := range entrypoints {
		if e.Name == entrypoint {
			host, port, err := net.SplitHostPort(e.Address)
			if err != nil {
				t.Fatal(err)
			}
			return host, port
		}
	}
	t.Fatalf("no entrypoint %s in %v", entrypoint, entrypoints)
	return "", ""
}

// dnsConfig balances two DNS servers. The %s are the access log, keys of the entrypoint, servers, and further keys of the service.
const dnsConfig = `
accessLog: { path: %s }
entryPoints:
  dns: { %s, transport: { lifeCycle: { graceTimeOut: 0s } } }
udp:
  routers: { dns: { service: dns } }
  services:
    dns:
      loadBalancer:
        servers: [ { address: %q }, { address: %q } ]
        slowStart: 0s
        passiveHealthCheck: { maxFailedAttempts: 2, ejectionTime: 60s }
        healthCheck: { type: dns, name: www.weir.test, interval: 200ms, timeout: 5s, fall: 2, rise: 1 }
        %s
`

// dnsperfResult has the counters of dnsperf.
type dnsperfResult struct{ sent, completed, lost, interrupted int }

var dnsperfLine = regexp.MustCompile(`Queries (sent|completed|lost|interrupted):\s+(\d+)`)

// dnsperfOpen is how many queries dnsperf has open at most.
const dnsperfOpen = 200

// dnsperfArgs has dnsperf send queries at a moderate rate for some seconds, from several client ports. It gives each up after patience seconds.
func dnsperfArgs(t testing.TB, host, port string, seconds, patience int) []string {
	t.Helper()
	names := filepath.Join(t.TempDir(), "names")
	if err := os.WriteFile(names, []byte("www.weir.test A\nmail.weir.test A\nwww.weir.test AAAA\nnobody.weir.test A\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	return []string{"-s", host, "-p", port, "-d", names, "-l", strconv.Itoa(seconds), "-Q", "1000", "-c", "20", "-q", strconv.Itoa(dnsperfOpen), "-t", strconv.Itoa(patience)}
}

// dnsperf runs dnsperf for some seconds, while all queries are to be answered.
func dnsperf(t testing.TB, host, port string, seconds int) dnsperfResult {
	t.Helper()
	return readDNSPerf(t, weirtest.Run(t, "dnsperf", dnsperfArgs(t, host, port, seconds, 60)...))
}

// readDNSPerf reads the report of dnsperf.
func readDNSPerf(t testing.TB, out string) (r dnsperfResult) {
	t.Helper()
	for _, m := range dnsperfLine.FindAllStringSubmatch(out, -1) {
		n, _ := strconv.Atoi(m[2])
		switch m[1] {
		case "sent":
			r.sent = n
		case "completed":
			r.completed = n
		case "lost":
			r.lost = n
		case "interrupted":
			r.interrupted = n
		}
	}
	if r.completed == 0 || r.sent != r.completed+r.lost+r.interrupted {
		t.Fatalf("dnsperf counts %+v:\n%s", r, out)
	}
	if bad := regexp.MustCompile(`Response codes:.*(SERVFAIL|REFUSED|FORMERR)`).FindString(out); bad != "" {
		t.Errorf("dnsperf saw %s", bad)
	}
	return r
}

// TestDNSPerf kills one of two servers under load. Only queries sent to it before the failure is detected may be lost.
func TestDNSPerf(t *testing.T) { // not parallel: dnsperf has to keep its rate
	t.Run("flows", func(t *testing.T) {
		inBothWays(t, func(t *testing.T, by forwarding) {
			t.Parallel()
			testDNSPerf(t, newLAN(t, 1), by, "", "")
		})
	})
	s := newLAN(t, 1)
	const limits = ", udp: { timeout: 5s, maxSessionsPerSource: 10000 }"
	t.Run("flows that end with their answers", func(t *testing.T) { testDNSPerf(t, s, "relay", limits, "responses: 1") })
	t.Run("datagram by datagram", func(t *testing.T) { testDNSPerf(t, s, "relay", limits, "affinity: none\n        protocol: dns") })
}

// testDNSPerf uses further keys of the entrypoint and of the service.
func testDNSPerf(t *testing.T, s *lan, by forwarding, limits, keys string) {
	zone := weirtest.DNSZone{Origin: "weir.test", Records: "www A 192.0.2.1\nwww AAAA 2001:db8::1\nmail A 192.0.2.2\n"}
	one, two := weirtest.BIND(s.servers[0].T(t), zone), weirtest.Knot(s.servers[0].T(t), zone)
	log := filepath.Join(t.TempDir(), "access.log")
	w := s.weir(t, fmt.Sprintf(dnsConfig, log, s.listen(by, "0/udp")+limits, one.Addr, two.Addr, keys))
	awaitUp(t, w, 2)
	host, port := udpAddr(t, w, "dns")
	if r := dnsperf(s.client.T(t), host, port, 2); r.lost != 0 {
		t.Errorf("with both servers: %+v", r)
	}
	load := startCommand(t, s.client.Command("dnsperf", dnsperfArgs(t, host, port, 300, 2)...))
	advance := func() (sent int) {
		t.Helper()
		want := s.client.Sent() + 1000
		weirtest.Eventually(t, soon, func() bool { sent = s.client.Sent(); return sent >= want }, "queries are sent")
		return sent
	}
	before := advance()
	one.Kill()
	weirtest.Eventually(t, soon, func() bool {
		b := backendAt(t, w, one.Addr)
		return b.Health == "down" || !b.EjectedUntil.IsZero()
	}, "the failure is noticed")
	s.left(t, by, "dns", one.Addr)
	meanwhile := s.client.Sent() - before
	advance()
	during := readDNSPerf(t, load.interrupt())
	if during.lost > meanwhile+dnsperfOpen {
		t.Errorf("%+v, and only %d queries were sent before the failure was noticed", during, meanwhile)
	}
	after := dnsperf(s.client.T(t), host, port, 2)
	if after.lost != 0 {
		t.Errorf("afterwards: %+v", after)
	}
	t.Logf("lost while a server fails: %d of %d, %d of them sent before that was noticed", during.lost, during.sent, meanwhile)
}

// awaitUp waits until n backends are up.
func awaitUp(t *testing.T, w *weirtest.WeirProcess, n int) {
	t.Helper()
	weirtest.Eventually(t, time.Minute, func() bool {
		var backends []struct{ Health string }
		w.JSON("/api/v1/backends", &backends)
		up := 0
		for _, b := range backends {
			if b.Health == "up" {
				up++
			}
		}
		return up == n
	}, fmt.Sprintf("%d backends are up", n))
}

// TestSIP balances SIP calls, each from its own port, over two servers. A call fails if its messages reach both, because the
// other server does not know the dialog.
func TestSIP(t *testing.T) {
	t.Parallel()
	s := newLAN(t, 1)
	servers := [2]string{startSIPServer(s.servers[0].T(t)), startSIPServer(s.servers[0].T(t))}
	inBothWays(t, func(t *testing.T, by forwarding) { testSIP(t, s, by, servers) })
}

func testSIP(t *testing.T, s *lan, by forwarding, servers [2]string) {
	const calls = 100 // a random choice gives a server less than a quarter of them once in five million runs
	w := s.weir(t, fmt.Sprintf(`
entryPoints:
  sip: { %s, transport: { lifeCycle: { graceTimeOut: 0s } } }
udp:
  routers: { sip: { service: sip } }
  services:
    sip: { loadBalancer: { servers: [ { address: %q }, { address: %q } ], slowStart: 0s } }
`, s.listen(by, "0/udp"), servers[0], servers[1]))
	host, port := udpAddr(t, w, "sip")
	dir := t.TempDir()
	cmd := []string{"-c", `cd "$1" && exec "$2" -sn uac -nostdin -t un -max_socket 200 -m "$3" -r 30 -d 200 -timeout 60s -i "$4" "$5"`,
		"sh", dir, weirtest.Tool(t, "sipp"), strconv.Itoa(calls), s.client.Addr.String(), host + ":" + port}
	out, err := weirtest.TryRun(s.client.T(t), "sh", cmd...)
	if err != nil {
		t.Fatalf("sipp: %v\n%.4000s", err, out)
	}
	var services []struct {
		Name        string
		Connections int
		UDP         struct{ Moved int }
	}
	w.JSON("/api/v1/services", &services)
	// A port may be reused for a later call, which then belongs to the same flow.
	if len(services) != 1 || services[0].Connections > calls || services[0].Connections < calls/2 || services[0].UDP.Moved != 0 {
		t.Errorf("the service counts %+v, want about %d flows and none moved", services, calls)
	}
	var backends []struct {
		Address     string
		Connections int
	}
	w.JSON("/api/v1/backends", &backends)
	for _, b := range backends {
		if b.Connections < calls/4 {
			t.Errorf("backend %s had %d flows of %d calls", b.Address, b.Connections, calls)
		}
	}
}

// startSIPServer starts a SIP server and returns its address.
func startSIPServer(t testing.TB) string {
	t.Helper()
	addr := weirtest.FreeAddr(t)
	host, port, _ := net.SplitHostPort(addr)
	weirtest.Start(t, "sipp", []string{"-sn", "uas", "-nostdin", "-i", host, "-p", port}, func() bool { return bound("udp", port) })
	return addr
}

// bound reports whether an unconnected IPv4 socket of the calling thread's host uses a port. For TCP that is a listening one.
func bound(network, port string) bool {
	n, _ := strconv.Atoi(port)
	content, _ := os.ReadFile("/proc/thread-self/net/" + network)
	return strings.Contains(string(content), fmt.Sprintf(":%04X 00000000:0000 ", n))
}

// TestIperf sends large datagrams with iperf3, whose control connection uses the TCP port of the same number.
func TestIperf(t *testing.T) {
	t.Parallel()
	s := newLAN(t, 1)
	for name, direction := range map[string][]string{"up": nil, "down": {"--reverse"}} {
		t.Run(name, func(t *testing.T) {
			inBothWays(t, func(t *testing.T, by forwarding) { testIperf(t, s, by, direction) })
		})
	}
}

// testIperf starts a new server for each test: iperf3 closes its socket between two tests, with any connection that waits on
// it. A connection that only checks the port would count as a test.
func testIperf(t *testing.T, s *lan, by forwarding, direction []string) {
	on := s.servers[0].T(t)
	addr := weirtest.FreeAddr(on)
	host, port, _ := net.SplitHostPort(addr)
	weirtest.Start(on, "iperf3", []string{"--server", "--bind", host, "--port", port}, func() bool { return bound("tcp", port) })
	ours := weirtest.FreePort(s.balancer.T(t))
	w := s.weir(t, fmt.Sprintf(`
entryPoints:
  control: { %[1]s }
  stream:  { %[3]s, transport: { lifeCycle: { graceTimeOut: 0s } } }
tcp:
  routers: { control: { entryPoints: [control], rule: "HostSNI(`+"`*`"+`)", service: iperf } }
  services: { iperf: { loadBalancer: { servers: [ { address: %[2]q } ] } } }
udp:
  routers: { stream: { entryPoints: [stream], service: iperf } }
  services: { iperf: { loadBalancer: { servers: [ { address: %[2]q } ] } } }
`, s.listen(by, ours), addr, s.listen(by, fmt.Sprint(ours, "/udp"))))
	out := weirtest.Run(s.client.T(t), "iperf3", append(direction,
		"--udp", "--client", s.balancer.Addr.String(), "--port", strconv.Itoa(ours), "--bitrate", "2M", "--time", "2", "--json")...)
	var result struct {
		Error string
		End   struct {
			Sum struct {
				Packets int
				Lost    int `json:"lost_packets"`
			}
		}
	}
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		t.Fatalf("iperf3: %v in %.2000s", err, out)
	}
	sum := result.End.Sum
	if result.Error != "" || sum.Packets < 50 || sum.Lost*2 > sum.Packets {
		t.Errorf("%d packets, %d lost; iperf3 says: %q", sum.Packets, sum.Lost, result.Error)
	}
	if by == "kernel" { // metrics have what passes through the kernel only some seconds later
		var open []struct {
			Entrypoint string
			BytesIn    int
		}
		w.JSON("/api/v1/connections", &open)
		for _, c := range open {
			if c.Entrypoint == "stream" && c.BytesIn > 0 {
				return
			}
		}
		t.Errorf("the stream is not among the open connections: %v", open)
	} else if metrics(t, w)[`weir_entrypoint_datagrams_received_total{entrypoint="stream"}`] == 0 {
		t.Error("no datagram was counted")
	}
}

// TestSyslog balances messages of logger over two collectors.
func TestSyslog(t *testing.T) {
	collected := make(chan string, 100)
	var servers [2]string
	for i := range servers {
		conn, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		servers[i] = conn.LocalAddr().String()
		go func() {
			buf := make([]byte, 2048)
			for {
				n, _, err := conn.ReadFrom(buf)
				if err != nil {
					return
				}
				collected <- fmt.Sprint(i) + " " + string(buf[:n])
			}
		}()
	}
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints:
  syslog: { address: "127.0.0.1:0/udp" }
udp:
  routers: { syslog: { service: collectors } }
  services:
    collectors: { loadBalancer: { affinity: none, protocol: oneWay, servers: [ { address: %q }, { address: %q } ], slowStart: 0s } }
`, servers[0], servers[1]))
	_, port := udpAddr(t, w, "syslog")
	const messages = 10
	got := map[string]int{}
	for i := range messages {
		text := fmt.Sprintf("message-%d", i)
		weirtest.Run(t, "logger", "--udp", "--server", "127.0.0.1", "--port", port, "--tag", "weir-test", text)
		select {
		case line := <-collected:
			if !strings.Contains(line, text) {
				t.Errorf("collected %q, want %s", line, text)
			}
			got[line[:1]]++
		case <-time.After(soon):
			t.Fatalf("%s did not arrive", text)
		}
	}
	if got["0"] != messages/2 || got["1"] != messages/2 {
		t.Errorf("the collectors got %v, want %d each", got, messages/2)
	}
}

// A session stays with a drained server until --over ends it.
func TestFlowsLeaveADrainedServer(t *testing.T) {
	t.Parallel()
	onBothPaths(t, func(t *testing.T, s *path) {
		var servers [2]string
		for i := range servers {
			servers[i] = weirtest.ServeUDP(s.servers[0].T(t), func(netip.AddrPort, []byte) [][]byte { return [][]byte{{byte(i)}} }).Addr
		}
		w := s.start(t, fmt.Sprintf(`
entryPoints: { in: { address: "127.0.0.1:0/udp", transport: { lifeCycle: { graceTimeOut: 10ms } } } }
udp:
  routers: { in: { service: in } }
  services: { in: { loadBalancer: { servers: [ { address: %q }, { address: %q } ] } } }
`, servers[0], servers[1]))
		conn, err := s.client.Dial(t.Context(), "udp", strings.TrimSuffix(addressOf(t, w, "in"), "/udp"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		who := func(wait time.Duration) int {
			send(t, conn, "who")
			_ = conn.SetReadDeadline(time.Now().Add(wait))
			var answer [1]byte
			if _, err := conn.Read(answer[:]); err != nil {
				return -1
			}
			return int(answer[0])
		}
		first := who(soon)
		if r := s.command(t, "drain", servers[max(first, 0)], "--admin", w.Admin); r.code != 0 {
			t.Fatal(r.stderr)
		}
		for range 20 {
			if got := who(soon); got != first || got < 0 {
				t.Fatalf("server %d answers after server %d", got, first)
			}
		}
		if r := s.command(t, "drain", servers[first], "--over", "1s", "--wait", "--admin", w.Admin); r.code != 0 {
			t.Fatal(r.stderr)
		}
		weirtest.Eventually(t, soon, func() bool { return who(time.Second) == 1-first }, "the other server answers")
	})
}

func TestOneWayFlowLeavesADrainedServer(t *testing.T) {
	t.Parallel()
	onBothPaths(t, func(t *testing.T, s *path) {
		collect := func(netip.AddrPort, []byte) [][]byte { return nil }
		first, backup := weirtest.ServeUDP(s.servers[0].T(t), collect), weirtest.ServeUDP(s.servers[0].T(t), collect)
		w := s.start(t, fmt.Sprintf(`
entryPoints: { in: { address: "127.0.0.1:0/udp", transport: { lifeCycle: { graceTimeOut: 10ms } } } }
udp:
  routers: { in: { service: in } }
  services: { in: { loadBalancer: { servers: [ { address: %q }, { address: %q, priority: 1 } ] } } }
`, first.Addr, backup.Addr))
		conn, err := s.client.Dial(t.Context(), "udp", strings.TrimSuffix(addressOf(t, w, "in"), "/udp"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		send(t, conn, "before")
		weirtest.Eventually(t, soon, func() bool { return first.Received() == 1 }, "the first server gets a message")
		if r := s.command(t, "drain", first.Addr, "--admin", w.Admin); r.code != 0 {
			t.Fatal(r.stderr)
		}
		send(t, conn, "after")
		weirtest.Eventually(t, soon, func() bool { return backup.Received() == 1 }, "the backup gets the next message")
	})
}

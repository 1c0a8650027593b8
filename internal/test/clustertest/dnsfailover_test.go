//go:build system && !race

package clustertest

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

var resolverFaults = []string{"killed", "frozen", "cut off"}

func TestNoLostDNSQuery(t *testing.T) {
	for _, fault := range resolverFaults {
		t.Run(fault, func(t *testing.T) {
			if lost, report := loseResolver(t, "weir", fault); lost != 0 || strings.Contains(report, "unexpected") {
				t.Errorf("got %d lost queries, want one response to each:\n%s", lost, report)
			}
		})
	}
}

// BenchmarkLostDNSQueries produces the table in docs/reference/performance/failover.md.
func BenchmarkLostDNSQueries(b *testing.B) {
	for _, balancer := range []string{"command", "dnsdist", "nginx"} {
		for _, fault := range append(resolverFaults, "SERVFAIL", "loss", "slow", "backups") {
			b.Run(balancer+"/"+fault, func(b *testing.B) {
				total := 0
				for b.Loop() {
					lost, _ := loseResolver(b, balancer, fault)
					total += lost
				}
				b.ReportMetric(float64(total)/float64(b.N), "lost/op")
			})
		}
	}
}

// loseResolver sends queries through a balancer to three resolvers, one of which fails after 2,000 responses.
func loseResolver(t testing.TB, balancer, fault string) (lost int, report string) {
	network := weirtest.NewNetwork(t)
	var victim *weirtest.Host
	var resolver *weirtest.Process
	var file string
	for range 3 {
		file = tempFile(t, unboundConfig+unboundData)
		victim = network.Host()
		resolver = victim.Start("unbound", []string{"-d", "-c", file}, nil, logs("start of service"))
	}
	front := network.Host()
	resolves := func(*weirtest.Process) bool {
		return front.Command("dig", "+tries=1", "+time=1", "@127.0.0.1", "example.test").Run() == nil
	}
	priority, nginxOption := 0, "" // of the resolvers that do not fail
	if fault == "backups" {
		priority, nginxOption = 1, "backup"
	}
	serveZone(t, network.Host(), priority)
	switch balancer {
	case "command":
		args := strings.Fields("proxy --from dns://:53 --to srv://_dns._udp.example.com --allow 127.0.0.1 --resolver 10.99.0.5")
		front.Start(weirtest.Binary(t), args, []string{"STATE_DIRECTORY=" + t.TempDir()}, resolves)
	case "weir":
		front.Weir(fmt.Sprintf(weirDNSConfig, priority))
	case "dnsdist":
		config := fmt.Sprintf(dnsdistConfig, priority)
		front.Start("dnsdist", []string{"--supervised", "--disable-syslog", "-C", tempFile(t, config)}, nil, resolves)
	case "nginx":
		config := fmt.Sprintf(nginxDNSConfig, filepath.Dir(weirtest.Tool(t, "nginx")), nginxOption)
		front.Start("nginx", []string{"-p", t.TempDir(), "-e", "stderr", "-c", tempFile(t, config)}, nil, resolves)
	}
	queries := queriesFor(fault)
	var out bytes.Buffer
	dnsperf := front.Command("dnsperf", "-s", "127.0.0.1", "-d", tempFile(t, strings.Join(queries, "\n")),
		"-n", "1", "-Q", "20000", "-c", "100", "-l", "120")
	dnsperf.Stdout, dnsperf.Stderr = &out, &out
	if err := dnsperf.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = dnsperf.Process.Kill() }()
	weirtest.Eventually(t, soon, func() bool { return victim.Sent() > 2000 }, "the resolver receives queries")
	switch fault {
	case "killed":
		resolver.Kill()
	case "SERVFAIL": // Unbound does not send queries to loopback
		weirtest.Run(t, "cp", tempFile(t, unboundConfig+"forward-zone:\nname: .\nforward-addr: 127.0.0.1"), file)
		resolver.Signal(syscall.SIGHUP)
		weirtest.Eventually(t, soon, func() bool {
			out, _ := front.Command("dig", "@10.99.0.3", "example.test").Output()
			return bytes.Contains(out, []byte("SERVFAIL"))
		}, "the resolver fails")
	case "loss":
		weirtest.Run(victim.T(t), "nft", "add table ip loss; add chain ip loss in { type filter hook input priority 0; };"+
			"add rule ip loss in udp dport 53 numgen inc mod 5 == 0 drop")
	case "frozen", "backups":
		resolver.Pause()
	case "cut off":
		network.SetPort(victim.Port, false)
	}
	err := dnsperf.Wait()
	m := regexp.MustCompile(`(?s)Queries sent: +(\d+)\n.*NOERROR (\d+)`).FindStringSubmatch(out.String())
	if err != nil || m == nil || m[1] != strconv.Itoa(len(queries)) {
		t.Fatalf("dnsperf: got %v, want %d sent queries:\n%s", err, len(queries), &out)
	}
	answered, _ := strconv.Atoi(m[2])
	return len(queries) - answered, out.String()
}

// queriesFor returns the input of dnsperf.
func queriesFor(fault string) []string {
	queries := slices.Repeat([]string{"example.test A"}, 100_000)
	switch fault {
	case "loss": // each lost query delays dnsperf
		return queries[:10_000]
	case "slow":
		for i := 0; i < len(queries); i += 1000 {
			queries[i] = fmt.Sprintf("q%d.slow.test A", i)
		}
	}
	return queries
}

// serveZone serves the resolvers' SRV records, and on port 5300 any name after 700 ms.
func serveZone(t testing.TB, h *weirtest.Host, priority int) {
	config := unboundConfig + "local-zone: example.com static\n"
	for i, p := range []int{priority, priority, 0} {
		config += fmt.Sprintf("local-data: 'ns%[1]d.example.com A 10.99.0.%[1]d'\n"+
			"local-data: '_dns._udp.example.com SRV %[2]d 1 53 ns%[1]d.example.com'\n", i+1, p)
	}
	h.Start("unbound", []string{"-d", "-c", tempFile(t, config)}, nil, logs("start of service"))
	var conn net.PacketConn
	var err error
	h.Do(func() { conn, err = net.ListenPacket("udp4", ":5300") })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go respondSlowly(conn)
}

func respondSlowly(conn net.PacketConn) {
	const flagsAndCounts = "\x81\x80\x00\x01\x00\x01\x00\x00\x00\x00"
	const record = "\xc0\x0c\x00\x01\x00\x01\x00\x00\x00\x00\x00\x04\xc0\x00\x02\x01" // A 192.0.2.1
	for {
		msg := make([]byte, 512)
		_, from, err := conn.ReadFrom(msg)
		if err != nil {
			return
		}
		copy(msg[2:], flagsAndCounts)
		questionEnd := 12 + bytes.IndexByte(msg[12:], 0) + 5
		time.AfterFunc(700*time.Millisecond, func() { _, _ = conn.WriteTo(append(msg[:questionEnd], record...), from) })
	}
}

func tempFile(t testing.TB, content string) string {
	path := filepath.Join(t.TempDir(), "file.conf")
	if err := os.WriteFile(path, fmt.Appendln(nil, strings.TrimSpace(content)), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// logs returns a function that reports whether a process has written a text.
func logs(text string) func(*weirtest.Process) bool {
	return func(p *weirtest.Process) bool { return strings.Contains(p.Log(), text) }
}

const unboundConfig = `
server:
	interface: 0.0.0.0
	access-control: 10.99.0.0/24 allow
	use-syslog: no
	username: ""
	chroot: ""
	pidfile: ""
	module-config: "iterator"
	local-zone: "test." nodefault
`

const unboundData = `
	local-zone: "." static
	local-zone: "slow.test" transparent
	local-zone: "example.test" static
	local-data: "example.test A 192.0.2.1"
forward-zone:
	name: "slow.test"
	forward-addr: 10.99.0.5@5300
`

const weirDNSConfig = `
listen:
  dns:
    address: 127.0.0.1:53/udp
    affinity: none
    protocol: dns
    servers: [{address: "10.99.0.1:53", priority: %[1]d}, {address: "10.99.0.2:53", priority: %[1]d}, 10.99.0.3]
`

const dnsdistConfig = `
setSecurityPollSuffix("")
setLocal("127.0.0.1:53")
local orders = {%[1]d, %[1]d, 0}
if orders[1] > 0 then setServerPolicy(firstAvailable) end
for i = 1, 3 do newServer({address = "10.99.0." .. i, checkName = "example.test.", order = orders[i]}) end
`

const nginxDNSConfig = `
load_module %s/../lib/nginx/modules/ngx_stream_module.so;
daemon off;
pid nginx.pid;
events { worker_connections 4096; }
stream {
    upstream dns { server 10.99.0.1:53 %[2]s; server 10.99.0.2:53 %[2]s; server 10.99.0.3:53; }
    server { listen 127.0.0.1:53 udp; proxy_pass dns; proxy_requests 1; proxy_responses 1; proxy_timeout 1s; }
}
`

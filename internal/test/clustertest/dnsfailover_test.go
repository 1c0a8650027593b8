//go:build system && !race

package clustertest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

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
	for _, balancer := range []string{"weir", "dnsdist", "nginx"} {
		for _, fault := range resolverFaults {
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

// loseResolver sends 100,000 queries through a balancer to three resolvers, one of which fails after 2,000 responses.
func loseResolver(t testing.TB, balancer, fault string) (lost int, report string) {
	network := weirtest.NewNetwork(t)
	var victim *weirtest.Host
	var resolver *weirtest.Process
	for range 3 {
		victim = network.Host()
		resolver = victim.Start("unbound", []string{"-d", "-c", tempFile(t, unboundConfig)}, nil, logs("start of service"))
	}
	front := network.Host()
	resolves := func(*weirtest.Process) bool {
		return front.Command("dig", "+tries=1", "+time=1", "@127.0.0.1", "example.test").Run() == nil
	}
	switch balancer {
	case "weir":
		front.Weir(weirDNSConfig)
	case "dnsdist":
		front.Start("dnsdist", []string{"--supervised", "--disable-syslog", "-C", tempFile(t, dnsdistConfig)}, nil, resolves)
	case "nginx":
		config := fmt.Sprintf(nginxDNSConfig, filepath.Dir(weirtest.Tool(t, "nginx")))
		front.Start("nginx", []string{"-p", t.TempDir(), "-e", "stderr", "-c", tempFile(t, config)}, nil, resolves)
	}
	var out bytes.Buffer
	dnsperf := front.Command("dnsperf", "-s", "127.0.0.1", "-d", tempFile(t, "example.test A\n"),
		"-n", "100000", "-Q", "20000", "-c", "100", "-l", "120")
	dnsperf.Stdout, dnsperf.Stderr = &out, &out
	if err := dnsperf.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = dnsperf.Process.Kill() }()
	weirtest.Eventually(t, soon, func() bool { return victim.Sent() > 2000 }, "the resolver receives queries")
	switch fault {
	case "killed":
		resolver.Kill()
	case "frozen":
		resolver.Pause()
	case "cut off":
		network.SetPort(victim.Port, false)
	}
	err := dnsperf.Wait()
	m := regexp.MustCompile(`(?s)Queries sent: +100000\n.*Queries lost: +(\d+)`).FindStringSubmatch(out.String())
	if err != nil || m == nil {
		t.Fatalf("dnsperf: got %v, want 100000 sent queries:\n%s", err, &out)
	}
	lost, _ = strconv.Atoi(m[1])
	return lost, out.String()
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
	local-zone: "." refuse
	local-zone: "example.test" static
	local-data: "example.test A 192.0.2.1"
`

const weirDNSConfig = `
listen:
  dns: {address: "127.0.0.1:53/udp", affinity: none, protocol: dns, servers: [10.99.0.1, 10.99.0.2, 10.99.0.3]}
`

const dnsdistConfig = `
setSecurityPollSuffix("")
setLocal("127.0.0.1:53")
for i = 1, 3 do newServer({address = "10.99.0." .. i, checkName = "example.test."}) end
`

const nginxDNSConfig = `
load_module %s/../lib/nginx/modules/ngx_stream_module.so;
daemon off;
pid nginx.pid;
events { worker_connections 4096; }
stream {
    upstream dns { server 10.99.0.1:53; server 10.99.0.2:53; server 10.99.0.3:53; }
    server { listen 127.0.0.1:53 udp; proxy_pass dns; proxy_requests 1; proxy_responses 1; proxy_timeout 1s; }
}
`

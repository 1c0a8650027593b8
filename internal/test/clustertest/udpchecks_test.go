//go:build system && !race

package clustertest

import (
	"strings"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const (
	refusingResolver = "dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts"
	workingResolver  = refusingResolver + " --local=/#/ --host-record=www.example.com,192.0.2.81"
)

func (o *office) expectAnswers(server string) {
	o.t.Helper()
	for _, transport := range []string{"+notcp", "+tcp"} {
		o.once("dig +short +tries=1 @"+server+" "+transport+strings.Repeat(" www.example.com", 6), strings.Repeat("192.0.2.81\n", 6))
	}
}

func TestDNSCommandLeavesBrokenResolvers(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "ns1", "ns2", "ns3", "lb1")
	o.serveUDP("ns1", 53, workingResolver)
	o.serveUDP("ns2", 53, refusingResolver)
	frozen := o.serveUDP("ns3", 53, workingResolver)
	frozen.Signal(syscall.SIGSTOP)
	defer frozen.Kill()
	defer o.start("lb1", "bin/weir proxy --from dns://:53 --to 192.0.2.21 --to 192.0.2.22 --to 192.0.2.23").Kill()
	o.expectServers("lb1", 4, " down ")
	o.expectServers("lb1", 2, "REFUSED, but 192.0.2.21:53 resolves")
	o.expectAnswers("192.0.2.24")
}

// The record has changed, and weir is its own name server.
func TestRecipeDNSWithoutPassingServer(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "ns1", "lb1")
	o.serveUDP("ns1", 53, workingResolver+" --host-record=ns1.example.com,192.0.2.21 --srv-host=_dns._tcp.example.com,ns1.example.com,53")
	config := strings.Replace(recipe(t, "DNS"), "discovery: { dnsSRV: { name: _dns._udp.example.com } }", "servers: [192.0.2.21]", 1)
	o.run("lb1", config+"resolvers: {default: {nameservers: [127.0.0.1]}}\n")
	o.expectServers("lb1", 2, " down ")
	o.expectAnswers("192.0.2.22")
}

func TestPingCheck(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "log1", "lb1", "lb2", "lb3")
	const config = `listen: {log: {address: ":514/udp", servers: [192.0.2.21], healthCheck: {type: ping}, sourceAddress: 192.0.2.128/25}}`
	weirtest.Run(o.on("log1"), "nft", "table ip t { chain c { type filter hook input priority 0; ip saddr 192.0.2.0/25 drop; }; }")
	weirtest.Run(o.on("lb2"), "sysctl", "net.ipv4.ping_group_range=0 0") // the others use raw sockets
	weirtest.Run(o.on("lb3"), "nft", "table ip t { chain c { type filter hook output priority 0; ip protocol icmp drop; }; }")
	for host, want := range map[string]string{"lb1": "No problems", "lb2": "No problems", "lb3": "may not send pings"} {
		weirtest.Run(o.on(host), "ip", "address", "add", "192.0.2.20"+host[2:]+"/32", "dev", "eth0")
		o.run(host, config)
		o.expectServers(host, 1, " up ")
		o.expect(host, "bin/weir status; true", want)
	}
}

//go:build system && !race

package clustertest

import (
	"regexp"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// dnsZone is a name server for ns1 that lists itself in the README's SRV record.
const dnsZone = "dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/example.com/" +
	" --host-record=ns1.example.com,192.0.2.21 --srv-host=_dns._udp.example.com,ns1.example.com,53"

func TestDNSProxyAndPublicClients(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "ns1", "cache", "lb1", "lb2")
	o.serveUDP("ns1", 53, dnsZone+" --local-ttl=600")
	o.serveUDP("cache", 53, "dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --server=192.0.2.21")
	const command, dig = "bin/weir proxy --from dns://:53 --to 192.0.2.22", "dig +short +tries=1 +time=1 ns1.example.com "
	o.expect("client", dig+"@192.0.2.22", "192.0.2.21") // later responses are cached, and not authoritative
	o.start("lb1", command)
	o.start("lb2", command+" --allow 192.0.2.25")
	for _, options := range []string{"@192.0.2.24", "@192.0.2.24 +tcp"} {
		o.expect("client", dig+options, "192.0.2.21")
		if got, err := weirtest.TryRun(o.on("ns1"), "sh", "-c", dig+options); err == nil {
			t.Errorf("%s: a client outside --allow got %s", options, got)
		}
	}
	o.expect("client", dig+"@192.0.2.23", "192.0.2.21")
	o.expect("lb1", "bin/weir status; true", "open resolver")
	o.expect("lb2", "bin/weir status", "No problems.")
}

func TestDNSProxyBesideLocalResolver(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "ns1", "lb1", "lb2")
	o.serveUDP("ns1", 53, dnsZone)
	o.serveUDP("lb1", 53, dnsZone+" --bind-interfaces --listen-address=127.0.0.53")
	o.write("resolv.conf", "nameserver 127.0.0.53\n")
	out, err := weirtest.TryRun(o.on("lb1"), "sh", "-c", `cd "$0"; STATE_DIRECTORY="$1" `+o.readme("dns://"), o.dir, t.TempDir())
	advice := regexp.MustCompile(`bin/weir proxy .* --bind \S+`).FindString(out)
	if err == nil || advice == "" {
		t.Fatalf("got %v, want an error with another command:\n%s", err, out)
	}
	o.start("lb1", advice)
	o.expect("client", "dig +short +tries=1 +time=1 @192.0.2.22 ns1.example.com", "192.0.2.21")

	o.start("lb2", o.readme("dns://")+" --resolver 127.0.0.1")
	o.expect("lb2", "bin/weir discovery", "weir itself")
}

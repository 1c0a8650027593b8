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
	o.expect("lb1", "bin/weir status", "No problems.") // the client is in a directly connected network
	o.expect("lb2", "bin/weir status", "No problems.")
}

// TestPublicClientsGetNoRecursion puts BIND, with a zone of its own and with recursion, behind each data path.
func TestPublicClientsGetNoRecursion(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "ns1", "bind", "lb1")
	o.serveUDP("ns1", 53, dnsZone+" --local-ttl=600")
	o.write("own.zone", "@ 60 SOA ns h 1 60 60 60 60\n@ NS ns\nns A 192.0.2.22\nchild NS ns.child\nns.child A 192.0.2.99\n")
	conf := o.write("named.conf", `controls { }; options { directory "`+o.dir+`"; pid-file none; session-keyfile none; notify no;
		dnssec-validation no; allow-transfer { any; }; };
		zone "example.com" { type forward; forward only; forwarders { 192.0.2.21; }; };
		zone "own.test" { type primary; file "own.zone"; };`)
	o.serveUDP("bind", 53, "named -g -n 1 -c "+conf)
	const public, private = "198.51.100.7", "100.64.0.7"
	for _, ip := range []string{public, private} {
		weirtest.Run(o.on("client"), "ip", "address", "add", ip+"/32", "dev", "eth0")
		weirtest.Run(o.on("lb1"), "ip", "route", "add", ip+"/32", "dev", "eth0")
	}
	o.run("lb1", `listen:
  shared:      { address: "dns://:53", servers: [192.0.2.22] }
  listed:      { address: "dns://:54", servers: ["192.0.2.22:53"], allow: [198.51.100.0/24] }
  flows:       { address: ":55/udp", servers: ["192.0.2.22:53"], deny: [203.0.113.0/24] }
  offload:     { address: ":55", servers: ["192.0.2.22:53"], forwarding: offload }
  kernel:      { address: ":56/udp", servers: ["192.0.2.22:53"], forwarding: kernel }
  kernel-tcp:  { address: ":56", servers: ["192.0.2.22:53"], forwarding: auto, healthCheck: { type: tcp } }
`)
	dig := func(from, port, query string) string {
		return "dig +tries=1 +time=5 @192.0.2.23 -b " + from + " -p " + port + " " + query
	}
	for _, transport := range []string{"+notcp ", "+tcp "} {
		o.expect("client", dig(public, "54", transport+"+short ns1.example.com"), "192.0.2.21")
		o.expect("client", dig("192.0.2.24", "53", transport+"+short ns1.example.com"), "192.0.2.21")
		for _, port := range []string{"53", "55", "56"} {
			o.expect("client", dig(private, port, transport+"+short ns1.example.com"), "192.0.2.21")
			o.expect("client", dig(public, port, transport+"+short ns.own.test"), "192.0.2.22")
			o.expect("client", dig(public, port, transport+"ns1.example.com"), "status: REFUSED")
		}
		o.expect("client", dig(public, "53", transport+"+norecurse ns1.example.com"), "status: REFUSED")
		o.expect("client", dig(public, "53", transport+"+norecurse www.child.own.test"), "192.0.2.99")
		o.expect("client", dig(public, "53", transport+"missing.own.test"), "status: NXDOMAIN")
	}
	o.expect("client", dig(public, "53", "own.test AXFR"), "192.0.2.99")
	o.expect("lb1", "bin/weir status; true", "refused DNS recursion")
	o.expect("lb1", "bin/weir errors", "no DNS recursion")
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

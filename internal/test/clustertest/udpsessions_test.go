//go:build system && !race

package clustertest

import (
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// badNetwork drops 5 % of the datagrams to a port. From the n-th one, it responds for a second like a router that has no
// route.
const badNetwork = `
table ip bad {
	set gap { type inet_service; flags dynamic, timeout; }
	chain in {
		type filter hook input priority 0
		udp dport %[1]d numgen inc mod 1000000 offset 1 == %[2]d add @gap { udp dport timeout 1s }
		udp dport @gap counter reject with icmp type net-unreachable
		udp dport %[1]d numgen inc mod 20 == 19 drop
	}
}`

// TestSessionsSurviveABadNetwork runs real sessions with and without weir. The backup does not know a session, so a move
// would end it.
func TestSessionsSurviveABadNetwork(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		port, gapAt int
		run         func(o *office, server string)
	}{"TURN": {3478, 50, callByTURN}, "EAP": {1812, 2, logInByEAP}, "WireGuard": {51820, 10, pingByWireGuard}} {
		for _, path := range []string{"direct", "relay", "kernel"} {
			t.Run(name+"/"+path, func(t *testing.T) {
				t.Parallel()
				o := newOffice(t, "edge1", "edge2", "lb1")
				weirtest.Run(o.on("edge1"), "nft", "-f", o.write("bad.nft", fmt.Sprintf(badNetwork, tt.port, tt.gapAt)))
				server := "192.0.2.21"
				if path != "direct" {
					server = "192.0.2.23"
					weirtest.Run(o.on("lb1"), "sysctl", "net.ipv4.ip_forward=1")
					o.run("lb1", fmt.Sprintf(`listen: {in: {address: ":%d/udp", forwarding: %s, `+
						`servers: [192.0.2.21, {address: "192.0.2.22:%[1]d", priority: 1}]}}`, tt.port, path))
				}
				if path == "kernel" {
					o.expect("lb1", "nft list ruleset", "dnat")
				}
				tt.run(o, server)
				if rules := weirtest.Run(o.on("edge1"), "nft", "list", "ruleset"); strings.Contains(rules, "packets 0") {
					t.Error("the session has not met the routing gap")
				}
			})
		}
	}
}

func callByTURN(o *office, server string) {
	for i, host := range []string{"edge1", "edge2"} {
		o.serveUDP(host, 3478, fmt.Sprintf("turnserver -n -m 1 -z -L 192.0.2.2%d --no-cli --no-tls --no-dtls -l stdout "+
			"--pidfile pid -b db", i+1))
	}
	o.serveUDP("edge2", 3480, "turnutils_peer -L 192.0.2.22")
	// The call has a packet every 20 ms. At most 50 arrive before the gap, which takes 50 more.
	out := weirtest.Run(o.on("client"), "turnutils_uclient", "-c", "-n", "250", "-z", "20", "-e", "192.0.2.22", server)
	m := regexp.MustCompile(`(?s).*tot_recv_msgs=(\d+)`).FindStringSubmatch(out)
	if m == nil {
		o.t.Fatalf("got no result:\n%s", out)
	}
	if got, _ := strconv.Atoi(m[1]); got < 120 {
		o.t.Errorf("got %d of 250 packets, want at least 120:\n%s", got, out)
	}
}

const eapServer = `
libdir = /usr/lib/freeradius
client all {
	ipaddr = 192.0.2.0/24
	secret = shared
}
modules {
	eap {
		default_eap_type = md5
		md5 {
		}
	}
}
server default {
	listen {
		type = auth
		ipaddr = *
		port = 1812
	}
	authorize {
		update control {
			&Cleartext-Password := "secret"
		}
		eap
	}
	authenticate {
		eap
	}
}
`

func logInByEAP(o *office, server string) {
	o.write("eap.conf", eapServer)
	for _, host := range []string{"edge1", "edge2"} {
		o.serveUDP(host, 1812, "freeradius -X -n eap -d "+o.dir)
	}
	file := o.write("login.conf", "network={\neap=MD5\nidentity=\"ada\"\npassword=\"secret\"\n}\n")
	// Twelve logins have enough datagrams for one to be dropped.
	weirtest.Run(o.on("client"), "eapol_test", "-n", "-r", "11", "-t", "60", "-s", "shared", "-c", file, "-a", server)
}

func pingByWireGuard(o *office, server string) {
	weirtest.Run(o.t, "sh", "-ec", `cd "$0"; for k in edge1 client; do wg genkey | tee $k.key | wg pubkey > $k.pub; done`, o.dir)
	// The control socket is in /run, which the hosts share.
	const script = `cd "$0"; mount -t tmpfs run /run
wireguard-go -f wg0 &
until wg set wg0 listen-port 51820 private-key $1.key peer $(cat $2.pub) allowed-ips 10.7.0.0/24 $4; do sleep 0.05; done
ip address add $3/24 dev wg0; ip link set wg0 up; echo configured; wait`
	for _, args := range [][]string{
		{"edge1", "client", "10.7.0.1"}, {"client", "edge1", "10.7.0.2", "endpoint " + server + ":51820"},
	} {
		command := append([]string{"--mount", "--pid", "--kill-child", "sh", "-ec", script, o.dir}, args...)
		o.t.Cleanup(o.hosts[args[0]].Start("unshare", command, nil, logs("configured")).Kill)
	}
	backup := weirtest.ServeUDPAt(o.on("edge2"), "192.0.2.22:51820", func(netip.AddrPort, []byte) [][]byte { return nil })
	o.expect("client", "busybox ping -c 1 10.7.0.1", "1 packets received")
	o.once("busybox ping -c 150 -i 0.02 10.7.0.1 | grep 'seq=1[0-9][0-9]'", "bytes from")
	if got := backup.Received(); got != 0 {
		o.t.Errorf("the backup got %d datagrams, want none", got)
	}
}

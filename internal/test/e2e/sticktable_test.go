package e2e_test

import (
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// twoPortHosts are hosts that respond with their own address, on a TCP port and a UDP port.
type twoPortHosts struct{ tcp, udp []string }

func startTwoPortHosts(t *testing.T) (h twoPortHosts) {
	for _, ip := range []string{"127.0.1.1", "127.0.1.2", "127.0.1.3"} {
		respond := func(netip.AddrPort, []byte) [][]byte { return [][]byte{[]byte(ip + "\n")} }
		h.tcp = append(h.tcp, fmt.Sprintf("{ address: %q }", weirtest.ServeAt(t, ip+":0", weirtest.WhoWhenAsked(ip)).Addr))
		h.udp = append(h.udp, fmt.Sprintf("{ address: %q }", weirtest.ServeUDPAt(t, ip+":0", respond).Addr))
	}
	return h
}

// config returns a configuration with the first n hosts, and further keys for the two load balancers.
func (h twoPortHosts) config(n int, tcpKeys, udpKeys string) string {
	return fmt.Sprintf(`
entryPoints:
  tcp: { address: "127.0.0.1:0" }
  udp: { address: "127.0.0.1:0/udp", transport: { lifeCycle: { graceTimeOut: 1ms } } }
tcp:
  routers: { tcp: { rule: "HostSNI(%s)", service: tcp } }
  services: { tcp: { loadBalancer: { servers: [%s], slowStart: 0s, %s } } }
udp:
  routers: { udp: { service: udp } }
  services: { udp: { loadBalancer: { servers: [%s], slowStart: 0s, %s } } }
`, "`*`", strings.Join(h.tcp[:n], ","), tcpKeys, strings.Join(h.udp[:n], ","), udpKeys)
}

// dialAsClient connects from 127.0.2.client to the entrypoint with the name of the network.
func dialAsClient(t *testing.T, w *weirtest.WeirProcess, network string, client int) net.Conn {
	t.Helper()
	ip := net.IPv4(127, 0, 2, byte(1+client))
	local := map[string]net.Addr{"tcp": &net.TCPAddr{IP: ip}, "udp": &net.UDPAddr{IP: ip}}
	conn, err := (&net.Dialer{LocalAddr: local[network]}).Dial(network, addressOf(t, w, network))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(soon))
	return conn
}

func respondingHost(t *testing.T, conn net.Conn, message string) string {
	t.Helper()
	send(t, conn, message+"\n")
	buf := make([]byte, 64)
	n, err := conn.Read(buf)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(buf[:n]))
}

// hostsOfClients returns the hosts of 20 clients.
func hostsOfClients(t *testing.T, w *weirtest.WeirProcess, network string) (hosts []string) {
	t.Helper()
	for client := range 20 {
		conn := dialAsClient(t, w, network, client)
		hosts = append(hosts, respondingHost(t, conn, "who"))
		conn.Close()
	}
	return hosts
}

func awaitStickEntries(t *testing.T, w *weirtest.WeirProcess, want float64) {
	t.Helper()
	weirtest.Eventually(t, soon, func() bool { return metrics(t, w)[`weir_stick_table_entries{table="clients"}`] == want },
		fmt.Sprintf("the table has %v entries", want))
}

func TestStickTable(t *testing.T) {
	t.Parallel()
	hosts, addrs := startTwoPortHosts(t), []string{weirtest.FreeAddr(t), weirtest.FreeAddr(t)}
	dir := t.TempDir()
	config := func(node, servers, size int) string {
		return hosts.config(servers, "stickTable: clients", "stickTable: clients, strategy: random") + fmt.Sprintf(`
stickTables: { clients: { size: %d } }
cluster: { name: tier, node: lb-%d, bind: %q, join: [%q], stateFile: %q }
`, size, node, addrs[node], addrs[1-node], filepath.Join(dir, fmt.Sprint(node)))
	}
	w := weirtest.WeirToUpgrade(t, config(0, 2, 100))
	want := hostsOfClients(t, w.WeirProcess, "tcp")
	check := func(w *weirtest.WeirProcess, when string) {
		t.Helper()
		for _, network := range []string{"udp", "tcp"} {
			if got := hostsOfClients(t, w, network); !slices.Equal(got, want) {
				t.Fatalf("%s, %s clients reach %v, want %v", when, network, got, want)
			}
		}
	}
	check(w.WeirProcess, "at first")
	w.Reload(config(0, 3, 5000))
	check(w.WeirProcess, "with a further server and a larger table")
	upgradeCompletely(t, w)
	check(w.WeirProcess, "after an upgrade")

	other := weirtest.Weir(t, config(1, 3, 100))
	awaitStickEntries(t, other, 20)
	check(other, "on a new node")
	host := respondingHost(t, dialAsClient(t, other, "udp", 100), "who")
	awaitStickEntries(t, w.WeirProcess, 21)
	other.Kill()
	for range 3 {
		if got := respondingHost(t, dialAsClient(t, w.WeirProcess, "tcp", 100), "who"); got != host {
			t.Errorf("a client of the failed node reaches %s, want %s", got, host)
		}
	}
}

func TestStickEntryLastsWhileConnected(t *testing.T) {
	t.Parallel()
	const keys = "stickTable: clients"
	w := weirtest.Weir(t, startTwoPortHosts(t).config(3, keys, keys)+"stickTables: { clients: { expire: 2s } }\n")
	respondingHost(t, dialAsClient(t, w, "tcp", 100), "who")
	respondingHost(t, dialAsClient(t, w, "udp", 101), "who")
	awaitStickEntries(t, w, 2)
	hostsOfClients(t, w, "tcp")
	weirtest.Eventually(t, soon, func() bool { return metrics(t, w)[`weir_stick_table_entries{table="clients"}`] > 2 },
		"the later clients have entries")
	awaitStickEntries(t, w, 2)
}

func TestHashIgnoresThePortsOfRelatedServices(t *testing.T) {
	t.Parallel()
	hosts := startTwoPortHosts(t)
	for keys, same := range map[string]bool{
		"strategy: maglev": true, "strategy: hrw, hashServerPort: false": true, "strategy: hrw, hashServerPort: true": false,
	} {
		w := weirtest.Weir(t, hosts.config(3, keys, keys))
		if tcp, udp := hostsOfClients(t, w, "tcp"), hostsOfClients(t, w, "udp"); slices.Equal(tcp, udp) != same {
			t.Errorf("with %s, TCP clients reach %v and UDP clients reach %v", keys, tcp, udp)
		}
	}
}

func TestHashOfThePayload(t *testing.T) {
	t.Parallel()
	const keys = "strategy: maglev, hashKey: payload, hashPayload: { offset: 2, length: 4 }"
	w := weirtest.WeirToUpgrade(t, startTwoPortHosts(t).config(3, "", keys))
	shared := dialAsClient(t, w.WeirProcess, "udp", 100)
	var want []string
	for key := range 30 {
		want = append(want, respondingHost(t, shared, fmt.Sprintf("a %04d first", key)))
	}
	if len(slices.Compact(slices.Clone(want))) == 1 {
		t.Errorf("all keys from one socket reach %s", want[0])
	}
	upgradeCompletely(t, w)
	for key, host := range want {
		for _, conn := range []net.Conn{shared, dialAsClient(t, w.WeirProcess, "udp", key)} {
			if got := respondingHost(t, conn, fmt.Sprintf("b %04d second", key)); got != host {
				t.Errorf("key %d from %s reaches %s, want %s", key, conn.LocalAddr(), got, host)
			}
		}
	}
	respondingHost(t, shared, "") // too short for a key
}

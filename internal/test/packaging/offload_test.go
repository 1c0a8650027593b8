//go:build system

package packaging_test

import (
	"os"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const offloadConfig = `
entryPoints: { tls: { address: ":443", forwarding: kernel, transport: { lifeCycle: { graceTimeOut: 1s } } } }
tcp:
  routers:
    tls: { rule: "HostSNI(~a.test~)", tls: { passthrough: true }, service: echo }
    plain: { rule: "HostSNI(~*~)", service: echo }
  services: { echo: { loadBalancer: { servers: [ { address: "192.0.2.2:7000" } ] } } }
`

// offloadPeer creates a host with an echo server, and with a client that port 7001 leads to.
const offloadPeer = `ip netns add peer
ip link add eth0 up type veth peer name eth0 netns peer
ip address add 192.0.2.1/24 dev eth0
peer="nsenter --net=/run/netns/peer"
$peer sh -c 'ip link set eth0 up; ip address add 192.0.2.2/24 dev eth0'
echo "exec $peer socat - TCP:192.0.2.1:443" >/run/client
systemd-run --quiet $peer socat TCP-LISTEN:7000,fork EXEC:cat
systemd-run --quiet socat TCP-LISTEN:7001,fork 'EXEC:sh /run/client'
until $peer ss -ltn | grep -q :7000 && ss -ltn | grep -q :7001; do sleep 0.05; done
id weir || useradd --system weir
mkdir -p /etc/systemd/system/weir.service.d`

// TestOffloadDropIn checks that the unprivileged service can offload, and keeps a connection through restarts.
func TestOffloadDropIn(t *testing.T) {
	t.Parallel()
	dropIn, err := os.ReadFile("../../../packaging/offload.conf")
	if err != nil {
		t.Fatal(err)
	}
	m := newMachine(t, "/")
	m.run("sh", "-ec", offloadPeer)
	m.write("/etc/systemd/system/weir.service.d/offload.conf", string(dropIn)+"User=weir\n")
	m.installUnit(strings.ReplaceAll(offloadConfig, "~", "`"))
	conn := m.dial("7001")
	conn.echo("before")
	awaitOwned := func() {
		t.Helper()
		weirtest.Await(t, soon, func() string {
			if out, _ := m.try("curl", "-s", "127.0.0.1:9901/metrics"); strings.Contains(out, "weir_offload_entries 1") {
				return ""
			}
			return "weir has no offloaded connection: " + m.run("journalctl", "-u", "weir")
		})
	}
	awaitOwned()
	m.run("kill", "-KILL", m.serving())
	conn.echo("after a crash")
	awaitOwned()
	m.run("systemctl", "restart", "weir")
	conn.echo("after a restart")
	awaitOwned()
	m.run("systemctl", "stop", "weir")
	weirtest.Eventually(t, soon, func() bool { return !strings.Contains(m.run("ls", "/run/weir-bpf"), "weir_") },
		"the pins are removed")
}

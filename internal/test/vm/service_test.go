//go:build system && vm

package vm

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const (
	relayTCP = machineIP + ":700"
	relayUDP = machineIP + ":700/udp"

	// oneProcess waits until only the supervisor and the serving process are left.
	oneProcess = "; until [ $(pgrep -cx weir) = 2 ]; do sleep 1; done"
	extraFile  = "/etc/weir/extra.yaml"
)

// siteConfig is also valid in the previous release.
const siteConfig = `
entryPoints: {relay: {address: ":700"}, datagrams: {address: ":700/udp"}}
accessLog: {path: /var/log/weir/access.log}
rollout: {allowRemoval: true}
tcp:
  routers: {relay: {entryPoints: [relay], rule: 'HostSNI("*")', service: relay}}
  services: {relay: {loadBalancer: {holdFor: 30s, servers: [{address: "198.51.100.1:7000"}]}}}
udp:
  routers: {datagrams: {entryPoints: [datagrams], service: datagrams}}
  services: {datagrams: {loadBalancer: {servers: [{address: "198.51.100.1:7000"}]}}}`

// install starts the previous release with an admin login, and upgrades it.
func install(m *machine) {
	m.prints("uname -r; stat -fc %T /sys/fs/cgroup", m.kernel.version+".", "cgroup2fs")
	m.write("/etc/weir/site.yaml", siteConfig)
	m.prints("dpkg --install /mnt/"+previousRelease+".deb; ps -o user= -C weir", "weir\nweir")
	m.serves(gatewayIP, relayTCP, relayUDP)
	m.run("umask 077; openssl rand -hex 32 >/etc/weir/ops.token; chown weir /etc/weir/ops.token")
	defer m.requireLogin()()
	m.Log(m.underTraffic("dpkg --install /mnt/weir.deb", relayTCP, relayUDP))
	m.prints("weir status --token-file /etc/weir/ops.token", m.run("weir version | cut -d, -f1 | cut -c6-"))
}

func (m *machine) requireLogin() (undo func()) {
	m.write("/etc/weir/weir.yaml", "admin: {login: always, tokens: {ops: {file: /etc/weir/ops.token, role: full}}}")
	m.await("! curl -sf 127.0.0.1:9901/version")
	return func() { m.run("echo 'admin: {}' >/etc/weir/weir.yaml; systemctl reload weir") }
}

func (m *machine) removeExtraFile() { m.run("rm " + extraFile + "; systemctl reload weir") }

func reload(m *machine) {
	defer m.requireLogin()()
	m.underTraffic("systemctl reload weir; runuser -u weir weir reload", relayTCP, relayUDP)
	m.fails("runuser -u nobody weir reload")
	m.fails("runuser -u nobody -- weir upgrade --pid $(systemctl show -p MainPID --value weir)")

	defer m.removeExtraFile()
	m.write(extraFile, `entryPoints: {absent: {address: "192.0.2.99:81"}}`)
	m.fails("systemctl reload weir")
	m.prints("systemctl is-active weir; journalctl -u weir -p err", "reload failed", "192.0.2.99:81")
	m.fails("journalctl -u weir -p warning | grep level=INFO")
}

func restart(m *machine) {
	defer m.requireLogin()()
	m.underTraffic("systemctl restart weir; systemctl reload weir; /usr/lib/weir/upgrade-running"+oneProcess,
		relayTCP, relayUDP)
}

func checkHost(m *machine) {
	const check = "weir check --host /etc/weir 2>&1"
	m.fails(check + " | grep -E 'the weir service|in use|systemd [0-9]|Linux'")
	defer m.removeExtraFile()
	m.run("echo a >/etc/weir/private; chmod 600 /etc/weir/private; echo a >/home/hidden")
	m.write(extraFile, `
log: {path: /var/log/elsewhere.log}
listen:
  a: {address: ":81", servers: [198.51.100.1], healthCheck: {type: redis, role: primary, passwordFile: /etc/weir/private}}
  b: {address: ":82", servers: [198.51.100.1], healthCheck: {type: redis, role: primary, passwordFile: /home/hidden}}`)
	m.prints(check, "/etc/weir/private cannot be read", "/home/hidden", "cannot write /var/log/elsewhere.log")
}

func rotateLogs(m *machine) {
	defer m.removeExtraFile()
	m.write(extraFile, `listen: {slow: {address: ":81", servers: [198.51.100.1],
  healthCheck: {command: [sleep, "59"], interval: 60s, timeout: 60s}}}`)
	m.await("pgrep -u weir -x sleep >/run/check")
	m.run("logrotate --force /etc/logrotate.d/weir")
	m.await("test -e /var/log/weir/access.log")
	m.serves(gatewayIP, relayTCP)
	m.await("test -s /var/log/weir/access.log")
	m.run("kill -0 $(cat /run/check)")
}

// limitMemory lowers the limit of the running service, and then has clients request far more than fits without reading.
func limitMemory(m *machine) {
	const set = "systemctl set-property --runtime weir "
	defer m.removeExtraFile()
	weirtest.ServeAt(m.server.T(m.T), serverIP+":81", weirtest.Flood(16<<20))
	m.write(extraFile, `listen: {flood: {address: ":81", servers: [198.51.100.1]}}`)
	m.run("systemctl reload weir; " + set + "MemoryHigh=400M")
	m.await("weir status | grep 'limit 400'")
	m.run(set + "MemoryHigh=infinity MemoryMax=100M")
	m.await("weir status | grep 'limit 100'")

	bystander := m.open(relayTCP)
	var stalled []net.Conn
	release := sync.OnceFunc(func() {
		for _, conn := range stalled {
			conn.Close()
		}
	})
	defer release()
	for range 400 {
		if conn, err := m.dial(machineIP + ":81"); err == nil { // weir may refuse it
			stalled = append(stalled, conn)
			_ = conn.SetReadDeadline(time.Now().Add(requestTimeout))
			if _, err := conn.Read(make([]byte, 1)); os.IsTimeout(err) {
				m.Fatal("weir has neither served nor refused a client")
			}
		}
	}
	m.await("journalctl -u weir -p warning | grep -i memory")
	release()
	_, err := request(bystander)
	m.must(err)
	m.prints("cat /sys/fs/cgroup/system.slice/weir.service/memory.events", "oom_kill 0")
	m.run(set + "MemoryMax=infinity")
	m.await("weir status | grep '(host), level normal'")
}

func activateSocket(m *machine) {
	m.write("/etc/systemd/system/weir-relay.socket",
		"[Socket]\nListenStream=700\nFileDescriptorName=relay\nService=weir.service")
	m.run("systemctl stop weir; systemctl start weir-relay.socket")
	defer m.run("systemctl stop weir-relay.socket weir; systemctl start weir")
	m.serves(gatewayIP, relayTCP)
	m.await("systemctl is-active weir")
	m.underTraffic("systemctl restart weir", relayTCP)
}

// serveHAProxySocket uses the manual's drop-in to keep HAProxy's path and group.
func serveHAProxySocket(m *machine) {
	const (
		dropIn = "/etc/systemd/system/weir.service.d/haproxy.conf"
		apply  = "systemctl daemon-reload; systemctl stop weir; systemctl start weir"
		query  = "echo show backend | runuser -u nobody -g %s -- socat -t 60 stdio /run/haproxy/admin.sock"
	)
	page, err := os.ReadFile(root + "/docs/reference/haproxy-compatibility.md")
	m.must(err)
	m.write(dropIn, string(regexp.MustCompile("\\[Service][^`]+").Find(page)))
	m.write("/etc/weir/weir.yaml", `admin: {haproxySockets: [{path: /run/haproxy/admin.sock, group: haproxy, mode: "660"}]}`)
	defer m.run("echo 'admin: {}' >/etc/weir/weir.yaml; rm " + dropIn + "; " + apply)
	m.run("groupadd haproxy; " + apply)
	m.prints(fmt.Sprintf(query, "haproxy"), "relay")
	m.underTraffic("systemctl restart weir", relayTCP)
	m.prints(fmt.Sprintf(query, "haproxy"), "relay")
	m.fails(fmt.Sprintf(query, "nogroup"))
}

func reboot(m *machine) {
	m.run("systemd-run --on-active=1 --timer-property=AccuracySec=1 systemctl reboot")
	m.awaitBoot()
	m.servesAll()
}

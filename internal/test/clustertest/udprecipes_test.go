//go:build system && !race

package clustertest

import (
	"fmt"
	"net/netip"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// recipe returns the configuration below a heading of the UDP recipes.
func recipe(t *testing.T, heading string) string {
	page, err := os.ReadFile("../../../docs/guide/udp.md")
	m := regexp.MustCompile("(?s)\n## " + heading + "\n.*?```yaml weir\n(.*?)```").FindSubmatch(page)
	if m == nil {
		t.Fatalf("the recipes have no configuration for %q: %v", heading, err)
	}
	return string(m[1])
}

// write creates a file in the working directory of the commands, and returns its path.
func (o *office) write(name, content string) string {
	if err := os.WriteFile(o.dir+"/"+name, []byte(content), 0o600); err != nil {
		o.t.Fatal(err)
	}
	return o.dir + "/" + name
}

func (o *office) run(host, config string) *weirtest.Process {
	p := o.start(host, "bin/weir run "+o.write(host+".yaml", config))
	o.t.Cleanup(p.Kill) // a graceful stop would wait for the flows
	return p
}

// serveUDP starts a server, and waits until it has a port.
func (o *office) serveUDP(host string, port int, command string) *weirtest.Process {
	return o.hosts[host].Start("sh", []string{"-c", "PATH=$PATH:/usr/sbin; exec " + command}, nil, func(*weirtest.Process) bool {
		return weirtest.Run(o.on(host), "ss", "-Hlun", fmt.Sprint("sport = ", port)) != ""
	})
}

// expectServers waits until n lines of "weir servers" match a pattern.
func (o *office) expectServers(host string, n int, pattern string) {
	o.t.Helper()
	o.expect(host, "bin/weir servers; echo matches=$(bin/weir servers | grep -c '"+pattern+"')", fmt.Sprintf("matches=%d\n", n))
}

// once runs a client's command, whose output must contain a text at the first attempt.
func (o *office) once(command, want string) {
	o.t.Helper()
	if got, _ := weirtest.TryRun(o.on("client"), "sh", "-c", command); !strings.Contains(got, want) {
		o.t.Fatalf("%s: got %s, want %q", command, got, want)
	}
}

func TestRecipeDNS(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "ns1", "ns2", "ns3", "lb1")
	zone := "dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/example.com/"
	for i := 1; i <= 3; i++ {
		zone += fmt.Sprintf(" --host-record=ns%[1]d.example.com,192.0.2.2%[1]d"+
			" --srv-host=_dns._udp.example.com,ns%[1]d.example.com,53 --srv-host=_dns._tcp.example.com,ns%[1]d.example.com,53", i)
	}
	o.serveUDP("ns1", 53, zone+" --host-record=www.example.com,192.0.2.80")
	second := o.serveUDP("ns2", 53, zone+" --host-record=www.example.com,192.0.2.80")
	o.serveUDP("ns3", 53, zone+" --host-record=www.example.com,192.0.2.81")
	o.run("lb1", recipe(t, "DNS"))
	o.expectServers("lb1", 4, " up ")
	o.expectServers("lb1", 2, "expected record")
	second.Kill()
	for _, transport := range []string{"+notcp", "+tcp"} {
		o.once("dig +short +tries=1 @192.0.2.24 "+transport+strings.Repeat(" www.example.com", 8), strings.Repeat("192.0.2.80\n", 8))
	}
}

func TestRecipeSyslog(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "log1", "log2", "lb1", "lb2")
	const collect = "socat -u UDP6-RECV:514 STDOUT"
	first := o.serveUDP("log1", 514, collect)
	o.serveUDP("log2", 514, collect)
	weirtest.Run(o.on("lb2"), "sysctl", "net.ipv4.ping_group_range=0 0") // lb1 uses raw sockets
	for _, host := range []string{"lb1", "lb2"} {
		o.run(host, recipe(t, "Syslog"))
		o.expectServers(host, 4, " up ")
	}
	o.hosts["log2"].SetLink(false)
	o.expectServers("lb1", 2, " down ")
	o.once("seq 10 | logger --udp --server 192.0.2.23 --tag recipe", "")
	weirtest.Eventually(t, soon, func() bool { return strings.Count(first.Log(), "recipe") == 10 }, "all messages arrive")
}

const radiusConfig = `
libdir = /usr/lib/freeradius
security {
	status_server = yes
}
client weir {
	ipaddr = 192.0.2.0/24
	secret = shared
}
modules {
}
server default {
	listen {
		type = auth
		ipaddr = *
		port = 1812
	}
	listen {
		type = acct
		ipaddr = *
		port = 1813
	}
	authorize {
		update {
			&control:Auth-Type := Accept
			&reply:Reply-Message := "HOST"
		}
	}
}
`

func TestRecipeRADIUS(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "radius1", "radius2", "lb1", "lb2")
	for _, host := range []string{"radius1", "radius2"} {
		o.write(host+".conf", strings.Replace(radiusConfig, "HOST", host, 1))
		o.serveUDP(host, 1813, "freeradius -X -d "+o.dir+" -n "+host)
	}
	config := strings.ReplaceAll(recipe(t, "RADIUS"), "/etc/weir", o.dir)
	o.write("radius.secret", "wrong\n")
	o.run("lb1", config)
	o.expectServers("lb1", 4, " down ")
	o.write("radius.secret", "shared\n")
	o.expectServers("lb1", 4, " up ")

	o.run("lb2", regexp.MustCompile(`.*healthCheck.*\n`).ReplaceAllString(config, ""))
	const login = "echo User-Name=ada,User-Password=x | radclient -x -r 3 -t 3 192.0.2.24 auth shared"
	o.once(login, "radius1")
	o.hosts["radius1"].SetLink(false)
	o.once(login, "radius2")
}

func TestRecipeNTP(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "ntp1", "ntp2", "lb1")
	const chronyd = "/opt/weir-test-deps-chrony/usr/sbin/chronyd -x -d -u root 'pidfile chrony.pid' 'bindcmdaddress /' "
	o.serveUDP("ntp1", 123, chronyd+"allow 'local stratum 8'")
	o.serveUDP("ntp2", 123, chronyd+"allow")
	o.run("lb1", recipe(t, "NTP"))
	o.expectServers("lb1", 2, " up ")
	o.expectServers("lb1", 2, "not synchronized")
	o.expect("client", chronyd+"-Q 'server 192.0.2.23 iburst maxsamples 1'", "System clock wrong by")
}

func TestRecipeSIP(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "sip1", "sip2", "lb1")
	for i, status := range []string{"200", "503"} {
		host := fmt.Sprint("sip", i+1)
		file := o.write(host+".cfg", `auto_aliases=no
loadmodule "sl.so"
request_route { sl_send_reply("`+status+`", "Status"); }
`)
		o.serveUDP(host, 5060, fmt.Sprintf("kamailio -DD -E -T -n 1 -Y . -f %s -l 192.0.2.2%d -l '[2001:db8::2%[2]d]'", file, i+1))
	}
	o.run("lb1", recipe(t, "SIP"))
	o.expectServers("lb1", 2, " up ")
	o.expectServers("lb1", 2, "503 Status")
}

// TestRecipePair keeps a DTLS session open through moves and the grace period of a stop.
func TestRecipePair(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "edge1", "edge2", "lb1", "lb2")
	const dtls = " -dtls1_2 -psk 0123456789abcdef -quiet "
	var servers []*weirtest.Process
	for host, option := range map[string]string{"edge1": "", "edge2": " --secure-stun -a -r test"} {
		o.serveUDP(host, 3478, "turnserver -n -m 1 --no-rfc5780 --no-cli --no-tls --no-dtls -l stdout --pidfile pid -b db"+option)
		weirtest.Run(t, "mkfifo", o.dir+"/"+host) // an input that never ends
		servers = append(servers, o.serveUDP(host, 4433, "openssl s_server -nocert -accept 4433"+dtls+"<>"+o.dir+"/"+host))
	}
	config := strings.ReplaceAll(recipe(t, "A VPN or TURN server behind a pair of nodes"), "/etc/weir", o.dir)
	const warning = "can reach other servers"
	unpinned := o.write("unpinned.yaml", strings.Replace(config, "hrw", "wrr", 1))
	o.expect("lb1", "bin/weir check "+unpinned+" 2>&1 | grep -c '"+warning+"'", "1\n")
	first := o.run("lb1", config)
	o.run("lb2", config)
	o.expectServers("lb1", 4, " up ")
	move := func(to string) { o.expect("lb2", "bin/weir cluster move 192.0.2.10 "+to, "is on "+to) }
	move("lb1")

	client := o.hosts["client"].Command("openssl", strings.Fields("s_client -connect 192.0.2.10:4433"+dtls)...)
	input, err := client.StdinPipe()
	if err == nil {
		err = client.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = client.Process.Kill()
		_ = client.Wait()
	})
	send := func(text string) {
		t.Helper()
		fmt.Fprintln(input, text)
		weirtest.Eventually(t, soon, func() bool { return strings.Contains(servers[0].Log()+servers[1].Log(), text) }, text)
		o.once("timeout 30 turnutils_stunclient 192.0.2.10 && echo answered", "answered") // a new flow
	}
	awaitDrain := func(host string) { o.expect(host, "ip address show lo", "192.0.2.10/") }
	send("a record arrives before the move")
	move("lb2")
	awaitDrain("lb1")
	send("a record arrives after the move")
	move("lb1")
	awaitDrain("lb2")
	send("a record arrives after the move back")
	first.Signal(syscall.SIGTERM)
	awaitDrain("lb1")
	send("a record arrives while the node stops")
}

// TestUDPHostUnreachable uses protocols without responses, so that only ICMP errors show the failure.
func TestUDPHostUnreachable(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "log1", "lb1")
	weirtest.ServeUDPAt(o.on("log1"), "192.0.2.21:514", func(netip.AddrPort, []byte) [][]byte { return nil })
	o.run("lb1", strings.ReplaceAll(`
listen:
  flows4: {address: ":1/udp", servers: ["192.0.2.21:514", "192.0.2.99:514"]}
  flows6: {address: ":2/udp", servers: ["192.0.2.21:514", "[2001:db8::99]:514"]}
  shared4: {address: ":3/udp", servers: ["192.0.2.21:514", "192.0.2.99:514"], affinity: none}
  shared6: {address: ":4/udp", servers: ["192.0.2.21:514", "[2001:db8::99]:514"], affinity: none}
`, "}", ", passiveHealthCheck: {ejectionTime: 5m}}"))
	// The sizes grow, because datagrams of equal size can leave as one packet, which causes one error.
	o.once(`bash -c 'for i in {0..47}; do printf "%${i}s." > /dev/udp/192.0.2.22/$((i % 4 + 1)); done'`, "")
	o.expectServers("lb1", 4, "99.*ejected")
}

// TestUDPLateResponse leaves weir a single source port, so that a second client gets the port of an expired flow.
func TestUDPLateResponse(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "slow", "lb1")
	var previous [][]byte
	server := weirtest.ServeUDP(o.on("slow"), func(_ netip.AddrPort, request []byte) [][]byte {
		late := previous
		previous = [][]byte{[]byte("for " + string(request))}
		return late
	})
	p := o.run("lb1", fmt.Sprintf("accessLog: {format: json}\n"+
		`listen: {slow: {address: ":7/udp", servers: [%q], udp: {timeout: 1s}}}`, server.Addr))
	weirtest.Run(o.on("lb1"), "sysctl", "net.ipv4.ip_local_port_range=40000 40000")
	for range 2 {
		conn, err := o.hosts["client"].Dial(t.Context(), "udp", "192.0.2.22:7")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		client := conn.LocalAddr().String()
		fmt.Fprint(conn, client)
		weirtest.Eventually(t, soon, func() bool { return strings.Contains(p.Log(), client) }, "the flow ends")
		buf := make([]byte, 100)
		_ = conn.SetDeadline(time.Now().Add(50 * time.Millisecond))
		if n, err := conn.Read(buf); err == nil {
			t.Errorf("%s got %q, want no response", client, buf[:n])
		}
	}
	if got := server.Received(); got != 2 {
		t.Errorf("the server got %d requests, want 2", got)
	}
}

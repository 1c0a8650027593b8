//go:build system

package e2e_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const haproxyTools = "/opt/weir-test-deps-haproxy-tools/usr" // from scripts/test-deps.sh

// toolsSite is a weir with HAProxy's interfaces. Server a gets all clients while it is usable.
type toolsSite struct {
	*weirtest.UpgradableWeir
	config, dir, socket, db, stats string
}

func newToolsSite(t *testing.T) *toolsSite {
	s := &toolsSite{dir: t.TempDir(), db: weirtest.FreeAddr(t), stats: weirtest.FreeAddr(t)}
	s.socket = s.dir + "/admin"
	s.config = fmt.Sprintf(`
accessLog: { path: %[1]s/log, format: haproxy, skipEmpty: true }
admin:
  address: %[2]q
  haproxySockets: [ { path: %[1]s/admin, level: admin, mode: "660", group: daemon }, { path: %[1]s/new/read } ]
listen:
  db: { address: %[3]q, strategy: first, servers: [ { name: a, address: %[4]q, weight: 10 }, { name: b, address: %[5]q } ] }
entryPoints: { stats: { address: %[6]q } }
http:
  routers: { stats: { rule: 'PathPrefix("/stats")', middlewares: [login], service: stats } }
  middlewares: { login: { basicAuth: { users: ["ops:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M="] } } }
  services: { stats: { admin: { serves: haproxyStats } } }
`, s.dir, weirtest.FreeAddr(t), s.db, weirtest.Serve(t, weirtest.Who("a")).Addr, weirtest.Serve(t, weirtest.Who("b")).Addr, s.stats)
	s.UpgradableWeir = weirtest.WeirToUpgrade(t, s.config)
	s.Generation() // waits until the configuration is in effect
	return s
}

// socketCommand returns the response to a command, or the error as text.
func socketCommand(path, command string) string {
	conn, err := net.Dial("unix", path)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(soon))
	fmt.Fprintln(conn, command)
	response, err := io.ReadAll(conn)
	if err != nil {
		return err.Error()
	}
	return string(response)
}

func wantParts(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, want := range parts {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}

func TestAnsibleModule(t *testing.T) {
	t.Parallel()
	s := newToolsSite(t)
	run := func(parameters, status, server string) {
		t.Helper()
		const packages = haproxyTools + "/lib/python3/dist-packages"
		args := fmt.Sprintf(`{"ANSIBLE_MODULE_ARGS": {"socket": %q, "host": "a", "wait": true, "wait_interval": 1, %s}}`,
			s.socket, parameters)
		out := weirtest.Run(t, "env", "PYTHONPATH="+packages, "/usr/bin/python3", "-m",
			"ansible_collections.community.general.plugins.modules.haproxy", args)
		wantParts(t, out, `"changed": true`, `"state_after": [{"status": `+status)
		wantGreeting(t, dial(t, s.db), server)
	}
	open := dial(t, s.db)
	wantGreeting(t, open, "a")
	run(`"state": "drain", "backend": "db"`, `"DRAIN", "weight": "10", "scur": "1"`, "b")
	wantParts(t, ask(t, open, "still open"), "still open")
	run(`"state": "disabled", "shutdown_sessions": true`, `"MAINT"`, "b")
	if got, err := tryAsk(open, "closed"); err == nil {
		t.Errorf("after shutdown_sessions: got %q, want an error", got)
	}
	run(`"state": "enabled", "weight": "50%"`, `"UP", "weight": "5"`, "a")
	wantParts(t, s.Log(), "admin command", "disable server db/a", "uid 0")
}

func TestHAProxyDrainKeepsStickyClients(t *testing.T) {
	t.Parallel()
	socket, db := t.TempDir()+"/admin", weirtest.FreeAddr(t)
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(`
admin: { address: %q, haproxySockets: [ { path: %s, level: admin } ] }
stickTables: { clients: {} }
listen:
  db: { address: %q, strategy: first, stickTable: clients, servers: [ { name: a, address: %q }, { name: b, address: %q } ] }
`, weirtest.FreeAddr(t), socket, db, weirtest.Serve(t, weirtest.Who("a")).Addr, weirtest.Serve(t, weirtest.Who("b")).Addr))
	w.Generation()
	wantGreeting(t, dial(t, db), "a")
	for _, step := range []struct{ commands, status, server string }{
		{"set weight db/a 7; set server db/a state drain; set server db/a state drain", "DRAIN,0", "a"},
		{"set server db/a state ready", "UP,7", "a"},
		{"disable server db/a; set server db/a state drain", "DRAIN,0", "a"},
		{"disable server db/a", "MAINT,7", "b"},
	} {
		wantParts(t, socketCommand(socket, step.commands+"; show stat"), step.status)
		wantGreeting(t, dial(t, db), step.server)
	}
}

func TestHAProxyExporter(t *testing.T) {
	t.Parallel()
	s := newToolsSite(t)
	wantGreeting(t, dial(t, s.db), "a")
	socketCommand(s.socket, "disable server db/b")
	page := "http://ops:test@" + s.stats + "/stats"
	for _, uri := range []string{page + ";csv", page + "?stats;csv;norefresh", "unix:" + s.dir + "/new/read"} {
		addr := weirtest.FreeAddr(t)
		args := []string{"--web.listen-address=" + addr, "--haproxy.scrape-uri=" + uri, "--haproxy.timeout=1m"}
		weirtest.Start(t, haproxyTools+"/bin/prometheus-haproxy-exporter", args, func() bool { return !refused(addr) })
		wantParts(t, weirtest.Run(t, "curl", "-s", "http://"+addr+"/metrics"),
			"haproxy_up 1", "haproxy_exporter_csv_parse_failures_total 0", `haproxy_backend_up{backend="db"} 1`,
			`haproxy_server_up{backend="db",server="a"} 1`, `haproxy_server_up{backend="db",server="b"} 0`,
			`haproxy_server_weight{backend="db",server="a"} 10`, `haproxy_frontend_current_sessions{frontend="db"} 1`)
	}
	wantParts(t, weirtest.Run(t, "curl", "-s", page), "<td>db<td>b<td>MAINT")
	wantParts(t, weirtest.Run(t, "curl", "-si", "http://"+s.stats+"/stats;csv"), "HTTP/1.1 401")
}

func TestSocketRespondsLikeHAProxy(t *testing.T) {
	t.Parallel()
	s, addr := newToolsSite(t), weirtest.FreeAddr(t)
	weirtest.HAProxy(t, fmt.Sprintf(`
global
  stats socket %[1]s/admin.real level admin
  stats socket %[1]s/new/read.real
listen db
  bind %[2]s
  server a %[3]s weight 10`, s.dir, addr, s.db), addr)
	for _, path := range []string{s.dir + "/new/read", s.socket} {
		for _, command := range []string{
			"disable server db/a; enable server db/a", "set weight db/a 30%; get weight db/a",
			"disable server db/c", "disable server other/a", "get weight db",
		} {
			if got, want := socketCommand(path, command), socketCommand(path+".real", command); got != want {
				t.Errorf("%s at %s: got %q, want %q", command, filepath.Base(path), got, want)
			}
		}
	}
	header, _, _ := strings.Cut(socketCommand(s.socket, "show stat"), "\n")
	wantParts(t, socketCommand(s.socket+".real", "show stat"), header)

	s.Reload(strings.Replace(s.config, "/admin,", "/admin.real,", 1))
	wantParts(t, socketCommand(s.socket+".real", "show info"), "Name: HAProxy")
	wantParts(t, s.Log(), "cannot open the HAProxy socket")
	wantParts(t, socketCommand(s.socket, "show info"), "no such file")
}

func TestSocketLifeCycle(t *testing.T) {
	t.Parallel()
	s := newToolsSite(t)
	wantParts(t, weirtest.Run(t, "stat", "-c", "%a %G", s.socket, s.dir+"/new/read"), "660 daemon\n600 root")
	socketCommand(s.socket, "disable server db/a")
	wantMaintenance := func() { wantParts(t, socketCommand(s.socket, "show stat"), ",MAINT,") }

	if err := syscall.Kill(upgradeWeir(t, s.UpgradableWeir, "--probation", "10m"), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(s.Log(), "serves again") }, "the rollback")
	wantMaintenance()

	var upgraded atomic.Bool
	var client sync.WaitGroup
	client.Go(func() {
		for !upgraded.Load() && !t.Failed() {
			wantMaintenance()
		}
	})
	upgradeWeir(t, s.UpgradableWeir, "--probation", "1s")
	s.ExitCode(soon)
	upgraded.Store(true)
	client.Wait()
	wantMaintenance()
	wantParts(t, weirtest.Run(t, "curl", "-s", "http://ops:test@"+s.stats+"/stats;csv"), ",MAINT,")

	s.Write(strings.Replace(s.config, "level: admin", "level: user", 1))
	weir(t, "reload", "--admin", s.Admin)
	wantParts(t, socketCommand(s.socket, "enable server db/a"), "Permission denied")
	if err := os.Remove(s.socket); err != nil {
		t.Fatal(err)
	}
	reopened := func() bool { return strings.Contains(socketCommand(s.socket, "show info"), "Name: weir") }
	weirtest.Eventually(t, soon, reopened, "a new socket")
}

func TestHAProxyLog(t *testing.T) {
	t.Parallel()
	s := newToolsSite(t)
	for _, c := range [][2]string{{s.db, ""}, {s.stats, ""}, {s.db, "data"}, {s.stats, "GET /stats HTTP/1.0\r\nHost: a\r\n\r\n"}} {
		conn := dial(t, c[0])
		send(t, conn, c[1])
		_ = conn.CloseWrite()
		_, _ = io.Copy(io.Discard, conn) // a reset also ends the connection
	}
	s.Stop()
	log, err := os.ReadFile(s.dir + "/log")
	if strings.Count(string(log), "\n") != 2 {
		t.Errorf("got %q and %v, want two lines", log, err)
	}
	wantParts(t, string(log), "] db db/a 0/", " 6 -- ", `0/0 "GET /stats HTTP/1.0"`)
}

func TestHAProxyReadsTLVs(t *testing.T) {
	t.Parallel()
	server, ca := weirtest.FreeAddr(t), weirtest.CA(t)
	weirtest.HAProxy(t, `
frontend in
  mode http
  bind `+server+` accept-proxy
  http-request return status 200 hdr authority %[fc_pp_authority]`, server)
	w := weirtest.Weir(t, fmt.Sprintf(`
tls: { certificates: [ { certFile: %[1]s, keyFile: %[1]s } ] }
listen: { tcp: { address: "127.0.0.1:0", tls: {}, servers: [%[2]q], %[3]s } }
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { web: { rule: 'PathPrefix("/")', service: web, tls: {} } }
  services: { web: { loadBalancer: { servers: [ { url: "http://%[2]s" } ], %[3]s } } }
`, ca.Server("a.test").BothFile, server, "serversTransport: { proxyProtocol: { tlvs: [serverName, alpn, tls] } }"))
	for _, name := range []string{"tcp", "web"} {
		conn := tls.Client(dial(t, addressOf(t, w, name)), &tls.Config{RootCAs: ca.Pool(), ServerName: "a.test"})
		send(t, conn, "GET / HTTP/1.0\r\nHost: a.test\r\n\r\n")
		response, _ := io.ReadAll(conn)
		wantParts(t, strings.ToLower(string(response)), "authority: a.test")
	}
}

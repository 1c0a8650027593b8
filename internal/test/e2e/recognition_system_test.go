//go:build system

package e2e_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// No service has a health check or a name that reveals its protocol.
const recognizedRoutes = `
tcp:
  routers:
    a: { entryPoints: [a], rule: "HostSNI(%[1]s)", service: a }
    b: { entryPoints: [b], rule: "HostSNI(%[1]s)", service: b }
  services:
    a: { loadBalancer: { %[2]s, %[3]s } }
    b: { loadBalancer: { %[2]s, %[4]s } }
udp:
  routers: { c: { entryPoints: [c], service: c } }
  services: { c: { loadBalancer: { %[5]s } } }
`

const recognizedEntrypoints = `
entryPoints:
  a: { address: "127.0.0.1:7001" }
  b: { address: "127.0.0.1:7002" }
  c: { address: "127.0.0.1:7003/udp", udp: { maxSessionsPerSource: 16 } }
resolvers: { default: { nameservers: ["192.0.2.1"] } }
`

func TestProtocolsWithEverySource(t *testing.T) {
	if !weirtest.Isolated(t) { // the servers need their standard ports
		return
	}
	const ip = "192.0.2.1"
	weirtest.Run(t, "ip", "address", "add", ip+"/32", "dev", "lo")
	cert := weirtest.CA(t).Server("host.weir.test")
	mariadb := weirtest.MariaDB(t, weirtest.MariaDBOptions{
		TLS: cert, Bind: ip, Port: 3306, Flags: []string{"--skip-name-resolve"},
	})
	postgres := weirtest.Postgres(t, weirtest.PostgresOptions{TLS: cert, Host: ip, Port: 5432})
	args := strings.Fields("--no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/test/ --bind-interfaces " +
		"--listen-address=" + ip + " --host-record=host.weir.test," + ip)
	for _, port := range []int{3306, 5432, 53} {
		args = append(args, fmt.Sprintf("--srv-host=_p%d._tcp.weir.test,host.weir.test,%[1]d", port))
	}
	weirtest.Start(t, "dnsmasq", args, func() bool { return queryFromNewPort(t, ip+":53") == nil })

	listed := func(port int) string { return fmt.Sprintf(`servers: [ { address: "%s:%d" } ]`, ip, port) }
	for source, servers := range map[string]func(port int) string{
		"addresses": listed,
		"provider":  listed,
		"names":     func(port int) string { return fmt.Sprintf(`servers: [ { address: "host.weir.test:%d" } ]`, port) },
		"SRV": func(port int) string {
			return fmt.Sprintf("discovery: { dnsSRV: { name: _p%d._tcp.weir.test } }", port)
		},
		"file": func(port int) string {
			path := filepath.Join(t.TempDir(), "servers.yaml")
			if err := os.WriteFile(path, fmt.Appendf(nil, `["%s:%d"]`, ip, port), 0o644); err != nil {
				t.Error(err)
			}
			return fmt.Sprintf("discovery: { file: { path: %q } }", path)
		},
	} {
		t.Run(source, func(t *testing.T) {
			const keys = "activeStandby: true, connect: { timeout: 1m }, serversTransport: { tls: { insecureSkipVerify: true } }"
			routes := fmt.Sprintf(recognizedRoutes, "`*`", keys, servers(3306), servers(5432), servers(53))
			config := recognizedEntrypoints + routes
			if source == "provider" {
				provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					_, _ = io.WriteString(w, routes)
				}))
				t.Cleanup(provider.Close)
				config = recognizedEntrypoints + fmt.Sprintf("providers: { http: { endpoint: %q } }\n", provider.URL)
			}
			mariadb.Query("SET GLOBAL userstat = 1; FLUSH USER_STATISTICS")
			weirtest.Weir(t, config)

			got := weirtest.Run(t, "mariadb", "--no-defaults", "--skip-ssl", "-h", "127.0.0.1", "-P", "7001", "-u", "root",
				"-e", "SHOW STATUS LIKE 'Ssl_version'")
			if !strings.Contains(got, "TLSv1") {
				t.Errorf("MariaDB reports %q, want TLS", got)
			}
			weirtest.Eventually(t, time.Minute, func() bool {
				return strings.Contains(mariadb.Query("SELECT user FROM information_schema.user_statistics"), "weir")
			}, "the implied check logs in to MariaDB")
			got = weirtest.Run(t, "psql", "-XAt", postgres.DSN("127.0.0.1:7002", "sslmode=prefer"),
				"-c", "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()")
			if strings.TrimSpace(got) != "t" {
				t.Errorf("PostgreSQL reports ssl = %q, want t", got)
			}
			for i := range 64 {
				if err := queryFromNewPort(t, "127.0.0.1:7003"); err != nil {
					t.Fatalf("DNS query %d: %v", i, err)
				}
			}
		})
	}
}

// queryFromNewPort sends a DNS query and waits for a response. The port stays in use until the test ends.
func queryFromNewPort(t *testing.T, addr string) error {
	conn, err := net.Dial("udp", addr)
	if err != nil {
		return err
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	const query = "\x00\x01\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x04host\x04weir\x04test\x00\x00\x01\x00\x01"
	if _, err := io.WriteString(conn, query); err != nil {
		return err
	}
	_, err = conn.Read(make([]byte, 512))
	return err
}

//go:build system

package e2e_test

import (
	"bufio"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const offloadConfig = `
accessLog: { format: json, path: %q }
engine: { loops: 2, maxConnections: 20000 }
entryPoints: { tls: { address: ":443", forwarding: kernel, transport: { lifeCycle: { graceTimeOut: 1s } } } }
tcp:
  routers:
    cache: { rule: "HostSNI(~cache.test~) && ALPN(~resp~)", tls: { passthrough: true }, service: cache }
    db: { rule: "HostSNI(~db.test~)", tls: { passthrough: true }, service: db }
    web: { rule: "HostSNI(~web.test~)", tls: { passthrough: true }, service: web }
  services:
    cache: { loadBalancer: { servers: [ { address: %q } ] } }
    db: { loadBalancer: { servers: [ { address: %q } ] } }
    web:
      loadBalancer:
        servers: [ { address: %q } ]
        serversTransport: { proxyProtocol: { version: 1 } }
        healthCheck: { type: tcp, interval: 100ms, timeout: 2s, fall: 1, rise: 1 }
        onUnhealthy: close
`

// offloadScene has a client, weir and TLS servers on three hosts.
type offloadScene struct {
	*testing.T
	ca               *weirtest.Authority
	client, balancer *weirtest.Host
	weir             *weirtest.UpgradableWeir
	db               *weirtest.PostgresServer
	web              *weirtest.Backend // sends its PROXY header back
	config, log      string
}

func newOffloadScene(t *testing.T) *offloadScene {
	network := weirtest.NewNetwork(t)
	s := &offloadScene{T: t, ca: weirtest.CA(t), client: network.Host(), balancer: network.Host()}
	servers, cert := network.Host(), s.ca.Server("cache.test", "db.test", "web.test")
	cache := weirtest.Redis(servers.T(t), weirtest.RedisOptions{TLS: cert, Args: []string{"--maxclients", "11000"}})
	s.db = namedPostgres(servers.T(t), "orders", cert)
	pair, err := tls.LoadX509KeyPair(cert.CertFile, cert.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	s.web = servers.Serve(8443, func(conn net.Conn) {
		var header strings.Builder
		for err := error(nil); err == nil && !strings.HasSuffix(header.String(), "\n"); {
			_, err = io.CopyN(&header, conn, 1)
		}
		secure := tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{pair}})
		_, _ = io.Copy(secure, io.MultiReader(strings.NewReader(header.String()), secure))
	})
	s.log = filepath.Join(t.TempDir(), "access.log")
	s.config = fmt.Sprintf(strings.ReplaceAll(offloadConfig, "~", "`"), s.log, cache.Addr, s.db.Addr, s.web.Addr)
	s.weir = s.balancer.WeirToUpgrade(s.config)
	return s
}

func (s *offloadScene) dial(name string) net.Conn {
	s.Helper()
	conn, err := s.client.Dial(s.Context(), "tcp", s.balancer.Addr.String()+":443")
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(soon))
	secure := tls.Client(conn, &tls.Config{RootCAs: s.ca.Pool(), ServerName: name, NextProtos: []string{"resp"}})
	if err := secure.Handshake(); err != nil {
		s.Fatal(err)
	}
	return secure
}

// echo sends random data through Redis on all connections at once.
func (s *offloadScene) echo(conns ...net.Conn) {
	s.Helper()
	texts := make([]string, len(conns))
	for i, conn := range conns {
		texts[i] = strings.Repeat(rand.Text(), 100)
		_ = conn.SetDeadline(time.Now().Add(soon))
		_, _ = fmt.Fprintf(conn, "ECHO %s\r\n", texts[i])
	}
	for i, conn := range conns {
		want := fmt.Sprintf("$%d\r\n%s\r\n", len(texts[i]), texts[i])
		if got, err := io.ReadAll(io.LimitReader(conn, int64(len(want)))); string(got) != want {
			s.Fatalf("connection %d: %.40q, %v", i, got, err)
		}
	}
}

func (s *offloadScene) run(args ...string) string {
	s.Helper()
	return weirtest.Run(s.balancer.T(s), "env", append([]string{s.weir.Program}, append(args, "--admin", s.weir.Admin)...)...)
}

func (s *offloadScene) awaitMetric(name string, want int) {
	s.Helper()
	awaitMetric(s.T, s.weir.WeirProcess, name, float64(want))
}

func (s *offloadScene) expectEnd(conn net.Conn) {
	s.Helper()
	_ = conn.SetDeadline(time.Now().Add(soon))
	if _, err := conn.Read([]byte{0}); err != io.EOF && !errors.Is(err, syscall.ECONNRESET) {
		s.Fatalf("the connection has not ended: %v", err)
	}
}

// TestOffload follows offloaded connections through a crash, an upgrade, a reload, admin commands and a stop.
func TestOffload(t *testing.T) {
	t.Parallel()
	pins := weirtest.PrivateBPFFS(t)
	s := newOffloadScene(t)
	dsn := s.db.DSN("db.test:443", "sslmode=require hostaddr="+s.balancer.Addr.String())
	if got := weirtest.Run(s.client.T(t), "psql", dsn, "-Atc", "SELECT repeat('x', 1000000)"); len(got) < 1e6 {
		t.Errorf("psql prints %.100s", got)
	}
	if r := awaitLog(t, s.log, 1)[0]; r.SNI != "db.test" || r.BytesOut < 1e6 || r.BytesOut > 1.1e6 {
		t.Errorf("record %+v", r)
	}
	web, conns := s.dial("web.test"), make([]net.Conn, 20)
	if header, err := bufio.NewReader(web).ReadString('\n'); !strings.HasPrefix(header, "PROXY TCP4 10.99.0.1 10.99.0.2 ") {
		t.Errorf("the server got %q, %v", header, err)
	}
	if weirtest.Soak() {
		conns = make([]net.Conn, 10_000)
	}
	for i := range conns {
		conns[i] = s.dial("cache.test")
	}
	brief := s.dial("cache.test")
	s.awaitMetric("weir_offload_connections_total", len(conns)+3)

	s.weir.Kill()
	s.web.Refuse()
	s.echo(brief)
	_ = brief.Close()
	s.echo(conns...)
	s.weir.Start()
	s.expectEnd(web) // its server went down while weir was dead
	records := make(map[string]record)
	for _, r := range awaitLog(t, s.log, 3) {
		records[r.ClientAddr] = r
	}
	if r := records[brief.LocalAddr().String()]; r.RouterName != "cache" ||
		r.SNI != "cache.test" || r.ALPN != "resp" || r.BytesIn < 2600 {
		t.Errorf("record of a connection that ended while weir was dead: %+v", r)
	}
	s.web.Accept()
	awaitHealth(t, s.weir.WeirProcess, s.web.Addr, "up")
	web = s.dial("web.test")
	_, _ = bufio.NewReader(web).ReadString('\n')
	s.awaitMetric("weir_active_connections", len(conns)+1)
	s.run("upgrade")
	s.echo(conns...)
	s.awaitMetric("weir_old_processes", 0)
	s.awaitMetric("weir_active_connections", len(conns)+1)
	s.awaitMetric("weir_offload_entries", len(conns)+1)
	if sockets := weirtest.Run(s.balancer.T(t), "ss", "-Htn", "dst", "10.99.0.3"); strings.Count(sockets, "ESTAB") <= len(conns) {
		t.Errorf("not all ports are reserved:\n%.2000s", sockets)
	}
	s.echo(conns...)

	s.web.Refuse()
	s.expectEnd(web)
	s.run("drain", "cache", "--over", "1s", "--wait")
	for _, conn := range conns {
		s.expectEnd(conn)
	}
	s.awaitMetric("weir_offload_entries", 0)
	s.run("undrain", "cache")
	conn := s.dial("cache.test")
	if list := s.run("connections"); !strings.Contains(list, conn.LocalAddr().String()) {
		t.Errorf("weir connections prints:\n%s", list)
	}
	s.run("connections", "close", "--service", "cache", "--yes")
	s.expectEnd(conn)

	conn = s.dial("cache.test")
	s.weir.Write(strings.Replace(s.config, "kernel", "relay", 1))
	s.run("reload")
	s.echo(conn, s.dial("cache.test"))
	s.awaitMetric("weir_offload_entries", 1)
	_ = syscall.Kill(s.weir.Serving(), syscall.SIGTERM)
	s.expectEnd(conn)
	weirtest.Eventually(t, soon, func() bool {
		left, err := filepath.Glob(pins + "/weir_*")
		return err == nil && len(left) == 0
	}, "the pins are removed")
	s.checkWithoutCapabilities()
}

func (s *offloadScene) checkWithoutCapabilities() {
	s.weir.Write(s.config)
	const drop, want = "--bounding-set=-bpf,-sys_admin", "CAP_BPF"
	out, _ := s.balancer.Command("setpriv", drop, s.weir.Program, "check", "--host", "-c", s.weir.File).CombinedOutput()
	if !strings.Contains(string(out), want) {
		s.Errorf("weir check --host prints:\n%s", out)
	}
	s.balancer.Start("setpriv", []string{drop, s.weir.Program, "run", "-c", s.weir.File}, nil, func(p *weirtest.Process) bool {
		return strings.Contains(p.Log(), want) && strings.Contains(p.Log(), "msg=serving")
	})
	s.echo(s.dial("cache.test"))
	s.awaitMetric(`weir_offload_fallbacks_total{reason="capabilities"}`, 1)
}

const plainOffloadConfig = `
entryPoints:
  mysql: { address: ":3306", forwarding: offload }
  postgres: { address: ":5432", forwarding: offload }
  echo: { address: ":7", forwarding: offload, proxyProtocol: { trustedIPs: 192.0.2.1 } }
tcp:
  routers:
    mysql: { entryPoints: mysql, rule: "HostSNI(~*~)", service: mysql }
    postgres: { entryPoints: postgres, rule: "PostgresUser(~postgres~)", service: postgres }
    echo: { entryPoints: echo, rule: "HostSNI(~*~)", service: echo, middlewares: few }
  middlewares: { few: { inFlightConn: { amount: 5 } } }
  services:
    mysql: { loadBalancer: { servers: [ { address: %q } ] } }
    postgres: { loadBalancer: { servers: [ { address: %q } ], holdFor: 10s } }
    echo: { loadBalancer: { servers: [ { address: %q } ], serversTransport: { proxyProtocol: { version: 1 } } } }
`

// TestPlainOffload offloads connections without TLS, in which the server speaks first or weir changes the first bytes.
func TestPlainOffload(t *testing.T) {
	t.Parallel()
	weirtest.PrivateBPFFS(t)
	network := weirtest.NewNetwork(t)
	s, servers := &offloadScene{T: t, client: network.Host(), balancer: network.Host()}, network.Host()
	mysql := weirtest.MariaDB(servers.T(t), weirtest.MariaDBOptions{})
	postgres := weirtest.Postgres(servers.T(t), weirtest.PostgresOptions{})
	echo := servers.Serve(7, func(conn net.Conn) { _, _ = io.Copy(conn, conn) })
	config := strings.ReplaceAll(plainOffloadConfig, "~", "`")
	s.weir = s.balancer.WeirToUpgrade(fmt.Sprintf(config, mysql.Addr, postgres.Addr, echo.Addr))
	host := s.balancer.Addr.String()

	const query = "SELECT repeat('x', 1000000)"
	for i, line := range [][]string{
		{"mariadb", "--no-defaults", "-h", host, "-u", "weir", "-Ne", query},
		{"psql", postgres.DSN(host+":5432", "sslmode=disable"), "-Atc", query},
	} {
		if got := weirtest.Run(s.client.T(t), line[0], line[1:]...); strings.Count(got, "x") != 1e6 {
			t.Errorf("%s prints %.100q in %d bytes, want a million x", line[0], got, len(got))
		}
		s.awaitMetric("weir_offload_connections_total", i+1)
	}

	conn, err := s.client.Dial(t.Context(), "tcp", host+":7")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	r := bufio.NewReader(conn)
	exchange := func(request, want string) {
		t.Helper()
		_ = conn.SetDeadline(time.Now().Add(soon))
		_, _ = io.WriteString(conn, request) // after an error, the read fails too
		if got, err := r.ReadString('\n'); !strings.HasPrefix(got, want) {
			t.Fatalf("got %q (%v), want %q", got, err, want)
		}
	}
	exchange("", "PROXY TCP4 10.99.0.1 10.99.0.2 ")
	exchange("PROXY TCP4 192.0.2.7 192.0.2.8 1 2\r\nuntrusted\n", "untrusted\n")
	for range 10 {
		exchange("request\n", "request\n")
	}
	s.awaitMetric("weir_offload_connections_total", 3)
	s.run("upgrade")
	s.awaitMetric("weir_old_processes", 0)
	exchange("upgraded\n", "upgraded\n")
	s.run("connections", "close", "--service", "echo", "--yes")
	s.expectEnd(conn)
}

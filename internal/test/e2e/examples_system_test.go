//go:build system

package e2e_test

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// startExample starts weir with an example. changes has pairs of a text in the example, such as an address, and what stands there in
// the test. Health checks are patient, since a slow server is no dead one here.
func startExample(t testing.TB, name string, changes ...string) *weirtest.WeirProcess {
	t.Helper()
	config := readExample(t, filepath.Join(examplesDir, name, "weir.yaml"))
	for i := 0; i < len(changes); i += 2 {
		if !strings.Contains(config, changes[i]) {
			t.Fatalf("example %s does not contain %q", name, changes[i])
		}
		config = strings.ReplaceAll(config, changes[i], changes[i+1])
	}
	if left := regexp.MustCompile(`10\.0\.0\.\d+|": ?\d+"`).FindString(config); left != "" {
		t.Fatalf("the test of example %s does not replace %s", name, left)
	}
	config = regexp.MustCompile(`(healthCheck: \{.*), timeout: \w+`).ReplaceAllString(config, "$1")
	config = regexp.MustCompile(`(healthCheck:\n(?: +\w+: .*\n)*?) +timeout: .*\n`).ReplaceAllString(config, "$1")
	config = regexp.MustCompile(`healthCheck: \{ *`).ReplaceAllString(config, "healthCheck: { timeout: 1m, ")
	config = regexp.MustCompile(`(?m)^( +)healthCheck:\n`).ReplaceAllString(config, "${1}healthCheck:\n${1}  timeout: 1m\n")
	w := weirtest.Weir(t, strings.ReplaceAll(config, ", }", " }"))
	if name == "galera" { // its tests start with a server or a node missing
		return w
	}
	weirtest.Await(t, soon, func() string {
		var status admin.Status
		var servers []admin.Backend
		w.JSON("/api/v1/backends", &servers)
		w.JSON("/api/v1/status", &status)
		unchecked := func(b admin.Backend) bool { return b.WantedRole != "" && b.Health == "unknown" }
		if len(status.Problems) == 0 && !slices.ContainsFunc(servers, unchecked) {
			return ""
		}
		return fmt.Sprintf("example %s has the problems %+v, want none and all roles known", name, status.Problems)
	})
	return w
}

// startExample starts an example on the balancer.
func (s *lan) startExample(t *testing.T, name string, changes ...string) *weirtest.WeirProcess {
	t.Helper()
	w := startExample(s.balancer.T(t), name, changes...)
	s.awaitKernel(t, w)
	return w
}

// eventuallyRun waits until a program prints a text.
func eventuallyRun(t testing.TB, want, program string, args ...string) {
	t.Helper()
	got := ""
	weirtest.Eventually(t, soon, func() bool {
		out, err := weirtest.TryRun(t, program, args...)
		got = strings.TrimSpace(out)
		return err == nil && got == want
	}, fmt.Sprintf("%s prints %q", program, want))
}

func TestExampleWebsite(t *testing.T) {
	t.Parallel()
	addrs := [3]string{weirtest.FreeAddr(t), weirtest.FreeAddr(t), weirtest.FreeAddr(t)}
	var servers strings.Builder
	for i, addr := range addrs {
		fmt.Fprintf(&servers, "server { listen %s; location / { return 200 'server %d'; } }\n", addr, i+1)
	}
	weirtest.Nginx(t, weirtest.NginxOptions{HTTP: servers.String(), Listen: addrs[:]})
	ca := weirtest.CA(t)
	cert := ca.Server("shop.example.com")
	web, secure := weirtest.FreeAddr(t), weirtest.FreeAddr(t)
	startExample(t, "website", `":80"`, `"`+web+`"`, `":443"`, `"`+secure+`"`,
		// A certificate file replaces Let's Encrypt, which no test may contact.
		"tls:\n        certResolver: letsencrypt", "tls: {}",
		"certificatesResolvers:\n  letsencrypt:\n    acme:\n      httpChallenge:\n        entryPoint: web",
		fmt.Sprintf("tls: { certificates: [ { certFile: %q, keyFile: %q } ] }", cert.CertFile, cert.KeyFile),
		"10.0.0.1:8080", addrs[0], "10.0.0.2:8080", addrs[1], "10.0.0.3:8080", addrs[2])
	curl := func(url string) []string {
		return []string{"-sSL", "--noproxy", "*", "--cacert", ca.File, "--resolve", "shop.example.com:" + portOf(web) + ":127.0.0.1",
			"--resolve", "shop.example.com:" + portOf(secure) + ":127.0.0.1", url}
	}
	eventuallyRun(t, "server 3", "curl", curl("http://shop.example.com:"+portOf(web)+"/api/items")...)
	page := weirtest.Run(t, "curl", curl("https://shop.example.com:"+portOf(secure)+"/")...)
	if page != "server 1" && page != "server 2" {
		t.Errorf("the page comes from %q", page)
	}
}

// TestExamplePostgreSQL promotes a replica while clients write through one port and read through the other.
func TestExamplePostgreSQL(t *testing.T) {
	t.Parallel()
	s := newLAN(t, 1)
	on := s.servers[0].T(t)
	first := weirtest.Postgres(on, weirtest.PostgresOptions{TLS: weirtest.CA(t).Server("db.test"), Auth: "scram-sha-256"})
	first.Query("CREATE ROLE weir LOGIN PASSWORD 'tell me'; ALTER ROLE postgres PASSWORD 'tell me'; CREATE TABLE items AS SELECT 42 AS n")
	second := weirtest.Postgres(on, weirtest.PostgresOptions{Auth: "scram-sha-256", ReplicaOf: first})
	third := weirtest.Postgres(on, weirtest.PostgresOptions{Auth: "scram-sha-256", ReplicaOf: first})
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("tell me\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	w := s.startExample(t, "postgresql", `write: { address: ":5432" }`, s.listenBothWays("write", 0), "[write]", "[write, write-kernel]", `address: ":5433"`, s.listen("relay", 0),
		"postgres.password", password, "10.0.0.1:5432", first.Addr, "10.0.0.2:5432", second.Addr, "10.0.0.3:5432", third.Addr)
	query := func(entrypoint, statement string) []string {
		return []string{"-XAtq", "-d", first.DSN(addressOf(t, w, entrypoint), "password='tell me'"), "-c", statement}
	}
	client := s.client.T(t)
	const port = "SELECT inet_server_port()"
	eventuallyRun(client, portOf(first.Addr), "psql", query("write", port)...)
	eventuallyRun(client, portOf(first.Addr), "psql", query("write-kernel", port)...)
	eventuallyRun(client, "t", "psql", query("read", "SELECT pg_is_in_recovery()")...)
	weirtest.Run(client, "psql", query("write", "INSERT INTO items VALUES (43)")...)
	first.Stop()
	second.Query("SELECT pg_promote()")
	for _, entrypoint := range []string{"write", "write-kernel"} {
		if entrypoint == "write-kernel" {
			s.left(t, "kernel", entrypoint, first.Addr)
		}
		got := weirtest.Run(client, "psql", query(entrypoint, "INSERT INTO items VALUES (44) RETURNING inet_server_port()")...) // it waits, and does not fail
		if strings.TrimSpace(got) != portOf(second.Addr) {
			t.Errorf("after the promotion of %s, port %s writes", second.Addr, got)
		}
	}
	first.Start() // as the primary that it was
	for range 5 {
		eventuallyRun(client, portOf(second.Addr), "psql", query("write", port)...)
		eventuallyRun(client, portOf(second.Addr), "psql", query("write-kernel", port)...)
		if got := weirtest.Run(client, "psql", query("read", port)...); strings.TrimSpace(got) == portOf(first.Addr) {
			t.Error("the old primary is read")
		}
	}
}

func TestExampleRedis(t *testing.T) {
	t.Parallel()
	s := newLAN(t, 1)
	on, client := s.servers[0].T(t), s.client.T(t)
	first := weirtest.Redis(on, weirtest.RedisOptions{})
	second := weirtest.Redis(on, weirtest.RedisOptions{Args: []string{"--replicaof", strings.Replace(first.Addr, ":", " ", 1)}})
	sentinel := weirtest.RedisSentinel(on, "mymaster", first.Addr)
	lost1, lost2 := weirtest.RedisSentinel(on, "mymaster", first.Addr), weirtest.RedisSentinel(on, "mymaster", first.Addr)
	w := s.startExample(t, "redis", `master:   { address: ":6379" }`, s.listenBothWays("master", 0), `replicas: { address: ":6380" }`, s.listenBothWays("replicas", 0),
		"[master]", "[master, master-kernel]", "[replicas]", "[replicas, replicas-kernel]", "10.0.0.1:6379", first.Addr, "10.0.0.2:6379", second.Addr,
		"10.0.0.1:26379", sentinel.Addr, "10.0.0.2:26379", lost1.Addr, "10.0.0.3:26379", lost2.Addr)
	lost1.Kill()
	lost2.Kill()
	ask := func(addr string, command ...string) []string {
		host, port, _ := net.SplitHostPort(addr)
		return append([]string{"-h", host, "-p", port}, command...)
	}
	eachWay := func(do func(master, replicas string)) {
		do(addressOf(t, w, "master"), addressOf(t, w, "replicas"))
		do(addressOf(t, w, "master-kernel"), addressOf(t, w, "replicas-kernel"))
	}
	eachWay(func(master, replicas string) {
		eventuallyRun(client, "OK", "redis-cli", ask(master, "SET", "basket", "apples")...)
		eventuallyRun(client, "apples", "redis-cli", ask(replicas, "GET", "basket")...)
	})
	eventuallyRun(client, "OK", "redis-cli", ask(sentinel.Addr, "SENTINEL", "FAILOVER", "mymaster")...) // it has to find the replica first
	weirtest.Eventually(t, soon, func() bool {                                                          // the old master takes writes for ten seconds, and loses them
		return strings.Contains(weirtest.Run(client, "redis-cli", ask(sentinel.Addr, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")...), portOf(second.Addr))
	}, "Sentinel names the new master")
	weirtest.Eventually(t, soon, func() bool { return backendAt(t, w, first.Addr).Health == "down" }, "the old master is left")
	s.left(t, "kernel", "master-kernel", first.Addr)
	eachWay(func(master, replicas string) {
		weirtest.Run(client, "redis-cli", ask(master, "SET", "basket", "pears")...)
		eventuallyRun(client, "pears", "redis-cli", ask(second.Addr, "GET", "basket")...)
		eventuallyRun(client, "pears", "redis-cli", ask(replicas, "GET", "basket")...)
		weirtest.Run(client, "redis-cli", ask(master, "SET", "basket", "apples")...)
	})
}

func TestExampleDNS(t *testing.T) {
	t.Parallel()
	zone := weirtest.DNSZone{Origin: "example.com", Records: "@ A 192.0.2.1\nshop A 192.0.2.7"}
	s := newLAN(t, 1)
	first, second := weirtest.Knot(s.servers[0].T(t), zone), weirtest.NSD(s.servers[0].T(t), zone)
	inBothWays(t, func(t *testing.T, by forwarding) {
		port := weirtest.FreePort(s.balancer.T(t))
		s.startExample(t, "dns", `address: ":53/udp"`, s.listen("relay", fmt.Sprint(port, "/udp")), `address: ":53/tcp"`, s.listen(by, fmt.Sprint(port, "/tcp")),
			"10.0.0.1:53", first.Addr, "10.0.0.2:53", second.Addr, "healthCheck: {", "healthCheck: { interval: 100ms, ")
		dig := func(flag string) {
			t.Helper()
			eventuallyRun(s.client.T(t), "192.0.2.7", "dig", "@"+s.balancer.Addr.String(), "-p", strconv.Itoa(port), "+short", "+tries=1", "+time=2", flag, "shop.example.com")
		}
		flags := []string{"+notcp", "+tcp"}
		if by == "kernel" { // the example sends each datagram to another server, which takes a relay
			flags = flags[1:]
		}
		for _, flag := range flags {
			dig(flag)
		}
		first.Stop()
		for range 10 {
			dig(flags[0])
		}
		first.Start()
	})
}

func TestExampleSyslog(t *testing.T) {
	t.Parallel()
	s := newLAN(t, 1)
	lines := make(chan string, 100)
	collector := func() string {
		on := s.servers[0].T(t)
		addr := weirtest.FreeAddr(on) // for both protocols
		weirtest.ServeUDPAt(on, addr, func(_ netip.AddrPort, datagram []byte) [][]byte {
			lines <- string(datagram)
			return nil
		})
		weirtest.ServeAt(on, addr, func(conn net.Conn) {
			for {
				line, err := readLine(conn)
				if err != nil {
					return
				}
				lines <- line
			}
		})
		return addr
	}
	first, second := collector(), collector()
	inBothWays(t, func(t *testing.T, by forwarding) {
		port := weirtest.FreePort(s.balancer.T(t))
		s.startExample(t, "syslog", `address: ":514/udp"`, s.listen("relay", fmt.Sprint(port, "/udp")), `address: ":514/tcp"`, s.listen(by, fmt.Sprint(port, "/tcp")),
			"10.0.0.1:514", first, "10.0.0.2:514", second)
		for _, protocol := range []string{"--udp", "--tcp"} {
			weirtest.Run(s.client.T(t), "logger", "--server", s.balancer.Addr.String(), "--port", strconv.Itoa(port), protocol, "--rfc5424", "order 17 shipped by "+protocol)
			select {
			case line := <-lines:
				if !strings.Contains(line, "order 17 shipped by "+protocol) {
					t.Errorf("the collector got %q", line)
				}
			case <-time.After(soon):
				t.Fatalf("no line arrives over %s", protocol)
			}
		}
	})
}

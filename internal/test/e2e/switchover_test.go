//go:build system && switchover

package e2e_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// haproxyHead begins each configuration of HAProxy.
const haproxyHead = `defaults
  mode tcp
  timeout connect 5s
  timeout client 1h
  timeout server 1h
`

// TestSwitchover measures what a client that writes all the time notices of a planned switchover, behind weir with its examples and behind
// HAProxy with the checks that its users write for the same task. It prints the rows of a table.
func TestSwitchover(t *testing.T) {
	rows := []string{"| database | balancer | longest pause | failed writes | of these, sent to a replica | lost writes | lines |\n|---|---|--:|--:|--:|--:|--:|"}
	for _, scene := range []struct {
		name string
		run  func(t *testing.T, haproxy bool) (w *writer, lost, lines int)
	}{{"PostgreSQL", switchPostgres}, {"Galera", switchGalera}, {"Redis with Sentinel", switchRedis}} {
		for _, haproxy := range []bool{false, true} {
			balancer := map[bool]string{false: "weir", true: "HAProxy"}[haproxy]
			t.Run(scene.name+" "+balancer, func(t *testing.T) {
				w, lost, lines := scene.run(t, haproxy)
				rows = append(rows, fmt.Sprintf("| %s | %s | %.1f s | %d | %d | %d | %d |", scene.name, balancer, w.pause.Seconds(), w.failed, w.refused, lost, lines))
				t.Logf("%d writes, errors: %q", w.written, w.errors)
			})
		}
	}
	t.Log("\n" + strings.Join(rows, "\n"))
}

// countLines returns the number of lines that are neither empty nor a comment.
func countLines(texts ...string) (n int) {
	for line := range strings.Lines(strings.Join(texts, "\n")) {
		if line = strings.TrimSpace(line); line != "" && (line[0] != '#' || strings.HasPrefix(line, "#!")) {
			n++
		}
	}
	return n
}

// exampleLines returns how many an example has.
func exampleLines(t *testing.T, name string) int {
	return countLines(readExample(t, filepath.Join(examplesDir, name, "weir.yaml")))
}

// writer writes one row after the other in one session, and begins another one when that fails.
type writer struct {
	begin     func() (io.ReadWriteCloser, error) // a session that answers each line with one
	statement func(n int) string
	ok        func(answer string) bool
	rejects   string // what a replica says

	written, failed, refused int
	pause                    time.Duration
	errors                   []string

	last       time.Time
	stop, done chan struct{}
}

func (w *writer) start() {
	w.stop, w.done = make(chan struct{}), make(chan struct{})
	go func() {
		defer close(w.done)
		var session io.ReadWriteCloser
		var answers *bufio.Reader
		for n := 1; ; n++ {
			select {
			case <-w.stop:
				if session != nil {
					session.Close()
				}
				return
			case <-time.After(5 * time.Millisecond):
			}
			if session == nil {
				s, err := w.begin()
				if err != nil {
					w.fail(err.Error())
					continue
				}
				session, answers = s, bufio.NewReader(s)
			}
			_, _ = io.WriteString(session, w.statement(n)+"\n") // the answer shows whether it has arrived
			answer, err := answers.ReadString('\n')
			if err == nil && w.ok(strings.TrimSpace(answer)) {
				now := time.Now()
				if w.written > 0 {
					w.pause = max(w.pause, now.Sub(w.last))
				}
				w.written, w.last = w.written+1, time.Now()
				continue
			}
			w.fail(fmt.Sprint(strings.TrimSpace(answer), err))
			session.Close()
			session = nil
		}
	}()
}

func (w *writer) fail(why string) {
	w.failed++
	if strings.Contains(why, w.rejects) {
		w.refused++
	}
	if !slices.Contains(w.errors, why) && len(w.errors) < 5 {
		w.errors = append(w.errors, why)
	}
}

// during returns when the writer has written before and after a change, and some time has passed for what happens late.
func (w *writer) during(t *testing.T, change func()) {
	time.Sleep(12 * time.Second) // HAProxy takes all servers for healthy until they have failed three checks
	w.start()
	time.Sleep(3 * time.Second)
	change()
	time.Sleep(time.Minute) // HAProxy may need half of it
	close(w.stop)
	<-w.done
	if time.Since(w.last) > 5*time.Second {
		t.Error("it does not write again")
	}
}

// sqlSession is a session of a command line client.
type sqlSession struct {
	cmd *exec.Cmd
	io.Writer
	io.Reader
	ends []io.Closer
}

func startSQL(t *testing.T, name string, args ...string) (io.ReadWriteCloser, error) {
	cmd := exec.Command(weirtest.Tool(t, name), args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	cmd.Stdout, cmd.Stderr = w, w
	err = cmd.Start()
	w.Close()
	return &sqlSession{cmd, in, r, []io.Closer{in, r}}, err
}

func (p *sqlSession) Close() error {
	for _, c := range p.ends {
		c.Close()
	}
	_ = p.cmd.Process.Kill()
	return p.cmd.Wait()
}

func switchPostgres(t *testing.T, haproxy bool) (w *writer, lost, lines int) {
	first := weirtest.Postgres(t, weirtest.PostgresOptions{})
	first.Query("CREATE ROLE weir LOGIN; CREATE TABLE items (n INT)")
	second := weirtest.Postgres(t, weirtest.PostgresOptions{ReplicaOf: first})
	third := weirtest.Postgres(t, weirtest.PostgresOptions{ReplicaOf: first})
	addr := weirtest.FreeAddr(t)
	if haproxy {
		script := filepath.Join(t.TempDir(), "primary.sh")
		const text = "#!/bin/sh\n[ \"$(psql -XAtq -h \"$3\" -p \"$4\" -U postgres -c 'SELECT pg_is_in_recovery()')\" = f ]\n"
		if err := os.WriteFile(script, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
		config := "global\n  external-check\n  insecure-fork-wanted\n" + haproxyHead + fmt.Sprintf(`listen primary
  bind %s
  option external-check
  external-check path "/usr/bin:/bin"
  external-check command %s
  default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions
  server a %s check
  server b %s check
  server c %s check
`, addr, script, first.Addr, second.Addr, third.Addr)
		weirtest.HAProxy(t, config, addr)
		lines = countLines(config, text)
	} else {
		password := filepath.Join(t.TempDir(), "password")
		if err := os.WriteFile(password, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		startExample(t, "postgresql", `":5432"`, `"`+addr+`"`, `":5433"`, `"127.0.0.1:0"`, "postgres.password", password,
			"10.0.0.1:5432", first.Addr, "10.0.0.2:5432", second.Addr, "10.0.0.3:5432", third.Addr)
		lines = exampleLines(t, "postgresql")
	}
	w = &writer{
		begin: func() (io.ReadWriteCloser, error) {
			return startSQL(t, "psql", "-XAtq", "-d", first.DSN(addr, "connect_timeout=30"))
		},
		statement: func(n int) string { return fmt.Sprintf("INSERT INTO items VALUES (%d) RETURNING 'done';", n) },
		ok:        func(answer string) bool { return answer == "done" }, rejects: "read-only",
	}
	weirtest.Eventually(t, soon, func() bool {
		_, err := weirtest.TryRun(t, "psql", "-d", first.DSN(addr, ""), "-c", "SELECT 1")
		return err == nil
	}, "the balancer serves")
	w.during(t, func() {
		first.Stop()
		second.Query("SELECT pg_promote()")
	})
	kept, _ := strconv.Atoi(strings.TrimSpace(second.Query("SELECT count(*) FROM items")))
	return w, max(0, w.written-kept), lines
}

func switchGalera(t *testing.T, haproxy bool) (w *writer, lost, lines int) {
	first, member := galeraNode(t, "127.0.0.2", "")
	first.Query("CREATE USER probe@'%' IDENTIFIED BY 'tell me'; CREATE USER shop@'%'; CREATE DATABASE shop; GRANT ALL ON shop.* TO shop@'%'; CREATE TABLE shop.items (n INT PRIMARY KEY)")
	second, _ := galeraNode(t, "127.0.0.3", member)
	third, _ := galeraNode(t, "127.0.0.4", member)
	addr := weirtest.FreeAddr(t)
	if haproxy {
		// clustercheck is a script that xinetd runs for each request. It asks the same.
		ports := make(map[*weirtest.MariaDBServer]string)
		for _, node := range []*weirtest.MariaDBServer{first, second, third} {
			ln, err := net.Listen("tcp", strings.Split(node.Addr, ":")[0]+":0")
			if err != nil {
				t.Fatal(err)
			}
			server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if out, err := node.TryQuery("SHOW STATUS LIKE 'wsrep_local_state'"); err != nil || !strings.HasSuffix(strings.TrimSpace(out), "\t4") {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
			})}
			go func() { _ = server.Serve(ln) }() // until it is closed
			t.Cleanup(func() { server.Close() })
			ports[node] = portOf(ln.Addr().String())
		}
		config := haproxyHead + fmt.Sprintf(`listen galera
  bind %s
  option httpchk
  default-server inter 12000 rise 3 fall 3
  server a %s check port %s
  server b %s check port %s backup
  server c %s check port %s backup
`, addr, first.Addr, ports[first], second.Addr, ports[second], third.Addr, ports[third])
		weirtest.HAProxy(t, config, addr)
		lines = countLines(config)
	} else {
		password := filepath.Join(t.TempDir(), "password")
		if err := os.WriteFile(password, []byte("tell me\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		startExample(t, "galera", `":3306"`, `"`+addr+`"`, "10.0.0.1:3306", first.Addr, "10.0.0.2:3306", second.Addr, "10.0.0.3:3306", third.Addr,
			"passwordFile: galera.password", "user: probe, passwordFile: "+password)
		lines = exampleLines(t, "galera")
	}
	client := []string{"--no-defaults", "--protocol=TCP", "-h", "127.0.0.1", "-P", portOf(addr), "-u", "shop", "-N", "-B", "--unbuffered"}
	w = &writer{
		begin:     func() (io.ReadWriteCloser, error) { return startSQL(t, "mariadb", client...) },
		statement: func(n int) string { return fmt.Sprintf("INSERT INTO shop.items VALUES (%d) RETURNING 'done';", n) },
		ok:        func(answer string) bool { return answer == "done" }, rejects: "1290",
	}
	weirtest.Eventually(t, soon, func() bool {
		_, err := weirtest.TryRun(t, "mariadb", append(client, "-e", "SELECT 1")...)
		return err == nil
	}, "the balancer serves")
	w.during(t, first.Stop)
	kept, _ := strconv.Atoi(strings.TrimSpace(second.Query("SELECT count(*) FROM shop.items")))
	return w, max(0, w.written-kept), lines
}

func switchRedis(t *testing.T, haproxy bool) (w *writer, lost, lines int) {
	first := weirtest.Redis(t, weirtest.RedisOptions{})
	second := weirtest.Redis(t, weirtest.RedisOptions{Args: []string{"--replicaof", "127.0.0.1 " + portOf(first.Addr)}})
	sentinel := weirtest.RedisSentinel(t, "mymaster", first.Addr)
	addr := weirtest.FreeAddr(t)
	if haproxy {
		config := haproxyHead + fmt.Sprintf(`listen master
  bind %s
  option tcp-check
  tcp-check send PING\r\n
  tcp-check expect string +PONG
  tcp-check send info\ replication\r\n
  tcp-check expect string role:master
  tcp-check send QUIT\r\n
  tcp-check expect string +OK
  default-server inter 1s on-marked-down shutdown-sessions
  server a %s check
  server b %s check
`, addr, first.Addr, second.Addr)
		weirtest.HAProxy(t, config, addr)
		lines = countLines(config)
	} else {
		startExample(t, "redis", `":6379"`, `"`+addr+`"`, `":6380"`, `"127.0.0.1:0"`, "10.0.0.1:6379", first.Addr, "10.0.0.2:6379", second.Addr,
			"10.0.0.1:26379", sentinel.Addr, "10.0.0.2:26379", weirtest.Refused(t), "10.0.0.3:26379", weirtest.Refused(t))
		lines = exampleLines(t, "redis")
	}
	w = &writer{
		begin:     func() (io.ReadWriteCloser, error) { return dialPatiently(addr) },
		statement: func(int) string { return "INCR items" },
		ok:        func(answer string) bool { return strings.HasPrefix(answer, ":") }, rejects: "READONLY",
	}
	cli := func(addr string, command ...string) string {
		return strings.TrimSpace(weirtest.Run(t, "redis-cli", append([]string{"-h", "127.0.0.1", "-p", portOf(addr)}, command...)...))
	}
	weirtest.Eventually(t, soon, func() bool {
		return strings.Contains(cli(sentinel.Addr, "SENTINEL", "REPLICAS", "mymaster"), portOf(second.Addr))
	}, "Sentinel knows the replica")
	w.during(t, func() {
		weirtest.Eventually(t, soon, func() bool { return cli(sentinel.Addr, "SENTINEL", "FAILOVER", "mymaster") == "OK" }, "Sentinel begins")
	})
	kept, _ := strconv.Atoi(cli(second.Addr, "GET", "items"))
	return w, max(0, w.written-kept), lines
}

// dialPatiently connects, and gives up a session in which nothing comes for too long.
func dialPatiently(addr string) (io.ReadWriteCloser, error) {
	conn, err := net.DialTimeout("tcp", addr, 30*time.Second)
	if err != nil {
		return nil, err
	}
	return conn, conn.SetDeadline(time.Now().Add(time.Minute))
}

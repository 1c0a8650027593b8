//go:build system

package weirtest

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestPostgres(t *testing.T) {
	ca := CA(t)
	p := Postgres(t, PostgresOptions{TLS: ca.Server("orders.db.test", "127.0.0.1"), Settings: map[string]string{"max_connections": "17"}})
	if got := strings.TrimSpace(p.Query("SHOW max_connections")); got != "17" {
		t.Errorf("max_connections is %q, want 17", got)
	}
	encrypted := p.DSN(p.Addr, "sslmode=verify-full sslrootcert="+ca.File)
	if got := strings.TrimSpace(Run(t, "psql", "-XAtc", "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()", encrypted)); got != "t" {
		t.Errorf("the connection is encrypted: %q, want t", got)
	}
	p.Kill()
	if out, err := TryRun(t, "psql", "-Xc", "SELECT 1", p.DSN(p.Addr, "")); err == nil {
		t.Errorf("a killed server answers: %s", out)
	}
	p.Start()
	p.Query("SELECT 1")
}

func TestMariaDB(t *testing.T) {
	ca := CA(t)
	m := MariaDB(t, MariaDBOptions{TLS: ca.Server("shop.db.test")})
	host, port, _ := net.SplitHostPort(m.Addr)
	out := Run(t, "mariadb", "--no-defaults", "--protocol=TCP", "--ssl", "-h", host, "-P", port, "-u", "weir", "-N", "-e", "SHOW STATUS LIKE 'Ssl_cipher'")
	if !strings.Contains(out, "TLS_") {
		t.Errorf("the connection is not encrypted: %q", out)
	}
}

func TestRedis(t *testing.T) {
	ca := CA(t)
	plain := Redis(t, RedisOptions{})
	if got := ask(t, dial(t, plain.Addr), "PING\r\n"); got != "+PONG\r\n" {
		t.Errorf("answer %q", got)
	}
	locked := Redis(t, RedisOptions{TLS: ca.Server("127.0.0.1"), Password: "secret"})
	if got := ask(t, tls.Client(dial(t, locked.Addr), &tls.Config{RootCAs: ca.Pool(), ServerName: "127.0.0.1"}), "PING\r\n"); !strings.HasPrefix(got, "-NOAUTH") {
		t.Errorf("answer %q, want -NOAUTH", got)
	}
}

func TestPausedServerHoldsItsConnections(t *testing.T) {
	r := Redis(t, RedisOptions{})
	conn := dial(t, r.Addr)
	r.Pause()
	if _, err := io.WriteString(conn, "PING\r\n"); err != nil {
		t.Fatal(err)
	}
	if err := conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	if n, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("a paused server answered: %d bytes, %v", n, err)
	}
	r.Resume()
	if err := conn.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if n, err := conn.Read(make([]byte, 16)); n == 0 {
		t.Fatalf("no answer after Resume: %v", err)
	}
}

func TestNginx(t *testing.T) {
	web, tcp := FreeAddr(t), FreeAddr(t)
	Nginx(t, NginxOptions{
		HTTP:   "server { listen " + web + "; location / { return 200 'hello'; } }",
		Stream: "server { listen " + tcp + "; proxy_pass " + web + "; }",
		Listen: []string{web, tcp},
	})
	for _, addr := range []string{web, tcp} {
		resp, err := http.Get("http://" + addr + "/")
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if string(body) != "hello" {
			t.Errorf("%s answers %q", addr, body)
		}
	}
	http.DefaultClient.CloseIdleConnections()
}

func TestHAProxy(t *testing.T) {
	addr, echo := FreeAddr(t), Serve(t, Echo)
	HAProxy(t, `
defaults
  mode tcp
  timeout connect 1s
  timeout client 10s
  timeout server 10s
listen l
  bind `+addr+`
  server s `+echo.Addr, addr)
	if got := ask(t, dial(t, addr), "ping"); got != "ping" {
		t.Errorf("answer %q", got)
	}
}

func TestStopLeavesNothingBehind(t *testing.T) {
	var pid int
	t.Run("server", func(t *testing.T) {
		r := Redis(t, RedisOptions{})
		pid = r.PID()
		r.Stop()
		if code := r.ExitCode(time.Second); code != 0 {
			t.Errorf("exit code %d after a polite stop", code)
		}
		r.Start()
		pid = r.PID()
	})
	if err := syscall.Kill(pid, 0); !errors.Is(err, syscall.ESRCH) {
		t.Errorf("the process is still there after its test: %v", err)
	}
}

func TestNetwork(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Fatal("this test makes network namespaces: run it as root")
	}
	n := NewNetwork(t)
	a, b := n.Host(), n.Host()
	var l net.Listener
	a.Do(func() {
		var err error
		if l, err = net.Listen("tcp", a.Addr.String()+":0"); err != nil {
			t.Error(err)
		}
	})
	if l == nil {
		t.FailNow()
	}
	defer l.Close()
	if outside, err := net.Listen("tcp", a.Addr.String()+":0"); !errors.Is(err, syscall.EADDRNOTAVAIL) {
		t.Errorf("the host's address is there outside its namespace: %v", err)
		if err == nil {
			outside.Close()
		}
	}
	var conn net.Conn
	b.Do(func() {
		fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Error(err)
			return
		}
		f := os.NewFile(uintptr(fd), "b")
		defer f.Close()
		if err := syscall.Connect(fd, &syscall.SockaddrInet4{Port: l.Addr().(*net.TCPAddr).Port, Addr: a.Addr.As4()}); err != nil {
			t.Error(err)
			return
		}
		conn, err = net.FileConn(f)
		if err != nil {
			t.Error(err)
		}
	})
	if conn == nil {
		t.FailNow()
	}
	defer conn.Close()
	peer, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	if got := peer.RemoteAddr().(*net.TCPAddr).IP.String(); got != b.Addr.String() {
		t.Errorf("the peer is %s, want %s", got, b.Addr)
	}
	if out, err := b.Command("ip", "-br", "addr").CombinedOutput(); err != nil || !strings.Contains(string(out), b.Addr.String()) {
		t.Errorf("ip addr on b: %v\n%s", err, out)
	}
}

func TestNode(t *testing.T) {
	n := Node(t, `
const [host, port] = process.argv[2].split(':');
require('http').createServer((req, res) => res.end('from node')).listen(port, host);
`)
	answer := ask(t, dial(t, n.Addr), "GET / HTTP/1.0\r\n\r\n")
	if !strings.HasPrefix(answer, "HTTP/1.1 200 ") || !strings.HasSuffix(answer, "from node") {
		t.Errorf("answer %q", answer)
	}
}

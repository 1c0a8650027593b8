//go:build system

package migrate_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestLikeOriginal takes each original and its translation through the same failures. Both must meet the scenario's
// expectations, and their clients must record the same results.
func TestLikeOriginal(t *testing.T) {
	t.Parallel()
	for name, scenario := range map[string]func(*lab){
		"patroni": patroni, "kubernetes": kubernetes, "redis": redis, "galera": galera, "web": web, "sni": sni,
		"udp": udp, "pair": pair, "restrictions": restrictions, "control": control,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			seen := make(map[string][]string)
			for _, side := range []string{"original", "weir"} {
				t.Run(side, func(t *testing.T) {
					l := newLab(t, side == "weir")
					scenario(l)
					seen[side] = l.seen
				})
			}
			if diff := cmp.Diff(seen["original"], seen["weir"]); diff != "" {
				t.Errorf("-original +weir:\n%s", diff)
			}
		})
	}
}

func patroni(l *lab) {
	l.servers(5432)
	apis := l.servers(8008)
	promote := func(primary *server) {
		for _, api := range apis {
			api.failing.Store("/primary")
		}
		primary.failing.Store("/replica")
	}
	promote(apis[0])
	l.start("patroni.cfg")
	writer, reader := l.get("http://lb:5000"), l.get("http://lb:5001")
	l.expect("s1", writer)
	l.expect("s2,s3", reader)
	l.expect("200", l.get("http://lb:7000/;csv"))
	promote(apis[1])
	l.expect("s2", writer)
	l.expect("s1,s3", reader)
	apis[2].Close()
	l.expect("s1", reader)
	l.record("writer", writer)
}

func kubernetes(l *lab) {
	apis, workers := l.servers(6443, l.withTLS), l.servers(30443)
	l.start("kubernetes-api.cfg", "cp1:", "127.0.1.1:", "cp2:", "127.0.1.2:", "cp3:", "127.0.1.3:")
	l.expect("s1,s2,s3", l.get("https://lb:8443"))
	apis[1].failing.Store("/readyz")
	l.expect("s1,s3", l.get("https://lb:8443"))
	l.expect("refused", l.get("https://[::1]:8443"))

	// The hashes differ, but each keeps a client on one server.
	ingress := l.get("http://lb:443")
	weirtest.Eventually(l, time.Minute, func() bool { return len(results(ingress)) == len("s1") }, "one server")
	workers[0].Close()
	l.expect("s2", ingress)
}

func redis(l *lab) {
	cli := func(args string) string {
		output, _ := l.host.Command("redis-cli", strings.Fields("-a example "+args)...).Output()
		return string(output)
	}
	for _, ip := range []string{"127.0.1.1", "127.0.1.2"} {
		args := []string{"--bind", ip, "--requirepass", "example", "--save", ""}
		weirtest.Start(l.host.T(l), "redis-server", args, func() bool { return cli("-h "+ip+" ping") == "PONG\n" })
	}
	cli("-h 127.0.1.2 replicaof 127.0.1.1 6379")
	l.servers(5672)
	l.start("redis.cfg", "check 30s", "check 1s") // a replica fails only by this timeout
	master := func() string { return regexp.MustCompile(`127\S+`).FindString(cli("-p 6380 config get bind")) }
	l.expect("127.0.1.1", master)
	cli("-h 127.0.1.2 replicaof no one")
	cli("-h 127.0.1.1 replicaof 127.0.1.2 6379")
	l.expect("127.0.1.2", master)
	l.expect("s1", l.get("http://lb:5673"))
}

func galera(l *lab) {
	l.servers(3307)
	checks := l.servers(9200)
	l.start("galera.cfg")
	client := l.get("http://lb:3306")
	l.expect("s1", client)
	checks[0].failing.Store("/")
	l.expect("s2", client)
	checks[0].failing.Store("")
	risen := checks[0].requests.Load() + 3
	weirtest.Eventually(l, time.Minute, func() bool { return checks[0].requests.Load() >= risen }, "s1 passes checks")
	l.record("a new client after s1 has returned", l.client(request{url: "http://lb:3306", from: "127.0.0.9"}))
	checks[1].Close()
	l.expect("s1", client)
}

func web(l *lab) {
	apps := l.servers(8080)
	l.servers(1883)
	proxy := l.start("web-and-mqtt.cfg")
	l.expect("s1,s2", l.get("https://lb"))
	l.expect("s3/assets//a/./b", l.get("https://lb/assets//a/./b"))
	l.expect("s1", l.get("https://127.0.0.1:8883"))
	l.record("redirect", l.get("http://lb/a?b=c"))

	apps[0].failing.Store("/")
	l.expect("s2", l.get("https://lb"))
	jar, err := cookiejar.New(nil)
	l.must(err)
	session := l.client(request{url: "https://lb", jar: jar})
	l.expect("s2", session)
	apps[0].failing.Store("")
	proxy.Stop()
	proxy.Start()
	l.expect("s1,s2", l.get("https://lb"))
	l.record("session after a restart", session)
}

func sni(l *lab) {
	servers := l.servers(8443, withProxyHeader, l.withTLS)
	l.start("sni.nginx.conf", "timeout 1s", "timeout 30s")
	l.expect("s1,s2", l.get("https://a.b.apps.example.com"))
	servers[0].Close()
	l.expect("s2", l.get("https://a.apps.example.com"))
	for _, url := range []string{"https://A.apps.example.com", "https://apps.example.com", "https://127.0.0.1", "http://lb:443"} {
		l.record(url, l.get(url))
	}
}

func udp(l *lab) {
	listen := func(address string, handle func(net.PacketConn, net.Addr)) {
		var conn net.PacketConn
		var err error
		l.host.Do(func() { conn, err = net.ListenPacket("udp", address) })
		l.must(err)
		l.Cleanup(func() { conn.Close() })
		go func() {
			for {
				_, from, err := conn.ReadFrom(make([]byte, 64))
				if err != nil {
					return
				}
				handle(conn, from)
			}
		}()
	}
	var silent, collected [2]atomic.Bool
	for i := range 2 {
		listen(fmt.Sprintf("127.0.1.%d:514", i+1), func(net.PacketConn, net.Addr) { collected[i].Store(true) })
		listen(fmt.Sprintf("127.0.1.%d:53", i+1), func(conn net.PacketConn, from net.Addr) {
			if !silent[i].Load() {
				conn.WriteTo(fmt.Append(nil, "s", i+1), from)
			}
		})
	}
	l.start("dns-syslog.nginx.conf")
	query := func() string {
		conn, err := l.host.Dial(l.Context(), "udp", "127.0.0.1:53")
		l.must(err)
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(time.Second / 2))
		fmt.Fprint(conn, "query")
		response := make([]byte, 64)
		n, _ := conn.Read(response)
		return string(response[:n])
	}
	l.expect("s1,s2", query)
	silent[0].Store(true)
	l.expect("s2", query)

	sender, err := l.host.Dial(l.Context(), "udp", "127.0.0.1:514")
	l.must(err)
	defer sender.Close()
	weirtest.Eventually(l, time.Minute, func() bool {
		fmt.Fprint(sender, "message")
		return collected[0].Load() && collected[1].Load()
	}, "one sender reaches both collectors")
}

func restrictions(l *lab) {
	l.servers(8443, l.withTLS)
	l.servers(8080)
	l.start("restrictions.cfg")
	l.expect("s1", l.get("http://lb"))
	record := func(r request) { l.seen = append(l.seen, fmt.Sprint(r, l.client(r)())) }
	for _, from := range []string{"127.0.0.1", "127.0.0.10", "127.0.0.20", "127.0.0.66"} {
		for _, name := range []string{"db.example.com", "www.example.com", "other.test", "127.0.0.1"} {
			record(request{url: "https://" + name, from: from})
		}
		for path := range strings.FieldsSeq("/up /admin /admin?stats /admin?stats;csv /PRIVATE /a/staff/b /old?a /api/a?b") {
			record(request{url: "http://lb" + path, from: from})
			record(request{url: "http://ada:secret@lb" + path, from: from})
			record(request{url: "http://ada:wrong@lb" + path, from: from})
		}
		record(request{url: "http://api.test/up", from: from})
		record(request{url: "http://api.test/a", from: from})
		record(request{url: "http://lb/forwarded", from: from, header: http.Header{"X-Forwarded-For": {"192.0.2.1"}}})
		for _, roles := range [][]string{{"user, admin"}, {"user", "admin"}, {"administrator"}} {
			record(request{url: "http://lb", from: from, header: http.Header{"X-Role": roles, "X-Forwarded-For": {"127.0.0.10"}}})
		}
	}
}

func control(l *lab) {
	l.servers(8080)
	l.start("control.cfg")
	l.expect("s1", l.get("http://lb:5000"))
	open := func(network, address, text string) net.Conn {
		conn, err := l.host.Dial(l.Context(), network, address)
		l.must(err)
		l.Cleanup(func() { conn.Close() })
		conn.SetDeadline(time.Now().Add(time.Minute))
		fmt.Fprint(conn, text)
		return conn
	}
	awaitEnd := func(what string, conn net.Conn) {
		if _, err := io.ReadAll(conn); errors.Is(err, os.ErrDeadlineExceeded) {
			l.Errorf("%s stays open", what)
		}
	}
	expectOK := func(what string, conn net.Conn) {
		if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.Contains(line, " 200 ") {
			l.Errorf("%s: got %q and %v, want 200", what, line, err)
		}
	}
	upload := open("tcp", "127.0.0.1:80", "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n1")
	for range 2 {
		awaitEnd("a connection with incomplete headers", open("tcp", "127.0.0.1:80", "GET / HTTP/1.1\r\n"))
	}
	fmt.Fprint(upload, "2")
	expectOK("paused upload", upload)

	if l.translated {
		const asNobody = "--reuid 65534 curl -s -X POST http://127.0.0.1:9901/api/v1/drain"
		output, err := l.host.Command("setpriv", strings.Fields(asNobody)...).Output()
		if !strings.Contains(string(output), "has the role readOnly") {
			l.Errorf("command of another user: got %q and %v, want a refusal", output, err)
		}
	}
	session := open("tcp", "127.0.0.1:5000", "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	expectOK("session", session)
	open("unix", l.path("haproxy.sock"), "disable server db/s1\n")
	awaitEnd("the session of a disabled server", session)
}

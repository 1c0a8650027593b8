package health

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// What is known about a server outlasts a change of its checker, as in a reload, but not its removal.
func TestPeersKeep(t *testing.T) {
	addr, p, before, after := serverAddr("a"), new(Peers), &follower{func() {}}, &follower{func() {}}
	p.join(addr, before)
	check(t, p.observe(addr, observation{start: time.Now(), end: time.Now(), standing: *writable()}, RoleCheck{Want: Primary}), "")
	p.Keep(addr)
	p.leave(addr, before)
	kept := p.details(addr).role
	p.join(addr, after)
	p.leave(addr, after)
	if removed := p.details(addr).role; kept != Primary || removed != "" {
		t.Errorf("role %q between two checkers, %q after the last", kept, removed)
	}
}

// TestSentinelsChange names other Sentinels for servers that stay. One knows the master by its name, one wants a password.
func TestSentinelsChange(t *testing.T) {
	sentinel := func(answer string) Sentinel {
		s := weirtest.Serve(t, func(conn net.Conn) {
			for r := bufio.NewReader(conn); ; {
				var words []string
				if readRedisValue(r, &words, 0) != nil {
					return
				}
				if words[0] == "SUBSCRIBE" && answer[0] == '*' {
					_, _ = io.WriteString(conn, "*3\r\n$9\r\nsubscribe\r\n$14\r\n+switch-master\r\n:1\r\n")
					continue
				}
				_, _ = io.WriteString(conn, answer)
			}
		})
		return Sentinel{Master: "orders", Servers: []string{s.Addr}}
	}
	master := func(host string) string {
		return string(redisCommand("name", "orders", "ip", host, "port", "6379", "config-epoch", "3"))
	}
	here, there := netip.MustParseAddrPort("127.0.0.1:6379"), netip.MustParseAddrPort("10.0.0.2:6379")
	p, f := new(Peers), &follower{func() {}}
	p.join(here, f)
	defer p.leave(here, f)
	for _, tt := range []struct {
		Sentinel
		here, there string
	}{
		{sentinel(master("localhost")), "", "Sentinel has named 127.0.0.1:6379"},
		{sentinel(master("10.0.0.2")), "Sentinel has named 10.0.0.2:6379", ""},
		{sentinel("-NOAUTH Authentication required.\r\n"), "NOAUTH Authentication required", "no Sentinel has named the master of orders"},
	} {
		p.watch(tt.Sentinel)
		for addr, want := range map[netip.AddrPort]string{here: tt.here, there: tt.there} {
			var err error
			weirtest.Eventually(t, time.Minute, func() bool {
				err = p.observe(addr, observation{start: time.Now(), end: time.Now(), standing: *writable()}, RoleCheck{Want: Primary})
				return (err == nil) == (want == "") && strings.Contains(fmt.Sprint(err), want)
			}, "the Sentinels' answer counts")
		}
	}
}

func TestMySQLLag(t *testing.T) {
	for _, tt := range []struct {
		channels string // name and seconds
		lag      time.Duration
		fault    string
	}{
		{"", -1, "replicates from nobody"},
		{"a=3", 3 * time.Second, ""},
		{"a=0 b=7 c=2", 7 * time.Second, ""},
		{"a=0 b=", 0, "does not replicate"},
		{"group_replication_recovery= a=5", 5 * time.Second, ""},
		{"group_replication_recovery=", -1, ""},
	} {
		a := answer{columns: []string{"Channel_Name", "Seconds_Behind_Source"}}
		for _, channel := range strings.Fields(tt.channels) {
			a.rows = append(a.rows, strings.Split(channel, "="))
		}
		st := standing{lag: -1}
		st.addChannels(a)
		lag, fault := st.lag, st.stalled
		if lag != tt.lag || (fault == nil) != (tt.fault == "") || (fault != nil && !strings.Contains(fault.Error(), tt.fault)) {
			t.Errorf("%s: %v, %v", tt.channels, lag, fault)
		}
	}
}

func FuzzPostgresAnswer(f *testing.F) {
	row := postgresMessage('D', "\x00\x02\x00\x00\x00\x01t\xff\xff\xff\xff")
	f.Add([]byte(postgresMessage('T', "") + row + postgresMessage('C', "SELECT 1\x00") + postgresMessage('Z', "I")))
	f.Add([]byte(postgresErrorMessage("57P01", "terminating connection")))
	f.Fuzz(func(t *testing.T, b []byte) {
		a, err := readPostgresAnswer(bufio.NewReader(bytes.NewReader(b)))
		size := 0
		for _, row := range a.rows {
			for _, field := range row {
				size += len(field)
			}
		}
		if size > len(b) || (err == nil && !bytes.Contains(b, []byte("Z"))) {
			t.Fatalf("%v, %v", a, err)
		}
	})
}

func FuzzRedisAnswer(f *testing.F) {
	f.Add([]byte("*3\r\n$6\r\nmaster\r\n:3129659\r\n*1\r\n*3\r\n$9\r\n127.0.0.1\r\n$4\r\n9001\r\n$7\r\n3129242\r\n"))
	f.Add([]byte("-NOAUTH Authentication required.\r\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		a, err := readRedisAnswer(bufio.NewReader(bytes.NewReader(b)))
		for _, field := range slices.Concat(a.rows...) {
			if err == nil && !bytes.Contains(b, []byte(field)) {
				t.Fatalf("%q is not in %q", field, b)
			}
		}
	})
}

func FuzzSentinelMaster(f *testing.F) {
	f.Add("name,orders,ip,127.0.0.1,port,6379,config-epoch,7")
	f.Add("ip")
	f.Add("slave,127.0.0.1:6380,127.0.0.1,6380,@,orders,127.0.0.1,6379")
	f.Fuzz(func(t *testing.T, row string) {
		host, port, _, err := parseMaster(strings.Split(row, ","))
		if err == nil && (host == "" || port == 0) {
			t.Fatalf("%q, port %d", host, port)
		}
		if host, port, ok := (Sentinel{Master: "orders"}).parseNext(strings.ReplaceAll(row, ",", " ")); ok && (host == "" || port == 0) {
			t.Fatalf("%q, port %d", host, port)
		}
	})
}

func FuzzMySQLAnswer(f *testing.F) {
	f.Add(append(mysqlPacket(1, []byte{1}), append(mysqlPacket(2, []byte("\x00\x00\x00\x00\x01a\x00")), mysqlPacket(3, []byte{0xfe, 0, 0, 0, 0})...)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		a, err := readMySQLAnswer(bufio.NewReader(bytes.NewReader(b)))
		for _, field := range slices.Concat(a.rows...) {
			if err == nil && !bytes.Contains(b, []byte(field)) {
				t.Fatalf("%q is not in %q", field, b)
			}
		}
	})
}

// A server that lets weir in without showing that it knows the password is not the one that weir means.
func TestSCRAMNeedsTheServersProof(t *testing.T) {
	s, err := newSCRAM("secret", []string{scramPlain}, nil)
	if err != nil {
		t.Fatal(err)
	}
	_, err = postgresLogin{password: "secret"}.authenticate(nil, &s, []byte{0, 0, 0, postgresLoggedIn})
	check(t, err, "does not know the password")
}

func FuzzSCRAM(f *testing.F) {
	f.Add("r=NONCEx,s=c2FsdA==,i=4096", "v=AAAA")
	f.Add("r=NONCEx,s=,i=0", "e=other-error")
	f.Fuzz(func(t *testing.T, challenge, final string) {
		s, err := newSCRAM("secret", []string{scramPlain}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(challenge, "i=") && !strings.HasSuffix(challenge, "i=4096") {
			return // work is bounded, but not quick
		}
		own := strings.TrimPrefix(s.first, "n=,r=")
		response, err := s.respond([]byte(strings.ReplaceAll(challenge, "NONCE", own)), new(scramCache))
		if err == nil && !strings.HasPrefix(string(response), "c=biws,r="+own) {
			t.Fatalf("response %q", response)
		}
		if s.verify([]byte(final)) == nil {
			t.Fatal("the server has shown that it knows the password")
		}
	})
}

package health

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestPeers(t *testing.T) {
	a, b := netip.MustParseAddrPort("10.0.0.1:5432"), netip.MustParseAddrPort("10.0.0.2:5432")
	primary := func(timeline uint32, position uint64) standing {
		return standing{role: Primary, timeline: timeline, position: position}
	}
	replica := func(position uint64) standing { return standing{role: Replica, position: position, lag: -1} }
	type answer struct {
		at   int // second
		addr netip.AddrPort
		standing
		want Role
		err  string
	}
	for name, answers := range map[string][]answer{
		"roles": {
			{0, a, primary(1, 10), Primary, ""},
			{0, b, replica(10), Primary, "is a replica"},
			{0, a, primary(1, 10), Replica, "is the primary"},
			{0, b, replica(10), Replica, ""},
		},
		"the later promotion counts, also once the server is silent": {
			{0, a, primary(1, 10), Primary, ""},
			{1, b, primary(2, 10), Primary, ""},
			{2, a, primary(1, 99), Primary, "10.0.0.2:5432, which was promoted later"},
			{900, a, primary(1, 99), Primary, "10.0.0.2:5432"},
			{901, a, primary(3, 99), Primary, ""},
			{902, b, primary(2, 99), Primary, "10.0.0.1:5432"},
		},
		"of two that were promoted alike, the first": {
			{0, b, primary(1, 10), Primary, ""},
			{1, a, primary(1, 10), Primary, "10.0.0.2:5432"},
			{2, b, primary(1, 10), Primary, ""},
		},
		"where promotions have no order, one that is silent does not count": {
			{0, a, primary(0, 0), Primary, ""},
			{1, b, primary(0, 0), Primary, "10.0.0.1:5432"}, // a replica that forgot to be one
			{2, a, standing{}, Primary, ""},                 // a probe without an answer
			{2, b, primary(0, 0), Primary, "10.0.0.1:5432, which did so first"},
			{3, a, standing{}, Primary, ""},
			{4, a, standing{}, Primary, ""},
			{4, b, primary(0, 0), Primary, ""},
			{5, a, primary(0, 0), Primary, "10.0.0.2:5432"},
			{6, b, standing{}, Primary, ""},
			{6, a, primary(0, 0), Primary, "10.0.0.2:5432"},
		},
		"where promotions have no order, a replica that follows a primary that is gone was promoted": {
			{0, a, primary(0, 0), Primary, ""},
			{0, b, replica(0), Primary, "is a replica"},
			{1, a, standing{}, Primary, ""},
			{2, a, standing{}, Primary, ""},
			{3, a, standing{}, Primary, ""},
			{4, b, primary(0, 0), Primary, ""},
			{5, a, primary(0, 0), Primary, "10.0.0.2:5432, which was promoted later"},
			{6, b, standing{}, Primary, ""},
			{7, b, standing{}, Primary, ""},
			{8, b, standing{}, Primary, ""},
			{9, a, primary(0, 0), Primary, "10.0.0.2:5432"}, // it has not got what was written since
			{10, b, primary(0, 0), Primary, ""},
		},
		"where promotions have no order, two servers change places": {
			{0, a, primary(0, 0), Primary, ""},
			{0, b, replica(0), Primary, "is a replica"},
			{1, b, primary(0, 0), Primary, "10.0.0.1:5432, which did so first"},
			{1, a, replica(0), Primary, "is a replica"},
			{1, b, primary(0, 0), Primary, ""},
			{2, a, primary(0, 0), Primary, "10.0.0.2:5432, which was promoted later"},
		},
		"a replica is as far behind as the primary has been ahead": {
			{0, a, primary(1, 10), Replica, "is the primary"},
			{10, a, primary(1, 20), Replica, "is the primary"},
			{11, b, replica(10), Replica, ""},
			{18, a, primary(1, 30), Replica, "is the primary"},
			{18, b, replica(19), Replica, "is 8s behind"},
			{18, b, replica(20), Replica, ""},
			{60, b, replica(20), Replica, ""}, // nothing is known to have been written since
			{60, a, primary(1, 30), Replica, "is the primary"},
			{60, b, replica(20), Replica, "is 42s behind"},
			{61, a, replica(30), Replica, ""},
		},
		"what a former primary wrote last is no measure": {
			{0, a, primary(1, 50), Replica, "is the primary"},
			{9, b, primary(2, 40), Replica, "is the primary"},
			{20, b, primary(2, 41), Replica, "is the primary"},
			{20, a, replica(41), Replica, ""},
		},
		"a replica that never saw a primary says itself how old its data are": {
			{0, b, standing{role: Replica, lag: 6 * time.Second}, Replica, "is 6s behind"},
			{0, b, standing{role: Replica, lag: -1}, Replica, ""},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := new(Peers)
			for i, x := range answers {
				if x.role == "" {
					p.miss(x.addr, DefaultFall)
					continue
				}
				err := p.judge(x.addr, x.standing, RoleCheck{Want: x.want, MaxLag: 5 * time.Second}, time.Unix(int64(x.at), 0))
				if got := fmt.Sprint(err); (err == nil) != (x.err == "") || !strings.Contains(got, x.err) {
					t.Errorf("answer %d: %s, want %q", i, got, x.err)
				}
			}
		})
	}
}

// A primary that was replaced does not get connections because it answers first.
func TestPeersAwaitAll(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		old, later, dead := netip.MustParseAddrPort("10.0.0.1:5432"), netip.MustParseAddrPort("10.0.0.2:5432"), netip.MustParseAddrPort("10.0.0.3:5432")
		p := new(Peers)
		for _, addr := range []netip.AddrPort{old, later, dead} {
			p.join(addr, &follower{func() {}})
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		first := make(chan error)
		go func() { first <- p.decide(ctx, old, standing{role: Primary, timeline: 1}, RoleCheck{Want: Primary}) }()
		synctest.Wait() // it waits for the others
		begun := time.Now()
		check(t, p.decide(ctx, later, standing{role: Primary, timeline: 2}, RoleCheck{Want: Primary}), "")
		check(t, <-first, "10.0.0.2:5432, which was promoted later")
		if took := time.Since(begun); took != time.Second {
			t.Errorf("the later primary is up after %v, want as long as its probe may take", took)
		}
	})
}

// A primary that was replaced does not get connections while the check of the later one begins anew, as after a reload.
func TestPeersKeep(t *testing.T) {
	old, later := netip.MustParseAddrPort("10.0.0.1:5432"), netip.MustParseAddrPort("10.0.0.2:5432")
	p, before, after := new(Peers), &follower{func() {}}, &follower{func() {}}
	says := func(addr netip.AddrPort, timeline uint32) error {
		return p.judge(addr, standing{role: Primary, timeline: timeline}, RoleCheck{Want: Primary}, time.Now())
	}
	p.join(later, before)
	check(t, says(later, 2), "")
	p.Keep(later)
	p.leave(later, before)
	check(t, says(old, 1), "10.0.0.2:5432, which was promoted later")
	p.join(later, after)
	p.leave(later, after)
	check(t, says(old, 1), "")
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
				err = p.judge(addr, standing{role: Primary}, RoleCheck{Want: Primary, Sentinel: tt.Sentinel}, time.Now())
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
		{"a=0 b=", -1, "does not replicate"},
		{"group_replication_recovery= a=5", 5 * time.Second, ""},
		{"group_replication_recovery=", -1, ""},
	} {
		a := answer{columns: []string{"Channel_Name", "Seconds_Behind_Source"}}
		for _, channel := range strings.Fields(tt.channels) {
			a.rows = append(a.rows, strings.Split(channel, "="))
		}
		lag, fault := mysqlLag(a)
		if lag != tt.lag || (fault == nil) != (tt.fault == "") || fault != nil && !strings.Contains(fault.Error(), tt.fault) {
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
		if size > len(b) || err == nil && !bytes.Contains(b, []byte("Z")) {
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
		response, err := s.respond([]byte(strings.ReplaceAll(challenge, "NONCE", own)))
		if err == nil && !strings.HasPrefix(string(response), "c=biws,r="+own) {
			t.Fatalf("response %q", response)
		}
		if s.verify([]byte(final)) == nil {
			t.Fatal("the server has shown that it knows the password")
		}
	})
}

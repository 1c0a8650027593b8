package protocol

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirlb/weir/health/internal/election"
	"github.com/weirlb/weir/health/internal/failure"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// capturePanics returns the log of the panics that are contained during the test.
func capturePanics(t *testing.T) *strings.Builder {
	var log strings.Builder
	panics.SetLog(slog.New(slog.NewTextHandler(&log, nil)))
	t.Cleanup(func() { panics.SetLog(nil) })
	return &log
}

func TestSessionReaderThatPanicsEndsTheSession(t *testing.T) {
	capturePanics(t)
	conn, server := net.Pipe()
	defer server.Close()
	c := &conversation{conn: conn, read: func(*bufio.Reader) (answer, error) { panic("broken parser") }}
	ended := make(chan struct{})
	c.start(func() { close(ended) })
	<-ended
	c.close()
	if !errors.Is(c.err, panics.Err) {
		t.Error(c.err)
	}
}

func TestRejectedLoginsAreSpaced(t *testing.T) {
	for _, rejection := range []error{failure.ErrRoleUnknown, &mysqlServerError{code: 1129}} {
		weirtest.Bubble(t, func(t *testing.T) {
			l, sessions := &pipeLogin{fail: func(context.Context) error { return rejection }}, new(Sessions)
			s := sessions.use(serverAddr("a"), l, nil)
			defer sessions.leave(s, nil)
			for range 100 {
				if _, err := s.standing(t.Context(), time.Now(), nil); !failure.Classify(err).Responds {
					t.Fatalf("got %v, want the rejection", err)
				}
				time.Sleep(50 * time.Millisecond)
			}
			if n := l.logins.Load(); n != 5 {
				t.Errorf("%d logins in 5 s, want 5", n)
			}
			l.fail = nil
			_, err := s.standing(t.Context(), time.Now(), nil)
			check(t, err, "")
		})
	}
}

func TestPatroniShutdownIsNoDemotion(t *testing.T) {
	p := newProber(t, "patroni", Params{Role: RoleCheck{Want: failure.Primary}}).(patroniProber)
	for body, want := range map[string][2]bool{
		`{"state": "stopping", "role": "master"}`: {false, true},
		`{"state": "unknown"}`:                    {false, false},
		`{"state": "running", "role": "master"}`:  {true, false}, // it has lost the leader lock
		`{"state": "running", "role": "replica"}`: {true, false},
		``: {true, false},
	} {
		s := failure.Classify(p.refusal(http.StatusServiceUnavailable, strings.NewReader(body)))
		if got := [2]bool{s.Demoted(), s.Responds}; got != want {
			t.Errorf("%s: demoted and responds are %v, want %v", body, got, want)
		}
	}
}

func TestRedisUnderLoadRejectsNoLogin(t *testing.T) {
	for refusal, want := range map[redisRefusal]bool{
		"WRONGPASS invalid password": true, "BUSY running a script": false, "ERR max number of clients reached": false,
	} {
		l, sessions := &pipeLogin{fail: func(context.Context) error { return refusal.meaning() }}, new(Sessions)
		s := sessions.use(serverAddr("a"), l, nil)
		_, err := s.standing(t.Context(), time.Now(), nil)
		check(t, err, "its role is unknown")
		if got := s.rejection != ""; got != want {
			t.Errorf("%v is a rejected login: %t, want %t", refusal, got, want)
		}
	}
}

// pipeLogin is a server in memory. Its sessions work, whatever happens to new logins.
type pipeLogin struct {
	request atomic.Pointer[Request] // of the last login
	logins  atomic.Int32
	fail    func(ctx context.Context) error // nil = logins succeed
}

func (l *pipeLogin) same(other login) bool { return other == login(l) }

func (l *pipeLogin) connect(ctx context.Context, req Request) (*conversation, error) {
	l.request.Store(&req)
	l.logins.Add(1)
	if l.fail != nil {
		if err := l.fail(ctx); err != nil {
			return nil, err
		}
	}
	client, server := net.Pipe()
	go func() { _, _ = io.Copy(server, server) }()
	return &conversation{conn: client, r: bufio.NewReader(client), read: readRedisAnswer}, nil
}

func (l *pipeLogin) standing(d dialog) (election.Standing, error) {
	_, err := d.ask([]byte("+echo\r\n"))
	return election.Standing{Role: failure.Primary}, err
}

func TestSessionIsRenewed(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		l, sessions := new(pipeLogin), new(Sessions)
		s := sessions.use(serverAddr("a"), l, nil)
		defer sessions.leave(s, nil)
		after := func(d time.Duration, want string, logins int32) {
			t.Helper()
			time.Sleep(d)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := s.standing(ctx, time.Time{}, nil)
			check(t, err, want)
			if l.logins.Load() != logins {
				t.Errorf("%d logins, want %d", l.logins.Load(), logins)
			}
		}
		after(0, "", 1)
		after(time.Second, "", 1)
		after(sessionLifetime, "", 2)

		s.hasTwin.Store(true)
		after(shortSessionLifetime, "", 3)

		l.fail = func(context.Context) error { return failure.ErrRoleUnknown } // as at the connection limit
		after(sessionLifetime, "", 4)
		after(sessionLifetime, "", 4)
		s.hasTwin.Store(false)

		l.fail = func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() } // as a hung postmaster
		after(refusalPause, "deadline", 5)
		after(time.Second, "", 6) // it may only be slow
		after(slowLoginLimit, "deadline", 7)
		synctest.Wait()
		l.fail = nil
		after(slowLoginLimit, "", 8)
	})
}

func TestPoolerOutageIsAFailure(t *testing.T) {
	for _, tt := range []struct {
		code, message string
		unknown       bool
	}{
		{"08P01", "pgbouncer cannot connect to server", false},
		{"08P01", "server login has been failing, cached error: connect failed (server_login_retry)", false},
		{"08P01", "server login has been failing, cached error: password authentication failed", true},
		{"08P01", "SASL authentication failed", true},
		{"08P01", "no more connections allowed (max_client_conn)", true},
		{"53300", "too many connections", true},
	} {
		if err := (postgresLogin{}).refused(postgresServerError{code: tt.code, message: tt.message}); errors.Is(err, failure.ErrRoleUnknown) != tt.unknown {
			t.Errorf("login: %v", err)
		}
	}
	reply := postgresErrorMessage("08P01", "query_wait_timeout")
	if _, err := readPostgresAnswer(bufio.NewReader(strings.NewReader(reply))); err == nil || errors.Is(err, failure.ErrRoleUnknown) {
		t.Errorf("query: %v", err)
	}
}

// A login whose rejection is delayed counts as a success, and no further login starts meanwhile.
func TestMySQLConnectionControl(t *testing.T) {
	var logins atomic.Int32
	replies := make(chan string)
	server := weirtest.Serve(t, func(conn net.Conn) {
		_, _ = conn.Write(mysqlPacket(0, []byte(defaultGreeting())))
		if _, _, err := readMySQLPacket(conn); err == nil {
			logins.Add(1)
			_, _ = conn.Write(mysqlPacket(2, []byte(<-replies)))
		}
	})
	defer close(replies)
	addr, p := netip.MustParseAddrPort(server.Addr), newProber(t, "mysql", Params{}).(mysqlProber)
	defer p.Follow(addr, nil)()
	h := p.logins.of(addr)
	delayed := func(want string, n int32) { // a probe that times out after its login was sent
		t.Helper()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		started, result := make(chan *mysqlAttempt, 1), make(chan error)
		go func() {
			result <- h.probe(ctx, func() *mysqlAttempt { a := p.startLogin(ctx, Request{Addr: addr}); started <- a; return a })
		}()
		a := <-started
		weirtest.Eventually(t, time.Minute, func() bool { return logins.Load() == n && a.greeted.Load() != nil }, "the login is sent")
		cancel()
		check(t, <-result, want)
	}
	delayed("", 1)
	check(t, probe(t, p, server.Addr), "")
	replies <- mysqlErr(1045, "#28000", "Access denied")
	<-h.pending.done

	delayed("", 2)
	if warning := p.Details(addr).Warning; !strings.Contains(warning, "CREATE USER 'weir'") {
		t.Errorf("warning: %q", warning)
	}
	h.pending.start = h.pending.start.Add(-time.Hour)
	check(t, probe(t, p, server.Addr), "no response to the login")
	replies <- "\x00\x00\x00\x02\x00\x00\x00"
	<-h.pending.done

	delayed("read the response to the login", 3) // the account works, so nothing explains a delay
}

func TestSentinelTLS(t *testing.T) {
	ca := weirtest.CA(t)
	cert := ca.Server("sentinel.test")
	pair, err := tls.LoadX509KeyPair(cert.CertFile, cert.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	serve := func(conn net.Conn) {
		for r := bufio.NewReader(conn); readRedisValue(r, new([]string), 0) == nil; {
			_, _ = conn.Write(redisCommand("ip", "10.0.0.1", "port", "5432"))
		}
	}
	plain := weirtest.Serve(t, serve).Addr
	encrypted := weirtest.Serve(t, func(conn net.Conn) { serve(tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{pair}})) }).Addr
	for _, tt := range []struct {
		addr, name string
		detect     bool
		want       string
	}{
		{encrypted, "sentinel.test", true, ""},
		{encrypted, "sentinel.test", false, ""},
		{encrypted, "other.test", true, "certificate"},
		{plain, "sentinel.test", true, ""},
	} {
		s := Sentinel{TLS: &TLS{ServerName: tt.name, RootCAs: ca.Pool()}, DetectTLS: tt.detect}
		ctx, cancel := context.WithCancel(t.Context())
		err := s.listen(ctx, tt.addr, func(election.Appointment) { cancel() })
		if tt.want != "" || ctx.Err() == nil {
			check(t, err, tt.want)
		}
		cancel()
	}
}

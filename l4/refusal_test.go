package l4

import (
	"crypto/tls"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/upstream"
)

func TestRefusedClientIsToldWhy(t *testing.T) {
	t.Parallel()
	postgres, redis := upstream.Options{Database: true, Postgres: true}, upstream.Options{Database: true}
	const ping = "*1\r\n$4\r\nPING\r\n"
	const down = `weir: no server takes connections at the moment: all are down or drained, or have the wrong role`
	for name, tt := range map[string]struct {
		options upstream.Options
		steps   []string // messages, and weir's responses to all but the last
		want    string
	}{
		"PostgreSQL":                {postgres, []string{startUp}, "C57P03\x00M" + down},
		"PostgreSQL with GSSAPI":    {postgres, []string{gssRequest, "N", startUp}, "C57P03\x00M" + down},
		"no ClientHello":            {postgres, []string{gssRequest, "N", sslRequest, "S", ""}, ""},
		"second request for TLS":    {postgres, []string{sslRequest, "S", sslRequest}, ""},
		"garbage after the request": {postgres, []string{sslRequest, "S", "GET / HTTP/1.1\r\n"}, ""},
		"Redis":                     {redis, []string{ping}, "-LOADING " + down},
		"Redis pipeline":            {redis, []string{ping + ping}, "\r\n-LOADING " + down},
		"Redis login":               {redis, []string{"*2\r\n$4\r\nAUTH\r\n$1\r\nx\r\n" + ping}, ""},
		"Redis with TLS":            {redis, []string{"\x16\x03\x01"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			b := newTestServer(t, 0)
			defer b.pauseTimers()()
			v, pool := b.pool(tt.options, weirtest.Refused(t))
			pool.Backends()[0].SetHealth(upstream.Down, time.Now())
			pool.Update(pool.Options(), pool.Backends(), time.Now())
			_, addr := b.open(EntrypointOptions{SniffTimeout: longTimeout}, mustTable(t, b.catchAll(v)))
			conn := dial(t, addr)
			for step := range slices.Chunk(tt.steps, 2) {
				send(t, conn, step[0])
				if len(step) == 2 {
					expect(t, conn, step[1])
				}
			}
			_ = conn.CloseWrite()      // fails if weir has reset the connection
			got, _ := io.ReadAll(conn) // likewise
			if !strings.Contains(string(got), tt.want) || (tt.want == "" && len(got) > 0) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			b.wantReason(accesslog.NoBackend)
		})
	}
}

func TestRefusalDoesNotWaitForever(t *testing.T) {
	t.Parallel()
	b := newTestServer(t, 0)
	v, _ := b.pool(upstream.Options{Database: true, Postgres: true}, weirtest.Refused(t))
	_, addr := b.open(EntrypointOptions{SniffTimeout: longTimeout}, mustTable(t, b.catchAll(v)))
	conn := dial(t, addr)
	send(t, conn, sslRequest)
	expect(t, conn, "S")
	if got, _ := io.ReadAll(conn); len(got) > 0 {
		t.Errorf("got %q without a startup message", got)
	}
	b.wantReason(accesslog.Refused)
}

func TestPostgresRefusalInsideTLS(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ passthrough, direct bool }{
		"after a request": {}, "direct": {direct: true},
		"passthrough": {passthrough: true}, "direct passthrough": {passthrough: true, direct: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := newTestServer(t, 0)
			defer b.pauseTimers()()
			v, _ := b.pool(upstream.Options{Database: true, Postgres: true}, weirtest.Refused(t))
			route := b.catchAll(v)
			if tt.passthrough {
				route.TLS = Passthrough
			}
			_, addr := b.open(EntrypointOptions{SniffTimeout: longTimeout}, mustTable(t, route))
			conn := dial(t, addr)
			if !tt.direct {
				send(t, conn, sslRequest)
				expect(t, conn, "S")
			}
			secure := tls.Client(conn, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"postgresql"}})
			if _, err := io.WriteString(secure, startUp); err != nil {
				t.Fatal(err)
			}
			if got, _ := io.ReadAll(secure); !strings.Contains(string(got), "C57P03\x00") {
				t.Errorf("got %q, want the error 57P03", got)
			}
			b.wantReason(accesslog.Refused)
		})
	}
}

func TestCountRefusedCommands(t *testing.T) {
	t.Parallel()
	const set = "*3\r\n$3\r\nSet\r\n$0\r\n\r\n$4\r\n\r\n*1\r\n"
	for commands, want := range map[string]int{
		set: 1, set + set + set: 3,
		set + "*1\r\n$5\r\nMULTI\r\n": 0, "*1\r\n$7\r\nunknown\r\n": 0, "*1\r\n$0\r\n\r\n": 0,
		"PING\r\n": 0, "*0\r\n": 0, "*-1\r\n": 0, "*\r\n": 0, "*1\r\n$99999999999\r\n": 0, "*1\r\n:1\r\n": 0,
	} {
		if got, err := countRefusedCommands([]byte(commands)); got != want || err != nil {
			t.Errorf("%q: got %d, %v; want %d", commands, got, err, want)
		}
	}
	for n := range len(set) {
		if got, err := countRefusedCommands([]byte(set[:n])); got != 0 || err != peek.ErrShort {
			t.Errorf("%q: got %d, %v; want %v", set[:n], got, err, peek.ErrShort)
		}
	}
}

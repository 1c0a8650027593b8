//go:build system

package protocol

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestRedisServer(t *testing.T) {
	ca := weirtest.CA(t)
	open := weirtest.Redis(t, weirtest.RedisOptions{})
	locked := weirtest.Redis(t, weirtest.RedisOptions{Password: "secret"})
	encrypted := weirtest.Redis(t, weirtest.RedisOptions{TLS: ca.Server("cache.test")})
	orphan := weirtest.Redis(t, weirtest.RedisOptions{Args: []string{
		"--replicaof", "127.0.0.1", portOf(t, weirtest.Refused(t)), "--replica-serve-stale-data", "no"}})
	full := weirtest.Redis(t, weirtest.RedisOptions{Args: []string{"--maxclients", "1"}})
	occupy(t, full.Addr)
	verified := Params{TLS: &TLS{ServerName: "cache.test", RootCAs: ca.Pool()}}
	tests := []struct {
		name, addr string
		p          Params
		want       string
	}{
		{"open", open.Addr, Params{}, ""},
		{"password", locked.Addr, Params{}, ""},
		{"TLS", encrypted.Addr, verified, ""},
		{"plain to TLS", encrypted.Addr, Params{}, "PING"},
		{"replica without master", orphan.Addr, Params{}, "MASTERDOWN"},
		{"full", full.Addr, Params{}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			check(t, probe(t, newProber(t, "redis", tt.p), tt.addr), tt.want)
		})
	}
	// A tcp check for the role fails immediately if a password is required.
	role := func(send string) Params {
		return Params{Exchange: SendExpect{Send: []byte(send), Expect: []byte("role:master")}}
	}
	check(t, probe(t, newProber(t, "tcp", role("INFO replication\r\n")), open.Addr), "")
	check(t, probe(t, newProber(t, "tcp", role("INFO replication\r\n")), locked.Addr), "requires a password (NOAUTH)")
	check(t, probe(t, newProber(t, "tcp", role("AUTH secret\r\nINFO replication\r\n")), locked.Addr), "")
}

// occupy opens a connection, waits until the server has accepted it, and keeps it until the test ends.
func occupy(t *testing.T, addr string) {
	t.Helper()
	weirtest.Eventually(t, time.Minute, func() bool {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return false
		}
		t.Cleanup(func() { conn.Close() })
		if _, err := io.WriteString(conn, "PING\r\n"); err != nil {
			return false
		}
		line, err := readRedisLine(conn)
		return err == nil && line == "+PONG"
	}, "the server takes one client")
}

func portOf(t *testing.T, addr string) string {
	t.Helper()
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	return port
}

func TestShardsOfRedisClusterAreNoRivals(t *testing.T) {
	t.Parallel()
	shard := func() string {
		args := []string{"--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(weirtest.FreePort(t))}
		return weirtest.Redis(t, weirtest.RedisOptions{Args: args}).Addr
	}
	first, second := shard(), shard()
	p := newProber(t, "redis", Params{Role: RoleCheck{Want: failure.Primary}}).(roleProber)
	follow := func(addr string) { t.Cleanup(p.Follow(netip.MustParseAddrPort(addr), func() {})) }
	follow(first)
	check(t, probe(t, p, first), "")
	follow(second)
	weirtest.Eventually(t, time.Minute, func() bool {
		_ = probe(t, p, first) // the election needs current results of all servers
		role, ok := errors.AsType[*failure.RoleError](probe(t, p, second))
		return ok && role.Conflict && role.Sharded && strings.Contains(role.Reason, "Redis Cluster")
	}, "the second master is reported as a shard")
	check(t, probe(t, p, first), "")
}

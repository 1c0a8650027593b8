package weirtest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// RedisOptions configures a Redis server. The zero value is a server without TLS and password.
type RedisOptions struct {
	TLS      *Certificate // accept only TLS on Addr; clients need no certificate
	Password string
	Args     []string // further command line arguments of redis-server: "--name", "value", ...
}

// RedisServer is a running Redis server without persistence.
type RedisServer struct {
	*Process
	Addr string // 127.0.0.1:port
}

// Redis starts a Redis server.
func Redis(t testing.TB, o RedisOptions) *RedisServer {
	t.Helper()
	who := unprivileged(t, "redis", "nobody")
	dir := serverDir(t, "redis", who)
	port := FreePort(t)
	r := &RedisServer{Addr: ownAddr(t, port)}
	args := []string{"--bind", ownIP(t), "--protected-mode", "no", "--save", "", "--appendonly", "no", "--dir", dir}
	if o.TLS == nil {
		args = append(args, "--port", strconv.Itoa(port))
	} else {
		cert := giveCopy(t, o.TLS.CertFile, dir, "server.crt", who)
		key := giveCopy(t, o.TLS.KeyFile, dir, "server.key", who)
		args = append(args, "--port", "0", "--tls-port", strconv.Itoa(port), "--tls-auth-clients", "no",
			"--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert)
	}
	if o.Password != "" {
		args = append(args, "--requirepass", o.Password)
	}
	r.Process = startProcess(t, spec{
		name: "redis " + r.Addr, path: Tool(t, "redis-server"), args: append(args, o.Args...), dir: dir, credential: who,
		ready: func(ctx context.Context) error { return redisAnswers(ctx, r.Addr, o.TLS != nil) },
	})
	return r
}

// redisAnswers checks that a Redis server replies to a PING, even if it requires a password or is still loading.
func redisAnswers(ctx context.Context, addr string, encrypted bool) error {
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	if encrypted {
		conn = tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	if _, err := conn.Write([]byte("PING\r\n")); err != nil {
		return err
	}
	var answer [64]byte
	n, err := conn.Read(answer[:])
	if err != nil {
		return err
	}
	if text := string(answer[:n]); !strings.HasPrefix(text, "+") && !strings.HasPrefix(text, "-") {
		return fmt.Errorf("%w: %q", errors.ErrUnsupported, text)
	}
	return nil
}

// RedisSentinel starts a Sentinel that watches a master and decides alone. It does not take a stalled master for
// failed: tests start a failover with SENTINEL FAILOVER.
func RedisSentinel(t testing.TB, name, master string) *RedisServer {
	t.Helper()
	who := unprivileged(t, "redis", "nobody")
	dir := serverDir(t, "sentinel", who)
	host, port, _ := net.SplitHostPort(master)
	own := FreePort(t)
	file := filepath.Join(dir, "sentinel.conf") // Sentinel writes to it
	writeFile(t, file, 0o600, fmt.Appendf(nil, "bind %s\nprotected-mode no\nport %d\ndir %s\nsentinel monitor %s %s %s 1\nsentinel down-after-milliseconds %[4]s 60000\n", ownIP(t), own, dir, name, host, port))
	give(t, file, who)
	s := &RedisServer{Addr: ownAddr(t, own)}
	s.Process = startProcess(t, spec{
		name: "sentinel " + s.Addr, path: Tool(t, "redis-server"), args: []string{file, "--sentinel"}, dir: dir, credential: who,
		ready: func(ctx context.Context) error { return redisAnswers(ctx, s.Addr, false) },
	})
	return s
}

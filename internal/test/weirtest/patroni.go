package weirtest

import (
	"context"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// PatroniServer is a running Patroni with its PostgreSQL server, which accepts all users.
type PatroniServer struct {
	*Process
	Addr string // host:port of PostgreSQL
	API  string // URL
}

// Patroni starts a member of a Patroni cluster. The first member becomes the primary. It uses the ports 5432 and 8008, so t has to be that of a Host.
func Patroni(t testing.TB, name, etcd string) *PatroniServer {
	t.Helper()
	return startPatroni(t, name, etcd, ownAddr(t, 5432), ownAddr(t, 8008), nil)
}

// PatroniMTLS starts a single member on free ports. Its API has a certificate of ca for the name patroni.test, and
// requires a client certificate. PatroniMTLS does not wait until the member serves.
func PatroniMTLS(t testing.TB, etcd string, ca *Authority) *PatroniServer {
	t.Helper()
	return startPatroni(t, "db", etcd, ownAddr(t, FreePort(t)), ownAddr(t, FreePort(t)), ca)
}

func startPatroni(t testing.TB, name, etcd, addr, api string, ca *Authority) *PatroniServer {
	t.Helper()
	who := unprivileged(t, "postgres", "nobody")
	dir := serverDir(t, "patroni", who)
	p := &PatroniServer{Addr: addr, API: "http://" + api}
	ready := func(ctx context.Context) error { return patroniServes(ctx, api) }
	var tlsSettings string
	if ca != nil {
		p.API = "https://" + api
		ready = nil
		tlsSettings = fmt.Sprintf(", verify_client: required, cafile: %s, certfile: %s",
			giveCopy(t, ca.File, dir, "ca.pem", who), giveCopy(t, ca.Server("patroni.test").BothFile, dir, "api.pem", who))
	}
	initdb, err := filepath.EvalSymlinks(Tool(t, "initdb"))
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "patroni.yaml")
	writeFile(t, file, 0o644, fmt.Appendf(nil, `scope: test
name: %[1]s
restapi: { listen: "%[2]s", connect_address: "%[2]s"%[7]s }
etcd3: { host: "%[3]s" }
bootstrap:
  dcs: { ttl: 30, loop_wait: 1, retry_timeout: 10, postgresql: { parameters: { max_connections: 300 } } }
  initdb: [ no-sync, { locale: C }, { encoding: UTF8 } ]
  pg_hba: [ "host all all all trust", "host replication all all trust" ]
postgresql:
  listen: "%[4]s"
  connect_address: "%[4]s"
  data_dir: %[5]s/data
  pgpass: %[5]s/pgpass
  bin_dir: %[6]s
  authentication: { superuser: { username: postgres }, replication: { username: postgres } }
  basebackup: [ { checkpoint: fast }, no-sync ]
  parameters: { unix_socket_directories: %[5]s, fsync: "off", shared_buffers: 32MB }
`, name, api, etcd, p.Addr, dir, filepath.Dir(initdb), tlsSettings))
	p.Process = startProcess(t, spec{
		name: "patroni " + name, path: Tool(t, "patroni"), args: []string{file}, dir: dir, env: []string{"HOME=" + dir}, credential: who,
		ready: ready,
	})
	return p
}

// patroniServes checks that a member is the primary or a running replica. It does not use net/http, whose goroutines would leave the host.
func patroniServes(ctx context.Context, api string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", api)
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(5 * time.Second))
	_, _ = io.WriteString(conn, "GET /read-only HTTP/1.0\r\n\r\n")
	response, err := io.ReadAll(conn)
	if status, _, _ := strings.Cut(string(response), "\r\n"); err == nil && !strings.Contains(status, " 200 ") {
		return fmt.Errorf("the response is %q", response)
	}
	return err
}

// PauseAPI suspends Patroni, but not PostgreSQL.
func (p *PatroniServer) PauseAPI(d time.Duration) {
	p.Signal(syscall.SIGSTOP)
	time.Sleep(d)
	p.Signal(syscall.SIGCONT)
}

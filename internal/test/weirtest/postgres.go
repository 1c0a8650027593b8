package weirtest

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"
)

// PostgresOptions configures a PostgreSQL server. The zero value is a server without TLS on 127.0.0.1 that accepts all
// users.
type PostgresOptions struct {
	TLS      *Certificate      // enable TLS; plaintext stays possible
	Auth     string            // pg_hba method for TCP connections; default "trust"
	Settings map[string]string // further settings for postgresql.conf
	Port     int               // default: a free port
	Host     string            // IP address to listen on; default 127.0.0.1

	ReplicaOf *PostgresServer // replicate from this server, which then needs no TLS; clients may read
}

// PostgresServer is a running PostgreSQL server with the superuser and the database "postgres".
type PostgresServer struct {
	*Process
	Addr string // host:port

	data string
}

// Postgres starts a PostgreSQL server. It does not sync to disk, to be fast.
func Postgres(t testing.TB, o PostgresOptions) *PostgresServer {
	t.Helper()
	who := unprivileged(t, "postgres", "nobody")
	dir := serverDir(t, "postgres", who)
	data := filepath.Join(dir, "data")
	initdb := Tool(t, "initdb")
	if primary := o.ReplicaOf; primary != nil {
		_, port, _ := net.SplitHostPort(primary.Addr)
		runAs(t, who, dir, Tool(t, "pg_basebackup"), "-D", data, "-h", primary.spec.dir, "-p", port, "-U", "postgres", "--checkpoint=fast", "--write-recovery-conf", "--no-sync")
	} else {
		runAs(t, who, dir, initdb, "-D", data, "-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync")
	}

	auth := o.Auth
	if auth == "" {
		auth = "trust"
	}
	hba := filepath.Join(data, "pg_hba.conf")
	writeFile(t, hba, 0o600, []byte("local all,replication all trust\nhost all all 0.0.0.0/0 "+auth+"\nhost all all ::/0 "+auth+"\n"))

	port := o.Port
	if port == 0 {
		port = FreePort(t)
	}
	host := cmp.Or(o.Host, ownIP(t))
	settings := map[string]string{
		"listen_addresses": host, "port": strconv.Itoa(port), "unix_socket_directories": dir,
		"fsync": "off", "synchronous_commit": "off", "full_page_writes": "off", "shared_buffers": "32MB",
	}
	if o.TLS != nil {
		settings["ssl"] = "on"
		settings["ssl_cert_file"] = giveCopy(t, o.TLS.CertFile, data, "server.crt", who)
		settings["ssl_key_file"] = giveCopy(t, o.TLS.KeyFile, data, "server.key", who)
	}
	args := []string{"-D", data}
	for _, more := range []map[string]string{settings, o.Settings} {
		for key, value := range more {
			args = append(args, "-c", key+"="+value)
		}
	}
	p := &PostgresServer{Addr: net.JoinHostPort(host, strconv.Itoa(port)), data: data}
	p.Process = startProcess(t, spec{
		name: "postgres " + p.Addr,
		// In the same directory as initdb, because another version would reject the data.
		path: filepath.Join(filepath.Dir(initdb), "postgres"), args: args, dir: dir, credential: who,
		stopSignal: 2, // SIGINT, a fast shutdown; SIGTERM would wait for clients
		ready:      postgresReady(t, dir, port),
	})
	return p
}

// postgresReady checks over the Unix socket, independently of the method for TCP connections.
func postgresReady(t testing.TB, dir string, port int) func(context.Context) error {
	psql := Tool(t, "psql")
	return func(ctx context.Context) error {
		out, err := exec.CommandContext(ctx, psql, "-X", "-h", dir, "-p", strconv.Itoa(port), "-U", "postgres", "-c", "SELECT 1").CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	}
}

// StartStandby starts the stopped server as a standby without hot standby: it rejects every connection with 57P03, as a
// server does during recovery. It needs the setting hot_standby=off, and returns before the server listens.
func (p *PostgresServer) StartStandby() {
	p.t.Helper()
	signal := filepath.Join(p.data, "standby.signal")
	writeFile(p.t, signal, 0o600, nil)
	give(p.t, signal, p.spec.credential)
	p.launch()
}

// Backup copies the running server's data, and returns the directory for SwapData.
func (p *PostgresServer) Backup() string {
	p.t.Helper()
	dir := p.spareDir()
	_, port, _ := net.SplitHostPort(p.Addr)
	p.runTool("pg_basebackup", "-D", dir, "-h", p.spec.dir, "-p", port, "-U", "postgres", "--checkpoint=fast", "--no-sync")
	return dir
}

// EmptyData initializes a new database, and returns the directory for SwapData.
func (p *PostgresServer) EmptyData() string {
	p.t.Helper()
	dir := p.spareDir()
	p.runTool("initdb", "-D", dir, "-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync")
	writeFile(p.t, filepath.Join(dir, "pg_hba.conf"), 0o600, []byte("local all,replication all trust\nhost all all all trust\n"))
	return dir
}

// SwapData exchanges the data of the stopped server with the data in a directory.
func (p *PostgresServer) SwapData(dir string) {
	p.t.Helper()
	if err := unix.Renameat2(unix.AT_FDCWD, dir, unix.AT_FDCWD, p.data, unix.RENAME_EXCHANGE); err != nil {
		p.t.Fatal(err)
	}
}

// Upgrade runs pg_upgrade on the stopped server. The version stays the same, but the system identifier changes.
func (p *PostgresServer) Upgrade() {
	p.t.Helper()
	dir, bin := p.EmptyData(), filepath.Dir(Tool(p.t, "pg_controldata"))
	p.runTool("pg_upgrade", "-b", bin, "-B", bin, "-d", p.data, "-D", dir, "-U", "postgres", "--no-sync")
	p.SwapData(dir)
}

func (p *PostgresServer) spareDir() string {
	return filepath.Join(serverDir(p.t, "postgres", p.spec.credential), "data")
}

func (p *PostgresServer) runTool(name string, args ...string) {
	p.t.Helper()
	runAs(p.t, p.spec.credential, p.spec.dir, Tool(p.t, name), args...)
}

// DSN returns a libpq connection string for the server with the address addr, with further settings such as
// "sslmode=require".
func (p *PostgresServer) DSN(addr, more string) string {
	p.t.Helper()
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		p.t.Fatalf("address of a PostgreSQL: %v", err)
	}
	return fmt.Sprintf("host=%s port=%s user=postgres dbname=postgres connect_timeout=60 %s", host, port, more)
}

// Query runs a statement over the server's Unix socket and returns the rows, with columns separated by |.
func (p *PostgresServer) Query(statement string) string {
	p.t.Helper()
	out, err := p.TryQuery(statement)
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", statement, err, out)
	}
	return out
}

// TryQuery is Query for a server that may be down.
func (p *PostgresServer) TryQuery(statement string) (string, error) {
	p.t.Helper()
	_, port, _ := net.SplitHostPort(p.Addr)
	return TryRun(p.t, "psql", "-XAtq", "-h", p.spec.dir, "-p", port, "-U", "postgres", "-c", statement)
}

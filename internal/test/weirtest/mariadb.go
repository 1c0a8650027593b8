package weirtest

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
)

// MariaDBOptions configures a MariaDB server. The zero value is a server without TLS on 127.0.0.1.
type MariaDBOptions struct {
	TLS      *Certificate
	ClientCA string            // file with the CA whose certificates clients may have
	Settings map[string]string // further settings for my.cnf
	Flags    []string          // further command line flags
	Bind     string            // default 127.0.0.1
	Port     int               // default: a free port
	Joins    bool              // it gets its data from the Galera cluster that Settings name, and none of its own
}

// MariaDBServer is a running MariaDB server. Its users "root" (superuser) and "weir" need no password and may connect from
// any address.
type MariaDBServer struct {
	*Process
	Addr string // bind address with port

	socket string
}

// MariaDB starts a MariaDB server.
func MariaDB(t testing.TB, o MariaDBOptions) *MariaDBServer {
	t.Helper()
	who := unprivileged(t, "mysql", "nobody")
	dir := serverDir(t, "mariadb", who)
	data := filepath.Join(dir, "data")
	if o.Joins {
		makeDir(t, data, who)
	} else {
		runAs(t, who, dir, Tool(t, "mariadb-install-db"), "--no-defaults", "--datadir="+data, "--tmpdir="+dir, // own tmpdir: servers that start at the same time remove each other's files in /tmp
			"--auth-root-authentication-method=normal", "--skip-test-db", "--skip-name-resolve")
	}

	bind := o.Bind
	if bind == "" {
		bind = ownIP(t)
	}
	port := o.Port
	if port == 0 {
		port = FreePort(t)
	}
	m := &MariaDBServer{Addr: fmt.Sprintf("%s:%d", bind, port), socket: filepath.Join(dir, "sock")}
	users := filepath.Join(dir, "users.sql")
	writeFile(t, users, 0o644, []byte("CREATE USER IF NOT EXISTS weir@'%';\nGRANT ALL ON *.* TO weir@'%';\nCREATE USER IF NOT EXISTS root@'%';\nGRANT ALL ON *.* TO root@'%' WITH GRANT OPTION;\n"))
	args := []string{"--no-defaults", "--datadir=" + data, "--tmpdir=" + dir, "--bind-address=" + bind, "--port=" + strconv.Itoa(port),
		"--socket=" + m.socket, "--pid-file=" + filepath.Join(dir, "pid"), "--init-file=" + users,
		"--innodb-flush-log-at-trx-commit=0", "--innodb-buffer-pool-size=32M", "--skip-log-bin"}
	if o.TLS != nil {
		args = append(args,
			"--ssl-cert="+giveCopy(t, o.TLS.CertFile, dir, "server.crt", who),
			"--ssl-key="+giveCopy(t, o.TLS.KeyFile, dir, "server.key", who))
	}
	if o.ClientCA != "" {
		args = append(args, "--ssl-ca="+giveCopy(t, o.ClientCA, dir, "ca.crt", who))
	}
	for key, value := range o.Settings {
		args = append(args, "--"+key+"="+value)
	}
	m.Process = startProcess(t, spec{
		name: "mariadb " + m.Addr, path: Tool(t, "mariadbd"), args: append(args, o.Flags...), dir: dir, credential: who,
		ready: m.ready(t),
	})
	return m
}

// ready checks over the Unix socket, so that the server records no failed TCP client. The users are created in the last
// step of the start.
func (m *MariaDBServer) ready(t testing.TB) func(context.Context) error {
	client := Tool(t, "mariadb")
	return func(ctx context.Context) error {
		out, err := exec.CommandContext(ctx, client, "--no-defaults", "-S", m.socket, "-u", "weir", "-e", "SELECT 1").CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	}
}

// Query runs a statement over the server's Unix socket and returns the rows, with columns separated by tabs.
func (m *MariaDBServer) Query(statement string) string {
	m.t.Helper()
	out, err := m.TryQuery(statement)
	if err != nil {
		m.t.Fatalf("%s: %v\n%s", statement, err, out)
	}
	return out
}

// TryQuery is Query for a server that may be down.
func (m *MariaDBServer) TryQuery(statement string) (string, error) {
	m.t.Helper()
	return TryRun(m.t, "mariadb", "--no-defaults", "-S", m.socket, "-u", "root", "-N", "-B", "-e", statement)
}

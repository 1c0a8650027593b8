package weirtest

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"testing"
)

// mysqld is where scripts/container-deps.sh installs MySQL if it is asked to.
const mysqld = "/opt/weir-test-deps-mysql/bin/mysqld"

// MySQL starts a MySQL 9 with TLS and returns its address. setup is run as root after the first start.
func MySQL(t testing.TB, setup string) (addr string) {
	t.Helper()
	who := unprivileged(t, "mysql", "nobody")
	dir := serverDir(t, "mysql", who)
	data := filepath.Join(dir, "data")
	common := []string{"--no-defaults", "--datadir=" + data, "--innodb-redo-log-capacity=8M", "--innodb-buffer-pool-size=16M"}
	runAs(t, who, dir, mysqld, append(common, "--initialize-insecure")...)
	port := FreePort(t)
	start := filepath.Join(dir, "setup.sql")
	writeFile(t, start, 0o644, []byte(setup))
	startProcess(t, spec{
		name: "mysql", path: mysqld, dir: dir, credential: who,
		args: append(common, "--bind-address=127.0.0.1", "--port="+strconv.Itoa(port), "--socket="+filepath.Join(dir, "sock"), "--pid-file="+filepath.Join(dir, "pid"), "--mysqlx=OFF", "--init-file="+start),
		ready: func(ctx context.Context) error {
			out, err := TryRun(t, "mariadb", "--no-defaults", "-S", filepath.Join(dir, "sock"), "-u", "root", "-e", "SELECT 1")
			if err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		},
	})
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
}

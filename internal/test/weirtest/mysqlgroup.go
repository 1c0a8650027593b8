package weirtest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// MySQLGroup starts MySQL 9 with Group Replication in single-primary mode, on port 3306 of each host. The first server is
// the primary, and the second is elected next. The user "weir" has all privileges and no password.
func MySQLGroup(t testing.TB, hosts ...*Host) (servers []*MariaDBServer) {
	t.Helper()
	var seeds []string
	for _, h := range hosts {
		seeds = append(seeds, h.Addr.String()+":33061")
	}
	for i, h := range hosts {
		servers = append(servers, startGroupMember(h.T(t), h.Addr.String(), i+1, seeds))
	}
	StartMySQLGroup(t, servers...)
	return servers
}

// StartMySQLGroup bootstraps the group on the first server, and has the other servers join.
func StartMySQLGroup(t testing.TB, servers ...*MariaDBServer) {
	t.Helper()
	const join = "START GROUP_REPLICATION USER='weir'"
	servers[0].Query("SET GLOBAL group_replication_bootstrap_group=1; " + join + "; SET GLOBAL group_replication_bootstrap_group=0")
	for _, s := range servers[1:] {
		s.Query(join)
	}
	Eventually(t, time.Minute, func() bool {
		states := servers[0].Query("SELECT member_state FROM performance_schema.replication_group_members")
		return strings.Count(states, "ONLINE") == len(servers)
	}, "all members are online")
}

func startGroupMember(t testing.TB, host string, id int, seeds []string) *MariaDBServer {
	t.Helper()
	who := unprivileged(t, "mysql", "nobody")
	dir := serverDir(t, "mysql", who)
	common := []string{
		"--no-defaults", "--datadir=" + filepath.Join(dir, "data"), "--innodb-redo-log-capacity=8M",
		"--innodb-buffer-pool-size=32M", "--innodb-doublewrite=0",
	}
	runAs(t, who, dir, mysqld, append(common, "--initialize-insecure")...)
	users := filepath.Join(dir, "users.sql")
	writeFile(t, users, 0o644, []byte("SET sql_log_bin=0;\nCREATE USER IF NOT EXISTS weir;\nGRANT ALL ON *.* TO weir;\n"))
	m := &MariaDBServer{Addr: host + ":3306", socket: filepath.Join(dir, "sock")}
	args := append(common, "--socket="+m.socket, "--init-file="+users, "--mysqlx=OFF", "--skip-name-resolve",
		fmt.Sprint("--server-id=", id), "--report-host="+host, "--gtid-mode=ON", "--enforce-gtid-consistency",
		"--plugin-load-add=group_replication.so", "--group-replication-group-name=11111111-2222-3333-4444-555555555555",
		"--group-replication-start-on-boot=0", "--group-replication-recovery-use-ssl=1",
		"--group-replication-ip-allowlist="+host+"/16", fmt.Sprint("--group-replication-member-weight=", 100-id),
		"--group-replication-local-address="+seeds[id-1], "--group-replication-group-seeds="+strings.Join(seeds, ","))
	m.Process = startProcess(t, spec{name: "mysql " + m.Addr, path: mysqld, args: args, dir: dir, credential: who, ready: m.ready(t)})
	t.Cleanup(m.Kill) // a member without a majority takes a minute to stop
	return m
}

//go:build system && switchover

package e2e_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

var (
	postgresEngine = switchoverEngine{
		scheme: "postgres", port: 5432, env: []string{"PGUSER=weir"},
		script: `[ "$(psql -XAtq -h "$3" -p "$4" -U postgres -c 'SELECT pg_is_in_recovery()')" = f ]`,
	}
	galeraEngine = mysqlEngine(`SELECT variable_value = 4 FROM information_schema.global_status
		WHERE variable_name = 'wsrep_local_state'`)
	groupEngine = mysqlEngine(`SELECT NOT @@read_only AND sum(member_state = 'ONLINE') > count(*) / 2
		FROM performance_schema.replication_group_members`)
	redisEngine = switchoverEngine{
		scheme: "redis", port: 6379,
		check: `option tcp-check
			tcp-check send info\ replication\r\n
			tcp-check expect string role:master`,
	}
)

// mysqlEngine returns an engine for which HAProxy requires a query to return 1.
func mysqlEngine(query string) switchoverEngine {
	script := `[ "$(mariadb --no-defaults -h "$3" -P "$4" -u weir -NB -e "` + query + `")" = 1 ]`
	return switchoverEngine{scheme: "mysql", port: 3306, script: script}
}

// initPostgres starts a new database on the first host, as a container does with its initialization script.
func (s *switchoverTrial) initPostgres() *weirtest.PostgresServer {
	db := weirtest.Postgres(s.servers[0].T(s.t), weirtest.PostgresOptions{Port: 5432})
	db.Query("CREATE ROLE weir LOGIN; CREATE TABLE items (n INT)")
	return db
}

// startPostgres starts a primary, two standbys, the balancer and the client.
func (s *switchoverTrial) startPostgres() []*weirtest.PostgresServer {
	db := []*weirtest.PostgresServer{s.initPostgres()}
	for _, host := range s.servers[1:] {
		db = append(db, weirtest.Postgres(host.T(s.t), weirtest.PostgresOptions{Port: 5432, ReplicaOf: db[0]}))
	}
	s.startBalancer(postgresEngine, db[0].Addr, db[1].Addr, db[2].Addr)
	dsn := db[0].DSN(s.address(postgresEngine), "")
	s.startWriter(&writer{
		connect: func() (writerSession, error) {
			return startCommandSession(s.client.Command("psql", "-XAtq", "-d", dsn))
		},
		statement: "INSERT INTO items VALUES (%d) RETURNING 'done';", success: "done",
	})
	return db
}

func postgresItems(db *weirtest.PostgresServer) func() string {
	return func() string { return db.Query("SELECT n FROM items") }
}

func switchPostgres(s *switchoverTrial) {
	db := s.startPostgres()
	db[0].Stop()
	db[1].Query("SELECT pg_promote()")
	s.countLost(postgresItems(db[1]))
}

// emptyPostgresVolume restarts the primary without its data. The operator then promotes a standby.
func emptyPostgresVolume(s *switchoverTrial) {
	db := s.startPostgres()
	db[0].Stop()
	s.initPostgres()
	time.Sleep(balancerReaction)
	db[1].Query("SELECT pg_promote()")
	s.countLost(postgresItems(db[1]))
}

// promoteStaleStandby detaches a standby and promotes it later, as in a restore test.
func promoteStaleStandby(s *switchoverTrial) {
	db := s.startPostgres()
	db[2].Query("ALTER SYSTEM SET primary_conninfo = ''")
	db[2].Query("SELECT pg_reload_conf()")
	time.Sleep(20 * time.Second)
	db[2].Query("SELECT pg_promote()")
	s.countLost(postgresItems(db[0]))
}

// restartReplacedPrimary restarts everything after a switchover. The replaced primary starts first.
func restartReplacedPrimary(s *switchoverTrial) {
	db := s.startPostgres()
	db[0].Stop()
	db[1].Query("SELECT pg_promote()")
	time.Sleep(balancerReaction)
	db[1].Stop()
	s.process.Kill()
	db[0].Start()
	s.process.Start()
	time.Sleep(balancerReaction)
	db[1].Start()
	s.countLost(postgresItems(db[1]))
}

const shopSchema = "CREATE DATABASE shop; CREATE TABLE shop.items (n INT PRIMARY KEY)"

// mysqlClient returns the arguments with which the mariadb client connects to the balancer.
func (s *switchoverTrial) mysqlClient(more ...string) []string {
	return append([]string{"--no-defaults", "-h", s.balancer.Addr.String(), "-u", "weir", "-NB", "--unbuffered"}, more...)
}

func (s *switchoverTrial) startMySQLWriter() {
	s.startWriter(&writer{
		connect: func() (writerSession, error) {
			return startCommandSession(s.client.Command("mariadb", s.mysqlClient()...))
		},
		statement: "INSERT INTO shop.items VALUES (%d); SELECT 'done';", success: "done",
	})
}

func mysqlItems(db *weirtest.MariaDBServer) func() string {
	return func() string { return db.Query("SELECT n FROM shop.items") }
}

// startGalera starts three servers, the balancer and the client. active is the client's server.
func (s *switchoverTrial) startGalera() (active *weirtest.MariaDBServer, others []*weirtest.MariaDBServer) {
	first, member := galeraNode(s.servers[0].T(s.t), s.servers[0].Addr.String(), "")
	first.Query(shopSchema)
	db := []*weirtest.MariaDBServer{first}
	for _, host := range s.servers[1:] {
		node, _ := galeraNode(host.T(s.t), host.Addr.String(), member)
		db = append(db, node)
	}
	s.startBalancer(galeraEngine, db[0].Addr, db[1].Addr, db[2].Addr)
	s.startMySQLWriter()
	addr := weirtest.Run(s.client.T(s.t), "mariadb", s.mysqlClient("-e", "SELECT concat(@@bind_address, ':', @@port)")...)
	i := slices.IndexFunc(db, func(node *weirtest.MariaDBServer) bool { return node.Addr == strings.TrimSpace(addr) })
	return db[i], slices.Concat(db[:i], db[i+1:])
}

func switchGalera(s *switchoverTrial) {
	active, others := s.startGalera()
	active.Stop()
	s.countLost(mysqlItems(others[0]))
}

// bootstrapSecondGalera replaces the next server in the list by a new cluster, and then stops the active server.
func bootstrapSecondGalera(s *switchoverTrial) {
	active, others := s.startGalera()
	others[0].Stop()
	ip, port, _ := strings.Cut(others[0].Addr, ":")
	host := s.servers[slices.IndexFunc(s.servers, func(h *weirtest.Host) bool { return h.Addr.String() == ip })]
	weirtest.MariaDB(host.T(s.t), weirtest.MariaDBOptions{Settings: map[string]string{
		"port": port, "wsrep-on": "ON", "wsrep-provider": "/usr/lib/galera/libgalera_smm.so", "binlog-format": "ROW",
		"wsrep-cluster-address": "gcomm://", "wsrep-node-address": ip, "wsrep-provider-options": "gcache.size=8M",
	}}).Query(shopSchema)
	time.Sleep(balancerReaction)
	active.Stop()
	s.countLost(mysqlItems(others[1]))
}

func lockActiveGalera(s *switchoverTrial) {
	active, others := s.startGalera()
	active.Query("FLUSH TABLES WITH READ LOCK; SELECT sleep(20)")
	s.countLost(mysqlItems(others[0]))
}

// isolateGroupPrimary cuts the primary off from its group, but not from the balancer.
func isolateGroupPrimary(s *switchoverTrial) {
	db := weirtest.MySQLGroup(s.t, s.servers...)
	db[0].Query(shopSchema)
	s.startBalancer(groupEngine, db[0].Addr, db[1].Addr, db[2].Addr)
	s.startMySQLWriter()
	for _, other := range s.servers[1:] {
		weirtest.Run(s.servers[0].T(s.t), "ip", "route", "add", "blackhole", other.Addr.String())
	}
	weirtest.Eventually(s.t, soon, func() bool {
		return strings.TrimSpace(db[1].Query("SELECT @@read_only")) == "0"
	}, "the majority elects a primary")
	s.countLost(mysqlItems(db[1]))
}

func switchRedis(s *switchoverTrial) {
	first := weirtest.Redis(s.servers[0].T(s.t), weirtest.RedisOptions{})
	follow := []string{"--replicaof", strings.Replace(first.Addr, ":", " ", 1)}
	second := weirtest.Redis(s.servers[1].T(s.t), weirtest.RedisOptions{Args: follow})
	sentinel := weirtest.RedisSentinel(s.servers[2].T(s.t), "cache", first.Addr)
	cli := func(server *weirtest.RedisServer, command ...string) string {
		args := append([]string{"-u", "redis://" + server.Addr}, command...)
		return strings.TrimSpace(weirtest.Run(s.client.T(s.t), "redis-cli", args...))
	}
	weirtest.Eventually(s.t, soon, func() bool {
		return strings.Contains(cli(second, "INFO", "replication"), "master_link_status:up")
	}, "the replica is in sync")
	if s.via == viaSentinel {
		s.balancer.Weir(fmt.Sprintf(`listen:
  redis:
    address: ":6379"
    servers: [%q, %q]
    healthCheck: {type: redis, role: primary, sentinel: {master: cache, servers: [%q]}}
`, first.Addr, second.Addr, sentinel.Addr))
	} else {
		s.startBalancer(redisEngine, first.Addr, second.Addr)
	}
	s.startWriter(&writer{
		connect:   func() (writerSession, error) { return s.client.Dial(s.t.Context(), "tcp", s.address(redisEngine)) },
		statement: "SADD items %d", success: ":1",
	})
	weirtest.Eventually(s.t, soon, func() bool {
		return cli(sentinel, "SENTINEL", "FAILOVER", "cache") == "OK"
	}, "Sentinel begins the failover")
	weirtest.Eventually(s.t, soon, func() bool {
		return strings.HasPrefix(cli(first, "ROLE"), "slave")
	}, "Sentinel demotes the former primary")
	s.countLost(func() string { return cli(second, "SMEMBERS", "items") })
}

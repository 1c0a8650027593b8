//go:build system && !race

package clustertest

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// realDatabase starts a primary and a replica of the setup's database.
func (c *tier) realDatabase() *service {
	s := &service{name: "db", network: "tcp", port: 5000, protocol: postgresProtocol, check: object{"type": "postgres", "role": "primary", "user": "postgres"}}
	switch c.database {
	case "postgres", "pgbouncer":
		s.servers = c.postgresServers()
	case "patroni":
		s.servers, s.check = c.patroniServers(), object{"type": "patroni"}
	case "mariadb":
		s.servers, s.check, s.protocol = c.mariaDBServers(), object{"type": "mysql", "role": "primary", "user": "weir"}, mysqlProtocol
	case "redis":
		s.servers, s.check, s.protocol = c.redisServers(), object{"type": "redis", "role": "primary"}, redisProtocol
	}
	for i, server := range s.servers {
		server.name = fmt.Sprintf("db-%d", i+1)
	}
	return s
}

func processServer(p *weirtest.Process, addr string) *server {
	return &server{addr: netip.MustParseAddrPort(addr), crash: p.Kill, hang: p.Pause, restore: func() {
		select {
		case <-p.Done():
			p.Start()
		default:
			p.Resume()
		}
	}}
}

func (c *tier) postgresServers() (servers []*server) {
	var primary *weirtest.PostgresServer
	for _, h := range c.site.machines[:2] {
		p := weirtest.Postgres(h.T(c.T), weirtest.PostgresOptions{ReplicaOf: primary, Settings: map[string]string{"max_connections": "300"}})
		primary = p
		s := processServer(p.Process, p.Addr)
		s.promote = func() { p.Query("SELECT pg_promote()") }
		if c.database == "pgbouncer" {
			s.addr = netip.MustParseAddrPort(weirtest.PgBouncer(h.T(c.T), p.Addr).Addr)
		}
		servers = append(servers, s)
	}
	return servers
}

// mariaDBServers leaves read_only off at the replica, which is MariaDB's default.
func (c *tier) mariaDBServers() (servers []*server) {
	for i, h := range c.site.machines[:2] {
		m := weirtest.MariaDB(h.T(c.T), weirtest.MariaDBOptions{Flags: []string{
			"--log-bin=log", "--skip-name-resolve", "--max-connections=300", "--max-connect-errors=1000000", fmt.Sprint("--server-id=", i+1),
		}})
		s := processServer(m.Process, m.Addr)
		s.promote = func() { m.Query("STOP SLAVE; RESET SLAVE ALL") }
		s.follow = func(primary *server) {
			m.Query(fmt.Sprintf("STOP SLAVE; CHANGE MASTER TO MASTER_HOST='%s', MASTER_PORT=%d, MASTER_USER='weir', MASTER_CONNECT_RETRY=1; START SLAVE", primary.addr.Addr(), primary.addr.Port()))
		}
		servers = append(servers, s)
	}
	servers[1].follow(servers[0])
	return servers
}

func (c *tier) redisServers() (servers []*server) {
	for _, h := range c.site.machines[:2] {
		r := weirtest.Redis(h.T(c.T), weirtest.RedisOptions{Args: []string{"--repl-diskless-sync-delay", "0"}})
		s := processServer(r.Process, r.Addr)
		replicaOf := func(host, port string) {
			c.on(h, "", "redis-cli", "-h", s.addr.Addr().String(), "-p", fmt.Sprint(s.addr.Port()), "REPLICAOF", host, port)
		}
		s.promote = func() { replicaOf("NO", "ONE") }
		s.follow = func(primary *server) { replicaOf(primary.addr.Addr().String(), fmt.Sprint(primary.addr.Port())) }
		servers = append(servers, s)
	}
	servers[1].follow(servers[0])
	return servers
}

// patroniServers support only switchovers and outages of the API: Patroni itself restarts a server that has crashed.
func (c *tier) patroniServers() (servers []*server) {
	store := c.site.machines[2]
	etcd := "http://" + store.Addr.String() + ":2379"
	store.Start("etcd", []string{"--listen-client-urls", etcd, "--advertise-client-urls", etcd, "--unsafe-no-fsync"}, nil, func(*weirtest.Process) bool {
		return c.succeeds(store, http.MethodGet, etcd+"/health", "")
	})
	for i, h := range c.site.machines[:2] {
		name, other := fmt.Sprint("db", i), fmt.Sprint("db", 1-i)
		p := weirtest.Patroni(h.T(c.T), name, store.Addr.String()+":2379")
		servers = append(servers, &server{
			addr:   netip.MustParseAddrPort(p.Addr),
			follow: func(*server) {}, // part of the switchover
			promote: func() {
				weirtest.Eventually(c.T, soon, func() bool {
					return c.succeeds(h, http.MethodGet, p.API+"/primary", "") ||
						c.succeeds(h, http.MethodPost, p.API+"/switchover", fmt.Sprintf(`{"leader": %q, "candidate": %q}`, other, name))
				}, "Patroni has switched over")
			},
			pauseAPI: func(d time.Duration) { p.PauseAPI(d) },
		})
	}
	return servers
}

// succeeds reports whether a request from a host gets status 200.
func (c *tier) succeeds(from *weirtest.Host, method, url, body string) bool {
	req, err := http.NewRequestWithContext(context.Background(), method, url, strings.NewReader(body))
	if err != nil {
		c.Fatal(err)
	}
	resp, err := (&http.Client{Timeout: soon, Transport: &http.Transport{DialContext: from.Dial, DisableKeepAlives: true}}).Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

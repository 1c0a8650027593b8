//go:build system && !race

package clustertest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync/atomic"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func init() {
	dimensions["agent"] = drawAgents
	dimensions["command-check"] = drawCommandCheck
	dimensions["database-query"] = drawQuery
	dimensions["database-rule"] = drawPostgresRule
}

// drawAgents runs an agent next to each app server.
func drawAgents(c *tier, _ *rand.Rand) *feature {
	const port, normal = 9777, "up ready 80%"
	agents := make(map[*server]*agent)
	start := func() {
		c.app.check["agent"] = object{"port": port}
		for i, s := range c.app.servers {
			agents[s] = new(agent)
			agents[s].response.Store(normal)
			ln := c.listenTCP(c.site.machines[i], netip.AddrPortFrom(s.addr.Addr(), port))
			c.Cleanup(func() { _ = ln.Close() })
			go agents[s].serve(ln)
		}
	}
	takeOut := func(a *action) {
		s, word := pick(a, a.app.servers), pick(a, []string{"maint", "down"})
		a.note("the agent of %s responds with %s", s.name, word)
		agents[s].response.Store(word)
		forbidden := a.forbidAfter(checkInterval, health, s)
		if !a.has(nodeFault) { // otherwise the victim may not reach the agent
			isOut := func(b serverState) bool { return b.Draining || b.Health == "down" }
			a.outlast(checkInterval, a.reports(a.app, s, word, isOut))
		}
		a.closeAfter(0, forbidden)
		if !weirtest.Poll(reactionTimeout, func() bool { return agents[s].sent.Load() == word }) {
			a.violate(health, "no node queries the agent of %s", s.name)
		}
		agents[s].response.Store(normal)
	}
	return &feature{start: start, events: []*event{{"agent takes a server out", serverFault, 12, nil, takeOut}}}
}

// agent holds its next response, and the last response that it has sent.
type agent struct{ response, sent atomic.Value }

func (a *agent) serve(ln net.Listener) {
	for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
		response := a.response.Load()
		fmt.Fprintln(conn, response)
		a.sent.Store(response)
		_ = conn.Close()
	}
}

// drawCommandCheck checks the app servers with a script, which hangs if its server does.
func drawCommandCheck(c *tier, _ *rand.Rand) *feature {
	const script = `exec 3<>/dev/tcp/$WEIR_SERVER_ADDRESS/$WEIR_SERVER_PORT && echo PING >&3 && read -u 3`
	if c.source == "provider" {
		return nil
	}
	return &feature{start: func() {
		c.app.check["type"], c.app.check["command"] = "command", []string{"bash", "-c", script}
	}}
}

// usePostgres reports whether the setup has PostgreSQL. Few seeds do, so it sometimes replaces the stand-ins.
func (c *tier) usePostgres(r *rand.Rand) bool {
	if c.database == "standIn" && !c.ipv6 && c.source != "dns" && r.IntN(2) == 0 {
		c.database = "postgres"
	}
	return c.database == "postgres" || c.database == "pgbouncer"
}

// drawQuery adds a query to the role check.
func drawQuery(c *tier, r *rand.Rand) *feature {
	if c.source == "provider" || (c.database != "mariadb" && !c.usePostgres(r)) {
		return nil
	}
	return &feature{start: func() { c.db.check["query"], c.db.check["expect"] = "SELECT 6 * 7", "42" }}
}

// drawPostgresRule routes by user and database. The other routers lead to servers that do not speak PostgreSQL.
func drawPostgresRule(c *tier, r *rand.Rand) *feature {
	if !c.relays() || (c.database != "patroni" && !c.usePostgres(r)) {
		return nil
	}
	return &feature{configureNode: func(_ *node, cfg object) {
		routers := section(cfg, "tcp", "routers")
		section(routers, "db")["rule"] = "PostgresDatabase(`postgres`)"
		for rule, priority := range map[string]int{"!PostgresUser(`postgres`)": 100, "HostSNI(`*`)": 1} {
			routers[fmt.Sprint("other-", priority)] = object{
				"entryPoints": []string{"db"}, "rule": rule, "priority": priority, "service": c.nameOf(c.app),
			}
		}
	}}
}

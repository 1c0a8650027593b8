//go:build system && mysql && !race

package e2e_test

import (
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestMySQLGroup(t *testing.T) {
	s := newLAN(t, 3)
	servers := weirtest.MySQLGroup(t, s.servers...)
	a, b, c := servers[0], servers[1], servers[2]
	a.Query("CREATE USER probe; GRANT REPLICATION CLIENT ON *.* TO probe")
	w := startReplicated(s.balancer.T(t), "type: mysql, user: probe", a.Addr, b.Addr, c.Addr)
	w.expect("writes", a.Addr)
	w.problem("grant it SELECT ON performance_schema.replication_group_members")
	a.Query("GRANT SELECT ON performance_schema.replication_group_members TO probe")
	w.restart()
	w.expect("reads", b.Addr, c.Addr)

	t.Log("the group expels its primary")
	partition := func(verb string) {
		for _, h := range s.servers[1:] {
			weirtest.Run(s.servers[0].T(t), "ip", "route", verb, "blackhole", h.Addr.String())
		}
	}
	partition("add")
	w.expect("writes", b.Addr)
	c.Query("STOP GROUP_REPLICATION")
	w.problem(`its state in the group is "OFFLINE"`)

	t.Log("everything restarts, and the servers accept writes until they join")
	for _, server := range servers {
		server.Kill()
	}
	partition("del")
	w.restart()
	b.Start()
	w.problem("not a member")
	w.expect("writes")
	a.Start()
	c.Start()
	weirtest.StartMySQLGroup(t, b, a, c)
	w.expect("writes", b.Addr)
	w.expect("reads", a.Addr, c.Addr)
}

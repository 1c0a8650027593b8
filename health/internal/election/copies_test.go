package election

import (
	"strings"
	"testing"

	"github.com/weirlb/weir/health/internal/failure"
)

func TestDiscoveryDropsServersWithTheData(t *testing.T) {
	type database struct{ primary, standby, empty, clone *Standing }
	for name, db := range map[string]database{
		"postgres": {
			postgresServer(failure.Primary, 1, 1), postgresServer(failure.Replica, 1, 0),
			postgresServer(failure.Primary, 2, 1), postgresServer(failure.Replica, 2, 0),
		},
		"mysql": {
			mysqlStanding(failure.Primary, 1, 100, 1), mysqlStanding(failure.Replica, 2, 100, 1),
			mysqlStanding(failure.Primary, 3, 1, 2), mysqlStanding(failure.Replica, 4, 1, 2),
		},
	} {
		db.clone.Link = LinkUp
		for _, tt := range []struct {
			name, before, after string
			discovered          bool
			want                string
		}{
			{"the primary returns empty", "ab", "a", true, ""},
			{"the standby returns empty", "ab", "b", true, ""},
			{"one of three is missing", "abc", "ab", true, ""},
			{"all are replaced in place", "ab", "ab", true, "a"},
			{"the service moves", "ab", "c", true, "c"},
			{"it has only one server", "a", "a", true, "a"},
			{"an operator removes the standby", "ab", "a", false, "a"},
		} {
			t.Run(name+", "+tt.name, func(t *testing.T) {
				s := newTestService(t)
				restart := func(r PrimaryRecord, names string, first, others *Standing) *testNode {
					clear(s.servers)
					members := Members{Discovered: tt.discovered}
					for server := range strings.SplitSeq(names, "") {
						s.servers[server] = others
						members.Listed = append(members.Listed, serverAddr(server))
					}
					s.servers[names[:1]] = first
					n := s.start(r)
					n.peers.SetMembers(members)
					n.settle()
					return n
				}
				n := restart(PrimaryRecord{}, tt.before, db.primary, db.standby)
				n = restart(n.peers.Primary(), "a", db.primary, nil)
				n.expect("a")
				n = restart(n.peers.Primary(), tt.after, db.empty, db.clone)
				n.expect(tt.want)
				check(t, n.peers.Appoint(serverAddr(tt.after[:1])), "")
				n.expect(tt.after[:1])
			})
		}
	}
}

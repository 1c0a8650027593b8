package election

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/weirlb/weir/health/internal/failure"
)

// engine creates the servers of one kind of database.
type engine struct {
	start   func(id uint64) *Standing // the first primary
	promote func(replica *Standing, from Standing)
	restart func(*Standing) // may be nil
}

var engines = map[string]engine{
	"postgres": {
		start: func(uint64) *Standing { return postgresServer(failure.Primary, 1, 1) },
		promote: func(s *Standing, from Standing) {
			s.Lineage = Lineage{System: 1, Timeline: from.Lineage.Timeline + 1}
		},
	},
	"mysql": {
		start:   func(id uint64) *Standing { return &Standing{Role: failure.Primary, ID: id, Self: id} },
		promote: func(*Standing, Standing) {},
	},
	"redis": {
		start: func(id uint64) *Standing { return redisMaster(id, 0, false) },
		promote: func(s *Standing, from Standing) {
			s.Lineage.History, s.Parent, s.PromotedLive = from.Lineage.History+100, from.Lineage.History, true
		},
		restart: func(s *Standing) {
			if s.Role == failure.Primary {
				s.Lineage.History, s.Parent, s.PromotedLive = 1000*s.Run, 0, false
			}
		},
	},
}

// namedService is a testService whose letters are addresses, and whose servers can move between them.
type namedService struct {
	*testService
	engine
	nodes      []*testNode
	dns        map[string]string // the addresses of each name
	discovered bool              // the names are SRV targets
	runs       uint64
	ttl        time.Duration
}

func newNamedService(t interface{ Fatalf(string, ...any) }, e engine) *namedService {
	return &namedService{testService: newTestService(t), engine: e, dns: make(map[string]string), ttl: time.Hour}
}

// boot starts a server at some addresses, and returns it.
func (s *namedService) boot(st *Standing, addrs string) *Standing {
	s.runs++
	st.Run, st.Session = s.runs, s.runs
	for addr := range strings.SplitSeq(addrs, "") {
		s.servers[addr] = st
	}
	return st
}

func (s *namedService) primary(addrs string) *Standing {
	return s.boot(s.engine.start(s.runs+1), addrs)
}

func (s *namedService) replica(addrs string) *Standing {
	st := s.engine.start(s.runs + 1)
	st.Role, st.Lineage = failure.Replica, Lineage{}
	return s.boot(st, addrs)
}

func (s *namedService) stop(st *Standing) {
	for addr, o := range s.servers {
		if o == st {
			s.servers[addr] = nil
		}
	}
}

func (s *namedService) reboot(st *Standing, addrs string) {
	s.stop(st)
	s.boot(st, addrs)
	if s.restart != nil {
		s.restart(st)
	}
}

func (s *namedService) failOver(from, to *Standing) {
	to.Role = failure.Primary
	s.promote(to, *from)
}

// node starts a node from the form in which another node would receive a record.
func (s *namedService) node(r PrimaryRecord) *testNode {
	r, err := DecodePrimaryRecord(r.Encode())
	if err != nil {
		s.t.Fatalf("%v", err)
	}
	n := s.testService.start(r)
	s.nodes = append(s.nodes, n)
	s.resolve()
	return n
}

// resolve gives the nodes the current addresses. They keep checking the addresses that have left a name.
func (s *namedService) resolve() {
	m := Members{Discovered: true, Entries: len(s.dns), TTL: s.ttl}
	for _, name := range slices.Sorted(maps.Keys(s.dns)) {
		entry := ServerName{Name: name, Configured: !s.discovered, Resolved: s.now.Add(30 * time.Minute)}
		for addr := range strings.SplitSeq(s.dns[name], "") {
			entry.Addrs = append(entry.Addrs, serverAddr(addr))
		}
		m.Names = append(m.Names, entry)
		m.Listed = append(m.Listed, entry.Addrs...)
	}
	if len(s.dns) == 1 {
		m.OnlyName = m.Names[0].Name
	}
	for _, n := range s.nodes {
		for addr := range s.servers {
			n.peers.Join(serverAddr(addr), &Follower{func() { n.due[addr] = true }})
		}
		n.peers.SetMembers(m)
	}
}

func (s *namedService) point(name, addrs string) {
	s.dns[name] = addrs
	s.resolve()
}

func eachEngine(t *testing.T, test func(*testing.T, *namedService)) {
	for name, e := range engines {
		t.Run(name, func(t *testing.T) { test(t, newNamedService(t, e)) })
	}
}

// failedOver returns a node that has seen db2 at b replace db1 at a, which has returned as a primary.
func (s *namedService) failedOver() (n *testNode, db1, db2 *Standing) {
	db1, db2 = s.primary("a"), s.replica("b")
	s.dns["db1"], s.dns["db2"] = "a", "b"
	n = s.node(PrimaryRecord{})
	n.expect("a")
	s.stop(db1)
	s.failOver(db1, db2)
	n.expect("b")
	s.reboot(db1, "a")
	n.expect("b")
	return n, db1, db2
}

func TestServersSwapAddresses(t *testing.T) {
	eachEngine(t, func(t *testing.T, s *namedService) {
		n, db1, db2 := s.failedOver()
		before := n.peers.Primary()
		s.stop(db1)
		s.stop(db2)
		n.expect("")
		s.reboot(db1, "b")
		s.dns["db2"] = ""
		s.point("db1", "b")
		n.expect("")
		n.expectConflict("b", "replaced")
		s.node(before).expect("")

		s.reboot(db2, "a")
		s.point("db2", "a")
		n.expect("a")
		s.node(before).expect("a")

		// A release without names relies on the addresses.
		r := n.peers.Primary()
		atB := r.stored(Fence{Addr: serverAddr("b")})
		if r.Addr != serverAddr("a") || atB.Kind != Replaced || r.primaryFence().Kind != Lifted {
			t.Errorf("got the record %+v, want the primary at a, and a fence at b", r)
		}
	})
}

// The data shows the swap to a node whose name server is behind, or whose configuration has addresses.
func TestSwapWithoutDNS(t *testing.T) {
	for _, name := range []string{"postgres", "mysql"} {
		for _, named := range []bool{true, false} {
			s := newNamedService(t, engines[name])
			n, db1, db2 := s.failedOver()
			if !named {
				n.peers.SetMembers(Members{})
			}
			s.stop(db2)
			s.reboot(db1, "b")
			n.expect("")
			s.reboot(db2, "a")
			n.expect("a")
			s.dns["db2"] = "a"
			s.point("db1", "b")
			n.expect("a")
		}
	}
}

func TestRestartedPrimaryAwaitsALookup(t *testing.T) {
	s := newNamedService(t, engines["redis"])
	n, db1, db2 := s.failedOver()
	s.stop(db1)
	s.stop(db2)
	n.expect("")
	m, lookups := n.peers.core.members, 0
	m.Lookup = func() { lookups++ }
	for i := range m.Names {
		m.Names[i].Resolved = s.tick()
	}
	n.peers.SetMembers(m)
	s.reboot(db1, "b")
	n.expect("")
	if lookups == 0 {
		t.Error("no lookup was requested")
	}
	s.dns["db2"] = "a"
	s.point("db1", "b")
	n.expect("")
	s.reboot(db2, "a")
	n.expect("a")
}

// A managed database has a name for each role, and exchanges their addresses.
func TestNamesOfRoles(t *testing.T) {
	eachEngine(t, func(t *testing.T, s *namedService) {
		n, db1, db2 := s.failedOver()
		s.now = s.now.Add(nameDelay)
		n.expect("b")
		s.dns["db1"] = "b"
		s.point("db2", "a")
		n.expect("b")
		s.reboot(db2, "b")
		s.reboot(db1, "a")
		n.expect("b")
		s.stop(db2)
		n.expect("")
	})
}

func TestAddressesOfOneInstance(t *testing.T) {
	eachEngine(t, func(t *testing.T, s *namedService) {
		db := s.primary("abc")
		s.dns["db"] = "abc"
		n := s.node(PrimaryRecord{})
		n.expect("abc")
		s.reboot(db, "abc")
		n.expect("abc")
		elected := n.peers.Primary().Since
		for _, addr := range []string{"a", "b", "c"} {
			s.servers[addr] = nil
			n.probe(addr)
			if others := strings.Replace("abc", addr, "", 1); n.up() != others || n.settle() != others {
				t.Errorf("without %s, the results are %v", addr, n.results)
			}
			if !n.peers.IsPrimary(serverAddr(addr)) {
				t.Errorf("%s no longer counts as an address of the primary", addr)
			}
			s.servers[addr] = db
			n.expect("abc")
		}
		if r := n.peers.Primary(); r.Since != elected || len(r.Fences) > 0 {
			t.Errorf("a change of the address has caused an election: %+v", r)
		}
		if groups := n.peers.Primary().Groups; groups != (GroupNames{}) {
			t.Errorf("got the groups %v, want none", groups)
		}
	})
}

func TestAllAddressesOfAReplacedPrimaryFail(t *testing.T) {
	eachEngine(t, func(t *testing.T, s *namedService) {
		old, next := s.primary("ab"), s.replica("cd")
		s.dns["db1"], s.dns["db2"] = "ab", "cd"
		n := s.node(PrimaryRecord{})
		n.expect("ab")
		s.stop(old)
		s.failOver(old, next)
		n.expect("cd")
		if n.peers.IsPrimary(serverAddr("a")) || n.peers.IsPrimary(serverAddr("b")) {
			t.Error("an address of the former primary counts as the primary")
		}
		s.reboot(old, "ab")
		n.expect("cd")
		s.stop(next)
		n.expect("")
	})
}

func TestStrandedSessionsAreReportedOnce(t *testing.T) {
	s := newNamedService(t, engines["postgres"])
	old, next := s.primary("ab"), s.replica("c")
	n := s.node(PrimaryRecord{})
	n.expect("ab")
	a, b := serverAddr("a"), serverAddr("b")
	if !n.peers.HasTwin(a) || !n.peers.HasTwin(b) || n.peers.HasTwin(serverAddr("c")) {
		t.Error("only a and b should have a twin")
	}
	s.reboot(old, "ab")
	n.expect("ab")
	if n.peers.TakeStranded(a) {
		t.Error("a restart has stranded sessions")
	}

	s.failOver(old, next)
	next.Stranded = old.Run
	s.servers["a"], s.servers["c"] = next, nil
	n.expect("a")
	if !n.peers.TakeStranded(a) {
		t.Error("the sessions at a stay on the former primary")
	}
	s.servers["b"] = next
	n.expect("ab")
	if n.peers.TakeStranded(a) || n.peers.TakeStranded(b) {
		t.Error("sessions on the new primary would be closed")
	}
}

func TestNameAlternatesBetweenAddressesOfOneInstance(t *testing.T) {
	eachEngine(t, func(t *testing.T, s *namedService) {
		s.primary("ab")
		s.dns["db"] = "a"
		n := s.node(PrimaryRecord{})
		n.expect("ab")
		for _, addr := range []string{"b", "a", "b"} {
			s.point("db", addr)
			for _, probed := range []string{"a", "b"} {
				n.probe(probed)
				if n.up() != "ab" {
					t.Fatalf("after the change to %s, the results are %v", addr, n.results)
				}
			}
		}
	})
}

func TestOnlyNameMovesBack(t *testing.T) {
	reasons := map[string]string{"copy": "may be cached", "promotion": "promoted later", "failover": "in a failover"}
	for _, tt := range []struct {
		name, engine string
		change       func(s *namedService, old, next *Standing)
		want         string
	}{
		{"copy", "postgres", func(*namedService, *Standing, *Standing) {}, "a"},
		{"other server", "mysql", func(*namedService, *Standing, *Standing) {}, "a"},
		{"other master", "redis", func(*namedService, *Standing, *Standing) {}, "a"},
		{"promotion", "postgres", func(s *namedService, old, next *Standing) { s.failOver(old, next) }, "b"},
		{"promotion", "redis", func(s *namedService, old, next *Standing) { s.failOver(old, next) }, "b"},
		{"failover", "mysql", func(s *namedService, old, _ *Standing) { s.stop(old) }, "b"},
		{"failure, and other data", "postgres", func(s *namedService, old, next *Standing) {
			s.stop(old)
			next.Identity, next.Lineage = 2, Lineage{System: 2, Timeline: 5}
		}, "a"},
		{"failure, and other data", "redis", func(s *namedService, old, _ *Standing) { s.stop(old) }, "a"},
		{"failure, and other data", "mysql", func(s *namedService, old, next *Standing) {
			s.stop(old)
			next.GTIDs = MySQLOrigins("y:1-5", "y")
		}, "a"},
	} {
		t.Run(tt.engine+" "+tt.name, func(t *testing.T) {
			s := newNamedService(t, engines[tt.engine])
			old := s.primary("a")
			if tt.engine == "mysql" {
				old.GTIDs = MySQLOrigins("x:1-5", "x")
			}
			s.dns["db"] = "a"
			n := s.node(PrimaryRecord{})
			n.expect("a")
			tt.change(s, old, s.primary("b"))
			n.blind = "b"
			n.probe("a")
			n.blind = ""
			s.point("db", "b")
			n.expect("b")

			s.servers["a"] = old
			s.point("db", "a")
			n.expect("b")
			if reason, ok := reasons[tt.name]; ok {
				n.expectConflict("a", reason)
			}
			s.now = s.now.Add(s.ttl)
			n.expect("b") // no lookup has succeeded since
			s.resolve()
			n.expect(tt.want)
			s.node(n.peers.Primary()).expect(tt.want)
		})
	}
}

// Release 0.6.0 records a failover behind the only name like any other move.
func TestFenceOfAnEarlierReleaseDoesNotExpire(t *testing.T) {
	eachEngine(t, func(t *testing.T, s *namedService) {
		s.primary("a")
		s.dns["db"] = "a"
		n := s.node(PrimaryRecord{})
		n.expect("a")
		s.primary("b")
		s.point("db", "b")
		n.expect("b")

		earlier := n.peers.Primary()
		f := earlier.stored(Fence{Addr: serverAddr("a")})
		earlier.Fences = []Fence{{Addr: f.Addr, Kind: Rival, Claim: f.Claim, Version: f.Version, Server: f.Server, Left: true}}
		upgraded := s.node(earlier)
		upgraded.expect("b")
		n.peers.Adopt(earlier) // its own fence returns from a node of that release

		s.now = s.now.Add(s.ttl)
		s.point("db", "a")
		upgraded.expect("b")
		n.expect("a")
	})
}

func TestOnlyNameMoves(t *testing.T) {
	eachEngine(t, func(t *testing.T, s *namedService) {
		old := s.primary("a")
		s.dns["db"] = "a"
		n := s.node(PrimaryRecord{})
		n.expect("a")
		next := s.replica("b")
		s.point("db", "b")
		n.expect("a") // until the new server accepts writes
		*next = *s.primary("b")
		n.expect("b")

		s.point("db", "a") // a stale answer
		n.expect("b")
		s.node(n.peers.Primary()).expect("b")
		s.stop(s.servers["b"])
		n.expect("")
		check(t, n.peers.Appoint(serverAddr("a")), "")
		n.expect("a")
		s.reboot(old, "a")
		n.expect("a")
	})
}

// A container, or a database with a standby volume, alternates between two addresses.
func TestOnlyServerChangesItsAddress(t *testing.T) {
	eachEngine(t, func(t *testing.T, s *namedService) {
		db := s.primary("a")
		s.dns["db"] = "a"
		n := s.node(PrimaryRecord{})
		for i, addr := range []string{"b", "a", "b", "a"} {
			n.settle()
			s.reboot(db, addr)
			if i%2 == 1 {
				n = s.node(n.peers.Primary())
			}
			n.blind = addr
			n.settle()
			n.blind = ""
			s.point("db", addr)
			n.expect(addr)
		}
	})
}

func TestStaleAnswerLeadsToRestartedServer(t *testing.T) {
	eachEngine(t, func(t *testing.T, s *namedService) {
		old := s.primary("a")
		s.dns["db"] = "a"
		n := s.node(PrimaryRecord{})
		n.expect("a")
		s.stop(old)
		n.expect("")
		clone := *old
		s.reboot(&clone, "b")
		s.point("db", "b")
		n.expect("b")
		s.reboot(old, "a")
		s.point("db", "a")
		n.expect("b")

		t.Log("the only server is created again at its first address")
		s.stop(old)
		s.reboot(&clone, "a")
		s.node(n.peers.Primary()).expect("a")
	})
}

// A restored copy has the timeline of a fenced server, and a new server can have its address.
func TestNameMovesAgain(t *testing.T) {
	s := newNamedService(t, engines["postgres"])
	first, second := s.primary("a"), s.replica("b")
	s.dns["db"] = "a"
	n := s.node(PrimaryRecord{})
	n.expect("a")
	s.failOver(first, second)
	s.point("db", "b")
	n.expect("b")
	s.stop(first)
	s.primary("c")
	s.point("db", "c")
	n.expect("c")
	s.boot(postgresServer(failure.Primary, 2, 1), "a")
	s.point("db", "a")
	n.expect("a")
}

func TestOnlyNameIsEdited(t *testing.T) {
	eachEngine(t, func(t *testing.T, s *namedService) {
		s.primary("a")
		s.servers["b"] = nil
		s.dns["blue"] = "a"
		n := s.node(PrimaryRecord{})
		n.expect("a")
		s.primary("b")
		for _, step := range []struct{ name, addr string }{{"green", "b"}, {"blue", "a"}} {
			s.dns = map[string]string{step.name: step.addr}
			s.resolve()
			m := n.peers.core.members
			m.Removed = n.peers.Primary().Addr
			n.peers.SetMembers(m)
			n.expect(step.addr)
		}
	})
}

// Failovers by DNS alternate between two servers, and weir never sees the idle one.
func TestOnlyNameFailsBack(t *testing.T) {
	eachEngine(t, func(t *testing.T, s *namedService) {
		servers := map[string]*Standing{"a": s.primary("a"), "b": s.replica("b")}
		s.dns["db"] = "a"
		n := s.node(PrimaryRecord{})
		for _, step := range []string{"ab", "ba", "ab"} {
			from, to := step[:1], step[1:]
			n.blind = to
			n.expect(from)
			s.stop(servers[from])
			n.expect("")
			s.reboot(servers[to], to)
			s.failOver(servers[from], servers[to])
			n.blind = from
			s.point("db", to)
			n.expect(to)
		}
	})
}

// A MariaDB replica shows no GTID of its own once it has replayed a transaction of its new source.
func TestOnlyNameSwitchesBack(t *testing.T) {
	for source, want := range map[uint64]string{1: "a", 3: ""} {
		s := newNamedService(t, engines["mysql"])
		first, second := s.primary("a"), s.replica("b")
		s.dns["db"] = "a"
		n := s.node(PrimaryRecord{})
		n.expect("a")
		s.failOver(first, second) // the node does not see the first server as a replica
		s.point("db", "b")
		n.expect("b")
		n.blind = "a"
		first.Transactions, second.Transactions = 10, 10
		second.Role, second.Replicates = failure.Replica, true
		second.Link, second.Sources = LinkUp, []uint64{source}
		n.expect("")
		n.blind = ""
		s.point("db", "a")
		n.peers.Leave(serverAddr("b"), n.peers.followers[serverAddr("b")]) // it is neither listed nor healthy
		delete(s.servers, "b")
		n.expect(want)
	}
}

func TestNameOfSeveralInstancesDoesNotMove(t *testing.T) {
	eachEngine(t, func(t *testing.T, s *namedService) {
		db1, db2 := s.primary("a"), s.replica("b")
		s.servers["c"] = nil
		s.dns["db"] = "ab"
		n := s.node(PrimaryRecord{})
		n.expect("a")
		db2.Role = failure.Primary
		db2.Lineage = db1.Lineage
		n.expect("a")
		s.stop(db1)
		s.point("db", "b")
		n.expect("")
		s.node(n.peers.Primary()).expect("")

		s.servers["a"] = db1
		s.point("db", "a")
		n.expect("a")
		s.primary("c")
		s.point("db", "c")
		n.expect("a")
	})
}

func TestOnlyConfiguredServersHaveAVote(t *testing.T) {
	for _, tt := range []struct {
		name  string
		after map[string]string
		want  string
	}{
		{"db2 is removed", map[string]string{"db1": "a"}, "a"},
		{"db2 has no address", map[string]string{"db1": "a", "db2": ""}, ""},
		{"db2 has no address, and db1 a new one", map[string]string{"db1": "c", "db2": ""}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newNamedService(t, engines["postgres"])
			s.primary("a")
			s.replica("b")
			s.dns["db1"], s.dns["db2"] = "a", "b"
			n := s.node(PrimaryRecord{})
			n.expect("a")
			clear(s.servers)
			s.boot(postgresServer(failure.Primary, 2, 1), tt.after["db1"])
			s.dns = tt.after
			s.node(n.peers.Primary()).expect(tt.want)
		})
	}
}

// withoutIDs returns what release 0.5.0 keeps of a record.
func withoutIDs(r PrimaryRecord) PrimaryRecord {
	r.Server, r.Located, r.Groups = ServerID{}, 0, GroupNames{}
	r.Fences = slices.Clone(r.Fences)
	for i, f := range r.Fences {
		r.Fences[i] = Fence{Addr: f.Addr, Kind: f.Kind, Claim: f.Claim, Version: f.Version}
	}
	return r.Merge(r)
}

func TestRecordOfAnEarlierReleaseLearnsItsServers(t *testing.T) {
	eachEngine(t, func(t *testing.T, s *namedService) {
		n, db1, db2 := s.failedOver()
		r := n.peers.Primary()
		if !r.Merge(withoutIDs(r)).Equal(r) {
			t.Error("the copy of an earlier release has changed the record")
		}
		s.stop(db1)
		n = s.node(withoutIDs(r))
		n.expect("b")
		s.stop(db2)
		n.expect("")
		s.reboot(db1, "b")
		s.dns["db2"] = "a"
		s.point("db1", "b")
		n.expect("")
		s.reboot(db2, "a")
		n.expect("a")
	})
}

// Servers fail over, and restart at any free address. Nodes restart, and exchange records.
func TestServersAtRandomAddresses(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newNamedService(t, engines[rapid.SampledFrom(slices.Sorted(maps.Keys(engines))).Draw(t, "engine")])
		s.discovered = rapid.Bool().Draw(t, "SRV")
		dbs := map[string]*Standing{"db1": s.primary("a"), "db2": s.replica("b"), "db3": s.replica("c")}
		s.servers["d"] = nil
		s.dns = map[string]string{"db1": "a", "db2": "b", "db3": "c"}
		primary, name := "db1", rapid.SampledFrom([]string{"db1", "db2", "db3"})
		s.node(PrimaryRecord{})
		s.node(PrimaryRecord{})
		stop := func(name string) {
			s.stop(dbs[name])
			s.dns[name] = ""
		}
		t.Repeat(map[string]func(*rapid.T){
			"fail over": func(t *rapid.T) {
				if next := name.Draw(t, "next"); s.dns[next] != "" && dbs[next].Role == failure.Replica {
					stop(primary)
					s.failOver(dbs[primary], dbs[next])
					primary = next
				}
			},
			"stop": func(t *rapid.T) { stop(name.Draw(t, "server")) },
			"start": func(t *rapid.T) {
				db, addr := name.Draw(t, "server"), rapid.SampledFrom([]string{"a", "b", "c", "d"}).Draw(t, "address")
				if s.dns[db] == "" && s.servers[addr] == nil {
					s.reboot(dbs[db], addr)
					s.dns[db] = addr
				}
			},
			"rejoin": func(t *rapid.T) {
				if db := name.Draw(t, "server"); db != primary && s.dns[db] != "" {
					dbs[db].Role, dbs[db].Lineage, dbs[db].Parent = failure.Replica, Lineage{}, 0
				}
			},
			"restart a node": func(*rapid.T) {
				r := s.nodes[0].peers.Primary()
				s.nodes = s.nodes[1:]
				s.node(r)
			},
			"": func(*rapid.T) {
				s.resolve()
				for i, n := range s.nodes {
					n.expect(s.dns[primary])
					s.nodes[1-i].peers.Adopt(n.peers.Primary())
				}
			},
		})
	})
}

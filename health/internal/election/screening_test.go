package election

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/weirlb/weir/health/internal/failure"
)

func postgresServer(role failure.Role, system uint64, timeline uint32) *Standing {
	return &Standing{
		Role: role, Lineage: Lineage{System: system, Timeline: timeline}, Session: system, Evidence: Evidence{Identity: system},
	}
}

func groupMember(role failure.Role, group, instance uint64, members int) *Standing {
	return &Standing{Role: role, Evidence: Evidence{Identity: group, Instance: instance, Members: members}}
}

func galeraMember(cluster, instance uint64, members int) *Standing {
	st := groupMember(failure.Primary, cluster, instance, members)
	st.Everywhere = true
	return st
}

func mysqlStanding(role failure.Role, instance, transactions, session uint64) *Standing {
	return &Standing{Role: role, Session: session, Replicates: role == failure.Replica, Evidence: Evidence{
		Instance: instance, Transactions: transactions, Standalone: role == failure.Primary, Outside: role == failure.Primary,
	}}
}

// startReader returns the checks of a service of replicas.
func (s *testService) startReader(record PrimaryRecord) *testNode {
	n := s.start(record)
	n.check.Want = failure.Replica
	return n
}

func TestNewIdentity(t *testing.T) {
	start := func(t *testing.T) (*testService, *testNode) {
		s := newTestService(t, postgresServer(failure.Primary, 1, 3), postgresServer(failure.Replica, 1, 0))
		n := s.start(PrimaryRecord{})
		n.expect("a")
		s.servers["a"] = postgresServer(failure.Primary, 2, 1)
		n.expect("")
		n.expectConflict("a", "has other data")
		return s, n
	}
	t.Run("all servers have it", func(t *testing.T) {
		s, n := start(t)
		s.servers["b"] = nil
		n.expect("")
		s.servers["b"] = postgresServer(failure.Replica, 2, 0)
		n.expect("a")
	})
	t.Run("an operator chooses it", func(t *testing.T) {
		s, n := start(t)
		other, reader := s.start(n.peers.Primary()), s.startReader(PrimaryRecord{})
		reader.peers.FollowWriter(n.peers.Primary())
		other.expect("")
		reader.expect("b")
		check(t, n.peers.Appoint(serverAddr("a")), "")
		n.expect("a")
		other.peers.Adopt(n.peers.Primary())
		other.expect("a")
		reader.peers.FollowWriter(n.peers.Primary())
		reader.expect("")
		_, err := reader.peers.AcceptData(serverAddr("b"))
		check(t, err, "role: primary decides")
	})
	t.Run("discovery drops the standby", func(t *testing.T) {
		_, n := start(t)
		n.peers.SetMembers(Members{Listed: []netip.AddrPort{serverAddr("a")}})
		n.expect("")
	})
	t.Run("discovery lists only a fenced server", func(t *testing.T) {
		s, n := start(t)
		promoted := postgresServer(failure.Primary, 1, 4)
		s.servers["b"] = promoted
		n.expect("b")
		s.servers["b"] = nil
		n.peers.SetMembers(Members{Listed: []netip.AddrPort{serverAddr("a")}})
		n.expect("")
		s.servers["b"] = promoted
		n.peers.SetMembers(Members{})
		n.expect("b")
	})
	t.Run("nothing is recorded", func(t *testing.T) {
		s, _ := start(t)
		n := s.start(PrimaryRecord{})
		n.expect("")
		n.expectConflict("a", "nothing shows which")
		s.servers["c"] = postgresServer(failure.Replica, 2, 0)
		s.start(PrimaryRecord{}).expect("a")
	})
}

func TestPrimaryReturnsFromSnapshot(t *testing.T) {
	for _, remedy := range []string{"promote", "accept", "rebuild", "rebuild under load"} {
		t.Run(remedy, func(t *testing.T) {
			primary, standby := postgresServer(failure.Primary, 1, 1), postgresServer(failure.Replica, 1, 0)
			primary.ID, standby.Sources = 7, []uint64{7}
			primary.Position = 100
			s := newTestService(t, primary, standby)
			n := s.start(PrimaryRecord{})
			n.probe("a")
			primary.Position, standby.Position = 200, 200
			n.probe("b") // ahead only of the last response
			n.expect("a")

			primary.Session++
			primary.Position = 150
			n.probe("a")
			n.expectConflict("a", "older backup")
			primary.Feeds, standby.Link = true, LinkUp // it connects, but replays nothing
			n.settle()
			n.expect("")
			primary.Position = 250
			n = s.start(n.peers.Primary())
			n.settle()
			n.expect("")
			want := "a"
			switch remedy {
			case "promote":
				s.servers["b"], want = postgresServer(failure.Primary, 1, 2), "b"
			case "accept":
				primary.Position = 150
				check(t, n.peers.Appoint(serverAddr("a")), "")
				if fault := n.peers.ReplicaState(serverAddr("b"), s.tick()).Fault; !strings.Contains(fault, "rebuilt") {
					t.Errorf("the diverged standby has the fault %q, want advice to rebuild it", fault)
				}
			case "rebuild":
				standby.Position = primary.Position
			case "rebuild under load":
				for range 2 {
					primary.Position += 100
					standby.Position = primary.Position - 10
					n.settle()
				}
			}
			n.expect(want)
			s.start(n.peers.Primary()).expect(want)
		})
	}
}

func TestDivergedStandbyConnectsBeforeTheFirstProbe(t *testing.T) {
	for position, want := range map[uint64]string{150: "", 200: "a"} {
		primary, standby := postgresServer(failure.Primary, 1, 1), postgresServer(failure.Replica, 1, 0)
		primary.ID, standby.Sources = 7, []uint64{7}
		primary.Feeds, standby.Link = true, LinkUp
		primary.Position, standby.Position = 150, 200
		n := newTestService(t, primary, standby).start(PrimaryRecord{})
		n.probe("a", "b")
		primary.Position = position
		n.settle()
		n.expect(want)
	}
}

func TestStoppedServerMustPassAProbe(t *testing.T) {
	n := newTestService(t, postgresServer(failure.Primary, 1, 1)).start(PrimaryRecord{})
	n.expect("a")
	for cause, want := range map[error]bool{failure.AfterHangUp(syscall.ECONNREFUSED): true, syscall.ECONNREFUSED: false} {
		err := n.peers.Observe(serverAddr("a"), Observation{Start: n.tick(), End: n.tick(), Err: cause, Extra: true}, n.check)
		if failure.Classify(err).Definite() != want {
			t.Errorf("%v counts at once: got %v, want %v", cause, !want, want)
		}
	}
}

func TestFarOlderClaimant(t *testing.T) {
	for _, tt := range []struct {
		name           string
		forkedAt       uint64
		feeds, crashes bool
		want           string
	}{
		{"far older", 100, true, false, "a"},
		{"slightly older", 300, true, false, "b"},
		{"no standby", 100, false, false, "b"},
		{"the primary fails", 100, true, true, "b"},
	} {
		for db, servers := range map[string][2]*Standing{
			"postgres": {onTimeline(1), onTimeline(2)}, "redis": {redisMaster(1, 0, false), redisMaster(2, 1, true)},
		} {
			t.Run(db+", "+tt.name, func(t *testing.T) {
				primary, promoted := servers[0], servers[1]
				primary.Feeds = tt.feeds
				promoted.ForkedAt = tt.forkedAt
				s := newTestService(t, primary, readOnly())
				n := s.start(PrimaryRecord{})
				for range 4 {
					primary.Position += 100
					n.expect("a")
				}
				before := n.peers.Primary()
				s.servers["b"] = promoted
				if tt.crashes {
					s.servers["a"] = nil
				}
				n.probe("b")
				n.expect(tt.want)
				if tt.want == "b" {
					return
				}
				n.expectConflict("b", "far older data")
				restarted := s.start(before)
				restarted.probe("b")
				restarted.expect("a")
				s.start(PrimaryRecord{}).expect("")
				s.servers["a"] = nil
				n.expect("")
				s.start(n.peers.Primary()).expect("")
				s.servers["a"] = primary
				check(t, n.peers.Appoint(serverAddr("b")), "")
				n.expect("b")
			})
		}
	}
}

// The offsets of a Redis master that has restarted empty say nothing about the replicas of its former data.
func TestRedisReplicaReplacesRestartedMaster(t *testing.T) {
	s := newTestService(t, redisMaster(1, 0, false), readOnly())
	n := s.start(PrimaryRecord{})
	n.expect("a")
	s.servers["a"] = redisMaster(3, 0, false)
	s.servers["a"].Feeds = true
	s.servers["a"].Position = 1000
	n.expect("a")
	s.servers["b"] = redisMaster(2, 1, true)
	s.servers["b"].ForkedAt = 100
	n.expect("b")
}

func TestRedisMasterChangesItsHistoryTwice(t *testing.T) {
	for name, tt := range map[string]struct {
		claimant *Standing
		delay    time.Duration
		want     string
	}{
		"promoted at once":        {redisMaster(2, 1, true), 0, "b"},
		"promoted much later":     {redisMaster(2, 1, true), time.Hour, "a"},
		"started from a snapshot": {redisMaster(2, 1, false), 0, "a"},
		"of another master":       {redisMaster(2, 9, true), 0, "a"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestService(t, nil, readOnly())
			n, other := s.start(PrimaryRecord{}), s.start(PrimaryRecord{})
			for _, history := range []uint64{1, 3, 4} {
				s.servers["a"] = redisMaster(history, 0, false)
				n.expect("a")
				other.peers.Adopt(n.peers.Primary())
				other.expect("a")
			}
			s.now = s.now.Add(tt.delay)
			s.servers["b"] = tt.claimant
			if tt.want == "b" { // without a proof, a new process cannot tell which claim came first
				sent, err := DecodePrimaryRecord(n.peers.Primary().Encode())
				check(t, err, "")
				s.start(sent).expect("b")
				n.restart().expect("b")
			}
			n.expect(tt.want)
			other.expect(tt.want)
		})
	}
}

func TestGroupQuorum(t *testing.T) {
	s := newTestService(t, groupMember(failure.Primary, 1, 1, 3), groupMember(failure.Replica, 1, 2, 3), groupMember(failure.Replica, 1, 3, 3))
	n := s.start(PrimaryRecord{})
	n.expect("a")
	s.servers["b"], s.servers["c"] = groupMember(failure.Primary, 1, 2, 2), groupMember(failure.Replica, 1, 3, 2)
	s.servers["b"].Session++
	n.expect("a") // it has not noticed the partition yet
	s.servers["a"].Members = 0
	s.servers["a"].AddGroup(map[string]string{"a": "ONLINE", "b": "UNREACHABLE", "c": "UNREACHABLE"}, "a")
	n.expect("b")
	check(t, n.peers.Appoint(serverAddr("a")), "not in the majority")

	for _, st := range s.servers { // all restart without joining
		*st = *mysqlStanding(failure.Primary, st.Instance, 0, 2)
		st.Identity = 1
	}
	n.expect("")
	n.expectConflict("b", "not a member")
	s.servers["c"] = groupMember(failure.Primary, 1, 3, 1)
	n.expect("c")
}

func TestGaleraMembers(t *testing.T) {
	s := newTestService(t, galeraMember(2, 1, 1), galeraMember(1, 2, 2), galeraMember(1, 3, 2))
	n := s.startReader(PrimaryRecord{})
	n.probe("a")
	if n.up() != "" {
		t.Error("a server is up before the identity is known")
	}
	n.expect("bc")
	s.servers["a"].Identity = 1 // bootstrapped with the cluster's data
	n.expect("bc")
	s.servers["b"], s.servers["c"] = galeraMember(1, 2, 1), nil
	n.expect("b")

	s.servers["a"], s.servers["b"] = galeraMember(1, 1, 2), galeraMember(1, 2, 2)
	n.expect("ab")
	s.servers["a"].Donor = true
	n.settle()
	n.expect("ab") // it is idle
	s.servers["a"].Transactions++
	s.servers["a"].Waiting = true
	n.expect("ab") // the lock may be brief
	n.expect("b")
	n.peers.Adopt(n.peers.Primary().Choose(serverAddr("b"), s.tick()))
	n.expect("b")
	s.servers["a"].Transactions++ // its transfer does not block it
	n.probe("a")
	check(t, n.results["a"], "")
	s.servers["b"] = nil
	n.settle()
	n.expect("a")
	s.servers["b"] = galeraMember(2, 2, 1)
	n.expect("a")
}

// A member of the smaller group stays out although the node has been unable to compare the groups for a while.
func TestSplitOutlastsMissingEvidence(t *testing.T) {
	for name, interrupt := range map[string]func(*testNode){
		"a lookup is pending": func(n *testNode) {
			n.peers.SetMembers(Members{Incomplete: true})
			n.settle()
			n.peers.SetMembers(Members{})
		},
		"no server is reachable": func(n *testNode) {
			n.blind = "abc"
			n.settle()
		},
	} {
		n := newTestService(t, galeraMember(1, 1, 2), galeraMember(1, 2, 2), galeraMember(1, 3, 1)).start(PrimaryRecord{})
		n.check.Want = failure.Replica // several servers may pass
		n.expect("ab")
		interrupt(n)
		if !n.peers.core.Servers[serverAddr("c")].Screening.Split {
			t.Errorf("%s: the node has forgotten the split", name)
		}
	}
}

func TestMySQLDataDirectory(t *testing.T) {
	s := newTestService(t, mysqlStanding(failure.Primary, 0, 1000, 1), mysqlStanding(failure.Replica, 0, 1000, 1))
	s.servers["b"].Link = LinkUp
	n := s.start(PrimaryRecord{})
	n.expect("a")
	s.servers["a"] = mysqlStanding(failure.Primary, 0, 990, 2) // a power failure
	n.expect("a")
	s.servers["a"] = mysqlStanding(failure.Primary, 0, 500, 3) // an old backup
	n.expect("")
	s.servers["b"].Transactions = 500
	s.servers["b"].Broken = "its SQL thread has stopped"
	n.expect("")
	s.servers["b"].Broken = ""
	n.expect("") // it may still fail
	n.expect("a")
	s.servers["a"].Transactions = 0 // RESET MASTER
	n.expect("a")
	s.start(n.peers.Primary()).expect("a")

	s.servers["a"].Instance = 1 // without GTIDs, only server_uuid shows a new data directory
	n.expect("a")
	s.servers["a"] = mysqlStanding(failure.Primary, 2, 0, 4)
	s.servers["b"].Evidence = Evidence{SourceInstance: 1} // it has not noticed that its source is gone
	n.settle()
	n.expect("")
	check(t, n.peers.Appoint(serverAddr("a")), "")
	n.expect("a")
}

// Servers stop, lose and regain their data, and fail over, while weir restarts. After each probe, no server with other
// data is in use. Once the probes have settled, the real primary is in use if it runs.
func TestNoClientReachesOtherData(t *testing.T) {
	type database struct {
		real  func(role failure.Role, instance uint64, promotions uint32) *Standing
		empty *Standing
	}
	databases := []database{
		{func(r failure.Role, _ uint64, n uint32) *Standing { return postgresServer(r, 1, n) }, postgresServer(failure.Primary, 2, 99)},
		{func(r failure.Role, _ uint64, n uint32) *Standing { return postgresServer(r, 1, n) }, postgresServer(failure.Replica, 2, 0)},
		{func(r failure.Role, i uint64, _ uint32) *Standing { return groupMember(r, 1, i, 3) }, groupMember(failure.Primary, 2, 9, 1)},
		{func(r failure.Role, _ uint64, _ uint32) *Standing { return mysqlStanding(r, 0, 50, 1) }, mysqlStanding(failure.Primary, 0, 3, 2)},
	}
	rapid.Check(t, func(t *rapid.T) {
		db := databases[rapid.IntRange(0, len(databases)-1).Draw(t, "database")]
		primary, timeline := "a", uint32(1)
		disk := func(name string) *Standing {
			if name == primary {
				return db.real(failure.Primary, uint64(name[0]), timeline)
			}
			return db.real(failure.Replica, uint64(name[0]), 0)
		}
		s := newTestService(t, disk("a"), disk("b"), disk("c"))
		names := slices.Sorted(maps.Keys(s.servers))
		server := rapid.SampledFrom(names)
		isReal := func(name string) bool { return s.servers[name] != nil && s.servers[name] != db.empty }
		writer, reader := s.start(PrimaryRecord{}), s.startReader(PrimaryRecord{})
		writer.expect("a")
		t.Repeat(map[string]func(*rapid.T){
			"stop": func(t *rapid.T) { s.servers[server.Draw(t, "server")] = nil },
			"start with its data": func(t *rapid.T) {
				name := server.Draw(t, "server")
				s.servers[name] = disk(name)
			},
			"start empty": func(t *rapid.T) {
				name := server.Draw(t, "server")
				if slices.ContainsFunc(names, func(o string) bool { return o != name && s.servers[o] != db.empty }) {
					s.servers[name] = db.empty
				}
			},
			"promote": func(t *rapid.T) {
				if name := server.Draw(t, "server"); isReal(name) && !isReal(primary) {
					primary = name
					timeline++
					s.servers[name] = disk(name)
				}
			},
			"restart weir": func(t *rapid.T) {
				var stored PrimaryRecord
				text, _ := json.Marshal(writer.peers.Primary())
				if err := json.Unmarshal(text, &stored); err != nil {
					t.Fatal(err)
				}
				writer, reader = s.start(stored), s.startReader(PrimaryRecord{})
			},
			"an earlier release returns the record": func(*rapid.T) {
				r := writer.peers.Primary()
				r.Data, r.Directory = DataIdentity{}, DataDirectory{}
				writer.peers.Adopt(r)
			},
			"": func(t *rapid.T) {
				reader.peers.FollowWriter(writer.peers.Primary())
				want := make(map[bool]string)
				for _, name := range rapid.Permutation(names).Draw(t, "order") {
					writer.probe(name)
					reader.probe(name)
					if s.servers[name] == db.empty && strings.Contains(writer.up()+reader.up(), name) {
						t.Fatalf("%s is up with other data", name)
					}
				}
				for _, name := range names {
					if isReal(name) {
						want[name == primary] += name
					}
				}
				writer.expect(want[true])
				reader.expect(want[false])
			},
		})
	})
}

func FuzzCountGTIDs(f *testing.F) {
	f.Add("a:1-70:72,\nb:tag:3-5", uint32(7))
	f.Add("0-1-70,-,:-", uint32(0))
	f.Fuzz(func(t *testing.T, text string, n uint32) {
		if got := CountMySQLGTIDs(fmt.Sprintf("%s,\n1-2:tag:1:3-%d", text, 3+uint64(n))) - CountMySQLGTIDs(text); got != uint64(n)+2 {
			t.Errorf("MySQL: got %d more, want %d + 2", got, n)
		}
		if got := CountMariaDBGTIDs(fmt.Sprintf("%s,1-2-%d", text, n)) - CountMariaDBGTIDs(text); got != uint64(n) {
			t.Errorf("MariaDB: got %d more, want %d", got, n)
		}
	})
}

package election

import (
	"errors"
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
	"github.com/weirlb/weir/internal/panics"
)

// testService is servers named by letters, and nodes that probe them on a fake clock.
type testService struct {
	t       interface{ Fatalf(string, ...any) }
	now     time.Time
	servers map[string]*Standing // nil = unreachable
	rotated bool                 // only open sessions work
}

// testNode is the role checks of one weir.
type testNode struct {
	*testService
	peers   *Election
	check   Requirement
	due     map[string]bool
	results map[string]error
	blind   string // servers that it cannot reach
}

func serverAddr(name string) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, name[0] - 'a' + 1}), 5432)
}

func newTestService(t interface{ Fatalf(string, ...any) }, servers ...*Standing) *testService {
	s := &testService{t: t, now: time.Now(), servers: make(map[string]*Standing)}
	for i, st := range servers {
		s.servers[string(rune('a'+i))] = st
	}
	return s
}

func (s *testService) tick() time.Time {
	s.now = s.now.Add(time.Millisecond)
	return s.now
}

// start returns a node that starts with a stored record.
func (s *testService) start(record PrimaryRecord) *testNode {
	n := &testNode{
		testService: s, peers: &Election{clock: s.tick}, check: Requirement{Want: failure.Primary, Fall: DefaultFall}, due: map[string]bool{}, results: map[string]error{},
	}
	n.peers.Adopt(record)
	for name := range s.servers {
		n.peers.Join(serverAddr(name), &Follower{func() { n.due[name] = true }})
	}
	return n
}

// probe probes some servers, and then those whose probe is requested.
func (n *testNode) probe(names ...string) {
	for round := 0; len(names) > 0; round++ {
		if round > 20 {
			n.t.Fatalf("probes keep causing probes: %v", names)
		}
		for _, name := range names {
			delete(n.due, name)
			o := Observation{Start: n.tick(), End: n.tick(), Err: errSick, Detection: 6 * time.Second}
			if st := n.servers[name]; st != nil && !strings.Contains(n.blind, name) {
				o.Standing, o.Err = *st, nil
			}
			o.Rejected = n.rotated
			if n.servers[name] == lockedOut {
				o.Rejected, o.Err = true, failure.ErrRoleUnknown
			}
			if err := n.peers.Observe(serverAddr(name), o, n.check); !errors.Is(err, failure.ErrUndecided) {
				n.results[name] = err
			}
			if up := n.up(); n.check.Want == failure.Primary && n.instances(up) > 1 && !slices.ContainsFunc(strings.Split(up, ""), n.isDue) {
				n.t.Fatalf("servers %s are up together", up)
			}
		}
		names = slices.Sorted(maps.Keys(n.due))
	}
}

// instances returns the number of running instances at some addresses.
func (n *testNode) instances(names string) int {
	found := make(map[any]bool)
	for name := range strings.SplitSeq(names, "") {
		if s := n.peers.core.Servers[serverAddr(name)]; s != nil && s.Run != 0 {
			found[s.Run] = true
		} else {
			found[name] = true
		}
	}
	return len(found)
}

func (n *testNode) isDue(name string) bool { return n.due[name] }

// up returns the servers whose last check has succeeded.
func (n *testNode) up() (names string) {
	for _, name := range slices.Sorted(maps.Keys(n.results)) {
		if n.results[name] == nil {
			names += name
		}
	}
	return names
}

// settle probes all servers for as long as a failure takes to count, and returns those that are up.
func (n *testNode) settle() string {
	for range DefaultFall + 1 {
		n.now = n.now.Add(time.Second)
		n.probe(slices.Sorted(maps.Keys(n.servers))...)
	}
	return n.up()
}

// expect fails unless exactly these servers are up once the node has settled.
func (n *testNode) expect(up string) {
	if t, ok := n.t.(*testing.T); ok {
		t.Helper()
	}
	if got := n.settle(); got != up {
		n.t.Fatalf("up: %q, want %q\nresults: %v\nrecord: %+v", got, up, n.results, n.peers.Primary())
	}
}

func (n *testNode) expectConflict(name, text string) {
	var role *failure.RoleError
	if !errors.As(n.results[name], &role) || !role.Conflict || !strings.Contains(role.Reason, text) {
		n.t.Fatalf("server %s: %v, want a conflict with %q", name, n.results[name], text)
	}
}

func writable() *Standing { return &Standing{Role: failure.Primary, Lag: -1} }
func readOnly() *Standing { return &Standing{Role: failure.Replica, Lag: -1} }

func onTimeline(n uint32) *Standing {
	return &Standing{Role: failure.Primary, Lineage: Lineage{System: 1, Timeline: n}, ID: uint64(n)}
}

func redisMaster(history, parent uint64, live bool) *Standing {
	return &Standing{Role: failure.Primary, Lineage: Lineage{History: history}, ID: history, Parent: parent, PromotedLive: live, Session: history}
}

// replicaOf returns a MySQL server that replicates, as an account with the privilege sees it.
func replicaOf(id, source uint64, role failure.Role) *Standing {
	return &Standing{Role: role, ID: id, Sources: []uint64{source}, Replicates: true, Link: LinkUp}
}

func TestReplacedPrimaryStaysOut(t *testing.T) {
	for name, db := range map[string]struct{ first, promoted, returned *Standing }{
		"postgres":          {onTimeline(1), onTimeline(2), onTimeline(1)},
		"mysql":             {writable(), writable(), writable()},
		"redis":             {redisMaster(1, 0, false), redisMaster(2, 1, true), redisMaster(1, 0, false)},
		"redis, restarted":  {redisMaster(1, 0, false), redisMaster(2, 1, true), redisMaster(3, 0, false)},
		"redis, a snapshot": {redisMaster(1, 0, false), redisMaster(2, 1, true), redisMaster(3, 1, false)},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestService(t, db.first, readOnly())
			n := s.start(PrimaryRecord{})
			n.expect("a")
			s.servers["a"] = nil
			n.expect("")
			s.servers["b"] = db.promoted
			n.expect("b")
			s.servers["a"] = db.returned
			n.expect("b")
			n.expectConflict("a", "replaced by 10.0.0.2:5432")
			s.start(n.peers.Primary()).expect("b")

			s.servers["b"] = nil
			n.expect("")
			s.start(n.peers.Primary()).expect("")

			// A node without state elects the only server that it sees, but that does not count against the others.
			empty := s.start(PrimaryRecord{})
			empty.expect("a")
			n.peers.Adopt(empty.peers.Primary())
			empty.peers.Adopt(n.peers.Primary())
			n.expect("")
			empty.expect("")
			s.servers["b"] = db.promoted
			n.expect("b")
			empty.expect("b")
		})
	}
}

func TestFailBack(t *testing.T) {
	failOver := func(first, promoted *Standing) (*testService, *testNode) {
		s := newTestService(t, first, readOnly())
		n := s.start(PrimaryRecord{})
		n.expect("a")
		s.servers["a"], s.servers["b"] = nil, promoted
		n.expect("b")
		return s, n
	}
	t.Run("seen as a replica", func(t *testing.T) {
		s, n := failOver(writable(), writable())
		s.servers["a"] = readOnly()
		n.expect("b")
		s.servers["a"], s.servers["b"] = writable(), nil
		n.expect("a")
	})
	t.Run("unseen, by its timeline", func(t *testing.T) {
		s, n := failOver(onTimeline(1), onTimeline(2))
		s.servers["a"] = onTimeline(3)
		s.start(n.peers.Primary()).expect("a")
	})
	t.Run("unseen, by its replication ID", func(t *testing.T) {
		s, n := failOver(redisMaster(1, 0, false), redisMaster(2, 1, true))
		s.servers["a"], s.servers["b"] = redisMaster(3, 2, false), nil
		n.expect("a")
	})
	t.Run("between two probes", func(t *testing.T) {
		s, n := failOver(redisMaster(1, 0, false), redisMaster(2, 1, true))
		s.servers["a"] = redisMaster(3, 0, false)
		n.expect("b")
		s.servers["a"] = redisMaster(4, 2, false)
		s.servers["a"].Session = 3
		n.expect("a")
	})
	t.Run("the primary becomes its replica", func(t *testing.T) {
		s, n := failOver(writable(), writable())
		s.servers["a"], s.servers["b"] = &Standing{Role: failure.Primary, ID: 1}, readOnly()
		n.expect("") // b may be about to hand over to a third server
		s.servers["b"] = replicaOf(2, 1, failure.Replica)
		n.expect("a")
	})
	t.Run("by an operator", func(t *testing.T) {
		s, n := failOver(onTimeline(1), onTimeline(2))
		s.servers["a"] = readOnly()
		n.expect("b")
		check(t, n.peers.Appoint(serverAddr("a")), "it is a replica")
		s.servers["a"] = onTimeline(1)
		n.expect("b")
		check(t, n.peers.Appoint(serverAddr("a")), "")
		n.expect("a")
		s.start(n.peers.Primary()).expect("a")
	})
	t.Run("the primary is removed", func(t *testing.T) {
		s, n := failOver(onTimeline(1), onTimeline(2))
		s.servers["a"], s.servers["b"] = onTimeline(1), nil
		m := Members{Listed: []netip.AddrPort{serverAddr("a")}}
		n.peers.SetMembers(m)
		n.expect("") // by discovery, as any server that is down
		m.Removed = serverAddr("b")
		n.peers.SetMembers(m)
		n.expect("a")
	})
}

func TestTwoClaimants(t *testing.T) {
	t.Run("nothing decides", func(t *testing.T) {
		s := newTestService(t, writable(), writable())
		n := s.start(PrimaryRecord{})
		n.expect("")
		n.expectConflict("a", "10.0.0.1:5432 and 10.0.0.2:5432 claim")
		s.servers["a"] = readOnly()
		n.expect("b")
	})
	t.Run("a promotion that no node saw", func(t *testing.T) {
		s := newTestService(t, writable(), readOnly())
		n := s.start(PrimaryRecord{})
		n.expect("a")
		n.blind = "ab"
		n.expect("")
		s.servers["b"], n.blind = writable(), ""
		n.probe("a")
		if n.up() != "" {
			t.Fatal("the former primary is up before the other server was probed")
		}
		n.expect("")
		s.start(n.peers.Primary()).expect("")
	})
	t.Run("the data decide", func(t *testing.T) {
		newTestService(t, onTimeline(1), onTimeline(2)).start(PrimaryRecord{}).expect("b")
		newTestService(t, redisMaster(1, 0, false), redisMaster(2, 1, true)).start(PrimaryRecord{}).expect("b")
		newTestService(t, redisMaster(1, 0, false), redisMaster(2, 1, false)).start(PrimaryRecord{}).expect("")
	})
	for name, stray := range map[string]*Standing{"writable replica": writable(), "restart from a snapshot": redisMaster(2, 1, false)} {
		t.Run(name, func(t *testing.T) {
			primary := redisMaster(stray.Parent, 0, false)
			s := newTestService(t, primary, readOnly())
			n := s.start(PrimaryRecord{})
			n.expect("a")
			s.servers["b"] = stray
			n.expect("a")
			n.expectConflict("b", "while 10.0.0.1:5432 was the primary")
			s.servers["a"] = nil
			n.expect("")
			s.servers["a"] = primary
			n.expect("a")
		})
	}
	t.Run("promotion before demotion", func(t *testing.T) {
		for wait, want := range map[time.Duration]string{0: "b", switchoverWindow: ""} {
			s := newTestService(t, writable(), readOnly())
			n := s.start(PrimaryRecord{})
			n.expect("a")
			s.servers["b"] = writable()
			n.expect("a")
			s.servers["a"], s.now = readOnly(), s.now.Add(wait)
			n.expect(want)
		}
	})
	t.Run("an empty master", func(t *testing.T) {
		s := newTestService(t, redisMaster(1, 0, false), readOnly())
		n := s.start(PrimaryRecord{})
		n.expect("a")
		s.servers["a"], s.servers["b"] = nil, redisMaster(2, 0, false)
		n.expect("")
	})
	t.Run("the service moves between addresses", func(t *testing.T) {
		s := newTestService(t, redisMaster(1, 0, false), nil)
		n := s.start(PrimaryRecord{})
		for i, name := range []string{"a", "b", "a"} {
			s.servers["a"], s.servers["b"] = nil, nil
			s.servers[name] = redisMaster(uint64(i+1), 0, false)
			n.peers.SetMembers(Members{Listed: []netip.AddrPort{serverAddr(name)}})
			n.expect(name)
		}
	})
	t.Run("no election while servers are missing", func(t *testing.T) {
		n := newTestService(t, writable()).start(PrimaryRecord{})
		n.peers.SetMembers(Members{Incomplete: true})
		n.expect("")
		n.peers.SetMembers(Members{Listed: []netip.AddrPort{serverAddr("a"), serverAddr("b")}})
		n.expect("")
		n.peers.SetMembers(Members{})
		n.expect("a")
	})
}

func TestReplicatingServers(t *testing.T) {
	unprivileged := func(role failure.Role, feeds bool) *Standing {
		return &Standing{Role: role, Replicates: true, Feeds: feeds}
	}
	t.Run("a writable replica is no primary", func(t *testing.T) {
		newTestService(t, nil, replicaOf(2, 1, failure.Primary), replicaOf(3, 2, failure.Primary)).start(PrimaryRecord{}).expect("")
		newTestService(t, nil, unprivileged(failure.Primary, true), unprivileged(failure.Primary, false)).start(PrimaryRecord{}).expect("")
	})
	t.Run("switchover without read_only", func(t *testing.T) {
		s := newTestService(t, &Standing{Role: failure.Primary, ID: 1}, replicaOf(2, 1, failure.Primary))
		n := s.start(PrimaryRecord{})
		n.expect("a")
		s.servers["a"], s.servers["b"] = replicaOf(1, 2, failure.Primary), &Standing{Role: failure.Primary, ID: 2}
		n.expect("b")
	})
	for name, ring := range map[string]func(id uint64, role failure.Role, peerUp bool) *Standing{
		"circular":               func(id uint64, role failure.Role, _ bool) *Standing { return replicaOf(id, 3-id, role) },
		"circular, unprivileged": func(_ uint64, role failure.Role, peerUp bool) *Standing { return unprivileged(role, peerUp) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestService(t, ring(1, failure.Primary, true), ring(2, failure.Replica, true))
			n := s.start(PrimaryRecord{})
			n.expect("a")
			s.servers["a"], s.servers["b"] = ring(1, failure.Primary, false), nil
			n.expect("a")
			s.start(n.peers.Primary()).expect("a")
			s.servers["a"], s.servers["b"] = ring(1, failure.Primary, true), ring(2, failure.Primary, true)
			n.expect("a")
			s.start(PrimaryRecord{}).expect("")
			s.servers["a"], s.servers["b"] = nil, ring(2, failure.Primary, false)
			n.expect("b")
			s.servers["a"], s.servers["b"] = ring(1, failure.Primary, true), ring(2, failure.Primary, true)
			n.expect("b")
		})
	}
}

// Nodes probe and exchange records in any order while servers fail over, return as primaries and rejoin as replicas. A node that has
// the records of all others never uses a replaced primary, and all nodes end with the real one.
func TestElectionsOfSeveralNodes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := []string{"a", "b", "c"}
		kind := rapid.IntRange(0, 2).Draw(t, "database")
		generation := uint64(1)
		promote := func() *Standing {
			generation++
			return []*Standing{writable(), onTimeline(uint32(generation)), redisMaster(generation, generation-1, true)}[kind]
		}
		s := newTestService(t, promote(), readOnly(), readOnly())
		primary, disks := "a", maps.Clone(s.servers)
		nodes := []*testNode{s.start(PrimaryRecord{}), s.start(PrimaryRecord{}), s.start(PrimaryRecord{})}
		witness := nodes[0] // it sees every change, and the others only some
		witness.expect("a")
		server, node := rapid.SampledFrom(names), rapid.IntRange(1, 2)
		send := func(from, to *testNode) {
			record, err := DecodePrimaryRecord(from.peers.Primary().Encode())
			if err != nil {
				t.Fatal(err)
			}
			to.peers.Adopt(record)
			to.probe(slices.Sorted(maps.Keys(to.due))...)
		}
		t.Repeat(map[string]func(*rapid.T){
			"fail over": func(t *rapid.T) {
				if next := server.Draw(t, "next"); s.servers[next] != nil && s.servers[next].Role == failure.Replica {
					s.servers[primary], primary, disks[next] = nil, next, promote()
					s.servers[next] = disks[next]
					witness.expect(primary)
				}
			},
			"stop or start": func(t *rapid.T) {
				if name := server.Draw(t, "server"); s.servers[name] == nil {
					s.servers[name] = disks[name]
				} else {
					s.servers[name] = nil
				}
				witness.settle()
			},
			"rejoin": func(t *rapid.T) {
				if name := server.Draw(t, "server"); name != primary {
					s.servers[name], disks[name] = readOnly(), readOnly()
					witness.settle()
				}
			},
			"restart": func(t *rapid.T) {
				i := node.Draw(t, "node")
				nodes[i] = s.start(nodes[i].peers.Primary())
			},
			"lose the disk": func(t *rapid.T) { nodes[node.Draw(t, "node")] = s.start(PrimaryRecord{}) },
			"exchange and probe": func(t *rapid.T) {
				n := nodes[node.Draw(t, "node")]
				send(witness, n)
				n.probe(rapid.Permutation(names).Draw(t, "order")...)
				send(n, witness)
				for _, checked := range []*testNode{n, witness} {
					if up := checked.up(); up != "" && up != primary {
						t.Fatalf("%s is up, but %s is the primary", up, primary)
					}
				}
			},
		})
		s.servers = disks
		for _, n := range nodes {
			send(witness, n)
			n.expect(primary)
		}
	})
}

func TestLag(t *testing.T) {
	at := func(role failure.Role, position uint64) *Standing {
		return &Standing{Role: role, Position: position, Lag: -1, Link: LinkUp, Lineage: Lineage{Timeline: 1}}
	}
	s := newTestService(t, at(failure.Primary, 10), at(failure.Replica, 10))
	n := s.start(PrimaryRecord{})
	n.check.Want, n.check.MaxLag = failure.Replica, 5*time.Second
	n.expect("b")
	s.servers["a"] = at(failure.Primary, 20)
	n.expect("b")
	n.expect("")
	check(t, n.results["b"], "behind the primary")
	s.servers["b"] = at(failure.Replica, 20)
	n.expect("b")

	// What a former primary wrote last is no measure.
	s.servers["a"] = at(failure.Primary, 50)
	n.expect("b")
	s.servers["a"], s.servers["b"] = at(failure.Replica, 41), at(failure.Primary, 41)
	s.servers["b"].Lineage.Timeline = 2
	n.expect("a")
	n.expect("a")

	for _, tt := range []struct {
		before, now Standing
		want        string // after four seconds
		later       string // after eight
	}{
		{now: Standing{Lag: 6 * time.Second}, want: "is 6s behind", later: "is 6s behind"},
		{now: Standing{Lag: -1}},
		{now: Standing{Link: LinkUp, Silence: 6 * time.Second}, want: "is 6s behind", later: "is 6s behind"},
		{now: Standing{Link: LinkDown}, want: "no replication link", later: "no replication link"},
		{now: Standing{Link: LinkDown, Age: time.Second}},
		{before: Standing{Link: LinkUp}, now: Standing{Link: LinkDown, Age: time.Hour}, later: "no replication link"},
	} {
		t.Run(fmt.Sprint(tt.now.Link, tt.now.Lag, tt.now.Age), func(t *testing.T) {
			tt.before.Role, tt.now.Role = failure.Replica, failure.Replica
			s := newTestService(t, &tt.before)
			n := s.start(PrimaryRecord{})
			n.check.Want, n.check.MaxLag = failure.Replica, 5*time.Second
			n.expect("a")
			s.servers["a"] = &tt.now
			for _, want := range []string{tt.want, tt.later} {
				n.settle()
				check(t, n.results["a"], want)
			}
		})
	}
}

func TestExtraProbesReplaceNoPrimary(t *testing.T) {
	s := newTestService(t, writable(), readOnly())
	n := s.start(PrimaryRecord{})
	n.expect("a")
	s.servers["a"] = nil
	s.servers["b"] = writable()
	for range 10 {
		_ = n.peers.Observe(serverAddr("a"), Observation{Start: n.tick(), End: n.tick(), Err: errSick, Extra: true}, n.check)
	}
	n.probe("b")
	if got := n.peers.Primary().Addr; got != serverAddr("a") {
		t.Errorf("the primary is %v after extra probes alone, want a", got)
	}
	n.expect("b")
}

// A primary that weir cannot probe must not count as gone, or another server could take its place.
func TestInconclusiveProbesDoNotCountInElections(t *testing.T) {
	var peers Election
	addr, check, now := serverAddr("a"), Requirement{Want: failure.Primary, Fall: 1}, time.Now()
	_ = peers.Observe(addr, Observation{Start: now, End: now, Standing: Standing{Role: failure.Primary}}, check)
	for _, cause := range []error{syscall.EMFILE, panics.Err} {
		err := peers.Observe(addr, Observation{Start: now, End: now, Err: cause}, check)
		if role := peers.Report(addr).Role; err != cause || role != failure.Primary {
			t.Errorf("after %q: role %q, error %v", cause, role, err)
		}
	}
}

func TestReadOnlyPrimaryIsDemotedOnlyOnProof(t *testing.T) {
	for name, proof := range map[string]func(a, b *Standing){
		"it replicates":     func(a, _ *Standing) { a.Replicates = true },
		"it commits writes": func(a, _ *Standing) { a.Transactions++ },
		"it is replaced":    func(_, b *Standing) { b.Role = failure.Primary },
	} {
		a, b := writable(), readOnly()
		n := newTestService(t, a, b).start(PrimaryRecord{})
		n.expect("a")
		a.Role = failure.Replica
		a.ReadOnly = true
		n.expect("")
		if s := failure.Classify(n.results["a"]); s.Demoted() || !s.Responds {
			t.Errorf("the primary loses its sessions before %s", name)
		}
		proof(a, b)
		n.settle()
		if s := failure.Classify(n.results["a"]); !s.Demoted() || s.Responds {
			t.Errorf("the primary keeps its sessions although %s", name)
		}
	}
}

// What is known about a server outlasts a change of its checker, as in a reload, but not its removal.
func TestPeersKeep(t *testing.T) {
	addr, p, before, after := serverAddr("a"), new(Election), &Follower{func() {}}, &Follower{func() {}}
	p.Join(addr, before)
	check(t, p.Observe(addr, Observation{Start: time.Now(), End: time.Now(), Standing: *writable()}, Requirement{Want: failure.Primary}), "")
	p.Keep(addr)
	p.Leave(addr, before)
	kept := p.Report(addr).Role
	p.Join(addr, after)
	p.Leave(addr, after)
	if removed := p.Report(addr).Role; kept != failure.Primary || removed != "" {
		t.Errorf("role %q between two checkers, %q after the last", kept, removed)
	}
}

func TestLagIsKnownOnlyIfMeasured(t *testing.T) {
	for position, want := range map[uint64]bool{10: true, 0: false} {
		at := func(role failure.Role) *Standing {
			return &Standing{Role: role, Position: position, Lag: -1, Link: LinkUp, Lineage: Lineage{Timeline: 1}}
		}
		n := newTestService(t, at(failure.Primary), at(failure.Replica)).start(PrimaryRecord{})
		n.expect("a")
		if got := n.peers.ReplicaState(serverAddr("b"), n.tick()).LagKnown; got != want {
			t.Errorf("position %d: got %v, want %v", position, got, want)
		}
	}
}

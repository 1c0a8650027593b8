package standby

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/test/random"
)

const simServers = 3

func simAddr(i int) netip.AddrPort { return netip.AddrPortFrom(netip.IPv6Loopback(), uint16(i)) }

// simulation runs nodes whose messages are delayed and whose connections close late. Server i has priority i.
type simulation struct {
	t        *testing.T
	seed     uint64
	rand     *rand.Rand
	now      time.Time
	failback time.Duration
	nodes    []*simNode
	dead     [simServers]bool
	drained  [simServers]bool
	finishBy time.Time // of the drains
	choices  int
	split    bool // two servers may have sessions
}

// simNode implements environment.
type simNode struct {
	*simulation
	service *service
	cut     [simServers]bool // this node cannot reach the server
	offline bool             // it reaches no server and no node
	alone   bool             // it receives nothing from other nodes
	mute    bool             // other nodes receive nothing from it
	idle    bool             // it has no clients
	known   [simServers]server
	probing [simServers]bool
	latest  health.PrimaryRecord
	report  report
	heard   map[*simNode]report

	active   netip.AddrPort
	open     bool
	sessions map[netip.AddrPort]bool
	closes   int // how often sessions were closed
}

func newSimulation(t *testing.T, seed uint64, nodes int, failback time.Duration) *simulation {
	s := &simulation{t: t, seed: seed, rand: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0), failback: failback}
	for range nodes {
		n := &simNode{simulation: s, heard: make(map[*simNode]report), sessions: make(map[netip.AddrPort]bool)}
		n.service = newService(n)
		for i := range n.known {
			n.known[i] = server{addr: simAddr(i), priority: i, state: pending}
		}
		s.nodes = append(s.nodes, n)
	}
	s.expect(0)
	return s
}

func (n *simNode) Use(active netip.AddrPort, open bool) { n.active, n.open = active, open }
func (n *simNode) FailbackAfter() time.Duration         { return n.failback }
func (n *simNode) Complete() bool                       { return true }
func (n *simNode) probe(addr netip.AddrPort)            { n.probing[addr.Port()] = true }
func (n *simNode) recorded() choice                     { return choice{n.latest.Addr, n.latest.Term, n.latest.Failover} }
func (n *simNode) publish(r report)                     { n.report, _ = decodeReport(r.encode()) }
func (n *simNode) warn(string)                          {}

func (n *simNode) StandbysInUse() bool {
	for addr := range n.sessions {
		if addr != n.active {
			return true
		}
	}
	return false
}

func (n *simNode) CloseStandbys() {
	for i := range simServers {
		if simAddr(i) != n.active && n.rand.IntN(3) > 0 && n.sessions[simAddr(i)] {
			delete(n.sessions, simAddr(i))
			n.closes++
		}
	}
}

func (n *simNode) servers() []server {
	all := slices.Clone(n.known[:])
	for i := range all {
		if n.drained[i] {
			all[i].state, all[i].finishBy = drained, n.finishBy
		}
		if n.sessions[simAddr(i)] {
			all[i].sessions = 1
		}
	}
	return all
}

func (n *simNode) record(next netip.AddrPort, _ string, failover bool) {
	n.latest = n.latest.Choose(next, n.now)
	n.latest.Failover = failover
	n.choices++
}

func (n *simNode) peers() (all []report) {
	for _, other := range n.nodes {
		if r, ok := n.heard[other]; ok {
			all = append(all, r)
		}
	}
	return all
}

// runProbes probes the requested servers, and others at random.
func (n *simNode) runProbes() {
	for i := range n.known {
		if !n.probing[i] && n.rand.IntN(8) > 0 {
			continue
		}
		n.probing[i] = false
		s := &n.known[i]
		before := s.state
		s.probed = n.now
		s.state, s.failures = up, 0
		if n.dead[i] || n.cut[i] || n.offline {
			s.state, s.failures = down, 1
		}
		if s.state != before {
			s.since = n.now
		}
	}
}

// receive delivers records and reports independently of each other.
func (n *simNode) receive() {
	for _, other := range n.nodes {
		switch chance := n.rand.IntN(6); {
		case other == n:
		case n.offline || other.offline || n.alone || other.mute:
			delete(n.heard, other)
		case chance == 0:
			n.latest = n.latest.Merge(other.latest)
		case chance == 1:
			n.heard[other] = other.report
		}
	}
}

// run runs the nodes, and fails if two servers ever have sessions.
func (s *simulation) run(d time.Duration) {
	s.t.Helper()
	for end := s.now.Add(d); s.now.Before(end); s.now = s.now.Add(busyInterval) {
		var used netip.AddrPort
		for _, n := range s.nodes {
			n.runProbes()
			n.receive()
			n.service.step(s.now.Add(time.Millisecond))
			if n.open && !n.idle {
				n.sessions[n.active] = true
			}
			for addr := range n.sessions {
				if used.IsValid() && used != addr && !s.split {
					s.t.Fatalf("seed %d: servers %d and %d have sessions, want one", s.seed, used.Port(), addr.Port())
				}
				used = addr
			}
		}
	}
}

// expect requires all nodes to settle on a server.
func (s *simulation) expect(server int) {
	s.t.Helper()
	s.run(6*time.Second + 2*s.failback)
	choices := s.choices
	s.run(time.Second)
	for i, n := range s.nodes {
		if !n.open || n.active != simAddr(server) || s.choices != choices {
			s.t.Fatalf("seed %d: node %d uses server %d (open: %v) after %d late choices, want server %d",
				s.seed, i, n.active.Port(), n.open, s.choices-choices, server)
		}
	}
}

// TestSimulation applies overlapping faults and commands. Afterward, all nodes must find the only working server.
func TestSimulation(t *testing.T) {
	for seed := range random.Seeds(t, 120) {
		s := newSimulation(t, seed, 1+int(seed%4), time.Duration(seed%3)*time.Second)
		for range 30 {
			i, n := s.rand.IntN(simServers), s.nodes[s.rand.IntN(len(s.nodes))]
			broken := s.rand.IntN(3) == 0
			switch s.rand.IntN(4) {
			case 0:
				s.dead[i] = broken
			case 1:
				s.drained[i] = broken
			case 2:
				n.cut[i] = broken
			case 3:
				_ = n.service.appoint(simAddr(i)) // the server may be unusable
			}
			s.run(time.Duration(s.rand.IntN(500)) * time.Millisecond)
		}
		last := s.rand.IntN(simServers)
		for i := range s.dead {
			s.dead[i] = i != last
		}
		s.drained[last] = false
		for _, n := range s.nodes {
			n.cut[last] = false
		}
		s.expect(last)
	}
}

func TestActiveServerStays(t *testing.T) {
	for seed := range random.Seeds(t, 30) {
		s := newSimulation(t, seed, 2, 0)
		s.dead[0] = true
		s.expect(1)
		choices := s.choices
		for _, fault := range []*bool{&s.dead[0], &s.nodes[0].cut[1], &s.nodes[0].offline} {
			*fault = true
			s.expect(1)
			*fault = false
			s.expect(1)
		}
		if s.choices != choices {
			t.Fatalf("seed %d: got %d further choices, want none", seed, s.choices-choices)
		}
	}
}

func TestDrainWaitsForTheSessionsOfAllNodes(t *testing.T) {
	for seed := range random.Seeds(t, 20) {
		s := newSimulation(t, seed, 2, 0)
		for _, n := range s.nodes {
			n.idle = true
		}
		clear(s.nodes[0].sessions)
		s.drained[0], s.finishBy = true, s.now.Add(time.Minute)
		s.run(30 * time.Second)
		if !s.nodes[1].sessions[simAddr(0)] {
			t.Fatalf("seed %d: the session was closed before its time was over", seed)
		}
		if seed%2 == 0 {
			clear(s.nodes[1].sessions)
		} else {
			s.run(30 * time.Second)
		}
		s.expect(1)
	}
}

// isolate cuts the last node off from the active server and from the messages of the other nodes.
func (s *simulation) isolate(cut, mute bool) *simNode {
	n := s.nodes[len(s.nodes)-1]
	s.split = true
	n.cut[0] = cut
	n.alone = cut
	n.mute = mute
	return n
}

func TestIsolatedNodeWithoutClientsChangesNothing(t *testing.T) {
	for seed := range random.Seeds(t, 40) {
		s := newSimulation(t, seed, 2+int(seed%2), 0)
		for _, n := range s.nodes[1:] {
			n.idle = true
			clear(n.sessions)
		}
		isolated := s.isolate(true, seed%4 < 2)
		s.run(10 * time.Second)
		if isolated.active != simAddr(1) {
			t.Fatalf("seed %d: the isolated node uses server %d, want 1", seed, isolated.active.Port())
		}
		s.isolate(false, false)
		s.expect(0)
		if got := s.nodes[0].closes; got > 0 {
			t.Fatalf("seed %d: the node with the clients has closed sessions %d times", seed, got)
		}
	}
}

// The sessions of the node that has kept its server are stale: the clients have reconnected through the other node.
func TestSideThatServedClientsWins(t *testing.T) {
	for seed := range random.Seeds(t, 20) {
		s := newSimulation(t, seed, 2, 0)
		serving := s.isolate(true, true)
		s.run(10 * time.Second)
		serving.known[1].connections++
		closes := serving.closes
		s.isolate(false, false)
		s.expect(1)
		if serving.closes != closes {
			t.Fatalf("seed %d: the node with the clients has closed sessions", seed)
		}
	}
}

func TestSessionsDelayFailoverUntilProof(t *testing.T) {
	s := newSimulation(t, 1, 2, 0)
	s.nodes[1].idle = true
	clear(s.nodes[1].sessions)
	s.dead[0] = true
	s.nodes[0].known[0].unproven = true
	s.expect(0)
	s.nodes[0].known[0].unproven = false
	s.expect(1)
}

func TestFailback(t *testing.T) {
	s := newSimulation(t, 1, 2, 10*time.Second)
	s.dead[0] = true
	s.expect(1)
	s.dead[0], s.nodes[1].cut[0] = false, true
	s.expect(1)
	s.nodes[1].cut[0] = false
	s.expect(0)
	if err := s.nodes[0].service.appoint(simAddr(2)); err == nil {
		t.Error("appoint accepts a choice that the failback would undo")
	}
	s.dead[0] = true
	s.expect(1)
	s.dead[0] = false
	s.run(9 * time.Second)
	if got := s.nodes[0].active.Port(); got != 1 {
		t.Errorf("server %d is active before failbackAfter has passed, want 1", got)
	}
}

func FuzzReport(f *testing.F) {
	f.Add(report{server: 1, term: 2, usable: []serverID{3, 4}, clients: 5}.encode())
	f.Add([]byte{reportFormat})
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, ok := decodeReport(b); ok && !slices.Equal(r.encode(), b) {
			t.Errorf("got %x after decoding and encoding, want %x", r.encode(), b)
		}
	})
}

func TestUncountedSessionsDelayFailover(t *testing.T) {
	s := newSimulation(t, 1, 1, 0)
	s.nodes[0].idle = true
	clear(s.nodes[0].sessions)
	s.dead[0] = true
	s.nodes[0].known[0].unproven = true
	s.nodes[0].known[0].uncounted = true
	s.expect(0)
	s.nodes[0].known[0].unproven = false
	s.expect(1)
}

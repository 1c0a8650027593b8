package cluster

import (
	"container/heap"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/test/random"
)

// sim simulates a cluster in virtual time: replicas, a network that loses, delays, duplicates and reorders datagrams,
// and a membership protocol that detects after a second which nodes are reachable. Everything depends on the seed only.
type sim struct {
	t     *testing.T
	r     *rand.Rand
	now   time.Time
	nodes []*simNode
	queue simQueue
	sent  int

	loss, duplicated float64       // of datagrams
	delay            time.Duration // maximum
}

// simNode is a node whose clock is wrong by skew.
type simNode struct {
	name       string
	replica    *Replica
	up         bool
	part       int // of a network partition
	skew       time.Duration
	saved      uint64            // boot in its state file; 0 = lost
	published  map[Key]string    // its records since it started
	unreported map[string]int    // by node: ticks for which it has been reachable but no member, or the other way round
	orders     *OperatorOrders   // the orders that it knows
	disk       []OperatorOrder   // the orders in its state file
	refused    map[string]string // errors of Absorb
}

type simEvent struct {
	at    time.Time
	order int
	do    func()
}

// simQueue is a heap of events by time.
type simQueue []simEvent

func (q simQueue) Len() int { return len(q) }
func (q simQueue) Less(i, j int) bool {
	return q[i].at.Before(q[j].at) || (q[i].at.Equal(q[j].at) && q[i].order < q[j].order)
}
func (q simQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *simQueue) Push(x any)   { *q = append(*q, x.(simEvent)) }
func (q *simQueue) Pop() any {
	last := len(*q) - 1
	e := (*q)[last]
	*q = (*q)[:last]
	return e
}

const simTick = TickInterval

func newSim(t *testing.T, nodes int, seed uint64) *sim {
	s := &sim{t: t, r: rand.New(rand.NewPCG(seed, 1)), now: start, delay: 20 * time.Millisecond}
	for i := range nodes {
		n := &simNode{name: fmt.Sprintf("lb-%02d", i), unreported: map[string]int{}}
		n.skew = time.Duration(s.r.IntN(7200)-3600) * time.Second
		s.nodes = append(s.nodes, n)
		s.boot(n)
		s.after(time.Duration(s.r.IntN(int(simTick))), func() { s.tick(n) })
	}
	return s
}

func (s *sim) after(d time.Duration, do func()) {
	s.sent++
	heap.Push(&s.queue, simEvent{s.now.Add(d), s.sent, do})
}

// run runs the simulation for some time.
func (s *sim) run(d time.Duration) {
	end := s.now.Add(d)
	for len(s.queue) > 0 && !s.queue[0].at.After(end) {
		e := heap.Pop(&s.queue).(simEvent)
		s.now = e.at
		e.do()
	}
	s.now = end
}

func (s *sim) clock(n *simNode) time.Time { return s.now.Add(n.skew) }

// boot starts a node with its state file.
func (s *sim) boot(n *simNode) {
	boot := FirstBoot(s.clock(n), n.saved, uint16(s.r.Uint32()))
	n.replica, n.up, n.published, n.refused = NewReplica(n.name, boot), true, map[Key]string{}, map[string]string{}
	clear(n.unreported)
	n.orders = NewOperatorOrders(n.name, n.disk)
	for _, c := range n.orders.All() {
		s.publish(n, c)
	}
	s.changeRecord(n)
}

func (s *sim) publish(n *simNode, c OperatorOrder) {
	key, value := c.Record()
	if err := n.replica.Set(key, value, s.clock(n)); err != nil {
		s.t.Error(err)
	}
	n.published[key] = string(value)
}

// changeRecord changes one of the node's records.
func (s *sim) changeRecord(n *simNode) {
	key := Key(fmt.Sprint("k", s.r.IntN(20)))
	if s.r.IntN(4) == 0 {
		n.replica.Delete(key, s.clock(n))
		delete(n.published, key)
		return
	}
	value := fmt.Sprint(n.name, " ", s.r.IntN(1000))
	if err := n.replica.Set(key, []byte(value), s.clock(n)); err != nil {
		s.t.Error(err)
	}
	n.published[key] = value
}

// tick is what a node does every TickInterval: update the members and send what is due.
func (s *sim) tick(n *simNode) {
	s.after(simTick, func() { s.tick(n) })
	if !n.up {
		return
	}
	for _, o := range s.nodes {
		_, member := n.replica.Members()[o.name]
		if reachable := o.up && o.part == n.part; o == n || reachable == member {
			n.unreported[o.name] = 0
			continue
		}
		if n.unreported[o.name]++; n.unreported[o.name] < 10 {
			continue
		}
		if member {
			n.replica.Leave(o.name, s.clock(n))
			continue
		}
		var boot uint64 // the boot may be unknown
		if s.r.IntN(2) == 0 {
			boot = o.replica.Store().Boot()
		}
		s.send(n, n.replica.Join(o.name, boot))
	}
	n.saved = n.replica.Store().Boot()
	s.send(n, n.replica.Tick(s.clock(n)))
}

// send sends messages over the network.
func (s *sim) send(n *simNode, out []Outgoing) {
	for _, o := range out {
		packets, large := Pack(o.Message, 1300)
		switch {
		case o.Path == Stream || (o.Path == Direct && (len(packets) > 8 || len(large) > 0)):
			s.deliver(n, o.To, Encode(o.Message), 0, s.delay)
		case o.Path == Direct:
			for _, p := range packets {
				s.datagram(n, o.To, p)
			}
		default:
			for _, p := range packets {
				s.gossip(n, p, 4)
			}
		}
	}
}

// gossip sends a packet to three members now, and again until it was sent that many times.
func (s *sim) gossip(n *simNode, packet []byte, times int) {
	members := n.replica.Members().Names()
	for range min(3, len(members)-1) {
		s.datagram(n, members[s.r.IntN(len(members))], packet)
	}
	replica := n.replica
	if times > 1 {
		s.after(100*time.Millisecond, func() {
			if n.up && n.replica == replica {
				s.gossip(n, packet, times-1)
			}
		})
	}
}

func (s *sim) datagram(n *simNode, to string, packet []byte) {
	s.deliver(n, to, packet, s.loss, s.delay)
	if s.r.Float64() < s.duplicated {
		s.deliver(n, to, packet, s.loss, 10*s.delay)
	}
}

// deliver delivers bytes, unless they are lost or the receiver is unreachable when they arrive.
func (s *sim) deliver(n *simNode, to string, b []byte, loss float64, delay time.Duration) {
	if to == n.name || s.r.Float64() < loss {
		return
	}
	side := n.part
	s.after(time.Duration(s.r.Int64N(int64(delay)))+time.Millisecond, func() {
		i := slices.IndexFunc(s.nodes, func(o *simNode) bool { return o.name == to })
		if o := s.nodes[i]; o.up && o.part == side {
			s.receive(o, b)
		}
	})
}

func (s *sim) receive(n *simNode, b []byte) {
	m, err := Decode(b)
	if err != nil {
		s.t.Fatalf("%s cannot decode a message: %v", n.name, err)
	}
	fresh, out := n.replica.Receive(m, s.clock(n))
	s.send(n, out)
	orders, err := n.orders.Absorb(fresh, s.clock(n))
	if err != nil {
		n.refused[err.Error()] = m.From
	}
	n.disk = n.orders.All()
	for _, c := range orders {
		s.publish(n, c)
	}
}

// chaos injects random faults for some time.
func (s *sim) chaos(d time.Duration) {
	s.loss, s.duplicated, s.delay = 0.2, 0.1, 300*time.Millisecond
	for end := s.now.Add(d); s.now.Before(end); s.run(time.Duration(s.r.IntN(200)) * time.Millisecond) {
		n := s.nodes[s.r.IntN(len(s.nodes))]
		switch what := s.r.IntN(40); {
		case what == 0 && n.up:
			n.up = false
		case what == 1 && !n.up:
			n.skew = time.Duration(s.r.IntN(7200)-3600) * time.Second
			if s.r.IntN(2) == 0 {
				n.saved = 0
			}
			s.boot(n)
		case what == 2:
			for _, o := range s.nodes {
				o.part = s.r.IntN(2)
			}
		case what == 3:
			s.heal()
		case n.up:
			s.changeRecord(n)
		}
	}
}

func (s *sim) heal() {
	for _, n := range s.nodes {
		n.part = 0
	}
}

// settle ends all faults, and waits until the membership is complete and all datagrams have arrived.
func (s *sim) settle() {
	s.heal()
	for _, n := range s.nodes {
		if !n.up {
			s.boot(n)
		}
	}
	s.loss, s.duplicated, s.delay = 0, 0, 20*time.Millisecond
	s.run(4 * time.Second)
}

func (s *sim) names() []string {
	var names []string
	for _, n := range s.nodes {
		names = append(names, n.name)
	}
	return names
}

// recordsOf returns the live records of a member in a store.
func recordsOf(t *Store, observer string) map[Key]string {
	records := map[Key]string{}
	for c := range t.All(observer) {
		if !c.Gone {
			records[c.Key] = string(c.Value)
		}
	}
	return records
}

// checkEqual checks that all nodes have the same records, that these are the current ones of each member, and that all
// count.
func (s *sim) checkEqual() {
	s.t.Helper()
	want := s.nodes[0].replica.Store().Digest(s.names())
	for _, n := range s.nodes {
		if d := cmp.Diff(want, n.replica.Store().Digest(s.names())); d != "" {
			s.t.Errorf("%s holds other records than %s:\n%s", n.name, s.nodes[0].name, d)
		}
		for _, o := range s.nodes {
			if got := recordsOf(n.replica.Store(), o.name); !maps.Equal(got, o.published) {
				s.t.Errorf("%s holds of %s:\n%s", n.name, o.name, cmp.Diff(o.published, got))
			}
			m := n.replica.Members()[o.name]
			if o != n && !m.confirmed(o.replica.Store().Boot(), s.clock(n)) {
				s.t.Errorf("the records of %s do not count at %s: %+v", o.name, n.name, m)
			}
		}
	}
}

func TestConvergence(t *testing.T) {
	for _, tt := range []struct {
		nodes, seeds int
		chaos        time.Duration
	}{{2, 20, 40 * time.Second}, {3, 20, 40 * time.Second}, {5, 10, 40 * time.Second}, {10, 5, 40 * time.Second},
		{16, 3, 30 * time.Second},
		{17, 3, 30 * time.Second}, {30, 1, 30 * time.Second}, {50, 1, 20 * time.Second}} {
		if raced { // a simulation has one goroutine, so one shows all
			tt.seeds = min(1, 3/tt.nodes)
		}
		if testing.Short() && tt.nodes > 17 {
			continue
		}
		for seed := range random.Seeds(t, tt.seeds) {
			t.Run(fmt.Sprintf("%d nodes, seed %d", tt.nodes, seed), func(t *testing.T) {
				s := newSim(t, tt.nodes, seed)
				s.chaos(tt.chaos)
				s.settle()
				s.run(2 * HeartbeatInterval)
				s.checkEqual()
			})
		}
	}
}

// Two heartbeat intervals after the network works again, all lost records have been fetched.
func TestRepairTakesTwoPeriods(t *testing.T) {
	for _, nodes := range []int{2, 3, 5, 20} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			s := newSim(t, nodes, 1)
			s.settle()
			s.loss = 1
			for range 40 * nodes {
				s.changeRecord(s.nodes[s.r.IntN(nodes)])
				s.run(20 * time.Millisecond)
			}
			s.run(time.Second) // the last retransmission of gossip is lost, too
			s.loss = 0
			s.run(2*HeartbeatInterval + 3*s.delay)
			s.checkEqual()
		})
	}
}

// In a small cluster a change reaches all members after one network delay, without gossip.
func TestDirectDelivery(t *testing.T) {
	s := newSim(t, directMembers, 1)
	s.settle()
	n := s.nodes[3]
	s.changeRecord(n)
	s.send(n, n.replica.Tick(s.clock(n)))
	s.run(s.delay + time.Millisecond)
	for _, o := range s.nodes {
		if got := recordsOf(o.replica.Store(), n.name); !maps.Equal(got, n.published) {
			t.Errorf("after one delay %s holds\n%s", o.name, cmp.Diff(n.published, got))
		}
	}
}

// Two nodes without a working path between them get each other's heartbeats through a third, often enough for their
// records to count.
func TestBrokenPath(t *testing.T) {
	s := newSim(t, 3, 1)
	s.settle()
	a, b, c := s.nodes[0], s.nodes[1], s.nodes[2]
	// From here on a and b exchange only what c relays.
	cut := func(n, o *simNode, out []Outgoing) (rest []Outgoing) {
		for _, m := range out {
			if m.To != o.name && (m.Path != Gossip || n == c) {
				rest = append(rest, m)
			}
		}
		return rest
	}
	for i := range 200 {
		s.now = s.now.Add(simTick)
		if i%10 == 0 {
			s.changeRecord(a)
			s.changeRecord(b)
		}
		deliver := func(n *simNode, out []Outgoing) {
			for _, m := range out {
				for _, o := range s.nodes {
					if o == n || (m.To != "" && m.To != o.name) {
						continue
					}
					_, replies := o.replica.Receive(m.Message, s.clock(o))
					for _, reply := range replies {
						if reply.To == n.name {
							n.replica.Receive(reply.Message, s.clock(n))
						}
						if reply.Path == Gossip && o == c {
							a.replica.Receive(reply.Message, s.clock(a))
							b.replica.Receive(reply.Message, s.clock(b))
						}
					}
				}
			}
		}
		deliver(a, cut(a, b, a.replica.Tick(s.clock(a))))
		deliver(b, cut(b, a, b.replica.Tick(s.clock(b))))
		deliver(c, c.replica.Tick(s.clock(c)))
		if m := a.replica.Members()[b.name]; i > 50 && !m.confirmed(b.replica.Store().Boot(), s.clock(a)) {
			t.Fatalf("after %d ticks: the records of %s do not count: %+v", i, b.name, m)
		}
	}
	if got := recordsOf(a.replica.Store(), b.name); !maps.Equal(got, b.published) {
		t.Errorf("a holds of b:\n%s", cmp.Diff(b.published, got))
	}
}

// issueDrain issues a drain at a node, saves it, then publishes it, as Node does.
func (s *sim) issueDrain(n *simNode, service string, on bool) OperatorOrder {
	s.t.Helper()
	c, err := n.orders.Issue(OperatorOrder{Target: Target{Service: service}, Aspect: Drain, On: on, By: "anna"}, s.clock(n))
	if err != nil {
		s.t.Fatal(err)
	}
	n.disk = n.orders.All()
	s.publish(n, c)
	return c
}

// A drain that all nodes have acknowledged survives the loss of any node with its disk, and a restart of all nodes with
// clocks up to an hour apart.
func TestDrainSurvives(t *testing.T) {
	for seed := range random.Seeds(t, 10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := newSim(t, 3, seed)
			s.settle()
			c := s.issueDrain(s.nodes[s.r.IntN(3)], "orders", true)
			s.run(2 * HeartbeatInterval)
			for _, n := range s.nodes {
				if got := n.replica.Store().Acks(c, n.replica.Members()).String(); got != "acked 3/3" {
					t.Errorf("at %s: %s", n.name, got)
				}
			}

			lost := s.nodes[s.r.IntN(3)]
			lost.up = false
			s.run(5 * time.Second)
			lost.disk, lost.saved = nil, 0
			s.boot(lost)
			s.settle()
			s.checkDrained("orders", true)

			for _, n := range s.nodes {
				n.up = false
			}
			s.run(5 * time.Second)
			for _, n := range s.nodes {
				n.skew = time.Duration(s.r.IntN(7200)-3600) * time.Second
				s.boot(n)
			}
			s.checkDrained("orders", true)
			s.settle()
			s.checkDrained("orders", true)

			// Any node that knows the drain can cancel it, however slow its clock is.
			s.issueDrain(s.nodes[s.r.IntN(3)], "orders", false)
			s.settle()
			s.checkDrained("orders", false)
			s.run(2 * HeartbeatInterval)
			s.checkEqual()
		})
	}
}

// checkDrained checks whether a service is drained on all nodes.
func (s *sim) checkDrained(service string, want bool) {
	s.t.Helper()
	for _, n := range s.nodes {
		if got := n.orders.Order(service, addr("10.0.0.1:80")).Drained; got != want {
			s.t.Errorf("%s drained at %s: %t, want %t (refused: %v)", service, n.name, got, want, n.refused)
		}
	}
}

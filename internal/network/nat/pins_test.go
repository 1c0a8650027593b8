package nat

import (
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/test/random"
)

var (
	pinnedAt = addr("192.0.2.10:80")
	three    = targets(1, 1, 1)
)

// pinNode is a node of a simulated cluster.
type pinNode struct {
	*pins
	marks *marks
}

// pinCluster delivers the messages of its nodes to each other.
type pinCluster struct {
	t     *testing.T
	now   time.Time
	nodes []*pinNode
	lost  func() bool
	sent  int
}

func newPinCluster(t *testing.T, nodes int, s Service) *pinCluster {
	c := &pinCluster{t: t, now: time.Unix(1e9, 0), lost: func() bool { return false }}
	for range nodes {
		c.join(s)
	}
	return c
}

func movableService(h Hash, to ...Target) Service {
	s := Service{Name: "db", Network: "tcp", Addrs: []netip.AddrPort{pinnedAt}, Targets: to, Hash: h, KeepClient: true, Floating: true}
	for _, t := range three {
		s.Inactive = append(s.Inactive, t.Addr)
	}
	return s
}

func (c *pinCluster) join(s Service) *pinNode {
	n := &pinNode{newPins(), newMarks("weir_test")}
	n.setServices([]Service{s}, n.marks, c.now)
	c.nodes = append(c.nodes, n)
	return n
}

func (c *pinCluster) run(d time.Duration) {
	for end := c.now.Add(d); c.now.Before(end); c.now = c.now.Add(pinTick) {
		for _, from := range c.nodes {
			messages, _ := from.announce(c.now)
			c.sent += len(messages)
			if len(messages) > updatesPerTick+repeatsPerTick {
				c.t.Fatalf("%d messages in one tick", len(messages))
			}
			for _, b := range messages {
				records, err := readPins(b)
				if err != nil {
					c.t.Fatal(err)
				}
				for _, to := range c.nodes {
					if to != from && !c.lost() {
						to.receive(records, c.now)
					}
				}
			}
		}
	}
}

// flow returns the connection of the client with a number to a server.
func (n *pinNode) flow(number int, to netip.AddrPort) *flow {
	client := netip.AddrPortFrom(netip.AddrFrom4([4]byte{100, byte(number >> 16), byte(number >> 8), byte(number)}), 40000)
	return &flow{
		id: uint32(number), mark: n.marks.of(server{"db", to}) | keepClientFlag, protocol: unix.IPPROTO_TCP, state: established,
		client: client, source: client, local: pinnedAt, server: to,
	}
}

// open returns connections whose servers the hash has chosen among some targets.
func (c *pinCluster) open(n *pinNode, count int, among []Target) (all []*flow) {
	slots := serversBySlot(among, Source, nil)
	for i := range count {
		f := n.flow(i, slots[slotOf(Source, n.flow(i, among[0].Addr).client, len(slots))])
		n.observe(f, false, c.now)
		all = append(all, f)
	}
	return all
}

// wrong counts the flows that a node would lead to another server.
func (n *pinNode) wrong(flows []*flow) (count int) {
	slots := n.services[0].slots[0][0]
	for _, f := range flows {
		to := n.route(f.tuple()).server
		if !to.IsValid() && len(slots) > 0 {
			to = slots[slotOf(Source, f.client, len(slots))]
		}
		if to != f.server {
			count++
		}
	}
	return count
}

func TestOnlyFlowsThatDifferFromTheHashAreReplicated(t *testing.T) {
	t.Parallel()
	c := newPinCluster(t, 2, movableService(Source, three[:2]...))
	owner, standby := c.nodes[0], c.nodes[1]
	flows := c.open(owner, 300, three[:2])
	c.run(time.Second)
	if c.sent != 0 {
		t.Errorf("%d messages although the hash finds all servers", c.sent)
	}
	for _, n := range c.nodes {
		if !n.setServices([]Service{movableService(Source, three...)}, n.marks, c.now) {
			t.Error("no listing after a server has returned")
		}
	}
	moved := standby.wrong(flows)
	for _, f := range flows {
		owner.observe(f, false, c.now)
	}
	c.run(pinTick)
	if moved == 0 || standby.wrong(flows) != 0 || len(standby.all) != moved {
		t.Errorf("%d flows differ from the hash; the standby has %d pins and misroutes %d", moved, len(standby.all), standby.wrong(flows))
	}
	for _, f := range flows[:150] {
		owner.observe(f, true, c.now)
	}
	owner.endUnseen(c.now) // the events of the others are lost
	c.run(time.Second)
	if len(standby.all) != 0 {
		t.Errorf("%d pins are left after their flows have ended", len(standby.all))
	}
}

func TestPinsAnticipateAServerThatOnlyTheOwnerCannotReach(t *testing.T) {
	t.Parallel()
	s := movableService(Source, three[:2]...)
	s.Nominal = three
	c := newPinCluster(t, 1, s)
	standby, flows := c.join(movableService(Source, three...)), c.open(c.nodes[0], 300, three[:2])
	c.run(pinTick)
	if standby.wrong(flows) != 0 {
		t.Errorf("the standby misroutes %d flows", standby.wrong(flows))
	}
}

func TestPinsOfIdleFlowsOutliveTheirNodes(t *testing.T) {
	t.Parallel()
	s, chance := movableService(Random, three...), random.New(t)
	c := newPinCluster(t, 1, s)
	c.lost = func() bool { return chance.IntN(5) == 0 }
	flows := c.open(c.nodes[0], 500, three)
	for i := range 3 {
		next := c.join(s)
		c.run(10 * time.Second)
		if next.wrong(flows) != 0 {
			t.Fatalf("node %d misroutes %d flows", i+1, next.wrong(flows))
		}
		c.nodes = c.nodes[1:]
	}
	c.now = c.now.Add(24 * time.Hour)
	c.run(time.Second)
	if len(c.nodes[0].all) != 0 {
		t.Errorf("%d pins never expire", len(c.nodes[0].all))
	}
}

func TestPinsSurviveAMoveAndAStop(t *testing.T) {
	t.Parallel()
	s := movableService(Random, three...)
	for name, leave := range map[string]func(*pinCluster, *flow){
		"move": func(c *pinCluster, f *flow) { c.nodes[0].moved([]tuple{f.tuple()}, c.now) },
		"stop": func(c *pinCluster, _ *flow) { c.nodes[0].setServices(nil, c.nodes[0].marks, c.now) },
	} {
		c := newPinCluster(t, 3, s)
		flows := c.open(c.nodes[0], 1, three)
		c.run(time.Second)
		leave(c, flows[0])
		c.nodes[0].observe(flows[0], true, c.now)
		c.run(time.Second)
		if c.nodes[1].wrong(flows) != 0 {
			t.Errorf("%s: the next node has lost the pin", name)
		}
		taken := c.nodes[1].flow(0, flows[0].server)
		c.nodes[1].observe(taken, false, c.now)
		if c.nodes[1].route(taken.tuple()) != (pinRoute{}) {
			t.Errorf("%s: the flow would continue after weir has ended it", name)
		}
		c.nodes[1].observe(taken, true, c.now)
		c.run(2 * time.Second)
		if len(c.nodes[0].all)+len(c.nodes[2].all) != 0 {
			t.Errorf("%s: pins are left after the flow has ended on the next node", name)
		}
	}
}

func TestPinsLeadToDrainedServersButNotToThoseThatAreDown(t *testing.T) {
	t.Parallel()
	c := newPinCluster(t, 2, movableService(Source, three[1:]...))
	standby, flows := c.nodes[1], c.open(c.nodes[0], 1, three[:1])
	c.run(pinTick)
	if standby.wrong(flows) != 0 {
		t.Error("a connection does not stay with a drained server")
	}
	standby.routes(false)
	s := movableService(Source, three[1:]...)
	s.Down = []netip.AddrPort{three[0].Addr}
	standby.setServices([]Service{s}, standby.marks, c.now)
	if route, changed := standby.routes(false)[flows[0].tuple()]; !changed || route != (pinRoute{}) {
		t.Errorf("the route to a server that is down is %v, changed: %t", route, changed)
	}
}

func TestNodeWithoutServersOffersPins(t *testing.T) {
	t.Parallel()
	c := newPinCluster(t, 1, movableService(Random, three...))
	owner, restarted := c.nodes[0], c.join(Service{})
	f := restarted.flow(1, three[0].Addr)
	restarted.offer(f, c.now)
	c.run(pinTick)
	if got := owner.route(f.tuple()).server; got != f.server {
		t.Errorf("the owner sends the connection to %v, want %v", got, f.server)
	}
	c.run(2 * offerLifetime)
	if left := len(owner.all) + len(restarted.all); left > 0 {
		t.Errorf("%d unused pins are left", left)
	}
}

func TestServerOfTwoEntrypointsNeedsPins(t *testing.T) {
	t.Parallel()
	first, second, m := movableService(Source, three[0]), movableService(Source, three[0]), newMarks("weir_test")
	second.Name, second.Addrs = "second", []netip.AddrPort{addr("192.0.2.10:81")}
	_, servers := pinServicesOf([]Service{first, second}, m, nil)
	for name, want := range map[string]bool{"db": false, "second": true} {
		if got := servers[m.numbers[server{name, three[0].Addr}]].needsPin(addr("100.0.0.1:1")); got != want {
			t.Errorf("flows of %s need pins: %t", name, got)
		}
	}
}

func TestPinsAreBounded(t *testing.T) {
	t.Parallel()
	c := newPinCluster(t, 2, movableService(Random, three...))
	c.open(c.nodes[0], maxPins+10, three)
	c.run(4 * time.Second)
	if len(c.nodes[1].all) != maxPins || !c.nodes[0].overflowed() {
		t.Errorf("the standby has %d pins, or the overflow is not reported", len(c.nodes[1].all))
	}
}

func pinMessages() [][]byte {
	w := pinWriter{limit: 1}
	w.add(pinRecord{tuple{unix.IPPROTO_TCP, addr("100.0.0.1:1"), pinnedAt}, three[0].Addr, time.Hour, true})
	w.add(pinRecord{tuple{unix.IPPROTO_UDP, addr("[2001:db8::1]:1"), addr("[2001:db8::2]:2")}, addr("[2001:db8::3]:3"), time.Minute, false})
	return w.messages
}

func FuzzPinMessage(f *testing.F) {
	f.Add(pinMessages()[0])
	f.Fuzz(func(t *testing.T, b []byte) {
		records, err := readPins(b)
		if err != nil {
			return
		}
		c := newPinCluster(t, 2, movableService(Random, three...))
		c.nodes[0].receive(records, c.now)
		c.run(time.Second)
		for flow, e := range c.nodes[0].all {
			if (e.expires.Sub(c.now) > 2*time.Second && c.nodes[1].all[flow].server != e.server) || e.expires.Sub(c.now) > pinLifetime(flow) {
				t.Errorf("%v has the pin %+v, and %+v on the next node", flow, e, c.nodes[1].all[flow])
			}
		}
	})
}

func TestAllFlowsAreReplicatedIfTargetsVary(t *testing.T) {
	t.Parallel()
	east, west := movableService(Source, three[:2]...), movableService(Source, three[2])
	east.TargetsVary, west.TargetsVary = true, true
	c := newPinCluster(t, 1, east)
	standby := c.join(west)
	flows := c.open(c.nodes[0], 100, east.Targets)
	c.run(time.Second)
	if n := standby.wrong(flows); n > 0 {
		t.Errorf("the standby misroutes %d flows, want 0", n)
	}
}

func TestFlowsAreReplicatedWhilePeersDiffer(t *testing.T) {
	t.Parallel()
	s := movableService(Source, three[:2]...)
	c := newPinCluster(t, 1, s)
	owner, standby := c.nodes[0], c.join(movableService(Source, three...))
	s.PeersDiffer = true
	if !owner.setServices([]Service{s}, owner.marks, c.now) {
		t.Error("the open flows are not listed")
	}
	flows := c.open(owner, 300, three[:2])
	c.run(time.Second)
	if n := standby.wrong(flows); n > 0 {
		t.Errorf("the node with an added server would misdirect %d flows", n)
	}
	c.open(owner, maxPrecautionaryPins+1, three[:2])
	if len(owner.all) != maxPrecautionaryPins {
		t.Errorf("%d pins, want %d", len(owner.all), maxPrecautionaryPins)
	}
}

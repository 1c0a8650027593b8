//go:build !race

package core

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/vip/internal/wire"
	"github.com/weirlb/weir/internal/test/statetable"
)

// sim is a cluster on one network, in virtual time. Its kernels keep addresses as long as their leases.
type sim struct {
	t       *testing.T
	rng     *rand.Rand
	now     time.Time
	nodes   []*simNode
	queue   []delivery
	cut     map[[2]string]bool // messages from the first to the second are lost
	addrs   []Address
	moves   int
	blocked bool // the network drops packets that a node sends on for another one

	firewalled     bool            // all messages between nodes are lost, but not ARP
	routerResponds bool            // a host that is not a node responds to queries
	twoArms        bool            // secondary addresses are on another network, where frames always pass
	foreign        bool            // a host outside the cluster answers for the addresses
	down           map[string]bool // services whose server has failed
	cached         wire.MAC        // by the neighbors, from the last announcement
	check          simCheck
	events         []Event
	cloud          simCloud

	nodeTimeout   time.Duration
	step          time.Duration
	lossOneIn     int  // one in so many messages is lost
	reorders      bool // messages overtake each other
	bytes, probes int  // sent by all nodes
}

type simNode struct {
	*Elector
	sim    *sim
	name   string
	dead   bool // the process is killed
	gone   bool // the host is off
	paused bool
	fit    Eligibility
	usable bool
	at     wire.MAC
	leases map[netip.Addr]time.Time // until when the kernel has an address
	sent   time.Time
	asks   []simQuery

	replicate  func(time.Time) bool // may be nil
	queryDelay time.Duration        // of the results, as on a busy host
	stalled    bool                 // its host adds no address; see unstall

	ignoresPenalties bool // it runs an earlier release
	ignoresTables    bool // likewise

	apart     bool // its port in the network of the addresses passes no frames
	contact   wire.Connectivity
	blind     map[string]bool // services that it alone does not reach
	services  []*simService
	announced time.Time

	deaf         bool // it receives nothing
	mute         bool // its packets are lost
	queues       bool // its kernel delays its messages, as while it cannot resolve its neighbors
	hostsPrimary bool
	forgetful    bool // it knows no host that responds to queries
	sessions     bool // clients are connected to it
	verified     bool // it has tested its sessions
	withholds    map[netip.Addr]bool
	forwards     map[netip.Addr]Forwarding
	listed       time.Time
}

type simQuery struct {
	ip  netip.Addr
	due time.Time
}

type delivery struct {
	at       time.Time
	from     string
	to       *simNode
	standing []byte
}

const simStep = 10 * time.Millisecond

func newSim(t *testing.T, seed uint64, nodes int, addrs ...Address) *sim {
	s := &sim{t: t, rng: rand.New(rand.NewPCG(seed, 1)), now: time.Unix(1e9, 0), cut: make(map[[2]string]bool), addrs: addrs}
	s.down, s.check = make(map[string]bool), simCheck{interval: 2 * time.Second, fall: 3}
	s.step, s.lossOneIn = simStep, 50
	for i := range nodes {
		n := &simNode{sim: s, name: fmt.Sprintf("lb-%d", i+1), fit: Eligibility{Ready: true}, usable: true, blind: make(map[string]bool)}
		if seed%2 == 1 { // else connections end with a move
			n.at = wire.MAC{byte(i + 1)}
		}
		s.nodes = append(s.nodes, n)
		s.start(n)
	}
	return s
}

func (s *sim) start(n *simNode) {
	n.Elector = NewElector(Settings{Name: n.name, Epoch: uint64(s.now.UnixMicro())}, s.now)
	n.dead, n.gone, n.paused, n.leases, n.asks = false, false, false, make(map[netip.Addr]time.Time), nil
	n.withholds, n.forwards = make(map[netip.Addr]bool), make(map[netip.Addr]Forwarding)
	n.SetNodeTimeout(s.nodeTimeout)
	n.Set(s.addrs, s.now)
	n.services = []*simService{{name: "db", up: true}, {name: "web", up: true}}
}

func (s *sim) node(name string) *simNode {
	return s.nodes[slices.IndexFunc(s.nodes, func(n *simNode) bool { return n.name == name })]
}

// run lets time pass, and calls check after each step. All nodes notice the test's changes in the first step.
func (s *sim) run(d time.Duration, check func()) {
	s.t.Helper()
	for elapsed := time.Duration(0); elapsed < d; elapsed += s.step {
		s.now = s.now.Add(s.step)
		s.deliver()
		for _, n := range s.nodes {
			due := elapsed%TickInterval == 0 || len(n.asks) > 0 || n.Urgent()
			if due && !n.dead && !n.gone && !n.paused {
				s.tick(n)
			}
		}
		if check != nil {
			check()
		}
	}
}

func (s *sim) deliver() {
	due := s.queue
	s.queue = nil
	if s.reorders {
		s.rng.Shuffle(len(due), reflect.Swapper(due))
	}
	for _, d := range due {
		to := d.to
		switch {
		case d.at.After(s.now) || to.paused || s.node(d.from).queues:
			s.queue = append(s.queue, d)
		case to.dead || to.gone:
		case d.standing[0] == wire.UpdateFormat && to.ignoresTables:
		default:
			m, err := wire.DecodeMessage(d.from, d.standing)
			if err != nil || len(d.standing) > wire.MaxMessage {
				s.t.Fatalf("message of %d bytes: %v", len(d.standing), err)
			}
			if m.Report != nil && to.ignoresPenalties {
				m.Report.KnowsPenalties = false
			}
			if m.Heartbeat != nil && to.ignoresTables {
				m.Heartbeat.Digest = 0
			}
			if to.Handle(m, s.now) && !to.hasTable() { // with many addresses, the Manager collects the news
				s.elect(to)
			}
		}
	}
}

func (s *sim) tick(n *simNode) {
	for _, a := range n.addrs {
		n.SetLink(a.IP, LinkFacts{Usable: n.usable, MAC: n.at}, s.now)
		n.setConnectivity(a, n.contact)
		a.Link.Contact.Expected = !n.forgetful
		if n.usable && !n.apart && !n.deaf && !n.mute {
			a.Link.Contact.Heard = s.now
			if s.routerResponds {
				a.Link.Contact.Replied = s.now
			}
		}
	}
	n.hasClients = n.sessions
	s.listSessions(n)
	n.fit.Services = s.measure(n)
	for ip, c := range n.fit.Services.ByAddress {
		c.HostsPrimary = n.hostsPrimary
		n.fit.Services.ByAddress[ip] = c
	}
	n.SetEligibility(n.fit)
	for _, a := range slices.Clone(n.asks) {
		if !a.due.After(s.now) {
			n.asks = n.asks[1:]
			n.QueryDone(a.ip, s.answers(n, a.ip), true, s.now)
		}
	}
	s.finishCalls()
	s.elect(n)
	if b := n.Requests(s.now); b != nil {
		s.send(n, b)
	}
}

// Move runs the election at once, as the Manager does.
func (n *simNode) Move(ip netip.Addr, to string, now time.Time) error {
	err := n.Elector.Move(ip, to, now)
	n.sim.elect(n)
	return err
}

func (s *sim) elect(n *simNode) {
	n.Tick(s.now)
	if n.AwaitsReplication() && (n.replicate == nil || n.replicate(s.now)) {
		n.Replicated(s.now)
	}
	s.apply(n)
}

// answers reports whether another host answers for an address.
func (s *sim) answers(n *simNode, ip netip.Addr) bool {
	group := []netip.Addr{ip}
	if a := n.find(ip); a != nil {
		group = a.IPs()
	}
	return s.foreign || slices.ContainsFunc(s.nodes, func(o *simNode) bool {
		return (s.adjacent(n, o) || s.onSecondArm(n, o)) && slices.ContainsFunc(group, func(ip netip.Addr) bool {
			if a := o.find(ip); a != nil {
				ip = a.IP // a group has one lease
			}
			return o.leases[ip].After(s.now)
		})
	})
}

// listSessions does the work of sessionSender.
func (s *sim) listSessions(n *simNode) {
	if s.now.Sub(n.listed) < minResendDelay {
		return
	}
	n.listed = s.now
	for _, a := range n.addrs {
		if a.Drain.Owner == "" {
			continue
		}
		list := wire.SessionList{IP: a.IP, MAC: n.at}
		if n.sessions {
			list.TCP = []wire.Flow{{Client: netip.AddrPortFrom(a.IP.Next(), uint16(n.at[0])), Local: netip.AddrPortFrom(a.IP, 80)}}
		}
		if n.sessions && a.IP == ip1 && !a.Drain.Flows.excludes(simFlow) {
			list.UDP = []wire.Flow{simFlow}
			a.Drain.Listed = [][]wire.Flow{list.UDP}
		}
		n.sessionsListed(a, list.Size(), s.now)
		for _, b := range list.Encode(n.nextVersion()) {
			s.send(n, b)
		}
	}
}

// reaches reports whether one node's packets can arrive at another.
func reaches(from, to *simNode) bool { return !from.mute && !to.deaf }

// adjacent reports whether ARP passes between two nodes.
func (s *sim) adjacent(n, o *simNode) bool {
	return o != n && !o.gone && o.usable && !o.apart && !n.apart && reaches(n, o) && reaches(o, n) &&
		!s.cut[[2]string{n.name, o.name}] && !s.cut[[2]string{o.name, n.name}]
}

// onSecondArm reports whether ARP for secondary addresses passes between two nodes on a network of its own.
func (s *sim) onSecondArm(n, o *simNode) bool { return s.twoArms && o != n && !o.gone }

// probe shows a probe to the other nodes, and their kernels' answers to the sender.
func (s *sim) probe(n *simNode, a Action) {
	s.probes++
	for _, o := range s.nodes {
		if s.onSecondArm(n, o) && a.Kind == Query && a.MAC != (wire.MAC{}) {
			o.Observe(Observation{IP: a.Secondary[0], From: n.at, Mark: a.MAC}, s.now)
		}
		if !s.adjacent(n, o) {
			continue
		}
		if !o.dead && !o.paused && a.MAC != (wire.MAC{}) {
			o.Observe(Observation{IP: a.IP, From: n.at, Mark: a.MAC, Higher: o.name > n.name}, s.now)
		}
		if o.leases[a.IP].After(s.now) {
			n.Observe(Observation{IP: a.IP, Higher: n.name > o.name}, s.now)
		}
	}
	if s.foreign {
		n.Observe(Observation{IP: a.IP, From: foreignMAC}, s.now)
	}
}

// place does the work of the reconciler, without any delay.
func (s *sim) place(n *simNode, h HostState) {
	n.withholds[h.IP] = h.Withholds
	n.Withholding(h.IP, s.now)
	if h.Placement != Answering {
		delete(n.leases, h.IP)
		delete(n.forwards, h.IP)
		return
	}
	if h.Rules != 0 {
		n.forwards[h.IP] = h.Forwarding
	}
	if h.Taking && !n.stalled {
		n.leases[h.IP] = s.now.Add(n.Lease())
		n.Placed(h.IP, s.now)
	}
}

func (s *sim) apply(n *simNode) {
	news := false
	for busy := true; busy; {
		out := n.Flush(s.now)
		news = news || out.Changed
		busy = len(out.States) > 0 || len(out.Actions) > 0
		for _, h := range out.States {
			s.place(n, h)
		}
		s.execute(n, out.Actions)
		s.record(n, out)
	}
	if news || s.now.Sub(n.sent) >= HeartbeatInterval {
		n.sent = s.now
		report := n.Report()
		report.KnowsPenalties = !n.ignoresPenalties
		report.KnowsPrimaries = !n.ignoresPenalties
		s.send(n, report.Encode())
		hb := n.Heartbeat(s.now)
		for _, b := range append(n.updates(s.now), hb.Encode()) {
			s.send(n, b)
		}
	}
}

func (s *sim) execute(n *simNode, actions []Action) {
	for _, a := range actions {
		switch a.Kind {
		case Renew:
			if n.find(a.IP).holds() { // else it does not answer for it
				n.leases[a.IP] = s.now.Add(n.Lease())
			}
			n.Renewed(a.IP, 0, s.now)
		case CheckForwarding:
			n.ForwardingChecked(a.IP, a.MAC, !s.blocked || n.find(a.IP).holds(), s.now)
		case Query:
			n.asks = append(n.asks, simQuery{a.IP, s.now.Add(QueryTimeout + n.queryDelay)})
			s.probe(n, a)
		case Probe:
			s.probe(n, a)
		case CallAcquire, CallRelease, AbortDriver:
			s.startCall(n, a.Kind)
		case Verify:
			n.verified = true
		case Announce:
			n.announced = s.now
			s.cached = n.at
		case Redirect:
			s.cached = a.MAC
		}
	}
}

func (s *sim) record(n *simNode, out Output) {
	for _, t := range out.Transitions {
		if !statetable.Has(string(t.Machine), t.From, t.To, string(t.Cause)) {
			s.t.Errorf("%s: the manual lacks the transition %+v", n.name, t)
		}
	}
	s.events = append(s.events, out.Events...)
	for _, e := range out.Events {
		if e.Kind == Taken {
			s.moves++
		}
		if testing.Verbose() && !n.hasTable() {
			s.t.Logf("%s %s: %s %d %s %s", s.now.Format("05.00"), n.name, e.IP, e.Kind, e.Node, e.Reason)
		}
	}
}

func (s *sim) send(n *simNode, b []byte) {
	s.bytes += len(b)
	for _, o := range s.nodes {
		if o != n && (reaches(n, o) || n.queues) && !s.firewalled && !s.cut[[2]string{n.name, o.name}] && s.rng.IntN(s.lossOneIn) != 0 {
			s.queue = append(s.queue, delivery{s.now.Add(time.Duration(s.rng.IntN(5)) * time.Millisecond), n.name, o, b})
		}
	}
}

// owners returns which nodes answer for an address.
func (s *sim) owners(ip netip.Addr) string {
	var names []string
	for _, n := range s.nodes {
		if !n.gone && n.usable && n.leases[ip].After(s.now) {
			names = append(names, n.name)
		}
	}
	return strings.Join(names, " ")
}

// settled fails the test unless each address has one owner, and returns the owners.
func (s *sim) settled() []string {
	s.t.Helper()
	var all []string
	for _, a := range s.addrs {
		o := s.owners(a.IP)
		if o == "" || strings.Contains(o, " ") {
			s.t.Fatalf("%s has the owners %q", a.IP, o)
		}
		all = append(all, o)
	}
	return all
}

// outage runs for d and returns for how long an address had no owner, and for how long several.
func (s *sim) outage(ip netip.Addr, d time.Duration) (none, several time.Duration) {
	s.t.Helper()
	s.run(d, func() {
		switch o := s.owners(ip); {
		case o == "":
			none += s.step
		case strings.Contains(o, " "):
			several += s.step
		}
	})
	return none, several
}

func (s *sim) split(left ...string) {
	for _, a := range s.nodes {
		for _, b := range s.nodes {
			if slices.Contains(left, a.name) != slices.Contains(left, b.name) {
				s.cut[[2]string{a.name, b.name}] = true
			}
		}
	}
}

func between(t *testing.T, what string, got, low, high time.Duration) {
	t.Helper()
	if got < low || got > high {
		t.Errorf("%s: %s, want %s to %s", what, got, low, high)
	}
}

func TestAddressesAreSpread(t *testing.T) {
	for seed := range seeds(t, 4) {
		s := newSim(t, seed, 3, Address{IP: ip1}, Address{IP: ip2}, Address{IP: ip6})
		s.run(3*time.Second, nil)
		owners := s.settled()
		slices.Sort(owners)
		if got := strings.Join(owners, " "); got != "lb-1 lb-2 lb-3" {
			t.Errorf("seed %d: owners %s", seed, got)
		}
	}
}

func TestPreferredNode(t *testing.T) {
	s := newSim(t, 1, 3, Address{IP: ip1, Prefer: []string{"lb-3", "lb-2"}, Preempt: true}, Address{IP: ip2, Prefer: []string{"lb-3"}})
	s.run(3*time.Second, nil)
	if got := s.settled(); got[0] != "lb-3" || got[1] != "lb-3" {
		t.Fatal(got)
	}
	s.node("lb-3").gone = true
	s.run(3*time.Second, nil)
	if got := s.settled(); got[0] != "lb-2" || got[1] == "lb-3" {
		t.Fatal(got)
	}
	s.start(s.node("lb-3"))
	none, _ := s.outage(ip1, preemptDelay+5*time.Second)
	if got := s.settled(); got[0] != "lb-3" || got[1] == "lb-3" || none > 0 {
		t.Errorf("after the return: %s, without owner for %s; only the address with preempt returns", got, none)
	}
}

func TestPreemptDelay(t *testing.T) {
	for _, delay := range []time.Duration{3 * time.Second, 20 * time.Second} {
		s := newSim(t, 1, 3, Address{IP: ip1, Prefer: []string{"lb-3", "lb-2"}, Preempt: true, PreemptDelay: delay})
		s.run(3*time.Second, nil)
		for range maxPreemptions + 1 {
			s.node("lb-3").gone = true
			s.run(3*time.Second, nil)
			s.start(s.node("lb-3"))
			s.run(delay-time.Second, nil)
			before := s.owners(ip1)
			s.run(5*time.Second, nil)
			if after := s.owners(ip1); before != "lb-2" || after != "lb-3" {
				t.Fatalf("%s: got the owners %s and %s, want lb-2 and lb-3", delay, before, after)
			}
		}
	}
}

func TestPlannedMoveWaitsForReplication(t *testing.T) {
	moves := map[string]func(s *sim, owner *simNode){
		"stop": func(_ *sim, owner *simNode) { owner.fit = Eligibility{Reason: "stopping"} },
		"operator": func(s *sim, owner *simNode) {
			next := s.others(owner)[0]
			if err := next.Move(ip1, next.name, s.now); err != nil {
				t.Fatal(err)
			}
		},
	}
	for name, move := range moves {
		for _, takes := range []time.Duration{600 * time.Millisecond, time.Hour} {
			s := newSim(t, 1, 3, Address{IP: ip1})
			s.run(3*time.Second, nil)
			owner, began := s.node(s.settled()[0]), s.now
			owner.replicate = func(now time.Time) bool { return now.Sub(began) >= takes }
			move(s, owner)
			for s.owners(ip1) == owner.name && s.now.Sub(began) < time.Minute {
				s.run(simStep, nil)
			}
			want := min(takes, replicationWait)
			between(t, name, s.now.Sub(began), want, want+2*HeartbeatInterval)
		}
	}
}

func TestStopDrainsAllAddresses(t *testing.T) {
	var addrs []Address
	for ip := ip6; len(addrs) < wire.MaxInline; ip = ip.Next() {
		addrs = append(addrs, Address{IP: ip, Prefer: []string{"lb-1"}})
	}
	s := newSim(t, 1, 2, addrs...)
	s.run(3*time.Second, nil)
	former := s.node("lb-1")
	former.sessions = true
	former.fit = Eligibility{Reason: "stopping"}
	s.run(3*time.Second, nil)
	for _, a := range addrs {
		if !s.serves(former, a.IP) {
			t.Errorf("%v: the sessions of the stopping node get no packets", a.IP)
		}
	}
}

func TestOperatorMoves(t *testing.T) {
	s := newSim(t, 3, 3, Address{IP: ip1, Preempt: true, Prefer: []string{"lb-1"}})
	s.run(3*time.Second, nil)
	for _, to := range []string{"lb-2", "lb-3"} {
		if err := s.node("lb-3").Move(ip1, to, s.now); err != nil {
			t.Fatal(err)
		}
		none, _ := s.outage(ip1, preemptDelay+5*time.Second)
		if got := s.settled()[0]; got != to || none > 0 {
			t.Errorf("%s has it, want %s; no owner for %s", got, to, none)
		}
	}
	for _, to := range []string{"lb-9", ""} {
		if err := s.node("lb-1").Move(ip1, to, s.now); err == nil {
			t.Errorf("moved to %q", to)
		}
	}
	if err := s.node("lb-1").Move(ip2, "lb-2", s.now); err == nil {
		t.Error("moved an unknown address")
	}
}

// TestAddressesTogether changes what moves with an address, and moves it by the name of that.
func TestAddressesTogether(t *testing.T) {
	s := newSim(t, 1, 2, Address{IP: ip1, Secondary: []netip.Addr{ip2}})
	s.run(3*time.Second, nil)
	old := s.node(s.settled()[0])
	since := old.Assignments(s.now)[0].Since
	want := []Assignment{{IP: ip1, Node: old.name, Since: since}, {IP: ip2, Node: old.name, Since: since}}
	if got := old.Assignments(s.now); !slices.Equal(got, want) {
		t.Errorf("places %v, want %v", got, want)
	}
	other := s.nodes[0]
	if other == old {
		other = s.nodes[1]
	}
	if err := old.Move(ip2, other.name, s.now); err != nil {
		t.Fatal(err)
	}
	s.run(5*time.Second, nil)
	if got := s.settled()[0]; got != other.name {
		t.Errorf("%s has the address, want %s", got, other.name)
	}
	other.Set([]Address{{IP: ip1, Secondary: []netip.Addr{ip6}}}, s.now)
	out := other.Flush(s.now)
	var did []string
	for _, h := range out.States {
		did = append(did, fmt.Sprint(h.Placement, h.IP, h.Secondary))
	}
	for _, a := range out.Actions {
		did = append(did, fmt.Sprint(a.Kind, a.IP, a.Secondary))
	}
	changes := fmt.Sprintf("%d %s [], %d %s [%s], %d %[4]s [%[5]s]", Absent, ip2, Answering, ip1, ip6, Renew)
	if got, want := strings.Join(did, ", "), changes; got != want {
		t.Errorf("after the change: %s, want %s", got, want)
	}
}

func TestPartitionHeals(t *testing.T) {
	for seed := range seeds(t, 6) {
		nodes := 2 + int(seed%4)
		s := newSim(t, seed, nodes, Address{IP: ip1}, Address{IP: ip6})
		s.run(3*time.Second, nil)
		before := s.settled()
		s.split(s.nodes[seed%uint64(nodes)].name)
		s.run(time.Duration(1+seed%7)*time.Second, nil)
		clear(s.cut)
		none, several := s.outage(ip1, 3*time.Second)
		if none > 0 || several > time.Second {
			t.Errorf("seed %d: after the heal no owner for %s, several for %s", seed, none, several)
		}
		if after := s.settled(); nodes > 2 && before[0] != s.nodes[seed%uint64(nodes)].name && after[0] != before[0] {
			t.Errorf("seed %d: %s moved from %s to %s, which was alone", seed, ip1, before[0], after[0])
		}
	}
}

// TestWitness splits two nodes. Only the one that still reaches the witness has the address.
func TestWitness(t *testing.T) {
	for seed := range seeds(t, 6) {
		s := newSim(t, seed, 2, Address{IP: ip1})
		s.run(3*time.Second, nil)
		alone, other := s.nodes[seed%2], s.nodes[1-seed%2]
		s.split(alone.name)
		alone.Isolation.WitnessState = WitnessState{Silent: true, LastReply: s.now}
		s.run(3*time.Second, nil)
		if got := s.settled()[0]; got != other.name {
			t.Errorf("seed %d: %s has the address, want %s", seed, got, other.name)
		}
		clear(s.cut)
		alone.Isolation.WitnessState = WitnessState{LastReply: s.now}
		if none, several := s.outage(ip1, 3*time.Second); none > 0 || several > 0 {
			t.Errorf("seed %d: after the heal no owner for %s, several for %s", seed, none, several)
		}
	}
}

func TestOneWayLoss(t *testing.T) {
	for seed := range seeds(t, 5) {
		s := newSim(t, seed, 2+int(seed%2), Address{IP: ip1})
		s.run(3*time.Second, nil)
		owner := s.settled()[0]
		for _, n := range s.nodes {
			if n.name != owner {
				s.cut[[2]string{owner, n.name}] = true
			}
		}
		s.run(4*time.Second, nil)
		s.settled()
		clear(s.cut)
		if none, several := s.outage(ip1, 3*time.Second); none > 0 || several > time.Second {
			t.Errorf("seed %d: after the heal no owner for %s, several for %s", seed, none, several)
		}
	}
}

// TestAddressInUse checks that one event says why no node takes an address for which another host answers.
func TestAddressInUse(t *testing.T) {
	now := time.Unix(1e9, 0)
	e := NewElector(Settings{Name: "lb-1", Epoch: 1}, now)
	e.Set([]Address{{IP: ip1}}, now)
	e.SetEligibility(Eligibility{Ready: true})
	e.SetLink(ip1, LinkFacts{Usable: true}, now)
	var all []Event
	for range 1000 {
		now = now.Add(2 * simStep)
		e.Tick(now)
		out := e.Flush(now)
		all = append(all, out.Events...)
		if slices.ContainsFunc(out.Actions, func(a Action) bool { return a.Kind == Query }) {
			e.QueryDone(ip1, true, true, now)
		}
	}
	if len(all) != 1 || all[0].Kind != InUse || e.Has(ip1) {
		t.Errorf("events %+v", all)
	}
}

func TestFreeAddressAvoidsThePrimarysHost(t *testing.T) {
	for _, prefer := range []bool{false, true} {
		for i := range 3 {
			a := Address{IP: ip1, Preempt: true}
			if prefer {
				a.Prefer = []string{fmt.Sprint("lb-", i+1)}
			}
			s := newSim(t, 1, 3, a)
			primary := s.nodes[i]
			primary.hostsPrimary = true
			s.run(4*time.Second, nil)
			owner := s.node(s.settled()[0])
			if (owner == primary) != prefer {
				t.Errorf("prefer %v: %s has the address, and %s the primary", a.Prefer, owner.name, primary.name)
			}
			primary.hostsPrimary = false
			owner.hostsPrimary = true
			s.run(2*preemptDelay, nil)
			if got := s.settled()[0]; got != owner.name {
				t.Errorf("a switchover has moved the address from %s to %s", owner.name, got)
			}
		}
	}
}

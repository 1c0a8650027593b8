package vip

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/network/vip/internal/core"
	"github.com/weirlb/weir/internal/network/vip/internal/wire"
)

const (
	detectionTime = 3 * time.Second // of the health check
	driverTime    = 600 * ms        // until a call of a driver takes effect, at most
)

// setup is the part of a scenario that does not change.
type setup struct {
	nodes       int
	addrs       []Address
	drivers     bool
	unassigned  bool // the kernel translates the connections, and the process answers ARP
	exclusive   bool // only the owner can serve sessions
	filtered    bool // the switch drops forwarded packets
	suppresses  bool // the switch answers ARP for dead hosts
	noNeighbors bool // the nodes know no other host
	witnesses   []netip.Addr
	nodeTimeout time.Duration
	twoNetworks bool          // cluster traffic has its own network
	lossy       bool          // 1% of the cluster's messages are lost
	busy        bool          // queries for virtual IPs can be late by nftTime
	nftTime     time.Duration // the longest transaction
	protocols   []packetKind
	sessionTime time.Duration // the longest session
}

func drawSetup(d dice) setup {
	s := setup{
		nodes: pick(d, 2, 2, 3, 3, 2+d.IntN(4)), twoNetworks: d.oneIn(4), lossy: d.oneIn(4),
		suppresses: d.oneIn(6), noNeighbors: d.oneIn(6),
		nftTime: pick(d, 2*ms, 10*ms, 20*ms, 40*ms, 300*ms), sessionTime: pick(d, 4*time.Second, 40*time.Second),
		protocols: []packetKind{tcpData, tcpData, pick(d, tcpData, udpData, udpData)},
		addrs:     manyAddresses(pick(d, 1, 1, 1, 1, 2, 3)),
	}
	if d.oneIn(32) {
		s.addrs = manyAddresses(wire.MaxInline + 5)
	}
	if d.oneIn(4) {
		s.witnesses = []netip.Addr{routerIP}
	}
	if d.oneIn(8) {
		s.nodeTimeout = pick(d, time.Second, 3*time.Second)
	}
	if d.oneIn(24) {
		s.busy, s.nftTime = true, 1200*ms
	}
	switch d.IntN(16) {
	case 0, 1:
		s.drivers, s.exclusive = true, true
	case 2:
		s.exclusive = true
	case 3:
		s.filtered, s.nodeTimeout = true, time.Second // without nodeTimeout, the Manager tests for it with real sockets
	case 4, 5, 6:
		s.unassigned, s.protocols = true, []packetKind{tcpData}
	}
	if d.oneIn(8) && !s.unassigned {
		s.addrs[0].Secondary = []netip.Addr{netip.MustParseAddr("198.18.1.1")}
	}
	if d.oneIn(4) {
		s.addrs[0].Prefer = []string{"lb-2"}
	}
	s.addrs[0].Preempt = d.oneIn(5)
	return s
}

func (s setup) String() string {
	var traits []string
	for name, set := range map[string]bool{
		"drivers": s.drivers, "unassigned": s.unassigned, "exclusive": s.exclusive, "filtered": s.filtered,
		"suppresses": s.suppresses, "noNeighbors": s.noNeighbors, "twoNetworks": s.twoNetworks, "lossy": s.lossy,
		"witnesses": s.witnesses != nil, "prefer": s.addrs[0].Prefer != nil, "preempt": s.addrs[0].Preempt,
	} {
		if set {
			traits = append(traits, name)
		}
	}
	slices.Sort(traits)
	return fmt.Sprintf("%d nodes, %d addresses, nodeTimeout %v, nftables %v, %v",
		s.nodes, len(s.addrs), s.nodeTimeout, s.nftTime, traits)
}

func (s setup) drawFault(d dice) *incident {
	kinds := []*incidentKind{lostCarrier, isolated, mute, deaf, hang, hostPause}
	if d.IntN(5) < 2 {
		kinds = []*incidentKind{
			crash, powerLoss, flaky, brokenPath, split, firewall, noServers, serverOutage, switchFault, switchRestart,
			crash, powerLoss, duplicate, intruder, silentRouter,
		}
	}
	if s.twoNetworks {
		kinds = append(kinds, noClients, noClients)
	}
	i := &incident{incidentKind: pick(d, kinds...), delay: time.Second, victim: pick(d, 0, 0, d.IntN(s.nodes), 1)}
	i.lasts = d.between(pick(d, 100*ms, 500*ms, time.Second), briefTime)
	if d.oneIn(3) || (i.fatal && d.oneIn(2)) {
		i.lasts = d.between(briefTime, pick(d, keptTime, 16*time.Second))
	}
	return i
}

func (s setup) drawChange(d dice, delay time.Duration) *incident {
	kind := pick(d, move, move, move, upgrade, upgrade, upgrade, upgrade, reload, restart, failedCondition, penalized)
	return &incident{incidentKind: kind, delay: delay, lasts: d.between(100*ms, 4*time.Second), victim: d.IntN(s.nodes)}
}

// drawEpisode returns incidents that are close together.
func (s setup) drawEpisode(d dice) (all []*incident) {
	switch n, fault := d.IntN(20), s.drawFault(d); {
	case s.addrs[0].Secondary != nil && !s.drivers && d.oneIn(3):
		for victim := range s.nodes {
			all = append(all, &incident{incidentKind: regroup, delay: 2 * d.gap(), victim: victim})
		}
		return all
	case n < 4:
		return append(all, fault)
	case n < 13: // a change during a fault, or near its start or end
		delay := fault.delay + pick(d, 0, d.between(0, fault.lasts), fault.lasts) + pick(d, -d.gap(), d.gap())
		change := s.drawChange(d, delay)
		change.victim = pick(d, change.victim, change.victim, fault.victim)
		return append(all, fault, change)
	case n < 19:
		var delay time.Duration
		for range 1 + d.IntN(5) {
			delay += d.gap()
			change := s.drawChange(d, delay)
			change.incidentKind = pick(d, change.incidentKind, change.incidentKind, move)
			all = append(all, change)
		}
		return all
	}
	for range 2 + d.IntN(8) {
		i := pick(d, s.drawFault(d), s.drawFault(d), s.drawChange(d, 0))
		i.delay = d.between(0, 8*time.Second)
		all = append(all, i)
	}
	return all
}

// world is a cluster with its network and its clients.
type world struct {
	*scheduler
	setup
	verdict
	machines     []*machine
	installed    []*machine              // including a removed machine
	stranger     *machine                // a foreign host, which serves no client
	ips, watched []netip.Addr            // only the watched addresses have sessions, and appear in the timeline
	routes       map[netip.Addr]*machine // where the router sends packets
	traffic      dice
	clients      []*client
	lastPort     uint16

	history, ongoing []*incident
	cleanup          sync.WaitGroup
}

func newWorld(seed uint64, s setup) *world {
	w := &world{scheduler: newScheduler(seed), setup: s, verdict: newVerdict(), routes: make(map[netip.Addr]*machine)}
	w.traffic = dice{rand.New(rand.NewPCG(seed, 2))}
	for _, a := range core.Flatten(s.addrs) {
		w.ips = append(w.ips, a.IP)
	}
	w.watched = w.ips[:min(len(w.ips), 3)]
	for i := range byte(s.nodes) {
		m := &machine{
			world: w, name: fmt.Sprint("lb-", i+1), ip: netip.AddrFrom4([4]byte{203, 0, 113, i + 1}),
			hardware: wire.MAC{i + 1}, addresses: make(map[netip.Addr]*kernelAddress), flows: make(map[Flow]bool),
			arrival: make(map[*machine]time.Duration), signaled: make(map[*machine]time.Duration),
		}
		m.process = m.newProcess()
		m.process.dead = true
		w.machines = append(w.machines, m)
	}
	for i, m := range w.machines {
		m.peers = slices.Concat(w.machines[i+1:], w.machines[:i])
	}
	w.installed = w.machines
	w.stranger = &machine{
		world: w, name: "a foreign host", hardware: wire.MAC{200}, peers: w.machines,
		addresses: make(map[netip.Addr]*kernelAddress), arrival: make(map[*machine]time.Duration),
	}
	return w
}

func (w *world) noteOn(ip netip.Addr, who, what string) {
	if slices.Contains(w.watched, ip) {
		w.note("%s: %s %s", who, ip, what)
	}
}

// simulate runs the scenario of a seed. The scenario does not depend on what the Managers do.
// A variant other than 0 changes only the latencies and the clients. The known fault named by until ends the run early.
func simulate(seed, variant uint64, until string) *world {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	w := newWorld(seed^variant<<48, drawSetup(d))
	w.seed = seed
	w.runNodes(d, func() {
		for n := 0; n < 3 && !w.known[until]; n++ {
			w.runEpisode(w.withUpgrade(w.drawEpisode(d), variant == upgradeVariant))
		}
		if !w.known[until] {
			w.runWithoutNode(d)
		}
	})
	return w
}

// runNodes starts the nodes and the clients, runs some episodes, and checks that these leave nothing behind.
func (w *world) runNodes(d dice, episodes func()) {
	w.run(func() {
		w.note("%v", w.setup)
		for _, m := range w.machines {
			w.script(d.between(0, 300*ms), func() { m.start(handover{}) })
		}
		w.sleep(2*time.Second + w.slack())
		w.runClients()
		w.sleep(2 * time.Second)
		episodes()
		w.sleepWhile(2*cleanupTime, func() bool {
			return slices.ContainsFunc(w.clients, func(c *client) bool { return c.broken > 0 && !c.explained })
		})
		w.judgeResets()
		w.ended = true
		for _, m := range w.machines {
			m.process.exit()
		}
	})
	w.cleanup.Wait()
}

// upgradeVariant is the variant that adds an upgrade to each episode.
const upgradeVariant = 1 << 10

// withUpgrade adds an upgrade of any node at any time near an incident, if add is set.
func (w *world) withUpgrade(episode []*incident, add bool) []*incident {
	if !add {
		return episode
	}
	near := pick(w.dice, episode...)
	delay := max(near.delay+w.between(-time.Second, near.lasts+time.Second), 0)
	return append(episode, &incident{incidentKind: upgrade, delay: delay, victim: w.IntN(w.nodes)})
}

// runWithoutNode lets some seeds end with the loss of a node, and with an episode of the remaining nodes.
func (w *world) runWithoutNode(d dice) {
	if !d.oneIn(3) {
		return
	}
	loss := &incident{
		incidentKind: pick(d, powerLoss, powerLoss, restart), delay: time.Second, victim: pick(d, 0, 1, 1),
		lasts: d.between(briefTime, 16*time.Second), permanent: true,
	}
	if w.unassigned { // its connections would outlast a stop
		loss.incidentKind = powerLoss
	}
	first := []*incident{loss}
	if loss.victim > 0 && loss.is(powerLoss) && d.oneIn(2) { // a fault that no failover would cure
		first = append(first, &incident{
			incidentKind: pick(d, silentRouter, silentRouter, serverOutage),
			delay:        loss.delay + d.between(time.Second, keptTime), lasts: d.between(briefTime, keptTime),
		})
	}
	w.runEpisode(first)
	switch {
	case w.nodes > 1:
		w.runEpisode(w.drawEpisode(d))
	case d.oneIn(4):
		w.runEpisode([]*incident{{incidentKind: upgrade}})
	default:
		w.runEpisode([]*incident{w.drawFault(d)})
	}
}

// remove takes a dead machine out of the world.
func (w *world) remove(m *machine) {
	without := func(all []*machine) []*machine {
		return slices.DeleteFunc(slices.Clone(all), func(other *machine) bool { return other == m })
	}
	m.removed = true
	w.machines = without(w.machines)
	w.nodes--
	w.stranger.peers = w.machines
	for _, other := range w.machines {
		other.peers = without(other.peers)
	}
}

func (w *world) runEpisode(incidents []*incident) {
	owner := max(slices.Index(w.machines, w.routes[w.ips[0]]), 0)
	w.episode, w.firstOwner = incidents, w.machines[owner]
	clear(w.reported)
	for _, i := range incidents {
		i.node = w.machines[(owner+i.victim)%w.nodes]
		i.other = w.machines[(owner+i.victim+1)%w.nodes]
		w.script(i.delay, i.happen)
	}
	w.sleepWhile(forever, func() bool { return w.scripts > 1 })
	w.sleep(resumeTime + time.Second + w.slack())
	if w.chaotic() || w.count(func(i *incident) bool { return !i.planned && (i.fatal || i.lasts > keptTime) }) > 0 {
		w.sleep(settleTime - resumeTime - time.Second)
	}
	w.judgeOutcome()
	w.note("the episode has lost %d connections", w.lost)
	w.lost = 0
}

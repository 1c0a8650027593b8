package vip

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"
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
	witnesses   []netip.Addr
	nodeTimeout time.Duration
	twoNetworks bool          // cluster traffic has its own network
	lossy       bool          // 1% of the cluster's messages are lost
	nftTime     time.Duration // the longest transaction
	protocols   []packetKind
	sessionTime time.Duration // the longest session
}

func drawSetup(d dice) setup {
	s := setup{
		nodes: pick(d, 2, 2, 3, 3, 2+d.IntN(4)), drivers: d.oneIn(8), twoNetworks: d.oneIn(4), lossy: d.oneIn(4),
		nftTime: pick(d, 2*ms, 10*ms, 20*ms, 40*ms, 300*ms), sessionTime: pick(d, 4*time.Second, 40*time.Second),
		protocols: []packetKind{tcpData, tcpData, pick(d, tcpData, udpData, udpData)},
		addrs:     manyAddresses(pick(d, 1, 1, 1, 1, 2, 3)),
	}
	if d.oneIn(16) {
		s.addrs = manyAddresses(maxInline + 5)
	}
	if d.oneIn(4) {
		s.witnesses = []netip.Addr{routerIP}
	}
	if d.oneIn(8) {
		s.nodeTimeout = pick(d, time.Second, 3*time.Second)
	}
	if d.oneIn(8) {
		s.addrs[0].Secondary = []netip.Addr{netip.MustParseAddr("198.18.1.1")}
	}
	if d.oneIn(4) {
		s.addrs[0].Prefer = []string{"lb-2"}
	}
	s.addrs[0].Preempt = d.oneIn(5)
	return s
}

func (s setup) String() string {
	return fmt.Sprintf("%d nodes, %d addresses, prefer %v, preempt %t, drivers %t, witnesses %v, nodeTimeout %v, "+
		"two networks %t, lossy %t, nftables %v", s.nodes, len(s.addrs), s.addrs[0].Prefer, s.addrs[0].Preempt,
		s.drivers, s.witnesses, s.nodeTimeout, s.twoNetworks, s.lossy, s.nftTime)
}

func (s setup) drawFault(d dice) *incident {
	kinds := []*incidentKind{lostCarrier, isolated, mute, deaf, hang, hostPause}
	if d.IntN(5) < 2 {
		kinds = []*incidentKind{
			crash, powerLoss, flaky, brokenPath, split, firewall, noServers, serverOutage, switchFault, switchRestart,
		}
	}
	if s.twoNetworks {
		kinds = append(kinds, noClients, noClients)
	}
	i := &incident{incidentKind: pick(d, kinds...), delay: time.Second, victim: pick(d, 0, 0, d.IntN(s.nodes))}
	i.lasts = d.between(pick(d, 100*ms, 500*ms), briefTime)
	if d.oneIn(4) || (i.fatal && d.oneIn(2)) {
		i.lasts = d.between(briefTime, 16*time.Second)
	}
	return i
}

func (s setup) drawChange(d dice, delay time.Duration) *incident {
	kind := pick(d, move, move, move, upgrade, upgrade, upgrade, upgrade, reload, restart, failedCondition, penalized)
	i := &incident{incidentKind: kind, delay: delay, lasts: d.between(100*ms, 4*time.Second), victim: d.IntN(s.nodes)}
	if kind != move && d.oneIn(2) {
		i.victim = 0
	}
	return i
}

// drawEpisode returns incidents that are close together.
func (s setup) drawEpisode(d dice) (all []*incident) {
	switch n := d.IntN(16); {
	case n < 4:
		return append(all, s.drawFault(d))
	case n < 12: // a change during a fault, or near its start or end
		fault := s.drawFault(d)
		delay := pick(d, 0, d.between(0, fault.lasts), fault.lasts) + fault.delay + d.between(-500*ms, 300*ms)
		return append(all, fault, s.drawChange(d, delay))
	case n < 15:
		for range 1 + d.IntN(3) {
			all = append(all, s.drawChange(d, d.between(0, 3*time.Second)))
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
	for _, a := range flatten(s.addrs) {
		w.ips = append(w.ips, a.IP)
	}
	w.watched = w.ips[:min(len(w.ips), 3)]
	for i := range byte(s.nodes) {
		m := &machine{
			world: w, name: fmt.Sprint("lb-", i+1), ip: netip.AddrFrom4([4]byte{203, 0, 113, i + 1}),
			hardware: macAddr{i + 1}, addresses: make(map[netip.Addr]*kernelAddress), flows: make(map[Flow]bool),
			arrival: make(map[*machine]time.Duration), signaled: make(map[*machine]time.Duration),
		}
		m.process = m.newProcess()
		m.process.dead = true
		w.machines = append(w.machines, m)
	}
	for i, m := range w.machines {
		m.peers = slices.Concat(w.machines[i+1:], w.machines[:i])
	}
	return w
}

func (w *world) noteOn(ip netip.Addr, who, what string) {
	if slices.Contains(w.watched, ip) {
		w.note("%s: %s %s", who, ip, what)
	}
}

// simulate runs the scenario of a seed. The scenario does not depend on what the Managers do.
// A variant other than 0 changes only the latencies and the clients.
func simulate(seed, variant uint64) *world {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	w := newWorld(seed^variant<<48, drawSetup(d))
	w.run(func() {
		w.note("%v", w.setup)
		for _, m := range w.machines {
			w.script(d.between(0, 300*ms), func() { m.start(nil, nil) })
		}
		w.sleep(3*time.Second + w.slack())
		w.runClients()
		w.sleep(2 * time.Second)
		for range 3 {
			w.runEpisode(w.drawEpisode(d))
		}
		w.sleepWhile(2*cleanupTime, func() bool {
			return slices.ContainsFunc(w.clients, func(c *client) bool { return c.broken > 0 && !c.explained })
		})
		w.ended = true
		for _, m := range w.machines {
			m.process.exit()
		}
	})
	w.cleanup.Wait()
	return w
}

func (w *world) runEpisode(incidents []*incident) {
	owner := max(slices.Index(w.machines, w.routes[w.ips[0]]), 0)
	w.episode = incidents
	clear(w.reported)
	for _, i := range incidents {
		i.node = w.machines[(owner+i.victim)%w.nodes]
		i.other = i.node.peers[0]
		w.script(i.delay, i.happen)
	}
	w.sleepWhile(forever, func() bool { return w.scripts > 1 })
	w.sleep(resumeTime + time.Second + w.slack())
	if w.chaotic() || w.count(func(i *incident) bool { return !i.planned && (i.fatal || i.lasts > briefTime) }) > 0 {
		w.sleep(settleTime - resumeTime - time.Second)
	}
	w.judgeOutcome(w.machines[owner])
}

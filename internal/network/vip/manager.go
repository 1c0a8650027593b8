package vip

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	tickInterval = 50 * time.Millisecond
	// decisionTimeout is after how long a decision to have an address no longer holds.
	decisionTimeout = 300 * time.Millisecond
	// replacementLease is how long addresses wait for the process that replaces this one.
	replacementLease = 15 * time.Second
	// refreshInterval is how often the interfaces are looked at.
	refreshInterval = 500 * time.Millisecond
	// maxQueued is how many standings of other nodes may wait. Further ones are dropped, as they may be on the network.
	maxQueued = 256

	solicitInterval = 250 * time.Millisecond
	// neighborInterval is how often the kernel's neighbour table is read for automatic witnesses.
	neighborInterval = time.Second
)

// Options configure a Manager.
type Options struct {
	Self  string                  // name of this node
	Addr  netip.Addr              // where the other nodes reach this one
	Send  func(message []byte)    // to all other nodes; may lose it
	Fit   func() Fitness          // whether this node may have addresses; must return at once
	Event func(Event)             // called with what has happened; must return at once
	Lost  func() []netip.Addr     // addresses of nodes that have failed, or are behind a split network
	Log   *slog.Logger            // for what goes wrong
	Known []Place                 // by the previous process; shown until the other nodes have been heard
	host  func(*slog.Logger) host // replaces the interfaces in tests; nil = those of this host
}

// host is where the addresses are put. Its methods return soon, except for ask.
type host interface {
	// refresh brings what is known of the interfaces up to date.
	refresh(all []Address)
	// usable returns why the address cannot be on an interface, nil if it can.
	usable(a Address) error
	// has reports whether the address is on an interface. leased is false if it is not from weir.
	has(ip netip.Addr) (present, leased bool)
	// assign adds the address for the time of a lease, or renews that.
	assign(a Address, lease time.Duration) error
	// prepare removes what an earlier process has left of an address, except the address. After an error, the methods below cannot be used.
	prepare(a Address) error
	// resume returns what an earlier process has left of an address. With stateForwarding and stateDraining, it replaces prepare.
	resume(a Address) kernelState
	// mac returns where packets for an address get to this host, zero if it cannot serve connections after another one has taken it.
	mac(a Address) macAddr
	// take makes this host answer for an address that it will hold. Packets of connections that have begun elsewhere go to the former one.
	take(a Address, previous macAddr) error
	// stopForwarding ends that.
	stopForwarding(a Address) error
	// drain lets another host answer for an address. This one serves the connections that it has, as long as it holds the address.
	drain(a Address) error
	// sawForwarded reports whether such a packet has gone to the former host, or come from the next one.
	sawForwarded(a Address, other macAddr) (bool, error)
	release(a Address) error
	// disconnect ends the connections through an address that is about to leave this host, as many as it can in a time.
	disconnect(a Address, limit time.Duration) error
	announce(a Address) error
	// solicit makes another node and this one find each other again at once.
	solicit(node netip.Addr) error
	// query reports whether another host answers for the address.
	query(a Address, mark macAddr) (answered bool, err error)
	// probe asks once, and does not wait for an answer.
	probe(a Address, mark macAddr) error
	// observations has the packets about the addresses of look, from interfaces on which one has been announced.
	observations() <-chan Observation
	// isOwn reports whether an interface of this host has a hardware address.
	isOwn(h macAddr) bool
	// network returns the network of an address, without neighbours. ok is false if there is no interface for it.
	network(a Address) (n network, ok bool)
	neighbors(n network) []netip.Addr
	close()
}

// Place says which node has an address.
type Place struct {
	IP    netip.Addr
	Node  string // empty = none that this node knows
	Since time.Time
}

// Manager runs an Elector. Its methods are safe for concurrent use.
type Manager struct {
	options       Options
	started       time.Time
	calls         chan func(now time.Time)
	inbox         chan message
	assignments   atomic.Pointer[[]Place]
	needsHandover atomic.Bool
	requests      atomic.Pointer[Questions]
	stop          context.CancelFunc
	running       sync.WaitGroup

	// Only the goroutine run uses these.
	ctx       context.Context
	elector   *Elector
	host      host
	addrs     []Address
	sent      time.Time
	refreshed time.Time
	closing   bool
	detached  bool            // the addresses belong to the next process
	failing   map[string]bool // what has gone wrong last time, and is logged

	solicited  time.Time   // when lost nodes were greeted last
	soliciting atomic.Bool // that goes on

	witnesses       witnesses
	witnessesProbed time.Time               // when they were asked last
	neighbors       map[string][]netip.Addr // by interface
	neighborsRead   time.Time               // when they were read last
}

// message is a standing or a report.
type message struct {
	from      string
	heartbeat *Heartbeat
	report    *Report
}

// New starts a manager without addresses. Close ends it.
func New(o Options) *Manager {
	now := time.Now()
	if o.host == nil {
		o.host = newInterfaces
	}
	ctx, stop := context.WithCancel(context.Background())
	m := &Manager{
		options: o, started: now, calls: make(chan func(time.Time)), inbox: make(chan message, maxQueued), stop: stop, ctx: ctx,
		elector: NewElector(o.Self, uint64(now.UnixMicro()), now), host: o.host(o.Log), failing: make(map[string]bool),
		witnesses: witnesses{cluster: o.Addr, lastReply: make(map[netip.Addr]time.Time)}, neighbors: make(map[string][]netip.Addr),
	}
	m.requests.Store(new(Questions))
	m.assignments.Store(&o.Known)
	m.running.Go(m.run)
	return m
}

// Set replaces the addresses. Those that are on an interface of this host already are adopted if adopt is set, because the process
// before has left them to this one, with its memos; otherwise they are removed, since another node may have them.
func (m *Manager) Set(all []Address, adopt bool, states []Memo) {
	m.call(func(now time.Time) {
		before := m.addrs
		m.addrs = all
		m.elector.Set(all, now)
		m.elector.SetEligibility(m.options.Fit()) // before the first standing, and before those of others are acted on
		m.host.refresh(all)
		for _, a := range all {
			if slices.ContainsFunc(before, func(b Address) bool { return b.IP == a.IP }) {
				continue
			}
			state := stateNone
			if adopt {
				state = m.host.resume(a)
				saved := Memo{IP: a.IP}
				if i := slices.IndexFunc(states, func(m Memo) bool { return m.IP == a.IP }); i >= 0 {
					saved = states[i]
				}
				m.elector.adopt(saved, state, now)
			}
			if state == stateForwarding || state == stateDraining {
				continue
			}
			if err := m.host.prepare(a); err != nil {
				m.options.Log.Warn("open connections through a virtual address will end when it moves: this host cannot pass them on by nftables",
					"address", a.IP.String(), "error", err)
			}
		}
		m.refresh(now)
		for _, a := range flatten(all) {
			known := slices.ContainsFunc(before, func(b Address) bool { return b.Has(a.IP) })
			if present, leased := m.host.has(a.IP); present && leased && !known && !m.elector.Has(a.IP) {
				m.logError("release", a, m.host.release(a))
			}
		}
	})
}

// SetWitnesses replaces the addresses that answer whatever happens to the nodes.
func (m *Manager) SetWitnesses(all []netip.Addr) {
	m.call(func(now time.Time) { m.witnesses.configure(all, now) })
}

// probeWitnesses asks them now and then, and tells the elector which ones answer.
func (m *Manager) probeWitnesses(now time.Time) {
	m.elector.SetWitnessReachable(m.witnesses.reachable(now))
	var networks []network
	for _, a := range m.addrs {
		n, ok := m.host.network(a)
		m.elector.SetConnectivity(a.IP, m.witnesses.connectivity(n.name, now))
		if ok && !slices.ContainsFunc(networks, func(o network) bool { return o.name == n.name }) {
			networks = append(networks, n)
		}
	}
	if now.Sub(m.witnessesProbed) < witnessInterval-tickInterval/2 {
		return
	}
	m.witnessesProbed = now
	reread := now.Sub(m.neighborsRead) >= neighborInterval
	if reread {
		m.neighborsRead = now
	}
	for i, n := range networks {
		if reread && m.witnesses.automatic(n) {
			// The kernel soon forgets the neighbours of a host that is cut off, which is when they are needed.
			if found := m.host.neighbors(n); len(found) > 0 {
				m.neighbors[n.name] = found
			}
		}
		networks[i].neighbors = m.neighbors[n.name]
	}
	for _, ip := range m.witnesses.round(networks, m.elector.proposals(now), now) {
		m.running.Go(func() {
			answered, err := m.host.query(Address{IP: ip}, macAddr{})
			m.call(func(now time.Time) {
				configured := slices.Contains(m.witnesses.configured, ip)
				if configured {
					m.logError("ask for", Address{IP: ip}, err)
				}
				if answered || configured && err != nil { // without the right to ask, nobody is cut off
					m.witnesses.recordReply(ip, now)
				}
			})
		})
	}
}

// solicitLost looks for nodes that were heard before. The kernel itself asks only once a second for the hardware address of a neighbour that
// does not answer, so two owners of an address would hear of each other that much later after a split.
func (m *Manager) solicitLost(now time.Time) {
	if now.Sub(m.solicited) < solicitInterval || !m.elector.HasLostPeers(now) || m.soliciting.Swap(true) {
		return
	}
	m.solicited = now
	m.running.Go(func() {
		defer m.soliciting.Store(false)
		for _, node := range m.options.Lost() {
			_ = m.host.solicit(node) // the kernel asks, too
		}
	})
}

// flatten returns all addresses one by one.
func flatten(all []Address) (flat []Address) {
	for _, a := range all {
		flat = append(flat, a.group()...)
	}
	return flat
}

// Receive handles a standing or a report of another node. It does not block.
func (m *Manager) Receive(from string, b []byte) {
	r := message{from: from}
	var err error
	if r.heartbeat, err = DecodeHeartbeat(b); err != nil {
		if r.report, err = DecodeReport(b); err != nil {
			return // of a later version
		}
	}
	select {
	case m.inbox <- r:
	default:
	}
}

// Move gives an address to another node. It returns when the order is on its way.
func (m *Manager) Move(ip netip.Addr, to string) (err error) {
	m.call(func(now time.Time) { err = m.elector.Move(ip, to, now) })
	return err
}

// Holds reports whether this node has addresses that another one would take.
func (m *Manager) Holds() bool { return m.needsHandover.Load() }

// Places returns which node has which address, in the order of the configuration.
func (m *Manager) Places() []Place { return *m.assignments.Load() }

// Close ends the manager and removes the addresses from this host.
func (m *Manager) Close() {
	m.call(func(now time.Time) {
		m.closing = true
		m.elector.ReleaseAll("this node stops", now)
	})
	m.shutdown()
}

// Questions returns which services have to be probed, and what has been concluded from earlier probes.
func (m *Manager) Questions() *Questions { return m.requests.Load() }

// Memos returns what the process that replaces this one needs to know.
func (m *Manager) Memos() (all []Memo) {
	m.call(func(time.Time) { all = m.elector.ExportState() })
	return all
}

// Abandon ends the manager and leaves the addresses and the rules of nftables in the kernel, for the process that replaces this one.
func (m *Manager) Abandon() {
	m.call(func(now time.Time) {
		m.closing, m.detached = true, true
		for _, a := range m.addrs {
			if m.elector.Has(a.IP) {
				for _, b := range a.group() {
					m.logError("hold", b, m.host.assign(b, replacementLease))
				}
			}
		}
		m.send(now)
		m.send(now) // one may be lost
	})
	m.shutdown()
}

func (m *Manager) shutdown() {
	m.stop()
	m.running.Wait()
}

// call runs f on the manager's goroutine, then what follows from it.
func (m *Manager) call(f func(now time.Time)) {
	done := make(chan struct{})
	select {
	case m.calls <- func(now time.Time) { defer close(done); f(now); m.apply(now) }:
		<-done
	case <-m.ctx.Done():
	}
}

func (m *Manager) run() {
	defer m.host.close()
	tick := time.NewTicker(tickInterval)
	defer tick.Stop()
	for {
		select {
		case <-m.ctx.Done():
			return
		case f := <-m.calls:
			f(time.Now())
		case r := <-m.inbox:
			now := time.Now()
			if r.report != nil {
				m.elector.ReceiveReport(r.from, r.report, now)
				continue
			}
			m.elector.Receive(r.from, r.heartbeat, now)
			m.apply(now)
		case s := <-m.host.observations():
			if !m.host.isOwn(s.From) { // Linux answers ARP on all its interfaces in a network
				m.elector.Observe(s, time.Now())
			}
		case <-tick.C:
			m.tick(time.Now())
		}
	}
}

func (m *Manager) tick(now time.Time) {
	if len(m.addrs) > 0 {
		if now.Sub(m.refreshed) >= refreshInterval {
			m.refresh(now)
		}
		m.probeWitnesses(now)
		m.solicitLost(now)
	}
	m.elector.SetEligibility(m.options.Fit())
	m.elector.Tick(now)
	m.apply(now)
	m.needsHandover.Store(m.elector.NeedsHandover(now))
	m.requests.Store(m.elector.ProbeRequests(now))
}

func (m *Manager) refresh(now time.Time) {
	m.refreshed = now
	m.host.refresh(m.addrs)
	for _, a := range m.addrs {
		m.elector.SetMAC(a.IP, m.host.mac(a))
		usable := true
		for _, b := range a.group() {
			err := m.host.usable(b)
			m.logError("have", b, err)
			usable = usable && err == nil
		}
		m.elector.SetUsable(a.IP, usable)
	}
}

// apply does what the elector has decided, and tells the others.
func (m *Manager) apply(now time.Time) {
	if m.detached {
		return // a renewal would shorten the lease
	}
	changed := false
	for {
		actions, events, more := m.elector.Flush()
		changed = changed || more
		for _, e := range events {
			m.options.Event(e)
		}
		if len(actions) == 0 {
			break
		}
		for _, a := range actions {
			m.execute(a, now)
		}
	}
	if changed || now.Sub(m.sent) >= HeartbeatInterval {
		m.send(now)
	}
	if changed || now.Sub(m.sent) == 0 {
		assignments := m.elector.Assignments(now)
		for i, p := range assignments {
			if j := slices.IndexFunc(m.options.Known, func(k Place) bool { return k.IP == p.IP }); j >= 0 && p.Node == "" && now.Sub(m.started) < peerTimeout {
				assignments[i] = m.options.Known[j]
			}
		}
		m.assignments.Store(&assignments)
	}
}

// send sends the report first, so that the others do not take this node for one of an earlier release.
func (m *Manager) send(now time.Time) {
	m.sent = now
	if s := m.elector.status.Services; len(m.addrs) > 0 || s != nil && s.Announces {
		r := m.elector.Report()
		r.Upgrading, r.Hosts = m.detached, m.witnesses.proposals(now)
		m.options.Send(r.Encode())
	}
	if len(m.addrs) > 0 {
		m.options.Send(m.elector.Heartbeat(now).Encode())
	}
}

// execute does what the elector has decided at a time.
func (m *Manager) execute(a Action, decided time.Time) {
	switch a.Kind {
	case Take, Renew:
		began := time.Now() // the lease begins after this
		if began.Sub(decided) > decisionTimeout {
			return // paused meanwhile: the elector has to look again
		}
		if a.Kind == Renew && !m.elector.Has(a.IP) && m.lostRules(a.Address) {
			return
		}
		failed := false
		for _, b := range a.group() {
			if a.Kind == Take {
				m.logError("prepare", b, m.host.take(b, a.MAC))
			}
			err := m.host.assign(b, Lease)
			m.logError("hold", b, err)
			failed = failed || err != nil
		}
		switch {
		case !failed:
			m.elector.Renewed(a.IP, began)
		case a.Kind == Take:
			m.elector.Failed(a.IP, began)
		}
	case Drain:
		if err := m.host.drain(a.Address); err != nil {
			m.logError("leave", a.Address, err)
			m.elector.EndDrains()
		}
	case CheckForwarding:
		seen, err := m.host.sawForwarded(a.Address, a.MAC)
		m.logError("look for packets of connections through", a.Address, err)
		m.elector.ForwardingChecked(a.IP, seen || err != nil, decided)
	case StopForwarding:
		m.logError("settle", a.Address, m.host.stopForwarding(a.Address))
	case Release, Yield:
		limit := disconnectTimeout
		if a.Kind == Yield {
			limit = yieldTimeout
		}
		for _, b := range a.group() {
			m.release(b, limit)
		}
	case Announce:
		for _, b := range a.group() {
			m.logError("announce", b, m.host.announce(b))
		}
	case Query:
		m.query(a.group(), a.MAC)
	case Probe:
		m.logError("probe for", a.Address, m.host.probe(a.Address, a.MAC))
	}
}

// lostRules ends the service of a former owner whose rules a firewall reload has deleted: it would answer ARP for the address again.
func (m *Manager) lostRules(a Address) bool {
	_, err := m.host.sawForwarded(a, macAddr{})
	if err != nil {
		m.logError("keep serving connections through", a, err)
		m.elector.EndDrains()
	}
	return err != nil
}

// query asks the network for addresses that belong together, all at once. If it answers for one of them, the elector hears so of the first.
func (m *Manager) query(group []Address, mark macAddr) {
	type result struct {
		answered bool
		err      error
	}
	results := make([]result, len(group))
	var queries sync.WaitGroup
	for i, a := range group {
		queries.Go(func() { results[i].answered, results[i].err = m.host.query(a, mark) })
	}
	m.running.Go(func() {
		queries.Wait()
		m.call(func(now time.Time) {
			answered, known := false, true
			for i, r := range results {
				m.logError("ask for", group[i], r.err)
				if errors.Is(r.err, syscall.EPERM) { // it could not announce the address either
					m.elector.Failed(group[0].IP, now)
					return
				}
				answered, known = answered || r.answered, known && r.err == nil
			}
			m.elector.QueryDone(group[0].IP, answered, known, now)
		})
	})
}

// release removes an address from this host. Its lease ends soon, should that fail.
func (m *Manager) release(a Address, limit time.Duration) {
	if m.closing {
		m.logError("end connections through", a, m.host.disconnect(a, limit))
		m.logError("release", a, m.host.release(a))
		return
	}
	m.running.Go(func() {
		err := m.host.disconnect(a, limit)
		m.call(func(time.Time) {
			m.logError("end connections through", a, err)
			if !m.elector.Has(a.IP) {
				m.logError("release", a, m.host.release(a))
			}
		})
	})
}

// logError logs an error, once until the same works again.
func (m *Manager) logError(what string, a Address, err error) {
	key := what + " " + a.IP.String()
	if err != nil && !m.failing[key] {
		m.options.Log.Error("cannot "+what+" virtual address", "address", a.IP.String(), "error", err)
	}
	m.failing[key] = err != nil
}

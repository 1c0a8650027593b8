package vip

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/cadence"
	"github.com/weirlb/weir/internal/network/sweep"
	"github.com/weirlb/weir/internal/panics"
)

const (
	tickInterval = 50 * time.Millisecond
	// decisionTimeout is how long a decision to take or renew an address remains valid.
	decisionTimeout = 300 * time.Millisecond
	// replacementLease is how long addresses outlive this process during an upgrade.
	replacementLease = 15 * time.Second
	refreshInterval  = 500 * time.Millisecond
	// maxQueued limits the queues of received messages. Further messages are dropped, as they could be on the network.
	maxQueued = 4096
	// batchDelay, times the number of addresses, is how long changes are collected for one election and one heartbeat.
	batchDelay = 20 * time.Microsecond
	// maxLogged is for how many addresses the failure of one operation is logged as an error.
	maxLogged = 24

	// releaseTimeout is how long Close waits for drivers and jobs.
	releaseTimeout = 5 * time.Second

	solicitInterval = 250 * time.Millisecond
)

// Options configure a Manager.
type Options struct {
	Self        string               // name of this node
	Instance    string               // distinguishes the nodes on one host, and survives an upgrade
	Joins       bool                 // the configuration names other nodes
	HadPeers    bool                 // an earlier process has seen other nodes
	Addr        netip.Addr           // this node's cluster address
	Send        func(message []byte) // sends to all other nodes, unreliably
	Eligibility func() Eligibility   // must not block
	Replicate   func(time.Time) bool // see Elector.SetReplicator; must not block
	Event       func(Event)          // must not block
	Sweeper     Sweeper              // closes the connections of lost addresses
	Keeper      Keeper               // may be nil
	Grid        *cadence.Grid        // may be nil
	Log         *slog.Logger         // for errors
	Inherited   []Assignment         // from the previous process; shown until heartbeats arrive
	host        func(Options) host   // for tests; nil means this host's interfaces

	// LostNodes returns the cluster addresses of the nodes that have failed or are partitioned, by name. It may block.
	LostNodes func() map[string]netip.Addr
	// Flows returns the UDP flows that a node has listed for a planned move. It must not block, and may be nil.
	Flows func(node string, ip netip.Addr) []Flow
	// LocalFlows returns this node's UDP flows. It may block.
	LocalFlows func() []Flow
	// UnansweredFlows returns the UDP flows whose clients keep sending to a silent server. It may block.
	UnansweredFlows func() []Flow
	// HasClients reports whether this node has sessions. It must not block.
	HasClients func() bool
	// State receives the current state of each address, repeatedly. It must not block, and may be nil.
	State func(netip.Addr, State)
}

// host configures addresses on the local machine. It is safe for concurrent use. The Manager's goroutine must not call
// the methods that wait for the network, use nftables or list kernel objects; see jobs.go.
type host interface {
	// refresh rereads the interfaces.
	refresh(all []Address)
	// usable returns why the address cannot be added to an interface, or nil.
	usable(a Address) error
	// unnumbered reports whether only a former subnet selects the interface of an address.
	unnumbered(a Address) bool
	// unrouted returns the IP versions of the addresses that have no default route.
	unrouted() ipVersions
	// testAccess returns the addresses that this process would not be able to add or to announce, with the reasons.
	testAccess(all []Address) map[netip.Addr]error
	// has reports whether the address is on an interface. leased is false if weir did not add it.
	has(ip netip.Addr) (present, leased bool)
	// assign adds the address, or renews its lease.
	assign(a Address, lease time.Duration) error
	// listRules finds the addresses that have rules, for the following calls of prepare and resume.
	listRules()
	// testRules finds out whether this host can drain an address. It reports each error once.
	testRules(a Address) error
	// prepare removes a previous process's rules for an address.
	prepare(a Address) error
	// resume returns what a previous process left in the kernel. In an ongoing drain, it replaces prepare.
	resume(a Address) kernelState
	// mac returns the MAC address at which this host can drain an address, or zero.
	mac(a Address) macAddr
	// linkID returns a value that changes with the interfaces of an address, and with their MAC addresses.
	linkID(a Address) string
	// forward loads the rules of an owner, or removes all rules of the address if f is empty.
	forward(a Address, f forwarding) error
	hasRules(a Address) bool
	// drain stops answering for an address, but keeps serving its sessions while the lease lasts.
	// The clients on this host reach their sessions on other nodes through owner.
	drain(a Address, owner forwarding, lease time.Duration) error
	// sessions lists the TCP connections to addresses, by IP address.
	sessions(addrs []Address) (map[netip.Addr]*sessionList, error)
	// sawForwarded reports whether a packet was forwarded to a former owner, or received from the new owner.
	sawForwarded(a Address, other macAddr) (bool, error)
	// withholdResets replaces the addresses of the resetFilter's table.
	withholdResets(ips []netip.Addr) error
	release(a Address) error
	// silence stops answering for an unassigned address.
	silence(a Address)
	announce(a Address) error
	// redirect announces that another host has the address.
	redirect(a Address, to macAddr) error
	responds(neighbor macAddr) bool
	ignoresPings(ip netip.Addr) bool
	// solicit sends an ARP or NDP request, so that a node and this host resolve each other immediately.
	solicit(node netip.Addr) error
	// query reports whether another host answers for the address.
	query(a Address, mark macAddr) (answered bool, err error)
	// probe sends one query, and does not wait for a reply.
	probe(a Address, mark macAddr) error
	// observations delivers packets about the addresses of refresh, from interfaces that have announced an address.
	observations() <-chan Observation
	isOwn(h macAddr) bool
	// network returns the network of an address, without neighbors. ok is false if the address has no interface.
	network(a Address) (n network, ok bool)
	neighbors(n network) []netip.Addr
	// lastHeard returns when an interface last received an ARP or NDP packet from another host.
	lastHeard(name string) time.Time
	close()
}

// Assignment names the owner of an address. Its field names are JSON keys in the state passed on in an upgrade.
type Assignment struct {
	IP    netip.Addr
	Node  string // empty if no owner is known
	Since time.Time
	// Moving is set while Node is leaving, or a former owner still accepts connections that it cannot drain.
	Moving bool `json:"-"`
}

// Manager runs an Elector. Its methods are safe for concurrent use.
type Manager struct {
	options       Options
	started       time.Time
	calls         chan func(now time.Time)
	inbox         chan message
	assignments   atomic.Pointer[[]Assignment]
	needsHandover atomic.Bool
	requests      atomic.Pointer[ProbeRequests]
	stop          context.CancelFunc
	running       sync.WaitGroup

	// Owned by the goroutine of run.
	ctx        context.Context
	elector    *Elector
	host       host
	addrs      []Address
	sent       time.Time
	refreshed  time.Time
	refreshing bool
	stopping   bool // Close or Detach waits for the jobs
	closing    bool
	detached   bool                           // the addresses belong to the next process
	failing    map[string]map[netip.Addr]bool // by operation: the addresses whose last error has been logged
	changed    bool                           // a heartbeat is due
	batch      <-chan time.Time               // ends batchDelay; nil if nothing is waiting

	jobs     map[netip.Addr][]job // the first job of each address is running
	chores   chores
	presence map[netip.Addr]sweep.Presence // replaced, never changed

	aborts map[netip.Addr]context.CancelFunc // of the running calls of drivers

	solicited  time.Time   // when solicitLost last ran
	soliciting atomic.Bool // solicitLost's goroutine is running

	links        map[netip.Addr]string // by address; see host.linkID
	surroundings surroundings
	sessions     sessionSender
	sources      sourceCheck
	resets       *resetFilter
}

// New starts a Manager without addresses. Close stops it.
func New(o Options) *Manager {
	now := time.Now()
	if o.host == nil {
		o.host = newInterfaces
	}
	ctx, stop := context.WithCancel(context.Background())
	m := &Manager{
		options: o, started: now, calls: make(chan func(time.Time)), inbox: make(chan message, maxQueued), stop: stop,
		ctx: ctx, elector: NewElector(o.Self, uint64(now.UnixMicro()), now), host: o.host(o),
		failing: make(map[string]map[netip.Addr]bool),
		aborts:  make(map[netip.Addr]context.CancelFunc),
		jobs:    make(map[netip.Addr][]job),
		chores:  chores{queued: make(map[chore]bool)},
	}
	m.surroundings = newSurroundings(m)
	m.sessions = sessionSender{m: m, lists: make(map[netip.Addr]*sentList)}
	m.sources = sourceCheck{m: m}
	m.resets = newResetFilter(m.loadResetFilter)
	m.elector.flows = o.Flows
	m.elector.joins = o.Joins
	m.elector.SetReplicator(o.Replicate)
	m.elector.taking = m.taking
	m.requests.Store(new(ProbeRequests))
	m.assignments.Store(&o.Inherited)
	m.running.Go(m.run)
	m.running.Go(func() { m.resets.run(ctx) })
	return m
}

func (m *Manager) loadResetFilter(ips []netip.Addr) {
	if err := m.host.withholdResets(ips); err != nil {
		m.options.Log.Error("cannot withhold resets, so a failover ends the connections of a node that returns", "error", err)
	}
}

// Set replaces the addresses. If adopt is set, addresses that are already on an interface are taken over from the
// previous process, along with their exported state. Otherwise they are removed, because another node may own them.
// Calls of Set must not overlap.
func (m *Manager) Set(all []Address, adopt bool, states []AddressState) {
	if len(all) > MaxAddresses {
		m.options.Log.Error("too many virtual IPs; ignoring the last ones", "addresses", len(all), "limit", MaxAddresses)
		all = all[:MaxAddresses]
	}
	before := make(map[netip.Addr]netip.Addr) // the first address of each address's group
	var moved regrouping
	m.call(func(time.Time) {
		moved = newRegrouping(m.elector.byIP, all)
		for ip, a := range m.elector.byIP {
			before[ip] = a.IP
		}
	})
	m.host.refresh(all)
	added := make(map[netip.Addr]kernelState)
	listRules := sync.OnceFunc(m.host.listRules)
	for _, a := range all {
		if before[a.IP] != a.IP && !slices.ContainsFunc(a.ips(), moved.has) {
			listRules()
			added[a.IP] = m.prepare(a, adopt)
		}
		if err := m.host.testRules(a); err != nil {
			m.options.Log.Warn("open connections through a virtual IP will end when it moves: this host cannot "+
				"pass them on by nftables", "address", a.IP.String(), "error", err)
		}
	}
	var inUse []netip.Addr
	if len(before) == 0 || (len(added) > 0 && !m.options.Eligibility().Ready) {
		var err error
		if inUse, err = withSessions(m.host, all); err != nil {
			m.options.Log.Warn("cannot keep the connections that this host carried before weir started", "error", err)
		}
	}
	m.call(func(now time.Time) {
		m.addrs = all
		m.elector.Set(all, now)
		m.updateEligibility() // before any heartbeat is sent or acted on
		for _, a := range all {
			if state, isNew := added[a.IP]; isNew && adopt {
				saved := AddressState{IP: a.IP}
				if i := slices.IndexFunc(states, func(m AddressState) bool { return m.IP == a.IP }); i >= 0 {
					saved = states[i]
				}
				m.elector.adopt(saved, state, now)
			}
		}
		for _, failing := range m.failing {
			maps.DeleteFunc(failing, func(ip netip.Addr, _ bool) bool { return m.elector.find(ip) == nil })
		}
		m.updateUsable(now)
		for ip, state := range added {
			if state == stateForwarding {
				m.elector.resumeForwarding(ip, now)
			}
		}
		for _, ip := range inUse {
			m.elector.resumeDrain(ip, now)
		}
		for _, a := range flatten(all) {
			_, known := before[a.IP]
			if present, leased := m.host.has(a.IP); present && leased && !known && !m.elector.Has(a.IP) {
				m.release(a, staleTimeout)
			}
		}
	})
	m.resets.set(nil, false) // replaces the filter of the previous process
}

// prepare sets up a new address on the caller's goroutine, and returns what there is to adopt.
func (m *Manager) prepare(a Address, adopt bool) (state kernelState) {
	if adopt || a.Unassigned {
		state = m.host.resume(a)
	}
	if state == stateForwarding || state == stateDraining {
		return state
	}
	if err := m.host.prepare(a); err != nil {
		m.options.Log.Warn("cannot remove the nftables rules of the previous process", "address", a.IP.String(), "error", err)
	}
	return state
}

// SetWitnesses replaces the configured witnesses: hosts that reply regardless of the state of the nodes.
func (m *Manager) SetWitnesses(all []netip.Addr) {
	m.call(func(now time.Time) { m.surroundings.witnesses.configure(all, now) })
}

// SetNodeTimeout sets how long a node may be silent before its addresses move. Zero selects the default.
func (m *Manager) SetNodeTimeout(d time.Duration) {
	m.call(func(time.Time) { m.elector.SetNodeTimeout(d) })
}

// solicitLost resolves lost peers. The kernel retries an unresponsive neighbor only once a second, which would keep two
// owners from seeing each other for that long after a partition heals.
func (m *Manager) solicitLost(now time.Time) {
	if now.Sub(m.solicited) < solicitInterval || !m.elector.HasLostPeers(now) || m.soliciting.Swap(true) {
		return
	}
	m.solicited = now
	m.running.Go(func() {
		defer m.soliciting.Store(false)
		for _, node := range m.options.LostNodes() {
			_ = m.host.solicit(node) // the kernel also retries
		}
	})
}

// flatten returns all addresses, including secondary ones, as separate entries.
func flatten(all []Address) (flat []Address) {
	for _, a := range all {
		flat = append(flat, a.group()...)
	}
	return flat
}

// Receive handles a message from another node. It does not block.
func (m *Manager) Receive(from string, b []byte) {
	r, err := decodeMessage(from, b)
	if err != nil {
		return // from a later release
	}
	select {
	case m.inbox <- r:
	default:
	}
}

// Move moves an address to another node. It returns once the request has been sent.
func (m *Manager) Move(ip netip.Addr, to string) (err error) {
	m.call(func(now time.Time) { err = m.elector.Move(ip, to, now) })
	return err
}

// NeedsHandover reports whether this node owns addresses that another node could take.
func (m *Manager) NeedsHandover() bool { return m.needsHandover.Load() }

// Assignments returns the owner of each address, in configuration order.
func (m *Manager) Assignments() []Assignment { return *m.assignments.Load() }

// Close stops the Manager and removes the addresses from this host.
func (m *Manager) Close() {
	m.call(func(now time.Time) {
		m.closing, m.stopping = true, true
		m.updateEligibility()
		m.elector.ReleaseAll("this node is stopping", now)
	})
	m.whenIdle(func() bool { return !m.elector.releasing() }, m.publishPresence)
	m.shutdown()
}

// ProbeRequests returns which services to probe, and the conclusions from earlier probes.
func (m *Manager) ProbeRequests() *ProbeRequests { return m.requests.Load() }

// ExportState returns the state for the process that replaces this one, and pauses moves.
func (m *Manager) ExportState() (all []AddressState) {
	m.call(func(now time.Time) {
		m.elector.pauseMoves(now)
		all = m.elector.ExportState()
	})
	return all
}

// Detach stops the Manager, but leaves the addresses and nftables rules in the kernel for the next process.
func (m *Manager) Detach() {
	m.call(func(time.Time) { m.stopping = true })
	m.whenIdle(func() bool { return true }, func(now time.Time) {
		m.closing, m.detached = true, true
		for _, a := range m.addrs {
			if m.elector.Has(a.IP) && !a.Unassigned {
				for _, b := range a.group() {
					m.logError("assign", b, m.host.assign(b, max(replacementLease, m.elector.timers.lease)))
				}
			}
		}
		m.send(now)
		m.send(now) // in case one is lost
	})
	m.shutdown()
}

func (m *Manager) shutdown() {
	m.stop()
	m.running.Wait()
	m.resets.update() // the next process needs the latest filter, and a stop removes it
	m.host.close()
}

// call runs f on the Manager's goroutine, and then applies the resulting actions and publishes the state.
func (m *Manager) call(f func(now time.Time)) {
	m.deliver(func(now time.Time) {
		f(now)
		m.apply(now)
	})
}

// deliver is like call, but leaves the heartbeat and the publishing to the end of the batch. It is for the results of
// single addresses, which arrive by the hundred.
func (m *Manager) deliver(f func(now time.Time)) {
	done := make(chan struct{})
	select {
	case m.calls <- func(now time.Time) { defer close(done); f(now); m.flush(now) }:
		<-done
	case <-m.ctx.Done():
	}
}

func (m *Manager) run() {
	tick := time.NewTimer(m.options.Grid.UntilNext(tickInterval))
	defer tick.Stop()
	for {
		select {
		case <-m.ctx.Done():
			return
		case f := <-m.calls:
			m.runCalls(f)
		case r := <-m.inbox:
			m.receive(r)
		case <-m.chores.ready():
			m.doChores(time.Now())
			m.apply(m.readInbox())
		case <-m.batch:
			m.elect(m.readInbox())
		case s := <-m.host.observations():
			m.observe(s)
		case <-tick.C:
			tick.Reset(m.options.Grid.UntilNext(tickInterval))
			m.tick(m.readInbox())
		}
		if m.changed {
			m.beginBatch()
		}
	}
}

// runCalls runs a call, and for sliceTime the calls that wait behind it. On a busy host, an election is always due, and
// would otherwise run between any two of them.
func (m *Manager) runCalls(first func(time.Time)) {
	began := time.Now()
	first(began)
	for time.Since(began) <= sliceTime {
		select {
		case next := <-m.calls:
			next(time.Now())
		default:
			return
		}
	}
}

func (m *Manager) beginBatch() {
	if m.batch == nil && !m.detached {
		m.batch = time.After(time.Duration(len(m.addrs)) * batchDelay)
	}
}

func (m *Manager) receive(r message) {
	if r.probes != nil {
		m.sources.respond(*r.probes)
	} else if m.elector.handle(r, time.Now()) || m.elector.changed {
		m.beginBatch()
	}
}

func (m *Manager) observe(s Observation) {
	if m.host.isOwn(s.From) { // Linux replies to ARP from all of its interfaces on a network
		return
	}
	m.elector.Observe(s, time.Now())
	if m.elector.changed {
		m.beginBatch()
	}
}

// readInbox handles the queued messages, so that their senders do not seem silent, and returns the time.
func (m *Manager) readInbox() time.Time {
	for range len(m.inbox) {
		m.receive(<-m.inbox)
	}
	return time.Now()
}

func (m *Manager) elect(now time.Time) {
	m.batch = nil
	m.elector.backlog = len(m.jobs)
	m.elector.renewalsWaiting = len(m.chores.renewals) > 0
	m.elector.Tick(now)
	if m.elector.surveyDue {
		m.surroundings.survey(now)
	}
	m.apply(now)
	if !m.stopping {
		m.sessions.update(now)
	}
}

func (m *Manager) tick(now time.Time) {
	if len(m.addrs) > 0 {
		m.refresh(now)
		m.surroundings.update(now)
		m.sources.update(now)
		m.solicitLost(now)
	}
	m.updateEligibility()
	m.elect(now)
	if b := m.elector.requests(now); b != nil && len(m.addrs) > 0 {
		m.options.Send(b)
	}
	m.needsHandover.Store(m.elector.NeedsHandover(now) || m.sessions.unlisted(now))
	m.requests.Store(m.elector.ProbeRequests(now))
}

func (m *Manager) updateEligibility() {
	e := m.options.Eligibility()
	e.Ready = e.Ready && (!m.closing || m.detached)
	m.elector.SetEligibility(e)
	m.elector.hasClients = m.options.HasClients()
	for _, a := range m.addrs {
		var c Conditions
		if a.Conditions != nil {
			c = a.Conditions()
		}
		m.elector.SetConditions(a.IP, c)
	}
}

func (m *Manager) updateUsable(now time.Time) {
	m.surroundings.setNetworks(m.addrs)
	m.elector.unrouted = m.host.unrouted()
	links := make(map[netip.Addr]string, len(m.addrs))
	for _, a := range m.addrs {
		m.elector.SetMAC(a.IP, m.host.mac(a))
		usable := true
		for _, b := range a.group() {
			err := m.host.usable(b)
			m.logError("use", b, err)
			usable = usable && err == nil
		}
		state := m.elector.find(a.IP)
		state.unnumbered = m.host.unnumbered(a)
		if state.unnumbered && m.elector.HasLostPeers(now) {
			usable = false // no penalty would move the address
		}
		m.elector.SetUsable(a.IP, usable)
		links[a.IP] = m.host.linkID(a)
		if before, known := m.links[a.IP]; known && before != links[a.IP] {
			m.elector.Relinked(a.IP, now)
		}
	}
	m.links = links
}

// flush executes the elector's actions.
func (m *Manager) flush(now time.Time) {
	if m.detached {
		return // a renewal would shorten the lease
	}
	for {
		actions, events, changed := m.elector.Flush()
		m.changed = m.changed || changed
		for _, e := range events {
			m.options.Event(e)
		}
		if len(actions) == 0 {
			return
		}
		for _, a := range actions {
			if !m.chores.postpone(a, now) {
				m.execute(a, now)
			}
		}
	}
}

// apply executes the elector's actions. If a heartbeat is due, it sends one and publishes the state.
func (m *Manager) apply(now time.Time) {
	m.flush(now)
	if m.detached || (!m.changed && now.Sub(m.sent) < HeartbeatInterval-tickInterval/2) {
		return
	}
	m.send(now)
	m.publishPresence(now)
	m.publishStates()
	for _, a := range m.elector.addrs {
		m.publishTenure(a, m.taking(a.IP), now)
	}
	assignments := m.elector.Assignments(now)
	for i, p := range assignments {
		if m.taking(p.IP) {
			assignments[i] = Assignment{IP: p.IP}
		}
		if p.Node != "" || now.Sub(m.started) >= peerTimeout {
			continue
		}
		if j := slices.IndexFunc(m.options.Inherited, func(k Assignment) bool { return k.IP == p.IP }); j >= 0 {
			assignments[i] = m.options.Inherited[j]
		}
	}
	m.assignments.Store(&assignments)
}

// send sends the report before the heartbeat, so that peers do not mistake this node for a legacy node.
func (m *Manager) send(now time.Time) {
	m.sent, m.changed = now, false
	if s := m.elector.status.Services; len(m.addrs) > 0 || (s != nil && s.Announces) {
		r := m.elector.Report()
		r.Upgrading, r.Hosts = m.detached, m.surroundings.witnesses.proposals(now)
		r.trim()
		m.options.Send(r.Encode())
	}
	if len(m.addrs) > 0 {
		hb := m.elector.Heartbeat(now)
		for _, b := range append(m.elector.updates(now), hb.Encode()) {
			m.options.Send(b)
		}
	}
}

// execute carries out an action that was decided at the given time.
func (m *Manager) execute(a Action, decided time.Time) {
	switch a.Kind {
	case Take:
		m.take(a, decided)
	case Renew:
		m.assign(a, decided)
	case Drain:
		m.drain(a.Address, a.forwarding)
	case Suspend:
		m.suspend(a.Address)
	case Release:
		for _, b := range a.group() {
			m.release(b, disconnectTimeout)
		}
	case Forward:
		m.forward(a)
	case CheckForwarding:
		m.checkForwarding(a.Address, a.MAC)
	case WithholdResets:
		m.resets.set(a.ips(), true)
	case AllowResets:
		m.allowResets(a.Address)
	case Verify:
		m.options.Sweeper.Verify(a.ips()...)
	case Announce:
		m.announce(a.Address)
	case Redirect:
		m.logError("announce the other host of", a.Address, m.host.redirect(a.Address, a.MAC))
	case Query:
		m.query(a.group(), a)
	case Probe:
		m.logError("probe for", a.Address, m.host.probe(a.Address, a.MAC))
	case CallAcquire:
		m.callDriver(a.IP, a.Driver.Acquire)
	case CallRelease:
		m.callDriver(a.IP, a.Driver.Release)
	case AbortDriver:
		m.aborts[a.IP]()
	}
}

// assign adds an address, or renews its lease.
func (m *Manager) assign(a Action, decided time.Time) {
	began := time.Now() // the lease starts after this
	if began.Sub(decided) > decisionTimeout {
		return // the process was paused, so the elector must decide again
	}
	if state := m.elector.find(a.IP); state != nil && state.drainsInKernel() {
		return // only the owner answers
	}
	extension := m.chores.load.extension
	if m.taking(a.IP) {
		m.elector.Renewed(a.IP, extension, began) // a slow job is not a pause, and this host does not answer yet
		return
	}
	var failed error
	for _, b := range a.group() {
		err := m.host.assign(b, m.elector.timers.lease+extension)
		m.logError("assign", b, err)
		failed = cmp.Or(failed, err)
	}
	m.chores.load.record(began, time.Now(), len(m.chores.renewals) == 0)
	switch {
	case failed == nil:
		m.elector.Renewed(a.IP, extension, began)
	case a.Kind == Take:
		m.elector.Failed(a.IP, failed, began)
	}
}

// callDriver runs a call in the background, and passes its result to the elector.
func (m *Manager) callDriver(ip netip.Addr, call func(context.Context) error) {
	ctx, cancel := context.WithCancel(m.ctx)
	m.aborts[ip] = cancel
	m.running.Go(func() {
		defer cancel()
		err := panics.Call("virtual IP driver", ip, func() error { return call(ctx) })
		m.deliver(func(now time.Time) {
			delete(m.aborts, ip)
			m.elector.DriverDone(ip, err, now)
		})
	})
}

// query checks a group of addresses in parallel. A reply for any of them counts as a reply for the first.
func (m *Manager) query(group []Address, ask Action) {
	type result struct {
		answered bool
		err      error
	}
	results := make([]result, len(group))
	holders := newHolderHosts(m.elector, ask.IP, m.options.LostNodes)
	var queries sync.WaitGroup
	for i, a := range group {
		queries.Go(func() { results[i].answered, results[i].err = queryHeld(m.host, a, ask, holders) })
	}
	m.running.Go(func() {
		queries.Wait()
		m.deliver(func(now time.Time) {
			answered, known := false, true
			for i, r := range results {
				m.logError("send an ARP or NDP query for", group[i], r.err)
				if errors.Is(r.err, syscall.EPERM) { // announcing would fail too
					m.elector.Failed(group[0].IP, r.err, now)
					return
				}
				answered, known = answered || r.answered, known && r.err == nil
			}
			m.elector.QueryDone(group[0].IP, answered, known, now)
		})
	})
}

// logError logs an error once, until the same operation succeeds again.
func (m *Manager) logError(what string, a Address, err error) {
	if err == nil {
		delete(m.failing[what], a.IP)
		return
	}
	if m.failing[what][a.IP] {
		return
	}
	if m.failing[what] == nil {
		m.failing[what] = make(map[netip.Addr]bool)
	}
	m.failing[what][a.IP] = true
	level := slog.LevelError
	if len(m.failing[what]) > maxLogged {
		level = slog.LevelDebug
	}
	m.options.Log.Log(m.ctx, level, "cannot "+what+" virtual IP", "address", a.IP.String(), "error", err)
}

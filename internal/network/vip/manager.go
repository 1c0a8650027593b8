package vip

import (
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/cadence"
	"github.com/weirlb/weir/internal/network/sweep"
	"github.com/weirlb/weir/internal/network/vip/internal/core"
	"github.com/weirlb/weir/internal/network/vip/internal/linux"
	"github.com/weirlb/weir/internal/network/vip/internal/wire"
)

const (
	refreshInterval = 500 * time.Millisecond
	// maxQueued limits the queue of received messages. Further messages are dropped, as they could be on the network.
	maxQueued = 4096
	// batchDelay, times the number of addresses, is how long changes are collected for one election and one heartbeat.
	batchDelay = 20 * time.Microsecond
	// maxLogged is for how many addresses the failure of one operation is logged as an error.
	maxLogged = 24

	// releaseTimeout is how long Close waits for drivers and jobs.
	releaseTimeout = 5 * time.Second
)

// Options configure a Manager.
type Options struct {
	Self        string                // name of this node
	Instance    string                // distinguishes the nodes on one host, and survives an upgrade
	Joins       bool                  // the configuration names other nodes
	HadPeers    bool                  // an earlier process has seen other nodes
	Addr        netip.Addr            // this node's cluster address
	Send        func(message []byte)  // sends to all other nodes, unreliably
	Eligibility func() Eligibility    // must not block
	Replicate   func(time.Time) bool  // reports whether the other nodes know this node's flows; must not block
	Event       func(Event)           // must not block
	Sweeper     Sweeper               // closes the connections of lost addresses
	Keeper      Keeper                // may be nil
	Grid        *cadence.Grid         // may be nil
	Log         *slog.Logger          // for errors
	Snapshot    []byte                // the result of the previous Manager's Detach; may be nil
	Inherited   []Assignment          // from the previous process; shown until heartbeats arrive
	host        func(Options) host    // for tests; nil means this host's interfaces
	transition  func(core.Transition) // for tests; nil logs each transition at the debug level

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

// Manager runs an Elector. Its methods are safe for concurrent use.
type Manager struct {
	options       Options
	started       time.Time
	calls         chan func(now time.Time)
	inbox         chan wire.Message
	assignments   atomic.Pointer[[]Assignment]
	needsHandover atomic.Bool
	requests      atomic.Pointer[ProbeRequests]
	stop          context.CancelFunc
	running       sync.WaitGroup

	// Owned by the goroutine of run.
	ctx        context.Context
	elector    *core.Elector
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

	reconciler *reconciler
	chores     chores
	sessions   lister
	sources    sourceCheck
	lostRead   time.Time                         // when Options.LostNodes was last called for the survey
	presence   map[netip.Addr]sweep.Presence     // replaced, never changed
	aborts     map[netip.Addr]context.CancelFunc // of the running calls of drivers
}

// New starts a Manager without addresses. Close stops it.
func New(o Options) *Manager {
	now := time.Now()
	if o.host == nil {
		o.host = func(o Options) host { return linux.NewHost(o.Log, o.Instance, o.Sweeper) }
	}
	if o.transition == nil {
		o.transition = func(t core.Transition) {
			o.Log.Debug("virtual IPs: a state has changed", "machine", t.Machine, "subject", t.Subject,
				"from", t.From, "to", t.To, "cause", t.Cause)
		}
	}
	ctx, stop := context.WithCancel(context.Background())
	settings := core.Settings{Name: o.Self, Addr: o.Addr, Epoch: uint64(now.UnixMicro()), Joins: o.Joins, HadPeers: o.HadPeers}
	m := &Manager{
		options: o, started: now, calls: make(chan func(time.Time)), inbox: make(chan wire.Message, maxQueued), stop: stop,
		ctx: ctx, elector: core.NewElector(settings, now), host: o.host(o),
		failing: make(map[string]map[netip.Addr]bool),
		aborts:  make(map[netip.Addr]context.CancelFunc),
		chores:  chores{queued: make(map[chore]bool), load: newRenewalLoad()},
	}
	if len(o.Snapshot) > 0 {
		if err := m.elector.Restore(o.Snapshot, now); err != nil {
			o.Log.Info("ignoring the previous process's snapshot of the virtual IPs; using the kernel's state", "reason", err)
		}
	}
	m.options.Snapshot = nil // frees the memory
	m.reconciler = newReconciler(m)
	m.sessions = lister{m: m}
	m.sources = sourceCheck{m: m}
	m.requests.Store(new(ProbeRequests))
	m.assignments.Store(&o.Inherited)
	m.running.Go(m.run)
	m.running.Go(func() { m.reconciler.filter.run(ctx) })
	return m
}

func (m *Manager) loadResetFilter(ips []netip.Addr) {
	if err := m.host.WithholdResets(ips); err != nil {
		m.options.Log.Error("cannot withhold resets, so a failover ends the connections of a node that returns", "error", err)
	}
}

// Receive handles a message from another node. It does not block.
func (m *Manager) Receive(from string, b []byte) {
	r, err := wire.DecodeMessage(from, b)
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
	m.call(func(now time.Time) {
		err = m.elector.Move(ip, to, now)
		m.elect(now)
	})
	return err
}

// Crashed records that the kernel has closed the sockets of a peer's process.
func (m *Manager) Crashed(name string) {
	m.deliver(func(now time.Time) { m.elector.Crashed(name, now) })
}

// Announce repeats the announcement of an address if this node owns it, for a neighbor that may have missed a move.
func (m *Manager) Announce(ip netip.Addr) {
	m.call(func(now time.Time) { m.elector.Announce(ip, now) })
}

// Close stops the Manager and removes the addresses from this host.
func (m *Manager) Close() {
	m.call(func(now time.Time) {
		m.closing, m.stopping = true, true
		m.updateEligibility()
		m.elector.ReleaseAll("this node is stopping", now)
	})
	m.whenIdle(func() bool { return !m.elector.Releasing() }, m.publishPresence)
	m.shutdown()
}

// ExportState returns the state for the process that replaces this one, and pauses moves.
func (m *Manager) ExportState() (all []AddressState) {
	m.call(func(now time.Time) {
		m.elector.PauseMoves(now)
		all = m.elector.ExportState()
	})
	return all
}

// Detach stops the Manager, but leaves the addresses and nftables rules in the kernel for the next process. It returns
// the value for Options.Snapshot.
func (m *Manager) Detach() (snapshot []byte) {
	m.call(func(time.Time) { m.stopping = true })
	m.whenIdle(func() bool { return true }, func(now time.Time) {
		m.closing, m.detached = true, true
		for _, a := range m.addrs {
			if m.elector.Has(a.IP) && !a.Unassigned {
				for _, b := range a.Group() {
					m.logError("assign", b, m.host.Assign(b, max(core.ReplacementLease, m.elector.Lease())))
				}
			}
		}
		m.send(now)
		m.send(now) // in case one is lost
		var err error
		if snapshot, err = m.elector.Snapshot(now); err != nil {
			m.options.Log.Error("cannot pass on the state of the virtual IPs; the next process uses the kernel's", "error", err)
		}
	})
	m.shutdown()
	return snapshot
}

func (m *Manager) shutdown() {
	m.stop()
	m.running.Wait()
	m.reconciler.filter.update() // the next process needs the latest filter, and a stop removes it
	m.host.Close()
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
	tick := time.NewTimer(m.options.Grid.UntilNext(core.TickInterval))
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
		case s := <-m.host.Observations():
			m.observe(s)
		case <-tick.C:
			tick.Reset(m.options.Grid.UntilNext(core.TickInterval))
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

func (m *Manager) receive(r wire.Message) {
	if r.Probes != nil {
		m.sources.respond(*r.Probes)
	} else if m.elector.Handle(r, time.Now()) || m.elector.Urgent() {
		m.beginBatch()
	}
}

func (m *Manager) observe(s core.Observation) {
	if m.host.IsOwn(s.From) { // Linux replies to ARP from all of its interfaces on a network
		return
	}
	m.elector.Observe(s, time.Now())
	if m.elector.Urgent() {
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

// elect runs the election with the latest inputs.
func (m *Manager) elect(now time.Time) {
	e, o := m.elector, &m.options
	m.batch = nil
	e.SetBacklog(m.reconciler.jobs, len(m.chores.renewals) > 0)
	for _, offer := range e.Offers() {
		for _, ip := range offer.IPs() {
			if o.Flows != nil {
				e.SetOfferedFlows(ip, o.Flows(offer.From, ip))
			}
		}
	}
	e.Tick(now)
	if e.AwaitsReplication() && (o.Replicate == nil || o.Replicate(now)) {
		e.Replicated(now)
	}
	m.needsHandover.Store(e.NeedsHandover(now)) // a stop can follow as soon as the new owner is published
	m.apply(now)
	if !m.stopping {
		m.sessions.update(now)
	}
}

func (m *Manager) tick(now time.Time) {
	if len(m.addrs) > 0 {
		m.refresh(now)
		m.survey(now)
		m.sources.update(now)
	}
	m.updateEligibility()
	m.elect(now)
	if b := m.elector.Requests(now); b != nil && len(m.addrs) > 0 {
		m.options.Send(b)
	}
	m.requests.Store(m.elector.ProbeRequests(now))
}

// flush carries out the Elector's output.
func (m *Manager) flush(now time.Time) {
	defer m.reconciler.filter.commit()
	for !m.detached { // a renewal would shorten the lease
		out := m.elector.Flush(now)
		m.changed = m.changed || out.Changed
		for _, t := range out.Transitions {
			m.options.transition(t)
		}
		for _, e := range out.Events {
			m.options.Event(e)
		}
		if len(out.States) == 0 && len(out.Actions) == 0 {
			return
		}
		for _, s := range out.States {
			m.reconciler.set(s, now)
		}
		for _, a := range out.Actions {
			if !m.chores.postpone(a, now) {
				m.execute(a, now)
			}
		}
	}
}

// apply is like flush. If a heartbeat is due, it also sends one and publishes the state.
func (m *Manager) apply(now time.Time) {
	m.flush(now)
	if !m.detached && (m.changed || now.Sub(m.sent) >= core.HeartbeatInterval-core.TickInterval/2) {
		m.send(now)
		m.publish(now)
	}
}

func (m *Manager) send(now time.Time) {
	m.sent, m.changed = now, false
	for _, b := range m.elector.Messages(m.detached, now) {
		m.options.Send(b)
	}
}

// whenIdle calls f on the Manager's goroutine once no job is left and ready returns true, or after releaseTimeout.
func (m *Manager) whenIdle(ready func() bool, f func(now time.Time)) {
	deadline := time.Now().Add(releaseTimeout)
	for done := false; !done && m.ctx.Err() == nil; time.Sleep(time.Millisecond) {
		m.call(func(now time.Time) {
			done = (m.reconciler.jobs == 0 && ready()) || now.After(deadline)
			if done {
				f(now)
			}
		})
	}
}

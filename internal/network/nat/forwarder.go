package nat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/network/sweep"
)

// checkInterval is how often the forwarder checks that its table exists, in case it missed a notification.
const checkInterval = 5 * time.Second

// retryDelay is how long the forwarder waits before it repeats a failed conntrack request.
const retryDelay = time.Second

// pinHandoverTime is how long a replaced process keeps its pins loaded, so that its successor can load them.
const pinHandoverTime = 10 * time.Second

// Hooks connect a Forwarder to the rest of the process. They are called on the Forwarder's goroutines.
type Hooks struct {
	Broadcast func([]byte)                    // sends a message to ReceivePins on the other nodes
	Release   func([]RelayedFlow)             // ends relayed flows and waits until their sockets are closed
	Notify    func(problem bool, text string) // reports that a firewall problem has begun or ended
	Lost      func(sweep.End)                 // reports an end of a deleted connection, which may miss its reset
	Stranded  func(sweep.End)                 // like Lost, for an end that cannot continue on another node
}

// Forwarder keeps an nftables table in sync with the services passed to Set. Run does the work, so that most other
// methods do not wait for the kernel. Each job has its own type, and step calls these in order.
type Forwarder struct {
	log    *slog.Logger
	kernel kernel
	hooks  Hooks

	// Safe for concurrent use.
	inbox       inbox
	flows       *flowTable
	pins        *pins
	pinTable    pinTable
	dsrPinner   dsrPinner
	firewall    firewallMonitor
	failures    failures
	bypassers   bypassers
	connections atomic.Int64  // see Connections
	addrRemoved chan struct{} // signaled when this host loses an address; capacity 1
	removed     chan struct{} // closed by Remove
	done        chan struct{} // closed when Run returns

	// Owned by the goroutine of Run.
	report      *reporter
	rules       *ruleset
	events      *eventFeed
	reconciler  *reconciler
	purger      *purger
	resetter    *resetter
	drainer     *drainer
	halfOpen    *halfOpenCleaner
	ender       *flowEnder
	mover       *flowMover
	refusals    *refusalReader
	takeover    *udpTakeover
	snat        *sourceCache
	closing     closingServers
	addrAdded   map[netip.Addr]time.Time // when each address was last added to this host
	suspendedAt time.Time                // zero unless suspended
}

// New returns a Forwarder for the named table.
func New(table string, log *slog.Logger) *Forwarder {
	f := &Forwarder{
		log:         log,
		inbox:       inbox{wake: make(chan struct{}, 1)},
		flows:       newFlowTable(),
		pins:        newPins(),
		pinTable:    pinTable{prefix: table + "_flows"},
		addrRemoved: make(chan struct{}, 1),
		removed:     make(chan struct{}),
		done:        make(chan struct{}),
		closing:     make(closingServers),
		addrAdded:   make(map[netip.Addr]time.Time),
	}
	f.kernel = hostKernel(&f.pinTable, newLoader(table, func() {
		f.inbox.post(func(r *requests) { r.lost = true })
	}))
	f.firewall = firewallMonitor{
		table: table, log: log, wake: make(chan struct{}, 1), changed: f.inbox.signal,
		blocked: make(map[probedPath]blockage), clients: make(map[probedPath]netip.Addr),
		probed: make(map[probedPath]bool),
	}
	f.dsrPinner = dsrPinner{
		table: table, pins: f.pins, loadPins: f.pinTable.load, wake: make(chan struct{}, 1), linger: dsrLinger,
	}
	f.bypassers.changed = f.inbox.signal
	f.SetHooks(Hooks{
		Broadcast: func([]byte) {}, Release: func([]RelayedFlow) {}, Notify: func(bool, string) {},
		Lost: func(sweep.End) {}, Stranded: func(sweep.End) {},
	})

	k := &f.kernel
	dumpCost := new(backoff.Cost)
	f.report = &reporter{log: log, kernel: k}
	f.rules = &ruleset{table: table, kernel: k, report: f.report, marks: newMarks(table)}
	f.events = &eventFeed{
		hooks: &f.hooks, flows: f.flows, pins: f.pins, flush: func() {}, wake: f.inbox.signal, stop: func() {},
	}
	f.reconciler = &reconciler{
		log: log, kernel: k, rules: f.rules, flows: f.flows, pins: f.pins, events: f.events, dumpCost: dumpCost,
		portsWarned: make(map[portKey]bool),
	}
	f.purger = &purger{
		kernel: k, hooks: &f.hooks, rules: f.rules, report: f.report, flows: f.flows, pins: f.pins, events: f.events,
		bypassers: &f.bypassers, unpurged: make(map[netip.Addr]time.Time),
	}
	f.resetter = &resetter{kernel: k, hooks: &f.hooks, rules: f.rules}
	f.drainer = &drainer{
		kernel: k, rules: f.rules, report: f.report, flows: f.flows, resetter: f.resetter, dumpCost: dumpCost,
		drains: make(map[server]drain),
	}
	f.halfOpen = &halfOpenCleaner{kernel: k, rules: f.rules, report: f.report, unresponsive: make(map[server]time.Time)}
	f.ender = &flowEnder{
		kernel: k, rules: f.rules, report: f.report, flows: f.flows, pins: f.pins, events: f.events,
		drainer: f.drainer, halfOpen: f.halfOpen, resetter: f.resetter,
		expiring: make(map[server]time.Time), unended: make(map[server]time.Time),
	}
	f.mover = &flowMover{
		kernel: k, rules: f.rules, report: f.report, flows: f.flows, events: f.events, drainer: f.drainer,
		reconciler: f.reconciler,
	}
	f.refusals = &refusalReader{kernel: k, rules: f.rules, flows: f.flows}
	f.takeover = &udpTakeover{kernel: k, hooks: &f.hooks, rules: f.rules}
	f.snat = &sourceCache{kernel: k}
	return f
}

// SetHooks sets all hooks. Call it before Run.
func (f *Forwarder) SetHooks(h Hooks) { f.hooks, f.firewall.notify = h, h.Notify }

// StartProbing starts probing the firewall for services that will be passed to Set later.
func (f *Forwarder) StartProbing(all []Service) { f.firewall.set(all, time.Now()) }

// FirewallProblem describes how the firewall affects a service. It is empty if probes have found no problem.
func (f *Forwarder) FirewallProblem(service string) string { return f.firewall.problem(service) }

// Set replaces the services that the kernel forwards.
func (f *Forwarder) Set(all []Service) {
	f.failures.update(all, time.Now())
	f.inbox.setServices(all)
	f.StartProbing(slices.Clone(all))
	f.inbox.signal()
}

// SetRollbackDeadline sets until when the next Set may be rolled back. The grace period of removed servers starts then.
func (f *Forwarder) SetRollbackDeadline(until time.Time) {
	f.inbox.setRollbackDeadline(until)
}

// SetCounters sets the counters of all servers. Open flows keep their current counters. New flows are counted within
// milliseconds while urgent returns true, and otherwise after EventDelay.
func (f *Forwarder) SetCounters(counters map[Server]Counters, urgent func() bool) {
	known := make(map[server]Counters, len(counters))
	for s, a := range counters {
		known[server{encode(s.Service), s.Addr}] = a
	}
	f.flows.mu.Lock()
	f.flows.counters, f.flows.urgent = known, urgent
	f.flows.mu.Unlock()
}

// SetFlush sets a function to call soon after Counters.Record. Call it before Run.
func (f *Forwarder) SetFlush(fn func()) { f.events.flush = fn }

// EachFlow calls fn for each open flow.
func (f *Forwarder) EachFlow(fn func(Flow)) error {
	return f.kernel.eachFlow(func(fl *flow) {
		if known, ok := f.flows.describe(fl); ok {
			fn(known)
		}
	})
}

// Suspend suspends changes to the kernel until the next Set, because another process has taken over the table.
func (f *Forwarder) Suspend() {
	f.inbox.suspend()
	f.StartProbing(nil)
}

// EndFlows ends all flows from a service to one of its servers.
func (f *Forwarder) EndFlows(service string, addr netip.AddrPort) {
	f.inbox.post(func(r *requests) { r.toEnd = append(r.toEnd, server{encode(service), addr}) })
}

// Connections counts forwarded TCP connections about once a second. The first call starts that, and returns 1.
func (f *Forwarder) Connections() int {
	if f.inbox.startCounting() {
		f.connections.Store(1)
		f.inbox.signal()
	}
	return int(f.connections.Load())
}

func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Run maintains the table until the context ends, and then leaves it in place.
func (f *Forwarder) Run(ctx context.Context) {
	defer close(f.done)
	defer f.finishReader()
	defer f.pinTable.close()
	defer f.kernel.releaseTable()
	f.pins.receive(f.pinTable.inherit(), time.Now())
	f.bypassers.add(readBypassers(f.rules.table)) // of the previous process
	f.firewall.running = true
	ctx, cancel := context.WithCancel(ctx)
	var helpers sync.WaitGroup
	defer helpers.Wait()
	defer cancel()
	helpers.Go(func() { f.firewall.run(ctx) })
	helpers.Go(func() { f.runPins(ctx) })
	helpers.Go(func() { f.dsrPinner.run(ctx, f.log) })
	helpers.Go(func() { f.bypassers.run(ctx, f.rules.table, f.inbox.services, &f.hooks) })
	f.events.start()
	defer watchAddresses(func() { wake(f.addrRemoved) }, f.onAddressAdded)()
	f.purger.schedule(time.Now()) // addresses may have been removed while weir was not running
	for {
		wait := f.step(time.Now())
		select {
		case <-ctx.Done():
			return
		case <-f.removed:
			return
		case <-f.addrRemoved:
			wake(f.dsrPinner.wake)
			f.purger.schedule(time.Now())
		case <-f.inbox.wake:
		case <-time.After(wait):
		}
	}
}

// step does the work that is due, and returns the maximum time until the next step.
func (f *Forwarder) step(now time.Time) (wait time.Duration) {
	goal, pending := f.inbox.take()
	f.reconciler.addCallbacks(pending.callbacks)
	f.resetter.queue(pending.resets)
	if pending.relist {
		f.reconciler.requestPins()
	}
	if pending.moving {
		f.reconciler.skipPause(now)
	}

	wait = checkInterval
	if pending.foreign {
		f.rules.forget()
	}
	if goal.suspended {
		pending.change.finish()
		f.flows.handOver()
		f.dsrPinner.setServices(nil)
		f.reconciler.runCallbacks()
		f.kernel.releaseTable()
		if f.suspendedAt = cmp.Or(f.suspendedAt, now); now.Sub(f.suspendedAt) >= pinHandoverTime {
			f.pins.setServices(nil, f.rules.marks, now)
		}
		return wait
	}
	f.suspendedAt = time.Time{}
	wait = min(wait, f.purger.purgeIfDue(now, pending.newAddrs)) // first, because clients are waiting
	exists, err := f.kernel.tableExists(f.rules.table)
	if lost := pending.lost || (err == nil && !exists); lost && f.rules.loaded != nil {
		f.log.Warn("another program has removed the nftables rules; loading them again", "table", f.rules.table)
		f.rules.forget()
	}
	if goal.services == nil {
		f.rules.restrictInherited(slices.Concat(pending.down, pending.toEnd))
	}
	want, problems := f.kernel.forwardable(goal.services)
	maps.Copy(f.addrAdded, pending.newAddrs)
	for i, s := range want {
		if s.Floating && s.Network == "udp" && len(s.Addrs) > 0 {
			want[i].addedAt = f.addrAdded[s.Addrs[0].Addr()]
		}
	}
	f.closing.update(want, pending.toEnd, pending.drains)
	f.closing.setContinuing(want)
	f.bypassers.apply(want)
	f.report.setHostProblems(problems)
	// During the first probe, weir relays, or its predecessor's rules apply.
	probing := f.rules.loaded == nil && f.firewall.pending(now)
	f.firewall.apply(want, f.rules.loaded)
	if probing {
		wait = min(wait, firstProbeTimeout)
	} else if f.snat.update(want, now) || f.rules.needsLoad(want) {
		pending.toEnd = append(pending.toEnd, f.rules.newlyBlocked(want)...)
		f.loadRules(want, now, goal.rollbackUntil)
	}
	if len(pending.toEnd) > 0 && f.rules.loaded != nil { // an outdated pin would revive a flow to a failed server
		_ = f.kernel.loadPins(f.pins) // runPins logs errors
	}
	for _, s := range pending.drains {
		f.drainer.schedule(s.server, now, s.until)
	}
	f.report.checkRoutes(want, now)
	wait = min(wait, f.mover.step(f.rules.loaded, slices.Concat(pending.toEnd, f.ender.dueRepeats(now)), now))
	wait = min(wait, f.ender.endDueFlows(pending.toEnd, now))
	pending.change.finish()
	wait = min(wait, f.drainer.step(now))
	if !probing { // otherwise its callbacks would run before the flows are counted
		wait = min(wait, f.reconciler.step(now))
	}
	wait = min(wait, f.halfOpen.step(now))
	wait = min(wait, f.refusals.step(now))
	wait = min(wait, f.resetter.send(resetTimeSlice))
	wait = min(wait, f.takeover.repeatRelease(now))
	f.inbox.setUnpinned(f.reconciler.needsDump)
	if goal.counting {
		wait = min(wait, time.Second)
		f.connections.Store(int64(f.countEstablished(f.rules.marks.servers)))
	}
	return wait
}

// loadRules replaces the table, and schedules the end of flows to removed servers.
func (f *Forwarder) loadRules(want []Service, now, rollbackUntil time.Time) {
	if f.rules.loaded == nil && !f.kernel.hasTable(f.rules.table) {
		f.flows.startCounting()
	}
	f.rules.assignMarks(want)
	if f.pins.setServices(want, f.rules.marks, now) {
		f.reconciler.requestPins()
	}
	if f.rules.loaded == nil { // later loads do not wait for the pins
		_ = f.kernel.loadPins(f.pins) // runPins logs errors
	}
	f.flows.setServers(maps.Clone(f.rules.marks.servers)) // before the first event
	if !f.rules.replace(want, f.snat.sources) {
		return
	}
	f.dsrPinner.setServices(f.pins.services)
	f.refusals.reset()
	f.mover.schedule(want, now)
	f.mover.step(want, nil, now) // before the former services end these flows
	if err := f.takeover.takeOverUnreplied(want, now); err != nil {
		f.report.logError(fmt.Errorf("cannot take over flows of UDP: %w", err))
	}
	if err := f.ender.endStaleFlows(want); err != nil {
		f.report.logError(fmt.Errorf("cannot end flows to former addresses or from denied clients: %w", err))
	}
	f.ender.schedule(want, now, rollbackUntil)
	f.rules.setLoaded(want)
}

// CountConnections is like Connections, but counts them now.
func (f *Forwarder) CountConnections() int {
	f.flows.mu.Lock()
	known := f.flows.servers // replaced, never changed
	f.flows.mu.Unlock()
	return f.countEstablished(known)
}

// countEstablished counts the established TCP connections to known servers. It skips connections whose address has
// moved to another host, because this host no longer receives their clients' packets.
func (f *Forwarder) countEstablished(known map[uint32]server) (n int) {
	local, failed := f.kernel.localAddrs()
	_ = f.kernel.eachFlow(func(fl *flow) { // a process that may not dump flows has none
		_, ours := known[fl.mark&numberMask]
		if ours && fl.state == established && (failed != nil || local[fl.local.Addr()]) {
			n++
		}
	})
	return n
}

// Remove stops Run, deletes the table and ends all open flows. They would otherwise continue without rules as long as
// another program, such as Docker, uses NAT.
func (f *Forwarder) Remove() error {
	close(f.removed)
	<-f.done
	f.pinTable.close()
	if !f.kernel.hasTable(f.rules.table) {
		return nil
	}
	f.rules.adoptMarks()
	f.rules.forget()
	err := f.kernel.removeTable()
	err = errors.Join(err, f.ender.endFlows(slices.Collect(maps.Keys(f.rules.marks.numbers))))
	f.resetter.send(shutdownResetTime)
	for end := time.Now().Add(time.Second); f.flows.hasFlows() && time.Now().Before(end); { // wait for final events
		time.Sleep(10 * time.Millisecond)
	}
	f.events.stop()
	f.flows.finish(time.Now())
	f.events.flushRecords()
	return err
}

// TableExists reports whether the named table exists. It returns false if this process may not check.
func TableExists(table string) bool {
	exists, err := tableExists(table)
	return err == nil && exists
}

// finishReader stops the event reader when Run returns, unless Remove still needs the last events.
func (f *Forwarder) finishReader() {
	select {
	case <-f.removed:
	default:
		f.events.stop()
	}
}

// AfterReconcile calls fn once the rules of the last Set are loaded and the counters include all earlier flows.
func (f *Forwarder) AfterReconcile(fn func()) {
	f.inbox.post(func(r *requests) { r.callbacks = append(r.callbacks, fn) })
}

// Replicate reports whether the other nodes have been sent the pins that the open flows need. If not, it starts
// the dump that finds these flows without the usual pause. Call it repeatedly before an address moves.
func (f *Forwarder) Replicate(now time.Time) (done bool) {
	if f.inbox.hurryPins(now) || f.dsrPinner.hurry() {
		return false
	}
	return f.pins.backlogDelivered(now)
}

// Drain gradually closes the flows from a service to a server until a deadline. A zero deadline cancels the
// drain, as does making the server a target again.
func (f *Forwarder) Drain(service string, addr netip.AddrPort, until time.Time) {
	request := drainRequest{server{encode(service), addr}, until}
	f.inbox.post(func(r *requests) { r.drains = append(r.drains, request) })
}

// Fallbacks returns why weir relays connections that the kernel should forward, apart from FirewallProblem. It is safe
// on any goroutine.
func (f *Forwarder) Fallbacks() []string {
	if all := f.report.fallbacks.Load(); all != nil {
		return *all
	}
	return nil
}

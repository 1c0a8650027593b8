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
}

// Forwarder keeps an nftables table in sync with the services passed to Set. Run does the work, so that most other
// methods do not wait for the kernel.
type Forwarder struct {
	table       string
	log         *slog.Logger
	wake        chan struct{} // capacity 1
	connections atomic.Int64  // see Connections

	kernel   kernel
	hooks    Hooks
	pins     *pins
	pinTable pinTable
	firewall firewallMonitor
	failures failures

	flows      *flowTable
	flush      func()      // see SetFlush
	eventsLost atomic.Bool // the event socket has overflowed

	removed chan struct{} // closed by Remove
	done    chan struct{} // closed when Run returns

	mu            sync.Mutex
	want          []Service
	toEnd         []server // queued by EndFlows
	drainRequests []drainRequest
	newResets     []reset                  // queued by CloseFlows
	newCallbacks  []func()                 // queued by AfterReconcile
	change        *Change                  // for the next step; nil unless Change has been called
	rollbackUntil time.Time                // see SetRollbackDeadline
	newAddrs      map[netip.Addr]time.Time // when each address was added to this host
	suspended     bool
	foreign       bool // another process may have changed the table
	counting      bool // Connections has been called
	unpinned      bool // Set has been called, and open flows may still lack pins
	changed       bool // Set has been called since the last step began
	moving        bool // Replicate has asked for a dump

	// Owned by the goroutine of Run.
	marks          *marks
	backup         backupTable
	loaded         []Service            // nil until this process has loaded the table
	loadFailed     bool                 // the table may be older than the marks and pins
	expiring       map[server]time.Time // when the flows to each removed server end
	unended        map[server]time.Time // when to repeat endFlows for each server
	drains         map[server]drain
	closing        closingServers
	unresponsive   map[server]time.Time     // when half-open connections are deleted; zero once done
	nextDrainDump  time.Time                // earliest time of the next dump for drains
	loggedErrors   []string                 // since the rules were last loaded
	loadError      string                   // of the last attempt to load the rules
	fallbacks      atomic.Pointer[[]string] // for other goroutines
	hostProblems   []Problem
	routeProblems  []Problem
	sources        sources
	sourcesChecked time.Time                // when all sources were last looked up
	routesChecked  time.Time                // when the routing rules were last read
	addrAdded      map[netip.Addr]time.Time // when each address was last added to this host
	unpurged       map[netip.Addr]time.Time // the added addresses that may still have stale flows
	purgeAt        time.Time                // when to purge flows to removed addresses; zero if none
	nextReconcile  time.Time
	dumpCost       backoff.Cost
	lossWarned     time.Time // when lost events were last logged
	callbacks      []func()  // waiting for the next reconciliation
	nextEarlyDump  time.Time // earliest time to reconcile for callbacks or needsDump
	refusals       refusals
	resets         []reset          // waiting to be sent
	sent           []sentResets     // conntrack entries of sent resets, waiting to be deleted
	reader         *eventReader     // nil unless it is running
	stopReader     func()           // stops the event reader
	portsWarned    map[portKey]bool // servers that warnPortExhaustion has logged
	needsDump      bool             // open flows may need pins
	suspendedAt    time.Time        // zero unless suspended
	released       []RelayedFlow    // see repeatRelease
	releaseAt      time.Time

	addrRemoved chan struct{} // signaled when this host loses an address; capacity 1
}

// New returns a Forwarder for the named table.
func New(table string, log *slog.Logger) *Forwarder {
	f := &Forwarder{
		pins: newPins(), pinTable: pinTable{prefix: table + "_flows"}, backup: backupTable{prefix: table + "_backup"},
		table: table, log: log, wake: make(chan struct{}, 1), removed: make(chan struct{}), done: make(chan struct{}),
		flows: newFlowTable(), flush: func() {}, stopReader: func() {},
		newAddrs: make(map[netip.Addr]time.Time), marks: newMarks(table), expiring: make(map[server]time.Time),
		portsWarned: make(map[portKey]bool), drains: make(map[server]drain), unresponsive: make(map[server]time.Time),
		addrAdded: make(map[netip.Addr]time.Time), addrRemoved: make(chan struct{}, 1), closing: make(closingServers),
		unended: make(map[server]time.Time), unpurged: make(map[netip.Addr]time.Time),
	}
	f.kernel = hostKernel(&f.pinTable, &f.backup)
	f.firewall = firewallMonitor{
		table: table, log: log, wake: make(chan struct{}, 1), changed: f.signal,
		blocked: make(map[probedPath]blockage), clients: make(map[probedPath]netip.Addr),
		probed: make(map[probedPath]bool),
	}
	f.SetHooks(Hooks{
		Broadcast: func([]byte) {}, Release: func([]RelayedFlow) {}, Notify: func(bool, string) {},
		Lost: func(sweep.End) {},
	})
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
	f.mu.Lock()
	f.want, f.suspended = append([]Service{}, all...), false // non-nil, so that a previous process's rules are removed
	f.changed, f.unpinned = true, true
	f.mu.Unlock()
	f.StartProbing(slices.Clone(all))
	f.signal()
}

// SetRollbackDeadline sets until when the next Set may be rolled back. The grace period of removed servers starts then.
func (f *Forwarder) SetRollbackDeadline(until time.Time) {
	f.mu.Lock()
	f.rollbackUntil = until
	f.mu.Unlock()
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
func (f *Forwarder) SetFlush(fn func()) { f.flush = fn }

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
	f.mu.Lock()
	f.suspended, f.foreign = true, true
	f.mu.Unlock()
	f.StartProbing(nil)
}

// EndFlows ends all flows from a service to one of its servers.
func (f *Forwarder) EndFlows(service string, addr netip.AddrPort) {
	f.mu.Lock()
	f.toEnd = append(f.toEnd, server{encode(service), addr})
	f.mu.Unlock()
	f.signal()
}

// Connections counts forwarded TCP connections about once a second. The first call starts that, and returns 1.
func (f *Forwarder) Connections() int {
	f.mu.Lock()
	first := !f.counting
	f.counting = true
	f.mu.Unlock()
	if first {
		f.connections.Store(1)
		f.signal()
	}
	return int(f.connections.Load())
}

func (f *Forwarder) signal() { wake(f.wake) }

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
	defer f.backup.close()
	f.pins.receive(f.pinTable.inherit(), time.Now())
	f.firewall.running = true
	ctx, cancel := context.WithCancel(ctx)
	var helpers sync.WaitGroup
	defer helpers.Wait()
	defer cancel()
	helpers.Go(func() { f.firewall.run(ctx) })
	helpers.Go(func() { f.runPins(ctx) })
	f.startReader()
	defer watchTables(f.signal)()
	defer watchAddresses(func() { wake(f.addrRemoved) }, f.onAddressAdded)()
	f.purgeAt = time.Now().Add(purgeDelay) // addresses may have been removed while weir was not running
	for {
		wait := f.step(time.Now())
		select {
		case <-ctx.Done():
			return
		case <-f.removed:
			return
		case <-f.addrRemoved:
			f.purgeAt = time.Now().Add(purgeDelay)
		case <-f.wake:
		case <-time.After(wait):
		}
	}
}

// step does the work that is due, and returns the maximum time until the next step.
func (f *Forwarder) step(now time.Time) (wait time.Duration) {
	f.mu.Lock()
	want, toEnd, drains, rollbackUntil := f.want, f.toEnd, f.drainRequests, f.rollbackUntil
	counting, suspended, foreign := f.counting, f.suspended, f.foreign
	f.callbacks = append(f.callbacks, f.newCallbacks...)
	f.resets, f.newResets = append(f.resets, f.newResets...), nil
	if f.moving {
		f.nextEarlyDump = now
	}
	f.toEnd, f.drainRequests, f.newCallbacks, f.foreign, f.changed, f.moving = nil, nil, nil, false, false, false
	change := f.change
	f.change = nil
	added := f.newAddrs
	f.newAddrs = make(map[netip.Addr]time.Time)
	f.mu.Unlock()
	wait = checkInterval
	if foreign {
		f.loaded = nil
	}
	if suspended {
		change.finish()
		f.flows.handOver()
		f.runCallbacks()
		f.backup.close()
		if f.suspendedAt = cmp.Or(f.suspendedAt, now); now.Sub(f.suspendedAt) >= pinHandoverTime {
			f.pins.setServices(nil, f.marks, now)
		}
		return wait
	}
	f.suspendedAt = time.Time{}
	wait = min(wait, f.purgeIfDue(now, added)) // first, because clients are waiting
	if exists, err := f.kernel.tableExists(f.table); err == nil && !exists && f.loaded != nil {
		f.log.Warn("another program has removed the nftables rules; loading them again", "table", f.table)
		f.loaded = nil
	}
	want, problems := f.kernel.forwardable(want)
	maps.Copy(f.addrAdded, added)
	for i, s := range want {
		if s.Floating && s.Network == "udp" && len(s.Addrs) > 0 {
			want[i].addedAt = f.addrAdded[s.Addrs[0].Addr()]
		}
	}
	f.closing.update(want, toEnd, drains)
	f.closing.setResumable(want)
	if !slices.Equal(problems, f.hostProblems) {
		f.hostProblems = problems
		f.publishFallbacks()
		for _, m := range problems {
			f.log.Error(m.Text+"; weir relays new connections itself", "mend", m.Fix)
		}
	}
	probing := f.loaded == nil && f.firewall.pending(now) // meanwhile weir relays, or its predecessor's rules apply
	f.firewall.apply(want, f.loaded)
	if probing {
		wait = min(wait, firstProbeTimeout)
	} else if f.updateSources(want, now) || f.loadFailed || !equalServices(want, f.loaded) {
		toEnd = append(toEnd, f.newlyBlocked(want)...)
		f.loadRules(want, now, rollbackUntil)
	}
	for _, s := range drains {
		f.scheduleDrain(s.server, now, s.until)
	}
	f.checkRoutes(want, now)
	wait = min(wait, f.endDueFlows(toEnd, now))
	change.finish()
	wait = min(wait, f.drainStep(now), f.reconcile(now), f.endHalfOpen(now), f.readRefusals(now),
		f.sendResets(resetTimeSlice), f.repeatRelease(now))
	f.mu.Lock()
	f.unpinned = f.changed || f.needsDump
	f.mu.Unlock()
	if err := f.kernel.loadBackup(f.loaded, f.marks); err != nil {
		f.log.Warn("cannot load the backup nftables rules; weir will relay new connections during a ruleset reload",
			"error", err)
	}
	if counting {
		wait = min(wait, time.Second)
		f.connections.Store(int64(f.countEstablished(f.marks.servers)))
	}
	return wait
}

// loadRules replaces the table, and schedules the end of flows to removed servers.
func (f *Forwarder) loadRules(want []Service, now, rollbackUntil time.Time) {
	if f.loaded == nil && !f.kernel.hasTable(f.table) {
		f.flows.startCounting()
	}
	f.adoptMarks()
	for _, s := range want {
		for _, t := range s.Targets {
			f.marks.of(server{encode(s.Name), t.Addr})
		}
		for _, addr := range s.resumable {
			f.marks.of(server{encode(s.Name), addr})
		}
	}
	if f.pins.setServices(want, f.marks, now) {
		f.needsDump = true
	}
	if f.loaded == nil { // later loads do not wait for the pins
		_ = f.kernel.loadPins(f.pins) // runPins logs errors
	}
	f.flows.setServers(maps.Clone(f.marks.servers)) // before the first event
	err := f.kernel.replaceTable(f.table, want, f.marks, f.sources)
	f.loadFailed = err != nil
	if err != nil {
		f.loadError = firstLine(err) + errorHint(err)
		f.logError(errors.New(f.loadError))
		f.publishFallbacks()
		return
	}
	f.loadError = ""
	f.publishFallbacks()
	if len(f.loggedErrors) > 0 {
		f.log.Info("the kernel forwards connections again")
	}
	f.loggedErrors, f.refusals.seen = nil, nil // the new table counts from zero
	if err := f.takeOverUnreplied(want, now); err != nil {
		f.logError(fmt.Errorf("cannot take over flows of UDP: %w", err))
	}
	if err := f.endFlowsToOldAddrs(want); err != nil {
		f.logError(fmt.Errorf("cannot end flows to former addresses: %w", err))
	}
	stays := make(map[server]bool)
	grace := make(map[string]time.Duration) // by known service
	for _, s := range f.loaded {
		grace[encode(s.Name)] = s.grace()
	}
	for _, s := range want {
		name := encode(s.Name)
		grace[name] = s.grace()
		for _, t := range s.Targets {
			stays[server{name, t.Addr}] = true
			delete(f.unresponsive, server{name, t.Addr})
			if len(s.Addrs) > 0 {
				delete(f.drains, server{name, t.Addr})
				delete(f.unended, server{name, t.Addr})
			}
		}
		for _, addr := range s.Inactive {
			stays[server{name, addr}] = true
		}
		for _, addr := range s.Down {
			f.markUnresponsive(server{name, addr}, now)
		}
	}
	for s := range f.marks.numbers {
		if _, known := f.expiring[s]; stays[s] {
			delete(f.expiring, s)
		} else if !known {
			g, ok := grace[s.service]
			if !ok {
				g = unknownGrace
			}
			from := now
			if g > 0 && rollbackUntil.After(now) {
				from = rollbackUntil
			}
			f.expiring[s] = from.Add(g)
			f.markUnresponsive(s, now)
			f.scheduleDrain(s, from, f.expiring[s])
		}
	}
	f.loaded = slices.Clone(want)
	if f.loaded == nil {
		f.loaded = []Service{}
	}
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
	if !f.kernel.hasTable(f.table) {
		return nil
	}
	f.adoptMarks()
	f.loaded = nil
	err := errors.Join(f.kernel.removeTable(f.table), f.endFlows(slices.Collect(maps.Keys(f.marks.numbers))))
	f.sendResets(shutdownResetTime)
	for end := time.Now().Add(time.Second); f.flows.hasFlows() && time.Now().Before(end); { // wait for final events
		time.Sleep(10 * time.Millisecond)
	}
	f.stopReader()
	f.flows.finish(time.Now())
	f.flushRecords()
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
		f.stopReader()
	}
}

// AfterReconcile calls fn once the rules of the last Set are loaded and the counters include all earlier flows.
func (f *Forwarder) AfterReconcile(fn func()) {
	f.mu.Lock()
	f.newCallbacks = append(f.newCallbacks, fn)
	f.mu.Unlock()
	f.signal()
}

// Replicate reports whether the other nodes have been sent the pins that the last Set made necessary. If not, it starts
// the dump that finds these flows without the usual pause. Call it repeatedly before an address moves.
func (f *Forwarder) Replicate(now time.Time) (done bool) {
	f.mu.Lock()
	unpinned := f.unpinned && !f.suspended
	f.moving = f.moving || unpinned
	f.mu.Unlock()
	if unpinned {
		f.signal()
		return false
	}
	return f.pins.backlogDelivered(now)
}

// Drain gradually closes the TCP connections from a service to a server until a deadline. A zero deadline cancels the
// drain, as does making the server a target again.
func (f *Forwarder) Drain(service string, addr netip.AddrPort, until time.Time) {
	f.mu.Lock()
	f.drainRequests = append(f.drainRequests, drainRequest{server{encode(service), addr}, until})
	f.mu.Unlock()
	f.signal()
}

// Fallbacks returns why weir relays connections that the kernel should forward, apart from FirewallProblem. It is safe
// on any goroutine.
func (f *Forwarder) Fallbacks() []string {
	if all := f.fallbacks.Load(); all != nil {
		return *all
	}
	return nil
}

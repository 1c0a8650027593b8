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

	"github.com/ti-mo/conntrack"
)

// checkInterval is how often the forwarder looks whether its table is still there, should the kernel not have told it.
const checkInterval = 5 * time.Second

// pinHandoverTime is how long the pins of a process that another one has replaced stay loaded. The other one loads them meanwhile.
const pinHandoverTime = 10 * time.Second

// hostCheckInterval is how often it reads the rules of the host's routing, and of its firewall if it cannot probe.
const hostCheckInterval = time.Minute

// unknownGrace is how long flows of services may go on that an earlier process had.
const unknownGrace = 30 * time.Second

// Hooks connect a Forwarder with the rest of the process. They are called on its goroutines.
type Hooks struct {
	Broadcast func([]byte)                    // sends a message to ReceivePins on the other nodes
	Release   func([]Relayed)                 // ends flows of the relay, and returns when their sockets are closed
	Notify    func(problem bool, text string) // reports that a problem with the firewall has begun or ended
}

// Forwarder keeps a table in the kernel as Set says. Run does the work, so that the other methods do not wait for the kernel.
type Forwarder struct {
	table       string
	log         *slog.Logger
	wake        chan struct{} // capacity 1
	connections atomic.Int64  // see Flows

	hooks    Hooks
	pins     *pins
	pinTable pinTable
	firewall firewallMonitor

	flows      *flowTable
	flush      func()      // see Settle
	eventsLost atomic.Bool // events of flows are lost

	removed chan struct{} // closed by Remove
	done    chan struct{} // closed when Run returns

	mu            sync.Mutex
	want          []Service
	toEnd         []server // whose flows are to end
	drainRequests []drainRequest
	newResets     []reset                  // by Close
	newCallbacks  []func()                 // see AfterCount
	rollbackUntil time.Time                // see Trial
	newAddrs      map[netip.Addr]time.Time // addresses that this machine has got, and when
	suspended     bool
	foreign       bool // the table may be from another process
	counting      bool // flows is kept up to date

	// Only Run's goroutine uses the fields from here on.
	marks          *marks
	loaded         []Service            // in the kernel
	expiring       map[server]time.Time // when the flows to removed servers end
	drains         map[server]drain
	unresponsive   map[server]time.Time // when clients of these leave unless they have an answer; zero = they have left
	nextDrainDump  time.Time            // when their connections may be listed again
	loggedErrors   []string             // errors that were logged since rules were loaded
	hostProblems   []Lack
	routeProblems  []Lack // answers
	sources        sources
	sourcesChecked time.Time                // when all sources were looked up
	routesChecked  time.Time                // at the routing rules
	addrAdded      map[netip.Addr]time.Time // when this machine last got an address
	purgeAt        time.Time                // when to forget flows to addresses that have left; zero = none has
	nextReconcile  time.Time                // when to compare the books with the kernel
	lossWarned     time.Time                // of lost events
	callbacks      []func()                 // wait for the next comparison
	nextEarlyDump  time.Time                // earliest time of a comparison for uncounted
	refusals       refusals
	resets         []reset          // to send
	sent           []sentResets     // whose entries are still to be deleted
	stopReader     func()           // ends the reading of events
	portsWarned    map[portKey]bool // servers that warnPortExhaustion has named
	needsDump      bool             // open flows may need pins
	suspendedAt    time.Time        // zero = it does not rest
	released       []Relayed        // see repeatRelease
	releaseAt      time.Time

	addrRemoved chan struct{} // an address has left; capacity 1
}

// New returns a Forwarder for a table of that name.
func New(table string, log *slog.Logger) *Forwarder {
	f := &Forwarder{
		pins: newPins(), pinTable: pinTable{prefix: table + "_flows"},
		table: table, log: log, wake: make(chan struct{}, 1), removed: make(chan struct{}), done: make(chan struct{}),
		flows: newFlowTable(), flush: func() {}, stopReader: func() {},
		newAddrs: make(map[netip.Addr]time.Time), marks: newMarks(table), expiring: make(map[server]time.Time), portsWarned: make(map[portKey]bool), drains: make(map[server]drain), unresponsive: make(map[server]time.Time), addrAdded: make(map[netip.Addr]time.Time), addrRemoved: make(chan struct{}, 1),
	}
	f.firewall = firewallMonitor{
		table: table, log: log, wake: make(chan struct{}, 1), changed: f.signal,
		blocked: make(map[probedPath]blockage), clients: make(map[probedPath]netip.Addr),
	}
	f.Connect(Hooks{Broadcast: func([]byte) {}, Release: func([]Relayed) {}, Notify: func(bool, string) {}})
	return f
}

// Connect sets all hooks. Call it before Run.
func (f *Forwarder) Connect(h Hooks) { f.hooks, f.firewall.notify = h, h.Notify }

// Expect starts to probe the firewall for services that Set is going to get.
func (f *Forwarder) Expect(all []Service) { f.firewall.set(all, time.Now()) }

// Problem describes how the firewall affects a service. It is empty if probes have found nothing.
func (f *Forwarder) Problem(service string) string { return f.firewall.problem(service) }

// Set replaces what the kernel forwards.
func (f *Forwarder) Set(all []Service) {
	f.mu.Lock()
	f.want, f.suspended = append([]Service{}, all...), false // not nil, so that an earlier process's rules go
	f.mu.Unlock()
	f.Expect(slices.Clone(all))
	f.signal()
}

// Trial says until when what Set replaces may come back. The time of removed servers begins then.
func (f *Forwarder) Trial(until time.Time) {
	f.mu.Lock()
	f.rollbackUntil = until
	f.mu.Unlock()
}

// Count sets the accounts of all servers. Flows that are open stay in the account in which they are. While urgent returns true, accounts hear of new
// flows within milliseconds, else after Patience.
func (f *Forwarder) Count(counters map[Server]Account, urgent func() bool) {
	known := make(map[server]Account, len(counters))
	for s, a := range counters {
		known[server{encode(s.Service), s.Addr}] = a
	}
	f.flows.mu.Lock()
	f.flows.counters, f.flows.urgent = known, urgent
	f.flows.mu.Unlock()
}

// Settle has a function called soon after accounts have got records. Call it before Run.
func (f *Forwarder) Settle(fn func()) { f.flush = fn }

// Each calls do for each open flow.
func (f *Forwarder) Each(fn func(Flow)) error {
	return eachFlow(func(fl *flow) {
		if known, ok := f.flows.describe(fl); ok {
			fn(known)
		}
	})
}

// Rest leaves the kernel alone until the next call of Set, because another process has taken the table over.
func (f *Forwarder) Rest() {
	f.mu.Lock()
	f.suspended, f.foreign = true, true
	f.mu.Unlock()
	f.Expect(nil)
}

// End ends all flows from a service to one of its servers.
func (f *Forwarder) End(service string, addr netip.AddrPort) {
	f.mu.Lock()
	f.toEnd = append(f.toEnd, server{encode(service), addr})
	f.mu.Unlock()
	f.signal()
}

// Flows returns how many TCP connections the kernel forwards. It counts them from the first call on, about once a second; until then it returns 1.
func (f *Forwarder) Flows() int {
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

// Run works until the context ends, and leaves the table as it is.
func (f *Forwarder) Run(ctx context.Context) {
	defer close(f.done)
	defer f.finishReader()
	defer f.pinTable.close()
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
	f.purgeAt = time.Now().Add(purgeDelay) // addresses may have left while no process was there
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

// step does what is due, and returns how long to wait at most.
func (f *Forwarder) step(now time.Time) (wait time.Duration) {
	f.mu.Lock()
	want, toEnd, drains, rollbackUntil, counting, suspended, foreign := f.want, f.toEnd, f.drainRequests, f.rollbackUntil, f.counting, f.suspended, f.foreign
	f.callbacks = append(f.callbacks, f.newCallbacks...)
	f.resets, f.newResets = append(f.resets, f.newResets...), nil
	f.toEnd, f.drainRequests, f.newCallbacks, f.foreign = nil, nil, nil, false
	added := f.newAddrs
	f.newAddrs = make(map[netip.Addr]time.Time)
	f.mu.Unlock()
	wait = checkInterval
	if foreign {
		f.loaded = nil
	}
	if suspended {
		f.flows.handOver()
		f.runCallbacks()
		if f.suspendedAt = cmp.Or(f.suspendedAt, now); now.Sub(f.suspendedAt) >= pinHandoverTime {
			f.pins.setServices(nil, f.marks, now)
		}
		return wait
	}
	f.suspendedAt = time.Time{}
	wait = min(wait, f.purgeIfDue(now, added)) // first, because clients wait for it
	if exists, err := tableExists(f.table); err == nil && !exists && f.loaded != nil {
		f.log.Warn("somebody has removed the rules of nftables; loading them again", "table", f.table)
		f.loaded = nil
	}
	want, problems := forwardable(want)
	maps.Copy(f.addrAdded, added)
	for i, s := range want {
		if s.Continued && s.Network == "udp" && len(s.Addrs) > 0 {
			want[i].addedAt = f.addrAdded[s.Addrs[0].Addr()]
		}
	}
	if !slices.Equal(problems, f.hostProblems) {
		f.hostProblems = problems
		for _, m := range problems {
			f.log.Error(m.Text+"; weir relays new connections itself", "mend", m.Mend)
		}
	}
	probing := f.loaded == nil && f.firewall.pending(now) // meanwhile the process relays, or the rules of its predecessor apply
	f.firewall.apply(want)
	if probing {
		wait = min(wait, firstProbeTimeout)
	} else if f.updateSources(want, now) || !equalServices(want, f.loaded) {
		toEnd = append(toEnd, f.newlyBlocked(want)...)
		f.loadRules(want, now, rollbackUntil)
	}
	for _, s := range drains {
		f.scheduleDrain(s.server, now, s.until)
	}
	f.checkRoutes(want, now)
	for s, at := range f.expiring {
		if now.Before(at) {
			wait = min(wait, at.Sub(now))
			continue
		}
		toEnd = append(toEnd, s)
	}
	if err := f.endFlows(toEnd); err != nil {
		f.logError(fmt.Errorf("cannot end flows to servers that are down or removed: %w", err))
	}
	wait = min(wait, f.drainStep(now), f.reconcile(now), f.endHalfOpen(now), f.readRefusals(now), f.sendResets(resetTimeSlice), f.repeatRelease(now))
	if counting {
		wait = min(wait, time.Second)
		f.connections.Store(int64(countEstablished(f.marks.servers)))
	}
	return wait
}

// adoptMarks takes over the marks of a table that another process has left.
func (f *Forwarder) adoptMarks() {
	if f.loaded != nil || !Exists(f.table) {
		return
	}
	if err := readMarks(f.table, f.marks); err != nil {
		f.logError(fmt.Errorf("cannot read the present rules: %w", err))
	}
}

// checkRoutes logs once what may keep answers from clients.
func (f *Forwarder) checkRoutes(all []Service, now time.Time) {
	var entrypoints []netip.Addr
	for _, s := range all {
		for i, a := range s.Addrs {
			if !s.Direct && len(s.Targets) > 0 && (i == 0 || a.Addr() != s.Addrs[i-1].Addr()) {
				entrypoints = append(entrypoints, a.Addr())
			}
		}
	}
	if len(entrypoints) == 0 || now.Sub(f.routesChecked) < hostCheckInterval {
		return
	}
	f.routesChecked = now
	if problems := Rerouted(entrypoints); !slices.Equal(problems, f.routeProblems) {
		f.routeProblems = problems
		for _, r := range problems {
			f.log.Warn(r.Text+"; they may be lost", "mend", r.Mend)
		}
	}
}

// newlyBlocked returns the UDP servers that the firewall has begun to block. Their flows have to end, or clients that keep sending would never
// get to the relay.
func (f *Forwarder) newlyBlocked(want []Service) (all []server) {
	for _, s := range want {
		for _, t := range s.Targets {
			i := familyOf(t.Addr.Addr()).index()
			if s.Network == "udp" && s.blocked[i] && !slices.ContainsFunc(f.loaded, func(b Service) bool { return b.Name == s.Name && b.blocked[i] }) {
				all = append(all, server{encode(s.Name), t.Addr})
			}
		}
	}
	return all
}

// loadRules loads rules for what is wanted now.
func (f *Forwarder) loadRules(want []Service, now, rollbackUntil time.Time) {
	f.adoptMarks()
	for _, s := range want {
		for _, t := range s.Targets {
			f.marks.of(server{encode(s.Name), t.Addr})
		}
	}
	if f.pins.setServices(want, f.marks, now) {
		f.needsDump = true
	}
	if f.loaded == nil { // otherwise the rules do not wait for the pins
		_ = f.pinTable.load(f.pins) // runPins reports errors
	}
	f.flows.setServers(maps.Clone(f.marks.servers)) // before the first event
	if err := replaceTable(f.table, want, f.marks, f.sources); err != nil {
		f.logError(fmt.Errorf("%w%s", err, errorHint(err)))
		return
	}
	if len(f.loggedErrors) > 0 {
		f.log.Info("the kernel forwards connections again")
	}
	f.loggedErrors, f.refusals.seen = nil, nil // the new table counts from 0
	if err := f.takeOverUnreplied(want, now); err != nil {
		f.logError(fmt.Errorf("cannot take over flows of UDP: %w", err))
	}
	if err := f.endFlowsToOldAddrs(want); err != nil {
		f.logError(fmt.Errorf("cannot end flows to former addresses: %w", err))
	}
	stays := make(map[server]bool)
	grace := make(map[string]time.Duration) // of services that are still known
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
			}
		}
		for _, addr := range s.Kept {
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

// logError logs an error once.
func (f *Forwarder) logError(err error) {
	if text := err.Error(); !slices.Contains(f.loggedErrors, text) {
		f.loggedErrors = append(f.loggedErrors, text)
		f.log.Error("the kernel does not forward as configured; weir relays new connections itself", "error", text)
	}
}

// endFlows deletes the flows of some servers from the kernel's table of connections: TCP connections are reset, UDP clients get another server.
func (f *Forwarder) endFlows(servers []server) error {
	if len(servers) == 0 {
		return nil
	}
	conn, err := conntrack.Dial(nil)
	if err != nil {
		return err
	}
	defer conn.Close()
	errs, numbers := []error{f.queueResets(servers)}, make(map[uint32]bool)
	defer f.pins.dropServers(numbers)
	for _, s := range servers {
		if n, ok := f.marks.numbers[s]; ok {
			numbers[n] = true
			f.flows.expectDeletion(n, time.Now())
			errs = append(errs, conn.FlushFilter(conntrack.NewFilter().Mark(markOwner|n).MarkMask(ownerMask|numberMask)))
		}
		if at, expiring := f.expiring[s]; expiring && !time.Now().Before(at) {
			delete(f.expiring, s)
			delete(f.unresponsive, s)
			f.marks.remove(s)
		}
	}
	return errors.Join(errs...)
}

// Established is like Flows, but lists the connections now.
func (f *Forwarder) Established() int {
	f.flows.mu.Lock()
	known := f.flows.servers // replaced, never changed
	f.flows.mu.Unlock()
	return countEstablished(known)
}

// countEstablished returns how many TCP connections to some servers have not ended. Those through an address that has moved to another host do not
// count: this one no longer gets what their clients send.
func countEstablished(known map[uint32]server) (n int) {
	local, failed := localAddrs()
	_ = eachFlow(func(fl *flow) { // who may not list flows has none either
		if _, ours := known[fl.mark&numberMask]; ours && fl.state == established && (failed != nil || local[fl.local.Addr()]) {
			n++
		}
	})
	return n
}

// Remove stops Run, deletes the table and ends the flows that are still open: while others translate addresses, such as Docker, these would
// go on without rules.
func (f *Forwarder) Remove() error {
	close(f.removed)
	<-f.done
	f.pinTable.close()
	if !Exists(f.table) {
		return nil
	}
	f.adoptMarks()
	err := errors.Join(removeTable(f.table), f.endFlows(slices.Collect(maps.Keys(f.marks.numbers))))
	f.sendResets(shutdownResetTime)
	for end := time.Now().Add(time.Second); f.flows.hasFlows() && time.Now().Before(end); { // their records are on the way
		time.Sleep(10 * time.Millisecond)
	}
	f.stopReader()
	f.flows.finish(time.Now())
	f.flushRecords()
	return err
}

// Exists reports whether there is such a table, as far as this process may know.
func Exists(table string) bool {
	exists, err := tableExists(table)
	return err == nil && exists
}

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

// checkEvery is how often the forwarder looks whether its table is still there, should the kernel not have told it.
const checkEvery = 5 * time.Second

// restingPins is how long the pins of a process that another one has replaced stay loaded. The other one loads them meanwhile.
const restingPins = 10 * time.Second

// firewallEvery is how often it reads the rules of the host's routing, and of its firewall if it cannot probe.
const firewallEvery = time.Minute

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
	table string
	log   *slog.Logger
	wake  chan struct{} // capacity 1
	flows atomic.Int64  // see Flows

	hooks    Hooks
	pins     *pins
	pinTable pinTable
	firewall firewallMonitor

	books   *ledger
	settled func()      // see Settle
	lost    atomic.Bool // events of flows are lost

	removed chan struct{} // closed by Remove
	ended   chan struct{} // closed when Run returns

	mu        sync.Mutex
	want      []Service
	ends      []server // whose flows are to end
	schedules []schedule
	closed    []reset                  // by Close
	waiting   []func()                 // see AfterCount
	trial     time.Time                // see Trial
	arrived   map[netip.Addr]time.Time // addresses that this machine has got, and when
	resting   bool
	foreign   bool // the table may be from another process
	counting  bool // flows is kept up to date

	// Only Run's goroutine uses the fields from here on.
	marks        *marks
	loaded       []Service            // in the kernel
	leaving      map[server]time.Time // when the flows to removed servers end
	gradual      map[server]gradual
	unresponsive map[server]time.Time // when clients of these leave unless they have an answer; zero = they have left
	listNext     time.Time            // when their connections may be listed again
	failed       []string             // errors that were logged since rules were loaded
	missing      []Lack
	rerouted     []Lack // answers
	sources      sources
	routed       time.Time                // when all sources were looked up
	looked       time.Time                // at the routing rules
	came         map[netip.Addr]time.Time // when this machine last got an address
	forget       time.Time                // when to forget flows to addresses that have left; zero = none has
	compare      time.Time                // when to compare the books with the kernel
	warned       time.Time                // of lost events
	uncounted    []func()                 // wait for the next comparison
	countNext    time.Time                // earliest time of a comparison for uncounted
	refusals     refusals
	resets       []reset          // to send
	sent         []sentResets     // whose entries are still to be deleted
	unread       func()           // ends the reading of events
	crowded      map[portKey]bool // servers that warnOfPorts has named
	relist       bool             // open flows may need pins
	restingSince time.Time        // zero = it does not rest
	released     []Relayed        // see releaseAgain
	releaseAt    time.Time

	departed chan struct{} // an address has left; capacity 1
}

// New returns a Forwarder for a table of that name.
func New(table string, log *slog.Logger) *Forwarder {
	f := &Forwarder{
		pins: newPins(), pinTable: pinTable{prefix: table + "_flows"},
		table: table, log: log, wake: make(chan struct{}, 1), removed: make(chan struct{}), ended: make(chan struct{}),
		books: newLedger(), settled: func() {}, unread: func() {},
		arrived: make(map[netip.Addr]time.Time), marks: newMarks(table), leaving: make(map[server]time.Time), crowded: make(map[portKey]bool), gradual: make(map[server]gradual), unresponsive: make(map[server]time.Time), came: make(map[netip.Addr]time.Time), departed: make(chan struct{}, 1),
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
	f.want, f.resting = append([]Service{}, all...), false // not nil, so that an earlier process's rules go
	f.mu.Unlock()
	f.Expect(slices.Clone(all))
	f.signal()
}

// Trial says until when what Set replaces may come back. The time of removed servers begins then.
func (f *Forwarder) Trial(until time.Time) {
	f.mu.Lock()
	f.trial = until
	f.mu.Unlock()
}

// Count sets the accounts of all servers. Flows that are open stay in the account in which they are. While urgent returns true, accounts hear of new
// flows within milliseconds, else after Patience.
func (f *Forwarder) Count(accounts map[Server]Account, urgent func() bool) {
	known := make(map[server]Account, len(accounts))
	for s, a := range accounts {
		known[server{encode(s.Service), s.Addr}] = a
	}
	f.books.mu.Lock()
	f.books.accounts, f.books.urgent = known, urgent
	f.books.mu.Unlock()
}

// Settle has a function called soon after accounts have got records. Call it before Run.
func (f *Forwarder) Settle(do func()) { f.settled = do }

// Each calls do for each open flow.
func (f *Forwarder) Each(do func(Flow)) error {
	return eachFlow(func(each *flow) {
		if known, ok := f.books.describe(each); ok {
			do(known)
		}
	})
}

// Rest leaves the kernel alone until the next call of Set, because another process has taken the table over.
func (f *Forwarder) Rest() {
	f.mu.Lock()
	f.resting, f.foreign = true, true
	f.mu.Unlock()
	f.Expect(nil)
}

// End ends all flows from a service to one of its servers.
func (f *Forwarder) End(service string, addr netip.AddrPort) {
	f.mu.Lock()
	f.ends = append(f.ends, server{encode(service), addr})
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
		f.flows.Store(1)
		f.signal()
	}
	return int(f.flows.Load())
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
	defer close(f.ended)
	defer f.endReading()
	defer f.pinTable.close()
	f.pins.receive(f.pinTable.inherit(), time.Now())
	f.firewall.running = true
	ctx, cancel := context.WithCancel(ctx)
	var helpers sync.WaitGroup
	defer helpers.Wait()
	defer cancel()
	helpers.Go(func() { f.firewall.run(ctx) })
	helpers.Go(func() { f.runPins(ctx) })
	f.readEvents()
	defer watch(f.signal)()
	defer watchAddresses(func() { wake(f.departed) }, f.addressCame)()
	f.forget = time.Now().Add(departedAfter) // addresses may have left while no process was there
	for {
		pause := f.step(time.Now())
		select {
		case <-ctx.Done():
			return
		case <-f.removed:
			return
		case <-f.departed:
			f.forget = time.Now().Add(departedAfter)
		case <-f.wake:
		case <-time.After(pause):
		}
	}
}

// step does what is due, and returns how long to wait at most.
func (f *Forwarder) step(now time.Time) (pause time.Duration) {
	f.mu.Lock()
	want, ends, schedules, trial, counting, resting, foreign := f.want, f.ends, f.schedules, f.trial, f.counting, f.resting, f.foreign
	f.uncounted = append(f.uncounted, f.waiting...)
	f.resets, f.closed = append(f.resets, f.closed...), nil
	f.ends, f.schedules, f.waiting, f.foreign = nil, nil, nil, false
	arrived := f.arrived
	f.arrived = make(map[netip.Addr]time.Time)
	f.mu.Unlock()
	pause = checkEvery
	if foreign {
		f.loaded = nil
	}
	if resting {
		f.books.handOver()
		f.counted()
		if f.restingSince = cmp.Or(f.restingSince, now); now.Sub(f.restingSince) >= restingPins {
			f.pins.setServices(nil, f.marks, now)
		}
		return pause
	}
	f.restingSince = time.Time{}
	pause = min(pause, f.forgetDue(now, arrived)) // first, because clients wait for it
	if there, err := exists(f.table); err == nil && !there && f.loaded != nil {
		f.log.Warn("somebody has removed the rules of nftables; loading them again", "table", f.table)
		f.loaded = nil
	}
	want, missing := possible(want)
	maps.Copy(f.came, arrived)
	for i, s := range want {
		if s.Continued && s.Network == "udp" && len(s.Addrs) > 0 {
			want[i].came = f.came[s.Addrs[0].Addr()]
		}
	}
	if !slices.Equal(missing, f.missing) {
		f.missing = missing
		for _, m := range missing {
			f.log.Error(m.Text+"; weir relays new connections itself", "mend", m.Mend)
		}
	}
	waits := f.loaded == nil && f.firewall.pending(now) // meanwhile the process relays, or the rules of its predecessor apply
	f.firewall.apply(want)
	if waits {
		pause = min(pause, firstProbeLimit)
	} else if f.findSources(want, now) || !equal(want, f.loaded) {
		ends = append(ends, f.newlyBlocked(want)...)
		f.replace(want, now, trial)
	}
	for _, s := range schedules {
		f.endGradually(s.server, now, s.until)
	}
	f.lookAtRoutes(want, now)
	for s, at := range f.leaving {
		if now.Before(at) {
			pause = min(pause, at.Sub(now))
			continue
		}
		ends = append(ends, s)
	}
	if err := f.end(ends); err != nil {
		f.report(fmt.Errorf("cannot end flows to servers that are down or removed: %w", err))
	}
	pause = min(pause, f.endSome(now), f.compareBooks(now), f.endUnanswered(now), f.readRefusals(now), f.sendResets(resetsAtOnce), f.releaseAgain(now))
	if counting {
		pause = min(pause, time.Second)
		f.flows.Store(int64(countEstablished(f.marks.servers)))
	}
	return pause
}

// adopt takes over the marks of a table that another process has left.
func (f *Forwarder) adopt() {
	if f.loaded != nil || !Exists(f.table) {
		return
	}
	if err := readMarks(f.table, f.marks); err != nil {
		f.report(fmt.Errorf("cannot read the present rules: %w", err))
	}
}

// lookAtRoutes logs once what may keep answers from clients.
func (f *Forwarder) lookAtRoutes(all []Service, now time.Time) {
	var entrypoints []netip.Addr
	for _, s := range all {
		for i, a := range s.Addrs {
			if !s.Direct && len(s.Targets) > 0 && (i == 0 || a.Addr() != s.Addrs[i-1].Addr()) {
				entrypoints = append(entrypoints, a.Addr())
			}
		}
	}
	if len(entrypoints) == 0 || now.Sub(f.looked) < firewallEvery {
		return
	}
	f.looked = now
	if rerouted := Rerouted(entrypoints); !slices.Equal(rerouted, f.rerouted) {
		f.rerouted = rerouted
		for _, r := range rerouted {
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

// replace loads rules for what is wanted now.
func (f *Forwarder) replace(want []Service, now, trial time.Time) {
	f.adopt()
	for _, s := range want {
		for _, t := range s.Targets {
			f.marks.of(server{encode(s.Name), t.Addr})
		}
	}
	if f.pins.setServices(want, f.marks, now) {
		f.relist = true
	}
	if f.loaded == nil { // otherwise the rules do not wait for the pins
		_ = f.pinTable.load(f.pins) // runPins reports errors
	}
	f.books.know(maps.Clone(f.marks.servers)) // before the first event
	if err := replace(f.table, want, f.marks, f.sources); err != nil {
		f.report(fmt.Errorf("%w%s", err, hint(err)))
		return
	}
	if len(f.failed) > 0 {
		f.log.Info("the kernel forwards connections again")
	}
	f.failed, f.refusals.seen = nil, nil // the new table counts from 0
	if err := f.takeUnanswered(want, now); err != nil {
		f.report(fmt.Errorf("cannot take over flows of UDP: %w", err))
	}
	if err := f.endFormerAddresses(want); err != nil {
		f.report(fmt.Errorf("cannot end flows to former addresses: %w", err))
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
				delete(f.gradual, server{name, t.Addr})
			}
		}
		for _, addr := range s.Kept {
			stays[server{name, addr}] = true
		}
		for _, addr := range s.Down {
			f.noteUnresponsive(server{name, addr}, now)
		}
	}
	for s := range f.marks.numbers {
		if _, known := f.leaving[s]; stays[s] {
			delete(f.leaving, s)
		} else if !known {
			g, ok := grace[s.service]
			if !ok {
				g = unknownGrace
			}
			from := now
			if g > 0 && trial.After(now) {
				from = trial
			}
			f.leaving[s] = from.Add(g)
			f.noteUnresponsive(s, now)
			f.endGradually(s, from, f.leaving[s])
		}
	}
	f.loaded = slices.Clone(want)
	if f.loaded == nil {
		f.loaded = []Service{}
	}
}

// report logs an error once.
func (f *Forwarder) report(err error) {
	if text := err.Error(); !slices.Contains(f.failed, text) {
		f.failed = append(f.failed, text)
		f.log.Error("the kernel does not forward as configured; weir relays new connections itself", "error", text)
	}
}

// end deletes the flows of some servers from the kernel's table of connections: TCP connections are reset, UDP clients get another server.
func (f *Forwarder) end(servers []server) error {
	if len(servers) == 0 {
		return nil
	}
	conn, err := conntrack.Dial(nil)
	if err != nil {
		return err
	}
	defer conn.Close()
	errs, numbers := []error{f.noteResets(servers)}, make(map[uint32]bool)
	defer f.pins.dropServers(numbers)
	for _, s := range servers {
		if n, ok := f.marks.numbers[s]; ok {
			numbers[n] = true
			f.books.expect(n, time.Now())
			errs = append(errs, conn.FlushFilter(conntrack.NewFilter().Mark(markOwner|n).MarkMask(ownerMask|numberMask)))
		}
		if at, leaving := f.leaving[s]; leaving && !time.Now().Before(at) {
			delete(f.leaving, s)
			delete(f.unresponsive, s)
			f.marks.forget(s)
		}
	}
	return errors.Join(errs...)
}

// Established is like Flows, but lists the connections now.
func (f *Forwarder) Established() int {
	f.books.mu.Lock()
	known := f.books.servers // replaced, never changed
	f.books.mu.Unlock()
	return countEstablished(known)
}

// countEstablished returns how many TCP connections to some servers have not ended. Those through an address that has moved to another host do not
// count: this one no longer gets what their clients send.
func countEstablished(known map[uint32]server) (n int) {
	here, failed := localAddrs()
	_ = eachFlow(func(each *flow) { // who may not list flows has none either
		if _, ours := known[each.mark&numberMask]; ours && each.state == established && (failed != nil || here[each.local.Addr()]) {
			n++
		}
	})
	return n
}

// Remove stops Run, deletes the table and ends the flows that are still open: while others translate addresses, such as Docker, these would
// go on without rules.
func (f *Forwarder) Remove() error {
	close(f.removed)
	<-f.ended
	f.pinTable.close()
	if !Exists(f.table) {
		return nil
	}
	f.adopt()
	err := errors.Join(remove(f.table), f.end(slices.Collect(maps.Keys(f.marks.numbers))))
	f.sendResets(lastResets)
	for end := time.Now().Add(time.Second); f.books.open() && time.Now().Before(end); { // their records are on the way
		time.Sleep(10 * time.Millisecond)
	}
	f.unread()
	f.books.finish(time.Now())
	f.settle()
	return err
}

// Exists reports whether there is such a table, as far as this process may know.
func Exists(table string) bool {
	there, err := exists(table)
	return err == nil && there
}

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
	// tooLate is after how long a decision to have an address no longer holds.
	tooLate = 300 * time.Millisecond
	// replacementLease is how long addresses wait for the process that replaces this one.
	replacementLease = 15 * time.Second
	// lookInterval is how often the interfaces are looked at.
	lookInterval = 500 * time.Millisecond
	// maxWaiting is how many standings of other nodes may wait. Further ones are dropped, as they may be on the network.
	maxWaiting = 256

	greetInterval = 250 * time.Millisecond
	// neighbourInterval is how often the kernel's neighbour table is read for automatic witnesses.
	neighbourInterval = time.Second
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
	// look brings what is known of the interfaces up to date.
	look(all []Address)
	// usable returns why the address cannot be on an interface, nil if it can.
	usable(a Address) error
	// has reports whether the address is on an interface. leased is false if it is not from weir.
	has(ip netip.Addr) (present, leased bool)
	// hold adds the address for the time of a lease, or renews that.
	hold(a Address, lease time.Duration) error
	// prepare removes what an earlier process has left of an address, except the address. After an error, the methods below cannot be used.
	prepare(a Address) error
	// resume returns what an earlier process has left of an address. With leftForwarding and leftRetired, it replaces prepare.
	resume(a Address) leftover
	// hardware returns where packets for an address get to this host, zero if it cannot serve connections after another one has taken it.
	hardware(a Address) hardware
	// take makes this host answer for an address that it will hold. Packets of connections that have begun elsewhere go to the former one.
	take(a Address, former hardware) error
	// settle ends that.
	settle(a Address) error
	// retire lets another host answer for an address. This one serves the connections that it has, as long as it holds the address.
	retire(a Address) error
	// hasSeenStrays reports whether such a packet has gone to the former host, or come from the next one.
	hasSeenStrays(a Address, other hardware) (bool, error)
	release(a Address) error
	// disconnect ends the connections through an address that is about to leave this host, as many as it can in a time.
	disconnect(a Address, limit time.Duration) error
	announce(a Address) error
	// greet makes another node and this one find each other again at once.
	greet(node netip.Addr) error
	// ask reports whether another host answers for the address.
	ask(a Address, mark hardware) (answered bool, err error)
	// probe asks once, and does not wait for an answer.
	probe(a Address, mark hardware) error
	// sightings has the packets about the addresses of look, from interfaces on which one has been announced.
	sightings() <-chan Sighting
	// isOwn reports whether an interface of this host has a hardware address.
	isOwn(h hardware) bool
	// network returns the network of an address, without neighbours. ok is false if there is no interface for it.
	network(a Address) (n network, ok bool)
	neighbours(n network) []netip.Addr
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
	options   Options
	began     time.Time
	do        chan func(now time.Time)
	waiting   chan received
	places    atomic.Pointer[[]Place]
	holds     atomic.Bool
	questions atomic.Pointer[Questions]
	stop      context.CancelFunc
	running   sync.WaitGroup

	// Only the goroutine run uses these.
	ctx       context.Context
	elector   *Elector
	host      host
	addrs     []Address
	sent      time.Time
	looked    time.Time
	closing   bool
	abandoned bool            // the addresses belong to the next process
	failing   map[string]bool // what has gone wrong last time, and is logged

	greeted  time.Time   // when lost nodes were greeted last
	greeting atomic.Bool // that goes on

	witnesses  witnesses
	asked      time.Time               // when they were asked last
	neighbours map[string][]netip.Addr // by interface
	listed     time.Time               // when they were read last
}

// received is a standing or a report.
type received struct {
	from     string
	standing *Standing
	report   *Report
}

// New starts a manager without addresses. Close ends it.
func New(o Options) *Manager {
	now := time.Now()
	if o.host == nil {
		o.host = newInterfaces
	}
	ctx, stop := context.WithCancel(context.Background())
	m := &Manager{
		options: o, began: now, do: make(chan func(time.Time)), waiting: make(chan received, maxWaiting), stop: stop, ctx: ctx,
		elector: NewElector(o.Self, uint64(now.UnixMicro()), now), host: o.host(o.Log), failing: make(map[string]bool),
		witnesses: witnesses{cluster: o.Addr, answered: make(map[netip.Addr]time.Time)}, neighbours: make(map[string][]netip.Addr),
	}
	m.questions.Store(new(Questions))
	m.places.Store(&o.Known)
	m.running.Go(m.run)
	return m
}

// Set replaces the addresses. Those that are on an interface of this host already are adopted if adopt is set, because the process
// before has left them to this one, with its memos; otherwise they are removed, since another node may have them.
func (m *Manager) Set(all []Address, adopt bool, memos []Memo) {
	m.call(func(now time.Time) {
		before := m.addrs
		m.addrs = all
		m.elector.Set(all, now)
		m.elector.SetFitness(m.options.Fit()) // before the first standing, and before those of others are acted on
		m.host.look(all)
		for _, a := range all {
			if slices.ContainsFunc(before, func(b Address) bool { return b.IP == a.IP }) {
				continue
			}
			left := leftNothing
			if adopt {
				left = m.host.resume(a)
				memo := Memo{IP: a.IP}
				if i := slices.IndexFunc(memos, func(m Memo) bool { return m.IP == a.IP }); i >= 0 {
					memo = memos[i]
				}
				m.elector.adopt(memo, left, now)
			}
			if left == leftForwarding || left == leftRetired {
				continue
			}
			if err := m.host.prepare(a); err != nil {
				m.options.Log.Warn("open connections through a virtual address will end when it moves: this host cannot pass them on by nftables",
					"address", a.IP.String(), "error", err)
			}
		}
		m.look(now)
		for _, a := range separate(all) {
			known := slices.ContainsFunc(before, func(b Address) bool { return b.Has(a.IP) })
			if present, leased := m.host.has(a.IP); present && leased && !known && !m.elector.Has(a.IP) {
				m.report("release", a, m.host.release(a))
			}
		}
	})
}

// SetWitnesses replaces the addresses that answer whatever happens to the nodes.
func (m *Manager) SetWitnesses(all []netip.Addr) {
	m.call(func(now time.Time) { m.witnesses.configure(all, now) })
}

// askWitnesses asks them now and then, and tells the elector which ones answer.
func (m *Manager) askWitnesses(now time.Time) {
	m.elector.SetWitnessed(m.witnesses.witnessed(now))
	var networks []network
	for _, a := range m.addrs {
		n, ok := m.host.network(a)
		m.elector.SetContact(a.IP, m.witnesses.contact(n.name, now))
		if ok && !slices.ContainsFunc(networks, func(o network) bool { return o.name == n.name }) {
			networks = append(networks, n)
		}
	}
	if now.Sub(m.asked) < witnessInterval-tickInterval/2 {
		return
	}
	m.asked = now
	relist := now.Sub(m.listed) >= neighbourInterval
	if relist {
		m.listed = now
	}
	for i, n := range networks {
		if relist && m.witnesses.automatic(n) {
			// The kernel soon forgets the neighbours of a host that is cut off, which is when they are needed.
			if found := m.host.neighbours(n); len(found) > 0 {
				m.neighbours[n.name] = found
			}
		}
		networks[i].neighbours = m.neighbours[n.name]
	}
	for _, ip := range m.witnesses.round(networks, m.elector.proposals(now), now) {
		m.running.Go(func() {
			answered, err := m.host.ask(Address{IP: ip}, hardware{})
			m.call(func(now time.Time) {
				configured := slices.Contains(m.witnesses.configured, ip)
				if configured {
					m.report("ask for", Address{IP: ip}, err)
				}
				if answered || configured && err != nil { // without the right to ask, nobody is cut off
					m.witnesses.answer(ip, now)
				}
			})
		})
	}
}

// greetLost looks for nodes that were heard before. The kernel itself asks only once a second for the hardware address of a neighbour that
// does not answer, so two owners of an address would hear of each other that much later after a split.
func (m *Manager) greetLost(now time.Time) {
	if now.Sub(m.greeted) < greetInterval || !m.elector.Misses(now) || m.greeting.Swap(true) {
		return
	}
	m.greeted = now
	m.running.Go(func() {
		defer m.greeting.Store(false)
		for _, node := range m.options.Lost() {
			_ = m.host.greet(node) // the kernel asks, too
		}
	})
}

// separate returns all addresses one by one.
func separate(all []Address) (each []Address) {
	for _, a := range all {
		each = append(each, a.each()...)
	}
	return each
}

// Receive handles a standing or a report of another node. It does not block.
func (m *Manager) Receive(from string, b []byte) {
	r := received{from: from}
	var err error
	if r.standing, err = Decode(b); err != nil {
		if r.report, err = DecodeReport(b); err != nil {
			return // of a later version
		}
	}
	select {
	case m.waiting <- r:
	default:
	}
}

// Move gives an address to another node. It returns when the order is on its way.
func (m *Manager) Move(ip netip.Addr, to string) (err error) {
	m.call(func(now time.Time) { err = m.elector.Move(ip, to, now) })
	return err
}

// Holds reports whether this node has addresses that another one would take.
func (m *Manager) Holds() bool { return m.holds.Load() }

// Places returns which node has which address, in the order of the configuration.
func (m *Manager) Places() []Place { return *m.places.Load() }

// Close ends the manager and removes the addresses from this host.
func (m *Manager) Close() {
	m.call(func(now time.Time) {
		m.closing = true
		m.elector.ReleaseAll("this node stops", now)
	})
	m.end()
}

// Questions returns which services have to be probed, and what has been concluded from earlier probes.
func (m *Manager) Questions() *Questions { return m.questions.Load() }

// Memos returns what the process that replaces this one needs to know.
func (m *Manager) Memos() (all []Memo) {
	m.call(func(time.Time) { all = m.elector.Memos() })
	return all
}

// Abandon ends the manager and leaves the addresses and the rules of nftables in the kernel, for the process that replaces this one.
func (m *Manager) Abandon() {
	m.call(func(now time.Time) {
		m.closing, m.abandoned = true, true
		for _, a := range m.addrs {
			if m.elector.Has(a.IP) {
				for _, b := range a.each() {
					m.report("hold", b, m.host.hold(b, replacementLease))
				}
			}
		}
		m.send(now)
		m.send(now) // one may be lost
	})
	m.end()
}

func (m *Manager) end() {
	m.stop()
	m.running.Wait()
}

// call runs f on the manager's goroutine, then what follows from it.
func (m *Manager) call(f func(now time.Time)) {
	done := make(chan struct{})
	select {
	case m.do <- func(now time.Time) { defer close(done); f(now); m.follow(now) }:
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
		case f := <-m.do:
			f(time.Now())
		case r := <-m.waiting:
			now := time.Now()
			if r.report != nil {
				m.elector.ReceiveReport(r.from, r.report, now)
				continue
			}
			m.elector.Receive(r.from, r.standing, now)
			m.follow(now)
		case s := <-m.host.sightings():
			if !m.host.isOwn(s.From) { // Linux answers ARP on all its interfaces in a network
				m.elector.Sighted(s, time.Now())
			}
		case <-tick.C:
			m.tick(time.Now())
		}
	}
}

func (m *Manager) tick(now time.Time) {
	if len(m.addrs) > 0 {
		if now.Sub(m.looked) >= lookInterval {
			m.look(now)
		}
		m.askWitnesses(now)
		m.greetLost(now)
	}
	m.elector.SetFitness(m.options.Fit())
	m.elector.Tick(now)
	m.follow(now)
	m.holds.Store(m.elector.Holds(now))
	m.questions.Store(m.elector.Questions(now))
}

func (m *Manager) look(now time.Time) {
	m.looked = now
	m.host.look(m.addrs)
	for _, a := range m.addrs {
		m.elector.SetHardware(a.IP, m.host.hardware(a))
		usable := true
		for _, b := range a.each() {
			err := m.host.usable(b)
			m.report("have", b, err)
			usable = usable && err == nil
		}
		m.elector.SetUsable(a.IP, usable)
	}
}

// follow does what the elector has decided, and tells the others.
func (m *Manager) follow(now time.Time) {
	if m.abandoned {
		return // a renewal would shorten the lease
	}
	news := false
	for {
		actions, events, more := m.elector.Take()
		news = news || more
		for _, e := range events {
			m.options.Event(e)
		}
		if len(actions) == 0 {
			break
		}
		for _, a := range actions {
			m.act(a, now)
		}
	}
	if news || now.Sub(m.sent) >= BeatInterval {
		m.send(now)
	}
	if news || now.Sub(m.sent) == 0 {
		places := m.elector.Places(now)
		for i, p := range places {
			if j := slices.IndexFunc(m.options.Known, func(k Place) bool { return k.IP == p.IP }); j >= 0 && p.Node == "" && now.Sub(m.began) < silence {
				places[i] = m.options.Known[j]
			}
		}
		m.places.Store(&places)
	}
}

// send sends the report first, so that the others do not take this node for one of an earlier release.
func (m *Manager) send(now time.Time) {
	m.sent = now
	if s := m.elector.fit.Services; len(m.addrs) > 0 || s != nil && s.Announces {
		r := m.elector.Report()
		r.Upgrading, r.Hosts = m.abandoned, m.witnesses.proposals(now)
		m.options.Send(r.Encode())
	}
	if len(m.addrs) > 0 {
		m.options.Send(m.elector.Standing(now).Encode())
	}
}

// act does what the elector has decided at a time.
func (m *Manager) act(a Action, decided time.Time) {
	switch a.Do {
	case Take, Renew:
		began := time.Now() // the lease begins after this
		if began.Sub(decided) > tooLate {
			return // paused meanwhile: the elector has to look again
		}
		if a.Do == Renew && !m.elector.Has(a.IP) && m.lostRules(a.Address) {
			return
		}
		failed := false
		for _, b := range a.each() {
			if a.Do == Take {
				m.report("prepare", b, m.host.take(b, a.Other))
			}
			err := m.host.hold(b, Lease)
			m.report("hold", b, err)
			failed = failed || err != nil
		}
		switch {
		case !failed:
			m.elector.Renewed(a.IP, began)
		case a.Do == Take:
			m.elector.Failed(a.IP, began)
		}
	case Retire:
		if err := m.host.retire(a.Address); err != nil {
			m.report("leave", a.Address, err)
			m.elector.EndService()
		}
	case CheckStrays:
		seen, err := m.host.hasSeenStrays(a.Address, a.Other)
		m.report("look for packets of connections through", a.Address, err)
		m.elector.Strays(a.IP, seen || err != nil, decided)
	case Settle:
		m.report("settle", a.Address, m.host.settle(a.Address))
	case Release, Yield:
		limit := disconnectLimit
		if a.Do == Yield {
			limit = yieldLimit
		}
		for _, b := range a.each() {
			m.release(b, limit)
		}
	case Announce:
		for _, b := range a.each() {
			m.report("announce", b, m.host.announce(b))
		}
	case Ask:
		m.ask(a.each(), a.Other)
	case Probe:
		m.report("probe for", a.Address, m.host.probe(a.Address, a.Other))
	}
}

// lostRules ends the service of a former owner whose rules a firewall reload has deleted: it would answer ARP for the address again.
func (m *Manager) lostRules(a Address) bool {
	_, err := m.host.hasSeenStrays(a, hardware{})
	if err != nil {
		m.report("keep serving connections through", a, err)
		m.elector.EndService()
	}
	return err != nil
}

// ask asks the network for addresses that belong together, all at once. If it answers for one of them, the elector hears so of the first.
func (m *Manager) ask(together []Address, mark hardware) {
	type result struct {
		answered bool
		err      error
	}
	results := make([]result, len(together))
	var asking sync.WaitGroup
	for i, a := range together {
		asking.Go(func() { results[i].answered, results[i].err = m.host.ask(a, mark) })
	}
	m.running.Go(func() {
		asking.Wait()
		m.call(func(now time.Time) {
			answered, known := false, true
			for i, r := range results {
				m.report("ask for", together[i], r.err)
				if errors.Is(r.err, syscall.EPERM) { // it could not announce the address either
					m.elector.Failed(together[0].IP, now)
					return
				}
				answered, known = answered || r.answered, known && r.err == nil
			}
			m.elector.Answered(together[0].IP, answered, known, now)
		})
	})
}

// release removes an address from this host. Its lease ends soon, should that fail.
func (m *Manager) release(a Address, limit time.Duration) {
	if m.closing {
		m.report("end connections through", a, m.host.disconnect(a, limit))
		m.report("release", a, m.host.release(a))
		return
	}
	m.running.Go(func() {
		err := m.host.disconnect(a, limit)
		m.call(func(time.Time) {
			m.report("end connections through", a, err)
			if !m.elector.Has(a.IP) {
				m.report("release", a, m.host.release(a))
			}
		})
	})
}

// report logs an error, once until the same works again.
func (m *Manager) report(what string, a Address, err error) {
	key := what + " " + a.IP.String()
	if err != nil && !m.failing[key] {
		m.options.Log.Error("cannot "+what+" virtual address", "address", a.IP.String(), "error", err)
	}
	m.failing[key] = err != nil
}

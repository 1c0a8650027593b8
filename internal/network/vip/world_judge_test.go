package vip

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/vip/internal/core"
)

// This file compares what clients and operators see with docs/reference/guarantees.md.

const (
	briefTime   = 2 * time.Second  // a fault of this length loses no session
	keptTime    = 6 * time.Second  // nor does this one, unless it silences the session's node while the router responds
	healTime    = time.Second      // after a fault, until new clients are served by one owner
	graceTime   = 7700 * ms        // how long sessions wait if it is unclear whose fault has occurred
	cleanupTime = 15 * time.Second // until a lost connection is closed at both ends

	// The manual does not state these limits.
	resumeTime = 3 * time.Second // after a fault, until sessions get responses again
	settleTime = 9 * time.Second // after any combination of incidents, until everything works
	pooledTime = 4 * time.Second // until a busy client of a dead node is reset, as with keepalived
	arpLimit   = 15              // packets per second, above which ARP inspection disables a port
)

// symptom is a kind of violation.
type symptom string

const (
	sessionReset   symptom = "a connection is reset"
	sessionClosed  symptom = "a connection is closed by its node"
	sessionStalled symptom = "a session gets no response"
	flowMoved      symptom = "a UDP flow reaches another node"
	leftBehind     symptom = "a connection stays open at one end"
	noResets       symptom = "the owner never resets unknown connections"
	lateReset      symptom = "a busy client of a dead node still waits"
	outage         symptom = "new clients are not served"
	localOutage    symptom = "the clients on a former owner do not reach the owner"
	twoOwners      symptom = "several nodes answer"
	needlessMove   symptom = "the address moves without a reason"
	wrongOwner     symptom = "the address is on the wrong node"
	wrongStatus    symptom = "the status is wrong"
	wrongCause     symptom = "an event names a cause that does not fit"
	arpFlood       symptom = "a node exceeds the ARP rate limit"
)

type violation struct {
	symptom
	ip     netip.Addr
	by     *machine // may be nil
	client *client  // may be nil
}

func (v violation) is(symptoms ...symptom) bool { return slices.Contains(symptoms, v.symptom) }

// verdict collects the violations of a run.
type verdict struct {
	seed       uint64      // of the scenario; only simulate sets it
	episode    []*incident // the current one
	firstOwner *machine    // of the first address, at the start of the episode
	ended      bool
	lost       int                          // connections, in the current episode
	losses     int                          // connections and UDP flows, in all episodes
	reported   map[string]bool              // in the current episode
	single     map[netip.Addr]time.Duration // when an address last had at most one owner
	moved      map[netip.Addr]time.Duration
	failure    string          // the first violation that is not a known fault
	known      map[string]bool // by knownFault.name

	unannounced map[netip.Addr]bool // the router was cut off during a change, and has missed its announcements
}

func newVerdict() verdict {
	return verdict{
		reported: make(map[string]bool), known: make(map[string]bool), unannounced: make(map[netip.Addr]bool),
		single: make(map[netip.Addr]time.Duration), moved: make(map[netip.Addr]time.Duration),
	}
}

func (w *world) report(v violation) {
	if w.ended {
		return
	}
	text := fmt.Sprintf("%s: %s", v.ip, v.symptom)
	if v.by != nil {
		text += ", at " + v.by.name
	}
	if v.client != nil {
		text += ", session of " + v.client.home.name
	}
	k := w.resembled(v)
	if k != nil && k.lists(w.seed) {
		w.known[k.name] = true
		if v.is(sessionReset) {
			v.client.explained = true
		}
		text = fmt.Sprintf("KNOWN FAULT %s (%s)", text, k.name)
	} else {
		if k != nil {
			text += " (resembles: " + k.name + ")"
		}
		w.failure = cmp.Or(w.failure, text)
		text = "VIOLATION " + text
	}
	if !w.reported[text] {
		w.reported[text] = true
		w.note("%s", text)
	}
}

// fail reports a violation that no known fault can explain.
func (w *world) fail(text string) {
	w.failure = cmp.Or(w.failure, text)
	w.note("VIOLATION %s", text)
}

// slack is what the setup adds to the guaranteed times.
func (s setup) slack() time.Duration {
	d := s.nodeTimeout + 3*s.nftTime
	if s.drivers {
		d += 2*time.Second + driverTime
	}
	return d
}

// recently reports whether a matching incident is in progress, or has ended within d.
func (w *world) recently(d time.Duration, matches func(*incident) bool) bool {
	since := w.now() - d - w.slack()
	return slices.ContainsFunc(w.history, func(i *incident) bool { return i.ended >= since && matches(i) })
}

func (w *world) count(matches func(*incident) bool) (n int) {
	for _, i := range w.episode {
		if i.began > 0 && matches(i) {
			n++
		}
	}
	return n
}

func ofKind(kinds ...*incidentKind) func(*incident) bool {
	return func(i *incident) bool { return i.is(kinds...) }
}

func isFault(i *incident) bool { return !i.planned }
func mayMove(i *incident) bool { return i.is(move, regroup, restart, failedCondition, penalized) }

// chaotic reports whether several faults have come together, or no node may be left. Only recovery is guaranteed then.
func (w *world) chaotic() bool {
	disables := func(i *incident) bool { return !i.planned || i.is(restart, failedCondition) }
	harmless := len(w.episode) == 2 && w.count(isFault) == 1 && w.count(ofKind(silentRouter, serverOutage)) == 1
	return !harmless && w.count(disables) > 1 && w.recently(settleTime-time.Second, disables)
}

func (w *world) movesPlanned() bool { return w.addrs[0].Preempt || w.count(mayMove) > 0 }

// disturbs reports whether clients may notice an incident. A node that knows no neighbor cannot tell whose fault it is.
func (w *world) disturbs(i *incident) bool {
	harmless := (i.bystander && !w.noNeighbors) || i.is(firewall, duplicate, silentRouter)
	return !i.planned && (!harmless || w.drivers || w.movesPlanned())
}

func (m *machine) hasTraffic() bool {
	return slices.ContainsFunc(m.ips, func(ip netip.Addr) bool {
		return m.now() < m.kernel(ip).expiry() || len(m.kernel(ip).sockets) > 0
	})
}

// mayLose reports whether an exception to "sessions outlast suspicion" applies.
func (w *world) mayLose(c *client) bool {
	moved := w.moved[c.ip()] > c.began-w.slack() || w.routes[c.ip()] != c.home
	hit := w.count(func(i *incident) bool { return i.affects(c.home) }) > 0
	if (w.chaotic() && (moved || hit)) || ((w.exclusive || w.filtered) && moved) {
		return true
	}
	return w.recently(settleTime, func(i *incident) bool {
		limit := keptTime
		if (!w.noNeighbors || w.witnesses != nil) && !i.is(firewall, noClients, noServers) {
			limit = briefTime + max(w.nodeTimeout-core.PeerTimeout, 0)
		}
		long := min(w.now(), i.ended)-i.began > limit && !i.is(switchFault, switchRestart, serverOutage)
		if w.exclusive && (mayMove(i) || i.is(switchFault, switchRestart)) && !w.drivers {
			return true // the sessions can end before the router learns of a move
		}
		fatal := i.is(powerLoss) || (i.fatal && !w.unassigned)
		return i.affects(c.home) && c.began < i.ended && (fatal || (w.disturbs(i) && (long || w.exclusive)))
	})
}

func (w *world) judgeLoss(c *client, s symptom, by *machine) {
	if c.broken > 0 || w.ended {
		return
	}
	c.broken = w.now()
	w.lost++
	w.losses++
	if !w.mayLose(c) {
		w.report(violation{s, c.ip(), by, c})
	}
}

func (w *world) judgeStall(c *client) {
	overdue := func(i *incident) bool { // the flow must have restarted on another node
		return i.failover > 0 && w.now() > i.began+max(w.failoverTime(i)+5*time.Second, settleTime)+w.slack()
	}
	stuck := c.kind == udpData && len(w.episode) == 1 && slices.ContainsFunc(w.ongoing, overdue)
	if stuck || (c.broken == 0 && !w.recently(resumeTime, w.disturbs) && !w.mayLose(c)) {
		w.report(violation{sessionStalled, c.ip(), nil, c})
	}
}

// judgeDetour handles a datagram that reaches another node than the flow's own.
func (w *world) judgeDetour(c *client, to *machine) {
	young := c.began > w.moved[c.ip()]-600*ms-3*w.nftTime // it may be missing from the list before a move
	beganInFault := w.recently(settleTime, func(i *incident) bool { return w.disturbs(i) && c.began > i.began })
	switch {
	case young || beganInFault || w.mayLose(c):
		c.home, c.began = to, w.now()
	case !w.recently(resumeTime, w.disturbs):
		w.report(violation{flowMoved, c.ip(), to, c})
		c.home, c.began = to, w.now()
	}
	if c.home == to {
		w.losses++
	}
}

func (w *world) judgeLeftovers(c *client) {
	if c.broken == 0 || c.explained {
		return
	}
	limit := pooledTime
	if w.noNeighbors && w.witnesses == nil {
		limit = graceTime + time.Second
	}
	if w.suppresses {
		limit = max(limit, 7*time.Second)
	}
	waits := !c.closed && !c.idle && w.now()-c.broken > limit+w.slack()
	if waits && w.nodes > 1 && len(w.episode) == 1 && c.home.suffers(powerLoss) {
		w.report(violation{lateReset, c.ip(), nil, c})
	}
	hinders := func(i *incident) bool { return !i.fatal || len(w.episode) > 1 }
	if w.now()-c.broken > cleanupTime+w.slack() && !w.recently(cleanupTime, hinders) {
		w.report(violation{leftBehind, c.ip(), nil, c})
	}
}

// failoverTime applies the table in docs/reference/virtual-ips.md, with a margin.
func (w *world) failoverTime(i *incident) time.Duration {
	plain := len(w.episode) == 1 && !w.lossy && !w.exclusive && !w.noNeighbors && w.nodeTimeout == 0
	switch {
	case w.nodes == 1:
		return forever
	case i.is(noClients) && w.nodes == 2 && w.noNeighbors && w.witnesses == nil:
		return forever // neither node gets a response
	case i.is(powerLoss, hostPause) && w.suppresses:
		return 6 * time.Second
	case i.is(powerLoss, hostPause) && plain:
		return 750 * ms
	case i.is(crash) && plain:
		return 400 * ms
	}
	return i.failover
}

// judgeNode checks what an operator and a client on a node see of the first address.
func (m *machine) judgeNode() {
	ip := m.ips[0]
	if m.count(ofKind(upgrade)) == 1 && m.count(isFault) == 0 && !m.movesPlanned() &&
		!m.reserved && m.process.manager.Assignments()[0].Node == "" {
		m.report(violation{symptom: wrongStatus, ip: ip, by: m})
	}
	k := m.kernel(ip)
	unfit := m.suffers(restart) || (m.suffers(noServers) && m.now()-m.serversSeen > detectionTime)
	if !unfit || !k.draining || k.diverts || m.now() >= k.expiry() || m.chaotic() {
		m.servedLocally = m.now()
	} else if m.now()-m.servedLocally > healTime+m.slack() {
		m.report(violation{symptom: localOutage, ip: ip, by: m})
	}
}

func (w *world) judgeAddress(ip netip.Addr) {
	interrupts := func(i *incident) bool {
		replaced := i.failover > 0 && w.now() > i.began+w.failoverTime(i)+w.slack() && w.now() < i.ended
		return w.disturbs(i) && (!replaced || w.movesPlanned())
	}
	m := w.routes[ip]
	stolen := m != nil && m.suffers(deaf) && w.now()-m.kernel(ip).attracted < 100*ms+w.slack() // the owner corrects it
	if w.accepting(ip) == nil && !stolen && !w.chaotic() && !w.recently(healTime, interrupts) {
		w.report(violation{symptom: outage, ip: ip, by: m})
	}
	excuses := func(i *incident) bool { return !i.is(upgrade, reload) && !(i.is(deaf) && i.bystander) }
	keeps := ip == w.ips[0] && w.count(isFault) == 1 && w.count(excuses) == 0 && !w.drivers && !w.movesPlanned()
	if keeps && !w.firstOwner.reserved && !w.firstOwner.answers(ip) { // a working owner never yields to a deaf node
		w.report(violation{symptom: wrongOwner, ip: ip, by: m})
	}
	owners := 0
	for _, m := range w.machines {
		if m.answers(ip) {
			owners++
		}
	}
	lingers := w.drivers && w.recently(0, ofKind(upgrade)) // the new process calls its driver again
	if owners < 2 || lingers || slices.ContainsFunc(w.ongoing, isFault) || w.chaotic() {
		w.single[ip] = w.now()
	} else if w.now()-max(w.single[ip], w.moved[ip]) > healTime+w.slack() {
		w.report(violation{symptom: twoOwners, ip: ip})
	}
}

func (w *world) judgeMove(ip netip.Addr) {
	w.moved[ip] = w.now()
	isReason := func(i *incident) bool { return mayMove(i) || (w.disturbs(i) && !i.is(serverOutage)) }
	if w.routes[ip] != nil && !w.addrs[0].Preempt && !w.chaotic() && !w.recently(settleTime, isReason) {
		w.report(violation{symptom: needlessMove, ip: ip})
	}
}

// judgeOutcome checks the owners and the status after an episode.
func (w *world) judgeOutcome() {
	i, ip := w.episode[0], w.ips[0]
	last := slices.IndexFunc(w.episode, func(m *incident) bool { // a move that nothing may undo
		competes := func(i *incident) bool {
			return i != m && !i.is(upgrade, reload) && (!i.is(move) || !i.succeeded || i.ended > m.began)
		}
		return m.is(move) && w.count(competes) == 0
	})
	var want *machine
	switch {
	case last >= 0:
		want = w.episode[last].node
	case len(w.episode) > 1 || w.addrs[0].Preempt:
	case i.failover > 0 && !i.fatal && i.lasts <= briefTime && !w.exclusive && !w.unassigned && len(w.history) < 3:
		want = w.firstOwner
	}
	if want != nil && w.routes[ip] != want {
		w.report(violation{symptom: wrongOwner, ip: ip, by: w.routes[ip]})
	}
	for _, m := range w.machines {
		var wrong netip.Addr
		w.sleepWhile(healTime+w.slack(), func() bool { // a preemption may be in progress
			wrong = m.misreported()
			return wrong.IsValid()
		})
		if wrong.IsValid() {
			w.report(violation{symptom: wrongStatus, ip: wrong, by: m})
		}
	}
}

// judgeCommand checks that a script's connections after a move cannot reach a node that is about to close them.
func (m *machine) judgeCommand(i *incident) {
	answers := func(other *machine) bool { return other.answers(m.ips[0]) }
	if i.succeeded && m.exclusive && !m.drivers && m.count(isFault) == 0 {
		m.sleep(10 * ms) // the removal of the address
		if m.count(mayMove) == 1 && slices.ContainsFunc(m.peers, answers) {
			m.report(violation{symptom: twoOwners, ip: m.ips[0]})
		}
	}
}

// judgeResets checks that a client of which no node knows would not wait forever.
func (w *world) judgeResets() {
	for _, ip := range w.ips {
		withholds := func() bool { return w.now() < w.routes[ip].kernel(ip).withheld }
		w.sleepWhile(cleanupTime, withholds)
		if withholds() {
			w.report(violation{symptom: noResets, ip: ip})
		}
	}
}

// misreported returns an address for which a node shows a problem or the wrong owner, if there is one.
func (m *machine) misreported() netip.Addr {
	manager := m.process.manager
	var all []Diagnosis
	m.unlocked(m.name, func() { all = manager.Diagnose() })
	for _, d := range all {
		if !d.Owned || d.Rival != "" || d.Fault != "" {
			return d.IP
		}
	}
	for _, a := range manager.Assignments() {
		if owner := m.routes[a.IP]; owner == nil || a.Node != owner.name {
			return a.IP
		}
	}
	return netip.Addr{}
}

func (m *machine) countARP() {
	if len(m.ips) > 1 || m.drivers {
		return
	}
	m.arpSent = slices.DeleteFunc(m.arpSent, func(at time.Duration) bool { return m.now()-at >= time.Second })
	m.arpSent = append(m.arpSent, m.now())
	if len(m.arpSent) > arpLimit {
		m.report(violation{symptom: arpFlood, ip: m.ips[0], by: m})
	}
}

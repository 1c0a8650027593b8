package vip

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// This file compares what clients and operators see with docs/reference/guarantees.md.

const (
	briefTime   = 2 * time.Second  // a fault of this length loses no session
	healTime    = time.Second      // after a fault, until new clients are served by one owner
	graceTime   = 7700 * ms        // how long sessions wait for a silent node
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
	lateReset      symptom = "a busy client of a dead node still waits"
	outage         symptom = "new clients are not served"
	twoOwners      symptom = "several nodes answer"
	needlessMove   symptom = "the address moves without a reason"
	wrongOwner     symptom = "the address is on the wrong node"
	wrongStatus    symptom = "the status is wrong"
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
	episode  []*incident // the current one
	ended    bool
	reported map[string]bool              // in the current episode
	single   map[netip.Addr]time.Duration // when an address last had at most one owner
	moved    map[netip.Addr]time.Duration
	failure  string          // the first violation that is not a known fault
	known    map[string]bool // by knownFault.name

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
	if i := slices.IndexFunc(knownFaults, func(k knownFault) bool { return k.explains(w, v) }); i >= 0 {
		w.known[knownFaults[i].name] = true
		if v.is(sessionReset) {
			v.client.explained = true
		}
		text = fmt.Sprintf("KNOWN FAULT %s (%s)", text, knownFaults[i].name)
	} else {
		w.failure = cmp.Or(w.failure, text)
		text = "VIOLATION " + text
	}
	if !w.reported[text] {
		w.reported[text] = true
		w.note("%s", text)
	}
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
func mayMove(i *incident) bool { return i.is(move, restart, failedCondition, penalized) }

// chaotic reports whether several faults have come together, or no node may be left. Only recovery is guaranteed then.
func (w *world) chaotic() bool {
	disables := func(i *incident) bool { return !i.planned || i.is(restart, failedCondition) }
	return w.count(disables) > 1 && w.recently(settleTime-time.Second, disables)
}

func (w *world) movesPlanned() bool { return w.addrs[0].Preempt || w.count(mayMove) > 0 }

// disturbs reports whether clients may notice an incident. A new process cannot tell whose fault it is.
func (w *world) disturbs(i *incident) bool {
	harmless := (i.bystander && !i.node.had(upgrade)) || i.is(firewall)
	return !i.planned && (!harmless || w.drivers || w.movesPlanned())
}

func (m *machine) hasTraffic() bool {
	return slices.ContainsFunc(m.ips, func(ip netip.Addr) bool { return m.now() < m.kernel(ip).expiry() })
}

// mayLose reports whether an exception to "sessions outlast suspicion" applies.
func (w *world) mayLose(c *client) bool {
	if w.chaotic() || (w.drivers && w.moved[c.ip()] > c.began-w.slack()) {
		return true
	}
	return w.recently(settleTime, func(i *incident) bool {
		long := min(w.now(), i.ended)-i.began > briefTime && !i.is(switchFault, switchRestart, serverOutage)
		return i.affects(c.home) && c.began < i.ended && (i.fatal || (w.disturbs(i) && (long || w.drivers)))
	})
}

func (w *world) judgeLoss(c *client, s symptom, by *machine) {
	if c.broken > 0 {
		return
	}
	c.broken = w.now()
	if !w.mayLose(c) {
		w.report(violation{s, c.ip(), by, c})
	}
}

func (w *world) judgeStall(c *client) {
	if c.broken == 0 && !w.recently(resumeTime, w.disturbs) && !w.mayLose(c) {
		w.report(violation{sessionStalled, c.ip(), nil, c})
	}
}

// judgeDetour handles a datagram that reaches another node than the flow's own.
func (w *world) judgeDetour(c *client, to *machine) {
	young := c.began > w.moved[c.ip()]-time.Second-w.slack() // it may be missing from the list before a move
	beganInFault := w.recently(settleTime, func(i *incident) bool { return w.disturbs(i) && c.began > i.began })
	switch {
	case young || beganInFault || w.mayLose(c):
		c.home, c.began = to, w.now()
	case !w.recently(resumeTime, w.disturbs):
		w.report(violation{flowMoved, c.ip(), to, c})
		c.home, c.began = to, w.now()
	}
}

func (w *world) judgeLeftovers(c *client) {
	if c.broken == 0 || c.explained {
		return
	}
	waits := !c.closed && !c.idle && w.now()-c.broken > pooledTime+w.slack()
	if waits && len(w.episode) == 1 && c.home.suffers(powerLoss) {
		w.report(violation{lateReset, c.ip(), nil, c})
	}
	hinders := func(i *incident) bool { return !i.fatal || len(w.episode) > 1 }
	if w.now()-c.broken > cleanupTime+w.slack() && !w.recently(cleanupTime, hinders) {
		w.report(violation{leftBehind, c.ip(), nil, c})
	}
}

func (w *world) judgeAddress(ip netip.Addr) {
	interrupts := func(i *incident) bool {
		replaced := i.failover > 0 && w.now() > i.began+i.failover+w.slack() && w.now() < i.ended
		return w.disturbs(i) && (!replaced || w.movesPlanned())
	}
	m := w.routes[ip]
	stolen := m != nil && m.suffers(deaf) && w.now()-m.kernel(ip).attracted < 100*ms+w.slack() // the owner corrects it
	if w.accepting(ip) == nil && !stolen && !w.chaotic() && !w.recently(healTime, interrupts) {
		w.report(violation{symptom: outage, ip: ip, by: m})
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

// judgeOutcome checks the owners and the status after an episode. before has owned the first address.
func (w *world) judgeOutcome(before *machine) {
	i, ip := w.episode[0], w.ips[0]
	var want *machine
	switch {
	case len(w.episode) > 1 || w.addrs[0].Preempt:
	case i.is(move):
		want = i.node
	case i.failover > 0 && !i.fatal && i.lasts <= briefTime && !w.drivers && len(w.history) < 3:
		want = before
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

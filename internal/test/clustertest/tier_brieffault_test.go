//go:build system && !race

package clustertest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// interruption is a kind of fault that kills no process.
type interruption string

const (
	pause         interruption = "pause" // as of a virtual machine: the processes stop, and all frames are dropped
	lostCarrier   interruption = "lost carrier"
	droppedFrames interruption = "dropped frames"
	inboundLoss   interruption = "inbound loss"
	outboundLoss  interruption = "outbound loss"
)

// briefFaults are all interruptions of all parts of a tier. None of them may lose a session.
var briefFaults = func() (events []*event) {
	hasStandby := func(c *tier) bool { return c.size > 1 && !c.bgp }
	for _, kind := range []interruption{pause, lostCarrier, droppedFrames, inboundLoss, outboundLoss} {
		atNode := func(a *action) { a.interruptNode(kind, a.drawDuration(briefTime)) }
		atServer := func(a *action) { a.interruptServer(kind) }
		events = append(events,
			&event{string(kind) + " at the owner", nodeFault, 2, nil, atNode},
			&event{string(kind) + atStandby, nodeFault, 1, hasStandby, atNode},
			&event{string(kind) + " at a server", serverFault, 1, nil, atServer})
	}
	for _, kind := range []interruption{lostCarrier, droppedFrames} {
		atSwitch := func(a *action) { a.interruptSwitch(kind) }
		events = append(events, &event{string(kind) + " at the switch", nodeFault, 2, nil, atSwitch})
	}
	return events
}()

// drawBriefStep draws a brief fault. A planned change overlaps a third of them.
func (c *tier) drawBriefStep(r *rand.Rand) *step {
	events := []*event{c.drawEvent(r, briefFaults)}
	if r.IntN(3) == 0 {
		isExclusive := func(e *event) bool { return e.class == exclusive }
		events = append(events, c.drawEvent(r, slices.DeleteFunc(slices.Clone(plannedChanges), isExclusive)))
	}
	return c.stepAt(r, events...)
}

// atStandby ends the name of an event whose victim is not the owner.
const atStandby = " at a standby"

// stepAt returns a step whose victim is the node that the name of the first event says. With BGP, all nodes are owners.
func (c *tier) stepAt(r *rand.Rand, events ...*event) *step {
	s := &step{events: events, seeds: []uint64{r.Uint64(), r.Uint64()}}
	s.delay = time.Duration(r.IntN(2500)) * time.Millisecond
	victim, other := r.IntN(c.size), 1+r.IntN(max(1, c.size-1))
	if !c.bgp {
		victim = c.ownerIndex()
		s.owner = c.nodes[victim]
	}
	if strings.HasSuffix(events[0].name, atStandby) {
		victim = (victim + other) % c.size
	}
	s.victim = c.nodes[victim]
	s.admin = c.nodes[(victim+other)%c.size]
	return s
}

func (s *step) isBrief() bool { return slices.Contains(briefFaults, s.events[0]) }

// drawDuration favors the longest fault.
func (a *action) drawDuration(longest time.Duration) time.Duration {
	return pick(a, []time.Duration{300 * time.Millisecond, longest / 2, longest * 3 / 4, longest, longest})
}

// link is a port of a switch.
type link struct {
	network *weirtest.Network
	port    string
}

func (n *node) links() []link {
	return slices.Compact([]link{{n.tier.site.front, n.frontPort}, {n.tier.site.back, n.host.Port}})
}

// set begins or ends the interruption of links.
func (kind interruption) set(links []link, active bool) {
	rules := make(map[*weirtest.Network]string)
	for _, l := range links {
		switch {
		case kind == lostCarrier:
			l.network.SetPort(l.port, !active)
		case !active:
			rules[l.network] = ""
		case kind == inboundLoss:
			rules[l.network] += fmt.Sprintf("oifname %s drop\n", l.port)
		case kind == outboundLoss:
			rules[l.network] += fmt.Sprintf("iifname %s drop\n", l.port)
		default:
			rules[l.network] += drop(l.port, "")
		}
	}
	for network, text := range rules {
		network.Filter(text)
	}
}

func (a *action) interruptNode(kind interruption, d time.Duration) {
	if a.victimServes() || a.uses(addressDriver) {
		a.allowBriefOutage()
	}
	signal := func(s syscall.Signal) {
		if kind == pause {
			a.victim.signal(s)
		}
	}
	a.interrupt(fmt.Sprintf("%s at %s", kind, a.victim.name), d, briefTime+slack, func() {
		signal(syscall.SIGSTOP)
		kind.set(a.victim.links(), true)
	}, func() {
		kind.set(a.victim.links(), false)
		signal(syscall.SIGCONT)
	})
	a.awaitHandBack()
}

func (a *action) interruptSwitch(kind interruption) {
	var links []link
	for _, n := range a.nodes {
		links = append(links, n.links()...)
	}
	a.allowBriefOutage()
	a.interrupt(string(kind)+" at the switch", a.drawDuration(briefTime), briefTime+slack,
		func() { kind.set(links, true) }, func() { kind.set(links, false) })
	a.awaitHandBack()
}

// interruptServer interrupts a machine with all its servers, for less than the detection time. If there is a database,
// it is the machine of the primary.
func (a *action) interruptServer(kind interruption) {
	machine := a.rand.IntN(len(a.site.machines))
	if a.db != nil {
		machine = slices.Index(a.db.servers, a.db.primary)
	}
	var paused []*server
	for _, s := range a.services() {
		if one := s.servers[machine]; kind == pause && one.hang != nil {
			paused = append(paused, one)
		}
	}
	limit, longest := detectionTime, detectionTime*4/5
	if a.readme { // a client that retransmits for longer would lose its patience
		limit, longest = defaultDetectionTime, patience/3
	}
	links := []link{{a.site.back, a.site.machines[machine].Port}}
	a.open(window{kind: outageWindow})
	what := fmt.Sprintf("%s at the machine of %s", kind, a.app.servers[machine].name)
	a.interrupt(what, a.drawDuration(longest), limit, func() {
		for _, one := range paused {
			one.hang()
		}
		kind.set(links, true)
	}, func() {
		kind.set(links, false)
		for _, one := range paused {
			one.restore()
		}
	})
}

// allowBriefOutage opens the windows of a brief fault that clients notice. Requests may fail and the address may move.
// Sessions may end only with a move, and only in the setups in which a former owner cannot serve them.
func (a *action) allowBriefOutage() {
	for _, kind := range []windowKind{outageWindow, moveWindow, splitWindow} {
		a.open(window{kind: kind})
	}
	if a.bgp {
		return
	}
	moved := window{kind: lossWindow, onlyMoved: true, alsoMoving: true, onlyRelayed: a.outlivesNode()}
	if !a.handsOn() {
		a.open(moved)
	}
	if a.echo != nil && !a.handsOnFlows() {
		moved.service = a.echo
		a.open(moved)
	}
}

// interrupt applies a fault for a time. If a busy machine prolongs it to the limit, it does not count as brief.
func (a *action) interrupt(what string, d, limit time.Duration, fail, heal func()) {
	a.ringBroken.Store(false)
	a.keepConnections.Store(true)
	defer a.keepConnections.Store(false)
	flows := a.latestFlows()
	a.keepSessions()
	a.note("%s for %v", what, d)
	began := time.Now()
	fail()
	time.Sleep(time.Until(began.Add(d)))
	heal()
	a.note("the fault is over")
	if took := time.Since(began); took >= limit {
		a.note("the machine has stalled, so the fault took %v", took.Round(time.Millisecond))
		a.open(window{kind: lossWindow})
	}
	time.Sleep(healTime) // checks and heartbeats can still time out
	a.expectFlows(flows)
	a.awaitReplies()
}

// awaitReplies waits until the current request of each TCP session has succeeded or failed. Otherwise, further faults
// could drop each of its retransmissions, and the client would give up a session that weir has kept.
func (a *action) awaitReplies() {
	now := time.Now()
	weirtest.Poll(patience, func() bool {
		for _, began := range a.awaitingReply.Range {
			if began.(time.Time).Before(now) {
				return false
			}
		}
		return true
	})
}

// keepSessions begins a fault that must lose no session.
func (a *action) keepSessions() {
	a.open(window{kind: keepWindow})
	a.keepsSessions.Store(true)
}

// latestFlows returns the last successful request of each UDP client.
func (c *tier) latestFlows() map[string]attempt {
	flows := make(map[string]attempt)
	c.record(func() {
		for _, a := range c.attempts {
			if a.service == c.echo && a.err == nil {
				flows[a.client] = a
			}
		}
	})
	return flows
}

// firstResponse returns when a UDP client first had a response after a time, or that time if it had none.
func (c *tier) firstResponse(client string, after time.Time) time.Time {
	responded := func(a attempt) bool {
		return a.service == c.echo && a.client == client && a.err == nil && a.end.After(after)
	}
	first := after
	c.record(func() {
		if i := slices.IndexFunc(c.attempts, responded); i >= 0 {
			first = c.attempts[i].end
		}
	})
	return first
}

// expectFlows records the loss of each flow that does not return to its server and source port. Another node may serve
// its client in between.
func (a *action) expectFlows(flows map[string]attempt) {
	since := time.Now()
	deadline := since.Add(patience)
	for client, before := range flows {
		var now attempt
		returned := func() bool {
			now = a.latestFlows()[client]
			return now.end.After(since) && now.server == before.server && now.source == before.source
		}
		l := loss{before, attempt{service: a.echo, start: a.started, end: since}}
		if a.isExcused(l) || weirtest.Poll(time.Until(deadline), returned) {
			continue
		}
		l.last.end = a.firstResponse(client, since) // the client may have waited for a lost datagram until a later event
		l.last.err = fmt.Errorf("the flow from %s continues from %s to %s", before.source, now.source, now.server.name)
		a.lost(l)
	}
}

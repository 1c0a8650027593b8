package core

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/vip/internal/wire"
)

const (
	// replicationWait is how long a planned move waits at most at the gate.
	replicationWait = 1500 * time.Millisecond
	// listWait is how long after a move the next move waits at most for the previous owner's list. It must leave a part
	// of replicationWait for the replication, which begins afterwards so that it includes the latest flows.
	listWait = time.Second
	// takeoverWait is how long a successor waits at most for the lists of earlier owners.
	takeoverWait = successorTimeout / 2
	// pauseAfterUpgrade is how long a new process needs to rejoin the cluster. It also outlasts the validity of a list
	// of flows that only the old process has received.
	pauseAfterUpgrade = StartupDelay

	// maxLeaving limits the concurrent moves that drain connections, because both nodes load rules for each of them.
	maxLeaving = 32
	// busySuccessorTimeout replaces successorTimeout with many addresses.
	busySuccessorTimeout = 3 * time.Second
)

// plannedMove is a reason to hand an address over. The zero value means none.
type plannedMove struct {
	to       string
	cause    Cause
	reason   string
	optional bool // the owner serves well, so the move can wait for the end of an upgrade
}

// considerMove starts the most urgent move that passes the gate. A move in progress keeps its successor, which may
// already be taking the address.
func (e *Elector) considerMove(a *address, now time.Time) {
	crowded := e.leaving+e.backlog >= maxLeaving && a.mac != (wire.MAC{})
	switch {
	case a.taking(): // the other nodes could not see a move, because the heartbeats do not show this owner yet
		return
	case !a.leaves() && crowded && a.Requested == "":
		return
	case !a.leaves():
	case e.expectsSuccessor(a, now):
		return
	case a.Driver != nil: // the successor's calls may have had an effect
		e.leaving--
		e.reacquire(a, CauseTimeout, now)
	default:
		e.leaving--
		e.keep(a, CauseTimeout, now)
	}
	for _, find := range [...]func(*Elector, *address, time.Time) plannedMove{
		requestedMove, necessaryMove, healthierMove, handBack, preemption,
	} {
		m := find(e, a, now)
		if m.to == "" || (m.optional && e.awaitsUpgrade(a, m.to, now)) {
			continue
		}
		if e.passesGate(a, m, now) {
			e.startMove(a, m, now)
		}
		return
	}
	a.Deferred = trueSince(a.Deferred, necessaryMove(e, a, now).reason != "" && e.missesCandidate(a, now), now)
}

// expectsSuccessor reports whether a move may still succeed. Its timeout is for the successor's response, so it runs
// neither while this node is paused, nor while the successor reports that it is preparing its host.
func (e *Elector) expectsSuccessor(a *address, now time.Time) bool {
	a.GiveUpAt = later(a.GiveUpAt, e.Resumed.Add(successorTimeout))
	p := e.Peers[a.Successor]
	prepares := p != nil && p.counts(a) && p.isPending(a.IP) && !slices.Contains(a.holders, p)
	if prepares && !a.Ownership.heldFor(AddressLeaving, acquirePatience, now) {
		a.GiveUpAt = later(a.GiveUpAt, now.Add(successorTimeout))
	}
	return !a.Replaced.IsZero() || now.Before(a.GiveUpAt)
}

// necessaryMove moves the address of a node that may not own it.
func necessaryMove(e *Elector, a *address, now time.Time) plannedMove {
	m := plannedMove{cause: CauseNotReady, reason: e.ineligible()}
	if m.reason == "" {
		m = plannedMove{cause: CauseConditionFailed, reason: a.conditions.Failure}
	}
	if m.reason != "" {
		m.to = e.choose(a, e.loads(), now, e.self)
	}
	return m
}

// hasSuccessor reports whether a peer can take an address, or the gate still waits for one.
func (e *Elector) hasSuccessor(a *address, now time.Time) bool {
	return e.choose(a, e.loads(), now, e.self) != "" ||
		(e.missesCandidate(a, now) && !heldFor(a.Deferred, replicationWait, now))
}

// missesCandidate reports whether a peer may only seem unable to take an address: it is being upgraded, or this process
// has not had the time to hear it since its start or pause.
func (e *Elector) missesCandidate(a *address, now time.Time) bool {
	listens := now.Sub(later(e.started, e.Resumed)) <= PeerTimeout
	return slices.ContainsFunc(e.sorted, func(p *peer) bool {
		return (e.inUpgrade(p, now) || (p.State == PeerSilent && listens)) && !a.unknownTo(p)
	})
}

// passesGate reports whether a move may begin: no node is being upgraded, the previous move is complete, and the other
// nodes know this node's flows. A move waits for that at most for replicationWait.
func (e *Elector) passesGate(a *address, m plannedMove, now time.Time) bool {
	from, previous := e.owner(a) // an owner stops leaving only when it sees its successor as the owner
	// With a driver, the next move ends that owner's lingering, unless it returns the address to that owner.
	arriving := previous.Role == wire.Leaving && (a.Driver == nil || from.Name != m.to)
	// Only this node can forward that owner's sessions. Their list is sent after the takeover, however long that took.
	unlisted := a.Former.Previous != "" && now.Sub(a.Ownership.Since) < listWait
	e.replicating = e.replicating || !unlisted
	waits := arriving || unlisted || !e.replicated || e.awaitsUpgrade(a, m.to, now)
	a.Deferred = trueSince(a.Deferred, waits, now)
	return !waits || heldFor(a.Deferred, replicationWait, now)
}

// AwaitsReplication reports whether the last Tick has found a move that waits for Replicated.
func (e *Elector) AwaitsReplication() bool { return e.replicating }

// Replicated records that the other nodes now know the flows that they would take over.
func (e *Elector) Replicated(now time.Time) {
	e.replicated = true
	for _, a := range e.addrs {
		if a.owns() && !a.Deferred.IsZero() {
			e.considerMove(a, now)
		}
	}
	e.replicated, e.replicating = false, false
}

// startMove records what later decisions need to know about a move, and begins it.
func (e *Elector) startMove(a *address, m plannedMove, now time.Time) {
	switch m.cause {
	case CauseOperator:
		if !e.hasOtherOwner(a) { // that node would take the repetition for a new request, and repeat it in turn
			e.Moves.add(a.IP, m.to, now) // for the pin, if the target misses the request or is upgraded
		}
	case CauseHandBack:
		if slices.Contains(a.drainers, e.Peers[m.to]) { // its list may not have arrived
			a.Former.Recent = recentFilter{newFlowFilter(a, now), now}
		}
		a.StandIn.end(now)
	case CausePreemption:
		expired := func(t time.Time) bool { return now.Sub(t) > preemptWindow }
		a.Preemptions = append(slices.DeleteFunc(a.Preemptions, expired), now)
	}
	e.handOver(a, m, now)
}

// handOver names a successor.
func (e *Elector) handOver(a *address, m plannedMove, now time.Time) {
	e.setOwnership(a, AddressLeaving, m.cause, now)
	a.LeavingData = LeavingData{Successor: m.to, GiveUpAt: now.Add(successorTimeout)}
	if e.hasTable() {
		a.GiveUpAt = now.Add(busySuccessorTimeout)
	}
	a.Requested, a.Deferred = "", time.Time{}
	e.leaving++
	e.report(a, Event{Kind: Moving, Node: m.to, Cause: m.cause, Reason: m.reason})
}

// Offer is an address that its owner is handing over to this node.
type Offer struct {
	Address
	From string
}

// Offers returns the addresses that the next Tick may take in a planned move; see SetOfferedFlows.
func (e *Elector) Offers() (all []Offer) {
	for _, a := range e.addrs {
		if p, c := e.owner(a); !a.holds() && c.Role == wire.Leaving && c.Node == e.id {
			a.OfferedFlows = nil
			all = append(all, Offer{a.Address, p.Name})
		}
	}
	return all
}

// SetOfferedFlows sets the UDP flows that the owner of an offered IP address has listed for the move. That list
// also has the flows for which the owner has only stood in, so the sessions of this node's drain take precedence.
func (e *Elector) SetOfferedFlows(ip netip.Addr, flows []wire.Flow) {
	a := e.find(ip)
	if a == nil {
		return
	}
	flows = slices.DeleteFunc(slices.Clone(flows), flowFilter{Foreign: a.Drain.Listed}.excludes)
	if len(flows) > 0 {
		a.OfferedFlows = append(a.OfferedFlows, &wire.SessionList{IP: ip, UDP: flows})
	}
}

// defersTakeover reports whether a successor could not announce the address now, or lacks the list of an earlier owner,
// and so would serve that node's UDP flows itself. A second holder is an earlier owner whose latest heartbeat is lost.
func (e *Elector) defersTakeover(a *address, now time.Time) bool {
	switch {
	case heldFor(a.Offered, takeoverWait, now):
		return false
	case !e.Budgets.of(a.network).allows(announcePackets*a.size(), urgent, now):
		return true
	case a.mac == wire.MAC{}:
		return false
	}
	owner, _ := e.owner(a)
	return slices.ContainsFunc(a.holders, func(p *peer) bool { return p != owner && p.counts(a) }) ||
		slices.ContainsFunc(a.drainers, func(p *peer) bool {
			return p.counts(a) && e.reportOf(p).SendsLists() && a.Lists.completed(p.Name, &a.Address).IsZero()
		})
}

// successorMayWait reports whether a move between two other nodes is slow enough to be waiting for this node's list.
func (a *address) successorMayWait(now time.Time) bool {
	return heldFor(a.Offered, TickInterval, now) && !heldFor(a.Offered, takeoverWait, now)
}

// PauseMoves begins or extends the pause of moves for an upgrade of this node.
func (e *Elector) PauseMoves(now time.Time) {
	e.out.Changed = e.out.Changed || !e.pausesMoves()
	e.PausedUntil = now.Add(pauseAfterUpgrade)
}

func (e *Elector) pausesMoves() bool { return e.Ticked.Before(e.PausedUntil) }

// AwaitsUpgrade reports whether a move would have to wait for an upgrade.
func (e *Elector) AwaitsUpgrade(ip netip.Addr, to string, now time.Time) bool {
	a := e.find(ip)
	return a != nil && e.awaitsUpgrade(a, to, now)
}

// awaitsUpgrade reports whether this node, the owner of an address or the target of its move pauses moves.
func (e *Elector) awaitsUpgrade(a *address, to string, now time.Time) bool {
	pauses := func(p *peer) bool { return e.inUpgrade(p, now) }
	target := e.Peers[to]
	return e.pausesMoves() || (target != nil && pauses(target)) || slices.ContainsFunc(a.holders, pauses)
}

// inUpgrade reports whether a peer's process is being replaced, or its new process is still rejoining the cluster.
func (e *Elector) inUpgrade(p *peer, now time.Time) bool {
	return e.announcesUpgrade(p, now) || (p.heard() && cmp.Or(e.reportOf(p), new(wire.Report)).PausesMoves)
}

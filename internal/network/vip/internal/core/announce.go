package core

import (
	"net/netip"
	"time"
)

// announceSchedule is when a new owner announces an address; afterwards it does so every announceInterval. The second
// announcement corrects neighbors that got replies from both owners during the move.
var announceSchedule = [...]time.Duration{
	0, overlap, 1100 * time.Millisecond, 3 * time.Second, 5 * time.Second, 10 * time.Second,
}

const announceInterval = time.Minute

// restartAnnouncements repeats announceSchedule.
func (a *address) restartAnnouncements(now time.Time) {
	a.Attractions++
	a.Announcements = 0
	a.NextAnnounce = now
}

// awaitBacklog delays a repeated announcement until the heartbeats that were queued during a pause have been read. The
// last of them may be from a new owner, whose connections this host would reset.
func (a *address) awaitBacklog(now time.Time) {
	if a.Announced {
		a.NextAnnounce = later(a.NextAnnounce, now.Add(backlogTime))
	}
}

// Announce sends the next announcement of an address now, if this node owns it and the budget has room.
func (e *Elector) Announce(ip netip.Addr, now time.Time) {
	if a := e.find(ip); a != nil {
		a.NextAnnounce = now
		e.announceIfDue(a, now)
	}
}

// announceIfDue follows announceSchedule, and corrects the host of a dead process. Only a confirmed owner announces,
// and only once its host would not reset another node's connections.
func (e *Elector) announceIfDue(a *address, now time.Time) {
	scheduled := !now.Before(a.NextAnnounce)
	if a.Ownership.State != AddressOwned || (!scheduled && !a.Remnant.correctionDue(now)) {
		return
	}
	if e.updateFilter(a, now) {
		e.touch(a)
	}
	if a.Withholds && !a.filtered {
		return
	}
	u := claiming
	switch {
	case !a.Announced:
		u = mandatory
	case a.Announcements == 0:
		u = vital
	}
	if !e.Budgets.of(a.network).spend(announcePackets*a.size(), u, now) {
		return
	}
	e.emit(Announce, a)
	a.Announced = true
	a.Remnant.Corrected = now
	if !scheduled {
		return
	}
	a.Announcements++
	a.NextAnnounce = now.Add(announceInterval)
	if a.Announcements < len(announceSchedule) {
		a.NextAnnounce = now.Add(announceSchedule[a.Announcements] - announceSchedule[a.Announcements-1])
	}
}

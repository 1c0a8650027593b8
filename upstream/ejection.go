package upstream

import (
	"math"
	"time"
)

// MaxEjectionTime is the maximum length of an ejection.
const MaxEjectionTime = 300 * time.Second

// ejectionLimit returns how many of n backends may be ejected at the same time: the given percentage, but at least one
// of two or more, because a small pool would round down to none. A single backend is never ejected.
func ejectionLimit(n, percent int) int {
	if n < 2 {
		return 0
	}
	return max(1, n*min(percent, 100)/100)
}

// updateEjections ends ejections whose time is over or whose backend has recovered, and ejects backends with too many
// failures, within the limits. It returns when the next ejection ends; zero = none. If the limits prevent an ejection, it
// is not postponed: the backend must fail as often again.
func updateEjections(o *Options, backends []*Backend, epoch, now time.Time) (next time.Time) {
	e := ejector{options: o, backends: backends, epoch: epoch, now: now, checkIgnored: ignoresCheck(o, backends)}
	for _, b := range backends {
		recovered := b.recovered.Swap(false)
		if s := b.status.Load(); s.Ejected() && (recovered || o.Passive.MaxFailedAttempts <= 0 || !now.Before(s.EjectedUntil)) {
			b.readmit(now)
		}
	}
	e.count()
	for _, b := range backends {
		if b.ejectionDue.Load() {
			e.consider(b)
			b.ejectionDue.Store(false) // last, so that failures before the ejection are not counted again
		}
	}
	for _, b := range backends {
		switch s := b.status.Load(); {
		case !s.Ejected():
		case e.needs(b):
			b.readmit(now)
		default:
			next = earlier(next, s.EjectedUntil)
		}
	}
	return next
}

// ejector decides on the ejections of one Update.
type ejector struct {
	options  *Options
	backends []*Backend
	epoch    time.Time // of the pool
	now      time.Time
	checkIgnored

	serving int // backends in rotation
	usable  int
	ejected int // includes draining backends, which may come back before the ejection ends

	preferred       int  // the best rank of a backend that passes its health check; noRank for UDP
	usablePreferred int  // usable backends with that rank
	working         int  // the best rank of a usable backend that has not failed recently
	workingRemote   int  // the same for the backends of other zones
	stuck           bool // a backend cannot be ejected, although all usable backends fail
}

// rank returns the priority of a backend. With ActiveStandby, all other backends are backups of the active one.
func (e *ejector) rank(b *Backend) int {
	switch {
	case !e.options.ActiveStandby:
		return b.status.Load().Priority
	case b == e.options.Active:
		return 0
	}
	return 1
}

// noRank is worse than any rank.
const noRank = math.MaxInt

func (e *ejector) count() {
	e.preferred = noRank
	e.working = noRank
	e.workingRemote = noRank
	for _, b := range e.backends {
		s := e.status(b)
		if s.Ejected() {
			e.ejected++
		}
		if !s.inRotation() {
			continue
		}
		e.serving++
		if s.Health == Up && !e.options.Datagrams {
			e.preferred = min(e.preferred, e.rank(b))
		}
		if s.usable() && !e.failedRecently(b) {
			e.working = min(e.working, e.rank(b))
			if e.options.Zones.isRemote(b) {
				e.workingRemote = min(e.workingRemote, e.rank(b))
			}
		}
	}
	for _, b := range e.backends {
		if s := e.status(b); s.usable() && !s.Unproven {
			e.addUsable(b, 1)
		}
	}
}

// failedRecently reports whether a backend's last connection has failed, within the time of an ejection. An older failure
// says nothing about a backup, which has had no connection since.
func (e *ejector) failedRecently(b *Backend) bool {
	failed := e.epoch.Add(time.Duration(b.failedAt.Load()))
	return b.failures.Load() > 0 && e.now.Sub(failed) <= e.options.Passive.EjectionTime
}

func (e *ejector) addUsable(b *Backend, n int) {
	e.usable += n
	if e.rank(b) == e.preferred {
		e.usablePreferred += n
	}
}

// consider ejects a backend that has failed too often, if the limits allow it.
func (e *ejector) consider(b *Backend) {
	switch {
	case e.options.Passive.MaxFailedAttempts <= 0 || !e.status(b).usable():
	case e.mayEject(b):
		b.eject(e.options.Passive.EjectionTime, e.now)
		e.ejected++
		e.addUsable(b, -1)
	case e.working == noRank:
		e.stuck = true
	}
}

func (e *ejector) mayEject(b *Backend) bool {
	switch o := e.options.Passive; {
	case e.usable <= 1:
		return o.EjectLast
	case b.PortClosed():
		return true // it loses every datagram
	case e.rank(b) == e.preferred && e.usablePreferred == 1:
		return false // only the health check may move connections to a backup
	case (b.Health() == Unknown || e.options.Datagrams) && e.rank(b) < e.working && e.working != noRank:
		return true // the limit must not keep connections away from a working backup
	case e.rank(b) == e.workingRemote && !e.options.Zones.isRemote(b):
		return true // nor from a working zone
	default:
		return o.EjectLast || e.ejected < ejectionLimit(e.serving, o.MaxEjectionPercent)
	}
}

// needs reports whether an ejected backend must return early, because the other backends have become unusable.
func (e *ejector) needs(b *Backend) bool {
	switch s := e.status(b); {
	case s.Health == Down:
		return false
	case e.usable == 0:
		return !e.options.Passive.EjectLast
	case e.rank(b) == e.preferred && e.usablePreferred == 0:
		return true
	case e.stuck && e.options.Datagrams: // a datagram gets no retry on an ejected backend
		return s.ejectionTime-s.EjectedUntil.Sub(e.now) >= time.Second
	default: // a repeated ejection is shortened to the length of a first one
		return e.stuck && s.ejectionTime-s.EjectedUntil.Sub(e.now) >= e.options.Passive.EjectionTime
	}
}

// eject ejects the backend. An ejection counts as consecutive if it starts within the length of the previous one after
// that has ended.
func (b *Backend) eject(base time.Duration, now time.Time) {
	if b.Stalled() {
		base = min(base, MaxEjectionTime) * stalledEjectionFactor
	}
	b.change(func(s *Status) {
		if s.ejectionRow > 0 && now.Sub(s.ejectionEnd) <= s.ejectionTime {
			s.ejectionRow++
		} else {
			s.ejectionRow = 1
		}
		s.ejectionTime = MaxEjectionTime
		if base < MaxEjectionTime/time.Duration(s.ejectionRow) {
			s.ejectionTime = base * time.Duration(s.ejectionRow)
		}
		s.ejectionEnd = now.Add(s.ejectionTime)
		s.EjectedUntil = s.ejectionEnd
		s.Ejections++
	})
	b.streak.Store(0)
}

// readmit ends an ejection; the backend gets a slow start.
func (b *Backend) readmit(now time.Time) {
	b.change(func(s *Status) {
		s.EjectedUntil = time.Time{}
		s.ejectionEnd = now
		s.Since = now
	})
}

// earlier returns the earlier of two times; zero means none.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

package vip

import "time"

// Every renewal waits for a kernel lock, so a busy host can need longer than a lease to renew hundreds of addresses. If
// these addresses expired, moving them would overload the other nodes too. Such a host uses longer leases instead, which
// only delays the failover after its process is killed or hangs.

const (
	// Leases are extended by extensionFactor times the duration of a round of renewals, in whole seconds.
	extensionFactor = 4
	maxExtension    = 6 * time.Second
	// extensionMemory is how long an extension outlasts the slow rounds.
	extensionMemory = 30 * time.Second
	// maxRenewalTime limits how much one renewal counts, so that a pause of the process extends no lease.
	maxRenewalTime = 100 * time.Millisecond
)

// renewalLoad derives the extension of leases from the time that renewals take.
type renewalLoad struct {
	round     time.Duration // spent on renewals since none was waiting
	extension time.Duration
	needed    time.Time // when a round last needed that extension
}

// record counts one renewal. last reports that no other renewal is waiting.
func (l *renewalLoad) record(began, now time.Time, last bool) {
	l.round += min(now.Sub(began), maxRenewalTime)
	extension := min(extensionFactor*l.round, maxExtension).Truncate(time.Second)
	if extension >= l.extension || now.Sub(l.needed) > extensionMemory {
		l.extension = extension
		l.needed = now
	}
	if last {
		l.round = 0
	}
}

// lease is the last renewal of an address.
type lease struct {
	renewed   time.Time
	extension time.Duration
}

// due reports whether the round of renewals that began at a time includes this lease.
func (l lease) due(round time.Time) bool { return l.renewed.Add(l.extension / 2).Before(round) }

// expired reports whether the kernel may remove the address before a renewal takes effect.
func (l lease) expired(t timers, now time.Time) bool {
	return now.Sub(l.renewed) > t.lateRenewal+l.extension
}

// lost reports whether another node may have taken the address because of a late renewal. A node that is only slow to
// renew has kept sending heartbeats, so it adds the address again.
func (l lease) lost(e *Elector, now time.Time) bool {
	paused := e.listenStart.After(l.renewed) || now.Sub(e.ticked) > peerTimeout
	if e.renewalsWaiting && !paused && !e.HasLostPeers(now) {
		l.extension += maxExtension
	}
	return l.expired(e.timers, now)
}

package vip

import "time"

const (
	// peerTimeout is the default and the shortest node timeout.
	peerTimeout = 700 * time.Millisecond
	// filteredTimeout is the default where a takeover cannot be undone; see sourcecheck.go.
	filteredTimeout = 3 * time.Second
	// Lease is how long the kernel keeps an address that is not renewed, with the default node timeout.
	Lease = 2 * time.Second
	// maxLease exceeds the lease for the longest node timeout. Addresses from DHCP last longer.
	maxLease = time.Minute
	// sessionGrace is how long the sessions of a silent node outlast the node timeout. It covers a fault of six seconds,
	// and leaves time to reset the clients of a dead node within fifteen.
	sessionGrace = 7 * time.Second
)

// timers holds the durations that follow from the node timeout.
type timers struct {
	timeout time.Duration // how long a peer may send no heartbeat before it is considered down
	// earliest is the shortest silence after which a running peer loses its addresses; see suspicion.go.
	earliest time.Duration
	lease    time.Duration // in whole seconds
	// lateRenewal is when an owner that has not renewed the lease must assume that the lease has expired.
	lateRenewal time.Duration
	grace       time.Duration // how long a peer may be silent before its sessions are reset

	configured time.Duration // the node timeout in the configuration, or zero
	filtered   bool          // the network drops forwarded packets
}

// newTimers returns the timers for a node timeout. Zero selects the default.
func newTimers(timeout time.Duration) timers {
	t := timers{timeout: max(timeout, peerTimeout), configured: timeout}
	t.earliest = t.timeout
	if timeout == 0 {
		t.earliest = suspectAfter + queryTimeout
	}
	t.lease = (t.timeout + Lease - peerTimeout + time.Second - 1).Truncate(time.Second)
	t.lateRenewal = t.lease - decisionTimeout
	t.grace = t.timeout + sessionGrace
	return t
}

// setFiltered changes only how long this node waits, because its peers may have another result.
func (t *timers) setFiltered(filtered bool) {
	t.filtered = filtered
	t.timeout = max(t.configured, peerTimeout)
	if filtered && t.configured == 0 {
		t.timeout = filteredTimeout
	}
}

package standby

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/cluster"
)

const (
	// closeDelay is the time for the resets to reach the old server, and for replaced processes to close their sessions.
	closeDelay = 100 * time.Millisecond
	// switchTimeout limits a switchover, so that one unresponsive node cannot stop the service on all nodes.
	switchTimeout = cluster.MaxSilence
)

// connections are the connections of a service in this process. *topology.StandbyPool implements the interface.
type connections interface {
	Use(active netip.AddrPort, open bool)
	StandbysInUse() bool
	CloseStandbys()
}

// progress is how far a process has carried out a choice. It is a protocol between the processes of an upgrade.
type progress struct {
	Chosen choice `json:"chosen"`
	Closed choice `json:"closed"` // the latest choice for which all other connections have been closed
	Open   bool   `json:"open"`   // the chosen server gets new connections
}

// switchover moves the connections of a service to the chosen server.
type switchover struct {
	progress
	conns    connections
	began    time.Time // when the chosen server last changed
	closedAt time.Time // when connections were last closed
}

// follow begins to carry out a choice.
func (s *switchover) follow(c choice, now time.Time) {
	changed := c.Addr != s.Chosen.Addr
	s.Chosen = c
	if changed {
		s.Open = false
		s.began, s.closedAt = now, now
		s.conns.Use(c.Addr, false)
		s.conns.CloseStandbys()
	}
}

// closeStrays closes the remaining connections to other servers. They may have been granted just before the choice, or
// have come from another process.
func (s *switchover) closeStrays(now time.Time) {
	switch {
	case !s.Chosen.Addr.IsValid() || now.Sub(s.closedAt) < closeDelay:
	case s.conns.StandbysInUse():
		s.conns.CloseStandbys()
		s.closedAt = now
	default:
		s.Closed = s.Chosen
	}
}

// confirmed reports whether all nodes have closed their other connections.
func (s *switchover) confirmed(peers []report) bool {
	return s.Closed == s.Chosen && !slices.ContainsFunc(peers, func(r report) bool { return !r.confirms(s.Chosen) })
}

// open lets clients reach the chosen server.
func (s *switchover) open() {
	s.Open = true
	s.conns.Use(s.Chosen.Addr, true)
}

package l4

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// InFlightConn limits how many connections a client has open at the same time.
type InFlightConn struct{ limit *limit.InFlight }

// NewInFlightConn returns a limit of amount connections, 1 to 2^24-1, for each client address.
func NewInFlightConn(amount int) *InFlightConn { return &InFlightConn{limit.NewInFlight(amount)} }

// NewClusterInFlightConn is like NewInFlightConn, but all nodes of a cluster share the named limit.
func NewClusterInFlightConn(c *limit.Cluster, name string, amount int) *InFlightConn {
	return &InFlightConn{c.InFlight(name, amount)}
}

// Admit implements Middleware and counts the connection.
func (f *InFlightConn) Admit(client netip.Addr, _ time.Time) accesslog.Reason {
	if !f.limit.Acquire(client) {
		return accesslog.Limit
	}
	return accesslog.Unknown
}

// Leave implements CloseObserver.
func (f *InFlightConn) Leave(client netip.Addr) { f.limit.Release(client) }

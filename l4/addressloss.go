package l4

import (
	"net/netip"
	"time"
)

// awaySince reports whether this node has lacked a virtual IP at some point since a time. A server's silence then says
// nothing about the server: its responses may have gone to the new owner, or this node may have lost its link.
func (w *worker) awaySince(local netip.Addr, since time.Time) bool {
	return w.sweeper != nil && w.sweeper.AwaySince(local.Unmap(), since)
}

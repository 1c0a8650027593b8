package vip

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/network/sweep"
)

// Sweeper is the part of a sweep.Sweeper that this package uses.
type Sweeper interface {
	SetAddresses(map[netip.Addr]sweep.Presence)
	Verify(ips ...netip.Addr)
	Disconnect(ip netip.Addr, limit time.Duration) error
	Lost(sweep.End)
	HasFormerFlows() bool
}

package vip

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/ping"
)

// A switch with ARP or ND suppression, as in EVPN, keeps answering for a dead owner. Unlike a host, it neither probes
// for the address, nor announces it, nor responds to pings.

const pingTimeout = 300 * time.Millisecond

// switchMayAnswer reports whether the owner has fallen silent, and no host has claimed the address since.
func switchMayAnswer(e *Elector, a *address, now time.Time) bool {
	probeTurn := slowProbeInterval * time.Duration(len(e.addrs)/probedAddresses+1)
	mayBeHeld := func(p *peer) bool {
		return !e.reportOf(p).listsSessions() || a.claimed.Sub(p.lastSeen) > peerTimeout
	}
	return !a.Unassigned && len(a.holders) > 0 && !slices.ContainsFunc(a.holders, mayBeHeld) &&
		heldFor(a.wantedSince, Lease+2*probeTurn, now)
}

// ignoresPings returns false in doubt.
func (n *interfaces) ignoresPings(ip netip.Addr) bool {
	for range queryAttempts {
		ctx, cancel := context.WithTimeout(context.Background(), pingTimeout)
		err := ping.Host(ctx, netip.Addr{}, ip)
		cancel()
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return false
		}
	}
	return true
}

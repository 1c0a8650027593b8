package vip

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/ping"
)

// A switch with ARP or ND suppression, as in EVPN, keeps answering for a dead owner. Unlike a host, it neither probes
// for the address, nor announces it, nor responds to pings. Such a switch may also swallow the probes of a live owner,
// so their absence alone proves nothing. An unassigned address responds to no ping, so its owner's host is pinged.

const pingTimeout = 300 * time.Millisecond

// switchMayAnswer reports whether the owner has fallen silent, and no host has claimed the address since.
func switchMayAnswer(e *Elector, a *address, now time.Time) bool {
	probeTurn := slowProbeInterval * time.Duration(len(e.addrs)/probedAddresses+1)
	mayBeHeld := func(p *peer) bool {
		return !e.reportOf(p).listsSessions() || a.claimed.Sub(p.lastSeen) > peerTimeout
	}
	return len(a.holders) > 0 && !slices.ContainsFunc(a.holders, mayBeHeld) &&
		heldFor(a.wantedSince, Lease+2*probeTurn, now)
}

// holderHosts returns Report.Hosts of each holder of an address.
func holderHosts(e *Elector, ip netip.Addr) (holders [][]netip.Addr) {
	if a := e.find(ip); a != nil {
		for _, p := range a.holders {
			holders = append(holders, cmp.Or(e.reportOf(p), new(Report)).Hosts)
		}
	}
	return holders
}

// holderMayRun reports whether a reply for an address may come from a host. holders is the result of holderHosts.
func holderMayRun(h host, a Address, holders [][]netip.Addr) bool {
	if !a.Unassigned {
		return !h.ignoresPings(a.IP)
	}
	n, _ := h.network(a) // the zero network contains no host
	return len(holders) == 0 || slices.ContainsFunc(holders, func(hosts []netip.Addr) bool {
		i := slices.IndexFunc(hosts, n.contains)
		return i < 0 || !h.ignoresPings(hosts[i])
	})
}

// noticeSwitch handles a query that has found an address free. If the query had a reply, a switch has sent it, and
// also answers for the holders' own addresses.
func noticeSwitch(e *Elector, a *address, now time.Time) {
	if !a.foreign.answered.Before(a.nextQuery) && switchMayAnswer(e, a, now) {
		for _, p := range a.holders {
			p.host.proxied = true
		}
	}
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

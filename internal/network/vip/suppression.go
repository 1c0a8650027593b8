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

// holderHosts has the addresses at which the holders of an address respond to pings.
type holderHosts struct {
	reported map[string][]netip.Addr      // Report.Hosts, by node
	lost     func() map[string]netip.Addr // see Options.LostNodes
}

func newHolderHosts(e *Elector, ip netip.Addr, lost func() map[string]netip.Addr) holderHosts {
	reported := make(map[string][]netip.Addr)
	if a := e.find(ip); a != nil {
		for _, p := range a.holders {
			reported[p.name] = cmp.Or(e.reportOf(p), new(Report)).Hosts
		}
	}
	return holderHosts{reported, lost}
}

// mayRun reports whether a reply for an address may come from a host.
func (hs holderHosts) mayRun(h host, a Address) bool {
	if !a.Unassigned {
		return !h.ignoresPings(a.IP)
	}
	n, _ := h.network(a) // the zero network contains no host
	for node := range hs.reported {
		if ip := hs.addrOf(node, n); !ip.IsValid() || !h.ignoresPings(ip) {
			return true
		}
	}
	return len(hs.reported) == 0
}

// addrOf returns a node's address on a network, or else its cluster address if the cluster has lost the node.
func (hs holderHosts) addrOf(node string, n network) netip.Addr {
	if i := slices.IndexFunc(hs.reported[node], n.contains); i >= 0 {
		return hs.reported[node][i]
	}
	return hs.lost()[node]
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

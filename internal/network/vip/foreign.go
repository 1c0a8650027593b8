package vip

import (
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
)

// A foreign host answers for an address without the marks of a node. It may be keepalived during a migration, or a host
// that has the address in its network settings by mistake.

const (
	// After giving way, a node sends the neighbors to the foreign host every redirectInterval, for redirectTime.
	redirectInterval = time.Second
	redirectTime     = 4 * time.Second
	// briefFault is how long a fault can last without ending a session.
	briefFault = 2 * time.Second
)

// foreignUse is what a node knows about an address's history with foreign hosts.
type foreignUse struct {
	established bool      // a node has owned the address while none was missing, and no foreign host has kept it since
	yielded     time.Time // when this node gave way; zero once a node owns the address again
	ousted      bool      // the address was established then
	answered    time.Time // when address.answeredBy was last set
	redirected  map[netip.Addr]time.Time
}

// missesNode reports whether a node may exist whose heartbeats do not arrive.
func (e *Elector) missesNode(now time.Time) bool { return len(e.live(now)) == 0 || e.HasLostPeers(now) }

// trackForeignUse finds the addresses that belong to the cluster.
func (e *Elector) trackForeignUse(now time.Time) {
	if e.missesNode(now) {
		return
	}
	for _, a := range e.addrs {
		if a.role != Standby || e.hasOtherOwner(a, now) {
			a.foreign = foreignUse{established: !e.hasLegacyPeer(now)} // a legacy node sends no marks
		}
	}
}

// yield records that this node gives way to a foreign host.
func (f *foreignUse) yield(now time.Time) {
	*f = foreignUse{yielded: now, ousted: f.established, redirected: make(map[netip.Addr]time.Time)}
}

// redirects reports whether to announce the foreign host that has just answered for an IP address. That host may not
// know that this node has attracted the neighbors.
func (f *foreignUse) redirects(ip netip.Addr, now time.Time) bool {
	if now.Sub(f.yielded) > redirectTime || now.Sub(f.redirected[ip]) < redirectInterval {
		return false
	}
	f.redirected[ip] = now
	return true
}

// oustedByPeer reports whether this node seems to have given way to the host of a node that has since started, and
// refuses the address because it is in the network settings.
func (e *Elector) oustedByPeer(a *address, now time.Time) bool {
	refuses := func(p *peer) bool {
		c, known := p.claim(a.IP)
		return known && c.Role == Unavailable && now.Sub(p.upSince) >= stableAfter
	}
	return a.foreign.ousted && !e.missesNode(now) && slices.ContainsFunc(e.live(now), refuses)
}

// displaceForeignHost protects the sessions of a foreign host whose address this node takes, in case that host returns.
func (e *Elector) displaceForeignHost(a *address, now time.Time) {
	if a.inUse || !a.foreign.yielded.IsZero() {
		a.former.withholdUntil = now.Add(max(e.timers.timeout, briefFault) + duplicateAfter)
		a.foreign = foreignUse{}
	}
}

func (n *interfaces) redirect(a Address, to macAddr) error {
	s, err := n.segment(a)
	if err != nil {
		return err
	}
	return s.announce(a.IP, to[:])
}

// foreignHolder returns the foreign host that has answered for the address within a configured node timeout, or zero.
func (a *address) foreignHolder(t timers, now time.Time) macAddr {
	foreign := len(a.holders) == 0 && (a.inUse || !a.foreign.yielded.IsZero())
	if foreign && t.earliest == t.timeout && now.Sub(a.foreign.answered) < t.timeout {
		return a.answeredBy
	}
	return macAddr{}
}

// queryHeld is like host.query, but distinguishes a holder that has released the address from one that is silent.
func queryHeld(h host, a Address, ask Action, holders holderHosts) (inUse bool, err error) {
	inUse, err = h.query(a, ask.MAC)
	if inUse && ask.pings {
		return holders.mayRun(h, a), err
	}
	if inUse || err != nil || ask.holder == (macAddr{}) {
		return inUse, err
	}
	if !h.responds(ask.holder) {
		return true, nil
	}
	return h.query(a, ask.MAC) // the holder may have just returned
}

// responds reports whether a neighbor answers for one of its own addresses.
func (n *interfaces) responds(neighbor macAddr) bool {
	all, _ := netlink.NeighList(0, netlink.FAMILY_ALL) // an unknown neighbor counts as silent
	left := hostsPerNetwork
	for _, entry := range all {
		ip, _ := netip.AddrFromSlice(entry.IP)
		ip = ip.Unmap()
		if left == 0 || macOf(entry.HardwareAddr) != neighbor || (*n.watched.Load())[ip] {
			continue
		}
		left--
		if answered, _ := n.query(Address{IP: ip}, macAddr{}); answered {
			return true
		}
	}
	return false
}

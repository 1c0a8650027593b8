package vip

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// The connections to an unassigned address exist only in conntrack, so their drain needs no process. A stopping node
// leaves the drain in its last heartbeat. The owner keeps forwarding by the last list while that node's host answers ARP
// or NDP, and the node's next process resumes the drain from conntrack.

// blindForwarding is how long packets are forwarded to a stopped node that has no address on their network.
const blindForwarding = 5 * time.Minute

// drainsInKernel reports whether the address has a drain that would continue without this process.
func (a *address) drainsInKernel() bool { return a.Unassigned && a.drain.serving() }

// getsStrayPackets reports whether a former owner may handle packets of other nodes' sessions. A suspension does not keep
// the kernel from translating them.
func (a *address) getsStrayPackets() bool {
	return a.drain.serving() || (a.Unassigned && a.drain.suspended && !a.drain.unattended)
}

// awaitFilter must precede the removal of an unassigned address's rules. The packets that they have forwarded would
// otherwise reach a server that resets them.
func (m *Manager) awaitFilter(a Address) {
	if a.Unassigned && m.host.hasRules(a) {
		await(m.resets.pending(a.IP))
	}
}

// unlisted reports whether the other nodes may lack the list for a drain that will outlive this process.
func (s *sessionSender) unlisted(now time.Time) bool {
	return slices.ContainsFunc(s.m.elector.addrs, func(a *address) bool {
		return a.drainsInKernel() && a.drain.owner != "" && (s.lists[a.IP] == nil || now.Sub(a.drain.began) < listSettleTime)
	})
}

// withSessions returns the unassigned addresses for which the host has connections.
func withSessions(h host, all []Address) (found []netip.Addr, err error) {
	all = slices.DeleteFunc(slices.Clone(all), func(a Address) bool { return !a.Unassigned })
	if len(all) == 0 {
		return nil, nil
	}
	lists, err := h.sessions(all)
	for ip, l := range lists {
		if l.size() > 0 && l.mac != (macAddr{}) {
			found = append(found, ip)
		}
	}
	return found, err
}

// resumeDrain drains the connections that an unassigned address had before this process started.
func (e *Elector) resumeDrain(ip netip.Addr, now time.Time) {
	if a := e.find(ip); a.role == Standby && !a.drain.active() {
		a.beginDrain(now)
		e.serveDrain(a, now)
	}
}

// resumeForwarding keeps the rules that an earlier process has left for an unassigned address, until it has an owner.
func (e *Elector) resumeForwarding(ip netip.Addr, now time.Time) {
	if a := e.find(ip); a.Unassigned && a.role == Standby && !a.drain.active() {
		a.drain = drain{began: now, suspended: true}
	}
}

// adoptedState returns the state of an unassigned address after an upgrade. The kernel does not show its role.
func adoptedState(saved AddressState, found kernelState) kernelState {
	switch {
	case saved.Owner && found != stateNone:
		return stateForwarding
	case saved.Owner:
		return stateOwned
	case !saved.DrainStart.IsZero():
		return stateDraining
	}
	return stateNone
}

// ownerUpgrading reports whether an unassigned address is silent only because its owner's process is being replaced.
func (e *Elector) ownerUpgrading(a *address, now time.Time) bool {
	return a.Unassigned && slices.ContainsFunc(a.holders, func(p *peer) bool { return e.upgrading(p, now) })
}

// stoppedHost is the state of a silent node's host. Only unanswered queries count against it, not a pause of this process.
type stoppedHost struct {
	silent time.Time // the first of the unanswered queries in a row, or zero
	lost   bool
	seen   bool // it has answered a query

	proxied bool // a switch answers for it, so replies do not count; see suppression.go
}

func (h *stoppedHost) record(answered bool, grace time.Duration, now time.Time) {
	answered = answered && !h.proxied
	h.silent = trueSince(h.silent, !answered, now)
	h.seen = h.seen || answered
	h.lost = heldFor(h.silent, grace, now)
}

// hasSessions reports whether a former owner can still serve the packets that are forwarded to it.
func (w forwarder) hasSessions(p *peer) bool {
	return w.mayReturn(p) || (w.addr.Unassigned && !p.host.lost)
}

// survivesCrash reports whether an owner advertises its MAC address for crashedOwner. Earlier releases would conclude that
// it has forwarded packets.
func (e *Elector) survivesCrash(a *address, now time.Time) bool {
	isEarlier := func(p *peer) bool { return !e.reportOf(p).listsSessions() }
	return a.Unassigned && a.role == Owner && !slices.ContainsFunc(e.live(now), isEarlier)
}

// crashedOwner returns the MAC address of a running host whose process has died or hung without sending a list, or zero.
func (w forwarder) crashedOwner() macAddr {
	for _, p := range w.addr.holders {
		running := !p.host.lost && (p.host.seen || !p.suspicion.crashed.IsZero())
		if w.addr.Unassigned && !p.fresh(w.now) && running {
			return p.drainMAC(w.addr.IP)
		}
	}
	return macAddr{}
}

// stoppedHosts returns the silent nodes that may still drain unassigned addresses, by the address of their host.
func (s *surroundings) stoppedHosts(now time.Time) map[netip.Addr]*peer {
	e, hosts := s.m.elector, make(map[netip.Addr]*peer)
	for _, n := range s.networks {
		for _, ip := range s.onNetwork[n.name] {
			a := e.find(ip)
			for _, p := range slices.Concat(a.drainers, a.holders) {
				r := cmp.Or(e.reportOf(p), new(Report))
				if !a.Unassigned || p.fresh(now) {
					continue
				}
				if i := slices.IndexFunc(r.Hosts, n.contains); i >= 0 {
					hosts[r.Hosts[i]] = p
				} else if p.host.proxied {
					p.host.record(false, e.timers.grace, now)
				} else if now.Sub(p.lastSeen) > blindForwarding {
					p.host.lost = true
				}
			}
		}
	}
	return hosts
}

func (n *interfaces) silence(a Address) { n.responder.stop(a.IP) }

// answer is assign for an unassigned address. It removes the address if it was assigned before.
func (n *interfaces) answer(a Address, lease time.Duration) error {
	_, l := n.drainOf(a)
	if l == nil {
		return errNoInterface
	}
	if err := n.responder.answer(a.IP, l.Interface, lease); err != nil {
		return err
	}
	if _, leased := n.has(a.IP); !leased {
		return nil
	}
	return n.remove(a, func(int) bool { return true })
}

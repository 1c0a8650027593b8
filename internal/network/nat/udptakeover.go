package nat

import (
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// RelayedFlow identifies a UDP flow that the process relays.
type RelayedFlow struct{ Client, Local netip.AddrPort }

// secondReleaseDelay is how long queued datagrams may take to reopen released flows in the relay.
const secondReleaseDelay = 200 * time.Millisecond

// udpTakeover moves UDP flows from the relay to the kernel.
type udpTakeover struct {
	kernel *kernel
	hooks  *Hooks
	rules  *ruleset

	released  []RelayedFlow // see repeatRelease
	releaseAt time.Time
}

// takeOverUnreplied moves unreplied UDP flows, which reached the relay while no server was usable, to the kernel. NAT
// rules do not apply to existing flows, and one-way flows, such as logs and metrics, never expire.
//
// With KeepClient, the relay must close its sockets for these flows: they are bound to the client's address and port,
// and the kernel does not forward a packet that matches a local socket. Their conntrack entries are deleted too, or the
// server would see a different client port.
func (u *udpTakeover) takeOverUnreplied(all []Service, now time.Time) error {
	var taken []Service
	var addrs []addrSet
	loaded := byName(u.rules.loaded)
	for _, s := range all {
		if s.Network == "udp" && s.takesNewFlows() && !loaded[s.Name].takesNewFlows() {
			taken, addrs = append(taken, s), append(addrs, addrSetOf(s))
		}
	}
	if len(taken) == 0 {
		return nil
	}
	var flows, others []tuple
	var released []RelayedFlow
	services := make(map[netip.AddrPort]int) // index in taken, by released client
	keepClient := slices.ContainsFunc(taken, func(s Service) bool { return s.KeepClient })
	err := u.kernel.eachMarked(0, func(fl *flow) {
		if fl.protocol != unix.IPPROTO_UDP || fl.server != fl.local {
			return
		}
		i := slices.IndexFunc(addrs, func(a addrSet) bool { return a.has(fl.local) })
		if keepClient {
			others = append(others, fl.tuple())
		}
		if i < 0 || fl.status&statusSeenReply != 0 {
			return
		}
		flows = append(flows, fl.tuple())
		if taken[i].KeepClient {
			released, services[fl.client] = append(released, RelayedFlow{fl.client, fl.local}), i
		}
	})
	if err != nil {
		return err
	}
	others = slices.DeleteFunc(others, func(e tuple) bool {
		i, ok := services[e.from]
		isTarget := func(t Target) bool { return taken[i].destination(t, e.to) == e.to }
		return !ok || !slices.ContainsFunc(taken[i].Targets, isTarget)
	})
	if len(released) > 0 {
		u.hooks.Release(released)
		u.released, u.releaseAt = append(u.released, released...), now.Add(secondReleaseDelay)
	}
	return u.kernel.deleteFlows(append(others, flows...))
}

// repeatRelease releases flows a second time when that is due, and returns the time until the next call.
func (u *udpTakeover) repeatRelease(now time.Time) (wait time.Duration) {
	if len(u.released) == 0 {
		return checkInterval
	}
	if now.Before(u.releaseAt) {
		return u.releaseAt.Sub(now)
	}
	u.hooks.Release(u.released)
	u.released = nil
	return checkInterval
}

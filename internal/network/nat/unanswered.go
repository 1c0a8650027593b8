package nat

import (
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// Relayed identifies a UDP flow that the process relays.
type Relayed struct{ Client, Local netip.AddrPort }

// secondReleaseDelay is how long datagrams that were queued for the process may take to open its flows again.
const secondReleaseDelay = 200 * time.Millisecond

// takeOverUnreplied lets the kernel forward datagrams of clients that have sent to the process so far, because no server was usable, and have got no
// answer. Rules do not apply to flows that began before, and those that only send, such as of logs and metrics, never end.
//
// With KeepClient, the process has to close its sockets for these flows: they have the client's address and port, and the kernel forwards no
// packet that matches a local socket. Their entries in conntrack go, too, or the server would see the client at another port.
func (f *Forwarder) takeOverUnreplied(all []Service, now time.Time) error {
	var taken []Service
	var addrs []addrSet
	for _, s := range all {
		took := slices.ContainsFunc(f.loaded, func(b Service) bool { return b.Name == s.Name && b.takesNewFlows() })
		if s.Network == "udp" && s.takesNewFlows() && !took {
			taken, addrs = append(taken, s), append(addrs, addrSetOf(s))
		}
	}
	if len(taken) == 0 {
		return nil
	}
	var flows, others []tuple
	var released []Relayed
	services := make(map[netip.AddrPort]int) // of the clients in released
	keepClient := slices.ContainsFunc(taken, func(s Service) bool { return s.KeepClient })
	err := eachMarked(0, func(fl *flow) {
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
		if flows = append(flows, fl.tuple()); taken[i].KeepClient {
			released, services[fl.client] = append(released, Relayed{fl.client, fl.local}), i
		}
	})
	if err != nil {
		return err
	}
	others = slices.DeleteFunc(others, func(e tuple) bool {
		i, ok := services[e.from]
		return !ok || !slices.ContainsFunc(taken[i].Targets, func(t Target) bool { return taken[i].destination(t, e.to) == e.to })
	})
	if len(released) > 0 {
		f.hooks.Release(released)
		f.released, f.releaseAt = append(f.released, released...), now.Add(secondReleaseDelay)
	}
	return deleteFlows(append(others, flows...))
}

// repeatRelease repeats the release of flows when that is due, and returns when to call it again.
func (f *Forwarder) repeatRelease(now time.Time) (wait time.Duration) {
	if len(f.released) == 0 {
		return checkInterval
	}
	if now.Before(f.releaseAt) {
		return f.releaseAt.Sub(now)
	}
	f.hooks.Release(f.released)
	f.released = nil
	return checkInterval
}

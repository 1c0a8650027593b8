package nat

import (
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// Relayed identifies a UDP flow that the process relays.
type Relayed struct{ Client, Local netip.AddrPort }

// releaseAgainAfter is how long datagrams that were queued for the process may take to open its flows again.
const releaseAgainAfter = 200 * time.Millisecond

// takeUnanswered lets the kernel forward datagrams of clients that have sent to the process so far, because no server was usable, and have got no
// answer. Rules do not apply to flows that began before, and those that only send, such as of logs and metrics, never end.
//
// With KeepClient, the process has to close its sockets for these flows: they have the client's address and port, and the kernel forwards no
// packet that matches a local socket. Their entries in conntrack go, too, or the server would see the client at another port.
func (f *Forwarder) takeUnanswered(all []Service, now time.Time) error {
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
	var flows, others []endpoints
	var released []Relayed
	services := make(map[netip.AddrPort]int) // of the clients in released
	keeps := slices.ContainsFunc(taken, func(s Service) bool { return s.KeepClient })
	err := eachMarked(0, func(each *flow) {
		if each.protocol != unix.IPPROTO_UDP || each.server != each.local {
			return
		}
		i := slices.IndexFunc(addrs, func(a addrSet) bool { return a.has(each.local) })
		if keeps {
			others = append(others, each.endpoints())
		}
		if i < 0 || each.status&answered != 0 {
			return
		}
		if flows = append(flows, each.endpoints()); taken[i].KeepClient {
			released, services[each.client] = append(released, Relayed{each.client, each.local}), i
		}
	})
	if err != nil {
		return err
	}
	others = slices.DeleteFunc(others, func(e endpoints) bool {
		i, ok := services[e.from]
		return !ok || !slices.ContainsFunc(taken[i].Targets, func(t Target) bool { return taken[i].reached(t, e.to) == e.to })
	})
	if len(released) > 0 {
		f.hooks.Release(released)
		f.released, f.releaseAt = append(f.released, released...), now.Add(releaseAgainAfter)
	}
	return deleteFlows(append(others, flows...))
}

// releaseAgain repeats the release of flows when that is due, and returns when to call it again.
func (f *Forwarder) releaseAgain(now time.Time) (pause time.Duration) {
	if len(f.released) == 0 {
		return checkEvery
	}
	if now.Before(f.releaseAt) {
		return f.releaseAt.Sub(now)
	}
	f.hooks.Release(f.released)
	f.released = nil
	return checkEvery
}

package kernel

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/server/internal/control"
)

// removedAddrs tracks the addresses that entrypoints have given up. The kernel knows a flow by its entrypoint and
// server, so the flow would otherwise outlast its local address.
type removedAddrs struct {
	services map[string]nat.Service // of the last update, by name
	pending  []removal
}

// removal is the former addresses of an entrypoint. Entrypoints may still listen on some of them.
type removal struct {
	network string
	addrs   []netip.AddrPort
	until   time.Time // the end of the grace period
}

// update starts a grace period at from for each service whose addresses have changed.
func (r *removedAddrs) update(services []nat.Service, from time.Time) {
	before := r.services
	r.services = make(map[string]nat.Service, len(services))
	for _, s := range services {
		r.services[s.Name] = s
	}
	for name, old := range before {
		if !old.Direct && !slices.Equal(old.Addrs, r.services[name].Addrs) {
			r.pending = append(r.pending, removal{old.Network, old.Addrs, from.Add(old.Grace)})
		}
	}
}

// takeDue returns and forgets the removals whose grace period has ended.
func (r *removedAddrs) takeDue(now time.Time) (due []removal) {
	r.pending = slices.DeleteFunc(r.pending, func(p removal) bool {
		if now.Before(p.until) {
			return false
		}
		due = append(due, p)
		return true
	})
	return due
}

// next returns when the first grace period ends, or zero.
func (r *removedAddrs) next() (next time.Time) {
	for _, p := range r.pending {
		next = control.Earlier(next, p.until)
	}
	return next
}

// endUnserved ends, in the background, the flows to removed addresses that have no entrypoint or later grace period.
func (k *Forwarder) endUnserved(due []removal) {
	kept := slices.Clone(k.removed.pending)
	for name, e := range k.topology.Entrypoints() {
		p := k.topology.Plan().Entrypoints[name]
		kept = append(kept, removal{network: p.Network(), addrs: matchAddrs(e.Addrs(), p.Addrs)})
	}
	isDue, isKept, f := flowMatcher(due), flowMatcher(kept), k.nat.Load()
	k.loop.Go(func() {
		var flows []nat.Flow
		listErr := f.EachFlow(func(fl nat.Flow) {
			if isDue(fl) && !isKept(fl) {
				flows = append(flows, fl)
			}
		})
		_, closeErr := f.CloseFlows(flows)
		if err := errors.Join(listErr, closeErr); err != nil {
			k.log.Error("cannot close the connections to removed addresses", "error", err)
		}
	})
}

// flowMatcher returns a function that reports whether a flow has arrived at one of some addresses.
func flowMatcher(all []removal) func(nat.Flow) bool {
	byNetwork := make(map[string][]netip.AddrPort)
	for _, r := range all {
		byNetwork[r.network] = append(byNetwork[r.network], r.addrs...)
	}
	tcp, udp := nat.Matcher(byNetwork["tcp"]), nat.Matcher(byNetwork["udp"])
	return func(fl nat.Flow) bool {
		if fl.UDP {
			return udp(fl.Local)
		}
		return tcp(fl.Local)
	}
}

package topology

import (
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// forwardedPorts knows the pools behind the ports of the UDP entrypoints. If a name server is weir itself, discovery
// queries their servers instead.
type forwardedPorts struct {
	pools atomic.Pointer[map[netip.AddrPort][]*upstream.Pool]
}

// update follows a plan. Call it before the plan's discovery sources start.
func (f *forwardedPorts) update(to *plan.Plan, pools map[plan.ServiceKey]*Pool) {
	byAddr := make(map[netip.AddrPort][]*upstream.Pool)
	for name, e := range to.Entrypoints {
		if e.UDP == nil {
			continue
		}
		services := make(map[plan.ServiceKey]bool)
		for _, service := range to.ServicesOf([]string{name}) {
			maps.Copy(services, to.Reachable(service))
		}
		var behind []*upstream.Pool
		for _, service := range plan.SortedKeys(services) {
			if p := pools[service]; p != nil {
				behind = append(behind, p.live)
			}
		}
		for _, addr := range e.Addrs {
			if addr.Addr().IsUnspecified() {
				addr = wildcardOf(addr)
			}
			byAddr[addr] = behind
		}
	}
	f.pools.Store(&byAddr)
}

func wildcardOf(addr netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(netip.Addr{}, addr.Port())
}

// servers returns the servers behind an address of this process, unless they expect a PROXY header. It is safe on any
// goroutine.
func (f *forwardedPorts) servers(own netip.AddrPort) (all []netip.AddrPort) {
	byAddr := valueOf(f.pools.Load())
	for _, p := range slices.Concat(byAddr[own], byAddr[wildcardOf(own)]) {
		if p.Options().ProxyProtocol != 0 {
			continue
		}
		for _, b := range p.Backends() {
			all = append(all, b.Addr())
		}
	}
	return all
}

package topology

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// A reload that changes an address opens one entrypoint and closes another. A session continues on the opened
// entrypoint that has its local address.

// flowBatch is how many flows the event loops take over before they serve other traffic.
const flowBatch = 256

// successor is an entrypoint that the reload has opened.
type successor struct {
	*Entrypoint
	name  string
	held  bool            // it receives no datagrams until it has its flows
	flows []l4.PassedFlow // from the closed entrypoints
}

// listenAddr is a configured IP address with a bound port.
type listenAddr struct {
	netip.AddrPort
	udp bool
}

// successors are the opened entrypoints by address.
type successors map[listenAddr]*successor

func (all successors) add(s *successor, p plan.Entrypoint) {
	for i, bound := range s.addrs {
		ip := p.Addrs[min(i, len(p.Addrs)-1)].Addr() // systemd may pass more sockets
		all[listenAddr{netip.AddrPortFrom(ip.Unmap().WithZone(""), bound.Port()), s.udp != nil}] = s
	}
}

// at returns the entrypoint that gets the clients of a local address, or nil.
func (all successors) at(local netip.AddrPort, udp bool) *successor {
	ip, family := local.Addr().Unmap().WithZone(""), netip.IPv6Unspecified()
	if ip.Is4() {
		family = netip.IPv4Unspecified()
	}
	on := func(ip netip.Addr) *successor { return all[listenAddr{netip.AddrPortFrom(ip, local.Port()), udp}] }
	return cmp.Or(on(ip), on(family), on(netip.Addr{}))
}

// moveConns passes on the connections of a closed TCP entrypoint. It reports whether nothing is left to drain.
func (a *applier) moveConns(name string, e *Entrypoint) bool {
	if len(a.successors) == 0 {
		return false
	}
	privatePort := a.t.plan.Entrypoints[name].PrivatePort
	at := func(local netip.AddrPort) *successor {
		if local.Port() == privatePort {
			local = netip.AddrPortFrom(local.Addr(), e.addrs[0].Port())
		}
		return a.successors.at(local, false)
	}
	next := l4.Successors{Backend: a.backendAfterMove, Entrypoint: func(local netip.AddrPort) *l4.Entrypoint {
		if s := at(local); s != nil {
			return s.live
		}
		return nil
	}}
	if http := a.t.http.entrypoints[name]; http != nil && e.live.Active() > 0 {
		next.Handled = exchange.MoveConns(http, a.httpSuccessors(name, at))
	}
	remaining := l4.MoveConns(e.live, next)
	return remaining == 0 && a.t.entrypoints[name] != nil
}

// findClosingUDP returns the active UDP entrypoints that some steps close, by port.
func findClosingUDP(t *Topology, steps []plan.Step) map[uint16][]*Entrypoint {
	byPort := make(map[uint16][]*Entrypoint)
	if t.inherited.addrs != nil {
		return byPort // the flows are still in the previous process
	}
	for _, s := range steps {
		if s.Kind != plan.CloseEntrypoint || t.entrypoints[s.Name].udp == nil {
			continue
		}
		for _, addr := range t.plan.Entrypoints[s.Name].BoundAddrs() {
			byPort[addr.Port()] = append(byPort[addr.Port()], t.entrypoints[s.Name])
		}
	}
	delete(byPort, 0)
	return byPort
}

// replacesUDP marks the closing UDP entrypoints that share a port with a new one, and reports whether there are any.
func (a *applier) replacesUDP(p plan.Entrypoint) (found bool) {
	for _, addr := range p.BoundAddrs() {
		for _, e := range a.closingUDP[addr.Port()] {
			a.replacedUDP[e] = true
			found = true
		}
	}
	return found
}

// detachFlows closes a UDP entrypoint, and keeps the flows whose address and server a successor has.
func (a *applier) detachFlows(e *Entrypoint) {
	type path struct {
		to      *successor
		router  string
		backend upstream.Key
	}
	pathOf := func(f l4.PassedFlow) path { return path{a.successors.at(f.Key.Local, true), f.Router, f.Backend} }
	services := make(map[path]string)
	flows := l4.DetachFlows(e.udp, func(f l4.PassedFlow) bool { // one loop at a time, while this goroutine waits
		p := pathOf(f)
		if _, known := services[p]; !known && p.to != nil && p.to.held {
			services[p] = a.serviceFor(p.to.name, p.router, p.backend)
		}
		return services[p] != ""
	})
	for _, f := range flows {
		p := pathOf(f)
		f.Backend.Service = services[p]
		p.to.flows = append(p.to.flows, f)
	}
	l4.PassDatagrams(e.udp, func(local netip.AddrPort) *l4.UDPEntrypoint {
		if s := a.successors.at(local, true); s != nil && s.held {
			return s.udp
		}
		return nil
	})
}

// serviceFor returns the service by which a router of a UDP entrypoint leads to a backend's address, or the empty
// string. It prefers the backend's own service. The name of an only router does not matter.
func (a *applier) serviceFor(entrypoint, router string, backend upstream.Key) (service string) {
	routers := a.to.Entrypoints[entrypoint].UDP.Routers
	if len(routers) == 1 {
		router = routers[0]
	}
	if !slices.Contains(routers, router) {
		return ""
	}
	for key := range a.to.Reachable(a.to.UDPRouters[router].Service) {
		_, b := a.t.LiveBackend(upstream.Key{Service: key.String(), Addr: backend.Addr})
		if b != nil && service != backend.Service {
			service = key.String()
		}
	}
	return service
}

// continueFlows gives the held entrypoints their flows, and lets them receive.
func (a *applier) continueFlows() {
	for _, s := range a.held {
		if err := l4.SteerFlows(s.udp, s.flows); err != nil {
			a.t.log.Warn("UDP flows may get new source ports", "entrypoint", s.name, "error", err)
		}
		slices.SortFunc(s.flows, func(a, b l4.PassedFlow) int { return a.LastActive.Compare(b.LastActive) })
		for batch := range slices.Chunk(s.flows, flowBatch) {
			s.udp.Continue(batch, a.t.LiveBackend)
		}
		s.Resume()
	}
}

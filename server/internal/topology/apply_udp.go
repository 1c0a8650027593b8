package topology

import (
	"slices"

	"github.com/weirlb/weir/internal/quic"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/server/internal/plan"
)

// udpEntrypointRoute creates the route of a UDP entrypoint. It returns nil if there is no router.
func (a *applier) udpEntrypointRoute(routers []string) (*l4.UDPRoute, error) {
	switch {
	case len(routers) == 0:
		return nil, nil
	case len(routers) == 1 && a.to.UDPRouters[routers[0]].Text == "" && a.to.UDPRouters[routers[0]].QUICLB == nil:
		return a.udpRoute(routers[0]), nil
	}
	var rules []l4.UDPRule
	for _, name := range routers {
		p := a.to.UDPRouters[name]
		rules = append(rules, l4.UDPRule{Route: a.udpRoute(name), Rule: p.Rule, Priority: p.Priority})
	}
	return l4.NewUDPRouteByRule(rules)
}

func (a *applier) udpRoute(router string) *l4.UDPRoute {
	p := a.to.UDPRouters[router]
	r := &l4.UDPRoute{Name: router, Service: a.t.udpServices[p.Service], Shared: p.Shared}
	for _, m := range p.Middlewares {
		r.Middlewares = append(r.Middlewares, a.t.middlewares[plan.UDP.Key(m)])
	}
	return r
}

func (a *applier) openUDP(name string) (undo func(), err error) {
	sockets, p := a.udpSockets[name], a.to.Entrypoints[name]
	delete(a.udpSockets, name) // the entrypoint owns the sockets from now on, even if it fails to open
	bound := slices.Clone(sockets.Addrs())
	route := a.tables[name].udp
	live, err := a.t.engine.OpenUDP(name, sockets, p.UDP.Options, route)
	if err != nil {
		return nil, err
	}
	undoOpen := replace(a.t.entrypoints, name, &Entrypoint{udp: live, addrs: bound, route: route})
	return func() {
		undoOpen()
		live.CloseNow(flow.Removed)
	}, nil
}

// updateQUICServers gives the UDP entrypoints the servers that encode their IDs in connection IDs (QUIC-LB).
func (t *Topology) updateQUICServers() {
	for name, e := range t.entrypoints {
		p := t.plan.Entrypoints[name].UDP
		if e.udp == nil || p == nil {
			continue
		}
		var all []l4.QUICServers
		for _, router := range p.Routers {
			for _, q := range t.plan.UDPRouters[router].QUICLB {
				ids, err := quic.NewServerIDs(q.Config, q.Server, q.Nonce, q.Key)
				if pool := t.pools[q.Pool]; err == nil && pool != nil { // package config has checked the values
					all = append(all, l4.QUICServers{Router: router, Pool: pool.live, IDs: ids, Addrs: q.Addrs})
				}
			}
		}
		e.udp.SetQUICServers(all)
	}
}

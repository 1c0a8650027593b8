package topology

import (
	"cmp"
	"slices"

	"github.com/weirlb/weir/internal/provider/sorted"
	"github.com/weirlb/weir/internal/quic"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/plan"
)

// table is a new routing table with the routes it was built from.
type table struct {
	live           *l4.Table
	routes         []*l4.Route
	httpEntrypoint *exchange.Entrypoint // nil without HTTP routers
	https          l4.HostHandler       // nil unless HTTP routers terminate TLS
	httpSettings   exchange.EntrypointSettings
	udp            *l4.UDPRoute // nil unless this is a UDP entrypoint with a router
}

func (a *applier) makeTable(name string) (err error) {
	t := &table{}
	a.tables[name] = t
	if p := a.to.Entrypoints[name].UDP; p != nil {
		t.udp, err = a.udpEntrypointRoute(p.Routers)
		return err
	}
	build, routers := l4.NewTable, a.to.Entrypoints[name].Routers
	if scope, patched := a.to.PatchScope(a.t.plan); patched {
		active := a.t.entrypoints[name]
		build, t.routes = active.table.Update, a.replaceRoutes(active.routes, routers, scope.TCP.Routers)
	} else {
		for _, router := range routers {
			t.routes = append(t.routes, a.tcpRoute(router))
		}
	}
	http, https, err := a.makeHTTPEntrypoint(name, t)
	if err != nil {
		return err
	}
	t.https = https
	if t.live, err = build(t.routes, http, https); err == nil {
		t.httpSettings.Elsewhere = t.live.Claims()
	}
	return err
}

// replaceRoutes returns the routes of some sorted TCP routers. It reuses the active routes of the unchanged routers.
func (a *applier) replaceRoutes(active []*l4.Route, routers, changed []string) []*l4.Route {
	var removed, added []*l4.Route
	for _, name := range changed {
		removed = append(removed, &l4.Route{Name: name})
		if _, found := slices.BinarySearch(routers, name); found {
			added = append(added, a.tcpRoute(name))
		}
	}
	return sorted.Patch(active, removed, added, func(a, b *l4.Route) int { return cmp.Compare(a.Name, b.Name) })
}

func (a *applier) tcpRoute(router string) *l4.Route {
	p := a.to.Routers[router]
	r := &l4.Route{
		Name: router, Rule: p.Rule, Priority: p.Priority, Rank: p.Rank, TLS: p.TLS,
		Config: a.t.tls.Configs()[p.TLSKey], Service: a.t.services[p.Service],
	}
	for _, m := range p.Middlewares {
		r.Middlewares = append(r.Middlewares, a.t.middlewares[plan.TCP.Key(m)])
	}
	return r
}

func (a *applier) bind(name string) (undo func(), err error) {
	p, engine := a.to.Entrypoints[name], a.t.engine
	addrs, err := a.t.inherited.addrsToBind(engine, name, p)
	if err != nil {
		return func() {}, err
	}
	bindTCP, bindUDP := engine.Bind, engine.BindUDP
	if p.NonLocal {
		bindTCP, bindUDP = engine.BindAbsent, engine.BindAbsentUDP
	}
	if p.UDP != nil {
		a.udpSockets[name], err = bindUDP(addrs)
	} else {
		a.sockets[name], err = bindTCP(addrs)
	}
	switch {
	case err != nil || p.PrivatePort == 0:
	case p.UDP != nil:
		a.udpSockets[name].SetPublicPort(p.Addrs[0].Port())
	default:
		a.sockets[name].SetPublicPort(p.Addrs[0].Port())
	}
	return func() {
		if s := a.sockets[name]; s != nil {
			s.Close()
		}
		if s := a.udpSockets[name]; s != nil {
			s.Close()
		}
	}, err
}

func (a *applier) open(name string) (undo func(), err error) {
	a.t.options.Offload.Prepare(a.to, name)
	if old := a.t.entrypoints[name]; old != nil {
		a.moved[name] = old
	}
	if a.to.Entrypoints[name].UDP != nil {
		return a.openUDP(name)
	}
	sockets, t := a.sockets[name], a.tables[name]
	delete(a.sockets, name) // the entrypoint owns the sockets from now on, even if it fails to open
	bound := slices.Clone(sockets.Addrs())
	undoHTTP := a.setHTTPEntrypoint(name, t)
	live, err := a.t.engine.Open(name, sockets, a.to.Entrypoints[name].Options, t.live)
	if err != nil {
		undoHTTP()
		return nil, err
	}
	undoOpen := replace(a.t.entrypoints, name,
		&Entrypoint{live: live, addrs: bound, table: t.live, routes: t.routes, https: t.https})
	a.successors.add(&successor{Entrypoint: a.t.entrypoints[name], name: name}, a.to.Entrypoints[name])
	return func() {
		undoOpen()
		live.Close()
		undoHTTP()
		a.t.engine.CloseEntrypoint(live, accesslog.Drain)
	}, nil
}

// setEntrypoint replaces the options and the routing table of an entrypoint.
func (a *applier) setEntrypoint(name string) {
	a.t.options.Offload.Prepare(a.to, name)
	e, t, p := a.t.entrypoints[name], a.tables[name], a.to.Entrypoints[name]
	if e.udp != nil {
		e.udp.Set(p.UDP.Options, t.udp)
		e.route = t.udp
		return
	}
	a.setHTTPEntrypoint(name, t)
	e.live.Set(p.Options, t.live)
	e.table, e.routes, e.https = t.live, t.routes, t.https
}

func (a *applier) closeEntrypoint(name string) {
	e := a.moved[name]
	if e == nil {
		e = a.t.entrypoints[name]
		delete(a.t.entrypoints, name)
	}
	if a.replacedUDP[e] {
		a.detachFlows(e)
	}
	e.Close()
	if e.udp == nil && a.moveConns(name, e) {
		return
	}
	grace := a.t.plan.Entrypoints[name].Grace
	item := a.t.drains.add(&draining{entrypoint: e}, grace, a.now)
	if http := a.t.http.entrypoints[name]; http != nil {
		http.RetireOver(grace/2, true)
		if a.t.entrypoints[name] == nil { // otherwise the connections at the new address share it
			item.http = http
			delete(a.t.http.entrypoints, name)
		}
	}
}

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
	r := &l4.UDPRoute{Name: router, Service: a.t.udpServices[p.Service], Shared: p.Shared, Payload: p.Payload}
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
	s := &successor{name: name, held: a.replacesUDP(p)}
	if s.held {
		a.held = append(a.held, s)
		a.t.engine.Hold()
		defer a.t.engine.EndHold()
	}
	live, err := a.t.engine.OpenUDP(name, sockets, p.UDP.Options, route)
	if err != nil {
		return nil, err
	}
	s.Entrypoint = &Entrypoint{udp: live, addrs: bound, route: route}
	a.successors.add(s, p)
	undoOpen := replace(a.t.entrypoints, name, s.Entrypoint)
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

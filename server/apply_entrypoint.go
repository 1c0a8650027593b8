package server

import (
	"slices"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
)

// table is a new routing table with the routes it was built from.
type table struct {
	live           *l4.Table
	routes         []*l4.Route
	httpEntrypoint *exchange.Entrypoint // nil = no HTTP
	httpSettings   exchange.EntrypointSettings
	udp            *l4.UDPRoute // of a UDP entrypoint; nil = no router
}

func (a *applier) makeTable(name string) error {
	t := &table{}
	if p := a.to.entrypoints[name].udp; p != nil {
		var err error
		t.udp, err = a.udpEntrypointRoute(p.routers)
		a.tables[name] = t
		return err
	}
	for _, router := range a.to.entrypoints[name].routers {
		p := a.to.routers[router]
		r := &l4.Route{
			Name: router, Rule: p.rule, Priority: p.priority, Rank: p.rank, TLS: p.tls,
			Config: a.tlsConfigs[p.tlsKey], Service: a.services[p.service], Postgres: p.postgres,
		}
		for _, m := range p.middlewares {
			r.Middlewares = append(r.Middlewares, a.middlewares[m])
		}
		t.routes = append(t.routes, r)
	}
	http, https, err := a.makeHTTPEntrypoint(name, t)
	if err != nil {
		return err
	}
	if t.live, err = l4.NewTable(t.routes, http, https); err == nil {
		t.httpSettings.Elsewhere = t.live.Claims()
	}
	a.tables[name] = t
	return err
}

func (a *applier) bind(name string) (undo func(), err error) {
	if a.to.entrypoints[name].udp != nil {
		return a.bindUDP(name)
	}
	bind := a.engine.Bind
	if a.to.entrypoints[name].absent {
		bind = a.engine.BindAbsent
	}
	sockets, err := bind(a.passed.of(name, a.to.entrypoints[name].addrs))
	if err != nil {
		return nil, err
	}
	a.sockets[name] = sockets
	return func() {
		if s := a.sockets[name]; s != nil {
			s.Close()
		}
	}, nil
}

func (a *applier) open(name string) (undo func(), err error) {
	a.kernel.routing.prepare(a.to, name)
	if a.to.entrypoints[name].udp != nil {
		return a.openUDP(name)
	}
	sockets, t := a.sockets[name], a.tables[name]
	delete(a.sockets, name) // the entrypoint closes them from here on, also if it fails to open
	bound := slices.Clone(sockets.Addrs())
	undoFront := a.setHTTPEntrypoint(name, t)
	live, err := a.engine.Open(name, sockets, a.to.entrypoints[name].options, t.live)
	if err != nil {
		undoFront()
		return nil, err
	}
	if old := a.entrypoints[name]; old != nil {
		a.moved[name] = old
	}
	undoOpen := replace(a.entrypoints, name, &entrypoint{live: live, addrs: bound, routes: t.routes})
	return func() {
		undoOpen()
		live.Close()
		undoFront()
		a.engine.CloseEntrypoint(live, accesslog.Drain)
	}, nil
}

// setEntrypoint replaces the options and the routing table of an entrypoint.
func (a *applier) setEntrypoint(name string) {
	a.kernel.routing.prepare(a.to, name)
	e, t, p := a.entrypoints[name], a.tables[name], a.to.entrypoints[name]
	if e.udp != nil {
		e.udp.Set(p.udp.options, t.udp)
		e.route = t.udp
		return
	}
	a.setHTTPEntrypoint(name, t)
	e.live.Set(p.options, t.live)
	e.routes = t.routes
}

func (a *applier) closeEntrypoint(name string) {
	e := a.moved[name]
	if e == nil {
		e = a.entrypoints[name]
		delete(a.entrypoints, name)
	}
	e.close()
	grace := a.plan.entrypoints[name].grace
	l := a.newDraining(&draining{entrypoint: e}, grace, a.now)
	if f := a.http.entrypoints[name]; f != nil {
		f.RetireOver(grace/2, true)
		if a.entrypoints[name] == nil { // otherwise, those of the new address have it, too
			l.http = f
		}
	}
	if a.entrypoints[name] == nil {
		delete(a.http.entrypoints, name)
	}
	a.draining = append(a.draining, l)
}

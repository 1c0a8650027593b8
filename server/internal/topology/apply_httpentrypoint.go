package topology

import (
	"cmp"
	"maps"
	"slices"

	"github.com/weirlb/weir/internal/provider/sorted"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/sni"
)

// makeHTTPEntrypoint prepares the HTTP side of an entrypoint. It returns the handlers for plaintext and TLS
// connections. A handler is nil if there are no such routers.
func (a *applier) makeHTTPEntrypoint(name string, t *table) (http l4.Handler, https l4.HostHandler, err error) {
	p := a.to.Entrypoints[name].HTTP
	if p == nil {
		return nil, nil, nil
	}
	t.httpSettings = exchange.EntrypointSettings{EntrypointOptions: p.Options}
	t.httpEntrypoint = a.t.http.entrypoints[name]
	scope, patched := a.to.PatchScope(a.t.plan)
	old := a.t.plan.Entrypoints[name].HTTP
	var routes []*route.Route[*exchange.Router]
	if patched = patched && old != nil; !patched {
		t.httpSettings.Table, err = a.httpTable(p.Routes)
	} else if routes, err = a.httpRoutes(a.to.RoutesOf(name, scope.HTTP.Routers)); err == nil {
		t.httpSettings.Table, err = t.httpEntrypoint.Settings().Table.Replace(scope.HTTP.Routers, routes)
	}
	if err != nil {
		return nil, nil, err
	}
	if t.httpEntrypoint == nil {
		t.httpEntrypoint = a.t.http.server.NewEntrypoint(name, t.httpSettings)
	}
	if len(p.Hosts) == 0 {
		return t.httpEntrypoint, nil, nil
	}
	if patched && len(old.Hosts) > 0 {
		if changed, ok := changedNames(old.Hosts, p.Hosts); ok {
			https, err = a.replaceNames(t, a.t.entrypoints[name].https, changed)
			return t.httpEntrypoint, https, err
		}
	}
	a.hostsChanged = true
	if t.httpSettings.Security, err = a.hostTLS(p.Hosts); err != nil {
		return nil, nil, err
	}
	https = tlsHostHandler{t.httpEntrypoint}
	if p.HostsFirst {
		https, err = preferNames(tlsHostHandler{t.httpEntrypoint}, p.Hosts)
	}
	return t.httpEntrypoint, https, err
}

// changedNames returns the new TLS key of each host name that differs between two lists, or "" for a removed name. ok
// is false if a wildcard or another pattern differs.
func changedNames(old, now []plan.HostTLS) (keys map[string]string, ok bool) {
	removed, added := sorted.Diff(old, now, plan.CompareHosts)
	keys = make(map[string]string)
	for i, h := range slices.Concat(removed, added) {
		if h.Host.Kind != rule.Exact {
			return nil, false
		}
		keys[h.Host.Name] = ""
		if i >= len(removed) {
			keys[h.Host.Name] = h.TLSKey
		}
	}
	return keys, true
}

// replaceNames derives the TLS settings by server name and the TLS handler of an entrypoint from the active ones.
func (a *applier) replaceNames(t *table, active l4.HostHandler, keys map[string]string) (_ l4.HostHandler, err error) {
	names := slices.Collect(maps.Keys(keys))
	a.hostsChanged = a.hostsChanged || len(names) > 0
	t.httpSettings.Security, err = t.httpEntrypoint.Settings().Security.Update(names,
		func(name string, _ *exchange.HostTLS) (*exchange.HostTLS, bool) {
			return &exchange.HostTLS{Name: keys[name], Config: a.t.tls.Configs()[keys[name]]}, keys[name] != ""
		})
	if h, ok := active.(preferredHostHandler); ok && err == nil {
		h.names, err = h.names.Update(names, func(name string, v struct{}) (struct{}, bool) { return v, keys[name] != "" })
		return h, err
	}
	return active, err
}

// hostTLS builds the table of TLS settings by server name.
func (a *applier) hostTLS(hosts []plan.HostTLS) (*sni.Table[*exchange.HostTLS], error) {
	b := sni.NewBuilder[*exchange.HostTLS]()
	byKey := make(map[string]*exchange.HostTLS)
	for _, h := range hosts {
		if byKey[h.TLSKey] == nil {
			byKey[h.TLSKey] = &exchange.HostTLS{Name: h.TLSKey, Config: a.t.tls.Configs()[h.TLSKey]}
		}
		slot, err := b.Slot(hostKinds[h.Host.Kind], h.Host.Name)
		if err != nil {
			return nil, err
		}
		*slot = byKey[h.TLSKey]
	}
	return b.Build(), nil
}

var hostKinds = map[rule.HostKind]sni.Kind{
	rule.Exact: sni.Exact, rule.Wildcard: sni.Wildcard, rule.Subdomains: sni.Subdomains, rule.Regexp: sni.Regexp,
	rule.Any: sni.Default,
}

// setHTTPEntrypoint activates the HTTP side of an entrypoint. If the entrypoint no longer has HTTP routers, requests on
// open connections get a 404 response.
func (a *applier) setHTTPEntrypoint(name string, t *table) (undo func()) {
	e, settings := cmp.Or(t.httpEntrypoint, a.t.http.entrypoints[name]), t.httpSettings
	if e == nil {
		return func() {}
	}
	before := e.Settings()
	if t.httpEntrypoint == nil {
		empty, _ := route.NewTable[*exchange.Router](nil) // an empty table is valid
		settings = exchange.EntrypointSettings{EntrypointOptions: before.EntrypointOptions, Table: empty}
	}
	undoMap := replace(a.t.http.entrypoints, name, e)
	e.Set(settings)
	return func() { undoMap(); e.Set(before) }
}

// tlsHostHandler adapts an HTTP entrypoint to the TLS side of a routing table.
type tlsHostHandler struct{ *exchange.Entrypoint }

// HandlerFor implements l4.HostHandler.
func (n tlsHostHandler) HandlerFor(serverName []byte) l4.Handler {
	if h, ok := n.Entrypoint.HandlerFor(serverName); ok {
		return h
	}
	return nil
}

// Unnamed implements l4.UnnamedHandler.
func (n tlsHostHandler) Unnamed() l4.Handler {
	if h, ok := n.Entrypoint.Unnamed(); ok {
		return h
	}
	return nil
}

// preferredHostHandler gives the host names of HTTP routers precedence over TCP routes.
type preferredHostHandler struct {
	tlsHostHandler
	names *sni.Table[struct{}]
}

func preferNames(h tlsHostHandler, hosts []plan.HostTLS) (l4.HostHandler, error) {
	b := sni.NewBuilder[struct{}]()
	for _, at := range hosts {
		if at.Host.Kind == rule.Regexp || at.Host.Kind == rule.Any {
			continue
		}
		if _, err := b.Slot(hostKinds[at.Host.Kind], at.Host.Name); err != nil {
			return nil, err
		}
	}
	return preferredHostHandler{h, b.Build()}, nil
}

// Prefers implements l4.PreferredHandler.
func (p preferredHostHandler) Prefers(serverName []byte) bool {
	_, named := p.names.First(serverName)
	return named
}

// httpTable builds a routing table, with a nested table for each router that has child routers.
func (a *applier) httpTable(routes []plan.HTTPRoute) (*exchange.Table, error) {
	all, err := a.httpRoutes(routes)
	if err != nil {
		return nil, err
	}
	return route.NewTable(all)
}

func (a *applier) httpRoutes(routes []plan.HTTPRoute) (all []*route.Route[*exchange.Router], err error) {
	for _, at := range routes {
		p, http := a.to.HTTP.Routers[at.Router], &a.t.http
		r := &exchange.Router{
			Name: at.Router, Rule: rule.Hide(p.Text), Service: http.services[p.Service],
			Counters: http.routers[at.Router], IgnoresPath: true, Observability: p.Observability,
			Access: accessOf(a.to, at),
		}
		if a.to.TLS[at.TLSKey].RequiresClientCert() {
			r.Demands = a.t.tls.Configs()[at.TLSKey]
		}
		for _, m := range at.Middlewares {
			used := http.middlewares[m]
			if used.ForRouter != nil {
				used = used.ForRouter(at.Router)
			}
			r.Middlewares = append(r.Middlewares, used)
			r.IgnoresPath = r.IgnoresPath && a.to.HTTP.Middlewares[m].IgnoresPath()
		}
		guards := a.to.GuardsOf(at)
		for _, g := range guards {
			r.Guards = append(r.Guards, exchange.Guard{
				Name: g.Name, Middlewares: r.Middlewares[g.First:g.End], ByPath: g.ByPath, Redirects: g.Redirects,
			})
			r.Serverless = r.Serverless || g.Serverless
		}
		if len(at.Children) > 0 {
			if r.Below, err = a.httpTable(at.Children); err != nil {
				return nil, err
			}
		}
		all = append(all, &route.Route[*exchange.Router]{
			Name: at.Router, Rule: p.Rule, Priority: p.Priority, Rank: p.Rank, TLS: at.TLSKey != "", Value: r,
			Guards: guards.Names(),
		})
	}
	return all, nil
}

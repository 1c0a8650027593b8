package plan

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// http compares the sections http.
func (d *differ) http() {
	from, to := d.from.HTTP, d.to.HTTP
	for _, name := range union(from.Middlewares, to.Middlewares) {
		old, was := from.Middlewares[name]
		now, is := to.Middlewares[name]
		switch {
		case is && (!was || !control.Same(old, now)):
			d.add(MakeHTTPMiddleware, name)
		case !is:
			d.add(DropHTTPMiddleware, name)
		}
	}
	for _, name := range union(from.Services, to.Services) {
		old, was := from.Services[name]
		now, is := to.Services[name]
		d.pool(HTTP.Key(name), old.Pool, now.Pool)
		switch {
		case !was:
			d.add(MakeHTTPService, name)
			d.add(FillHTTPService, name)
		case !is:
			d.add(DropHTTPService, name)
		case (old.Pool == nil) != (now.Pool == nil) || !control.Same(old.target(), now.target()):
			d.add(SetHTTPService, name)
		}
	}
	for _, name := range union(from.Routers, to.Routers) {
		_, was := from.Routers[name]
		_, is := to.Routers[name]
		switch {
		case !was:
			d.add(MakeHTTPRouter, name)
		case !is:
			d.add(DropHTTPRouter, name)
		}
	}
}

// httpEntrypointsDiffer reports whether the HTTP side of an entrypoint has changed. Changed targets of its services do not count.
func (d *differ) httpEntrypointsDiffer(old, now *HTTPEntrypoint) bool {
	if old == nil || now == nil {
		return old != now
	}
	if !control.Same(old.Options, now.Options) || !control.Same(old.Routes, now.Routes) || !control.Same(old.Hosts, now.Hosts) {
		return true
	}
	for _, host := range now.Hosts {
		if !control.Same(d.from.TLS[host.TLSKey], d.to.TLS[host.TLSKey]) {
			return true
		}
	}
	return slices.ContainsFunc(now.Routes, d.httpRouteDiffers)
}

func (d *differ) httpRouteDiffers(r HTTPRoute) bool {
	old, now := d.from.HTTP.Routers[r.Router], d.to.HTTP.Routers[r.Router]
	if !control.Same(old, now) {
		return true
	}
	_, served := d.from.HTTP.Services[now.Service]
	if _, serves := d.to.HTTP.Services[now.Service]; served != serves {
		return true
	}
	return slices.ContainsFunc(r.Middlewares, func(m string) bool {
		return !control.Same(d.from.HTTP.Middlewares[m], d.to.HTTP.Middlewares[m])
	}) || slices.ContainsFunc(r.Below, d.httpRouteDiffers)
}

// udpRoutersDiffer reports whether the options or the routes of a UDP entrypoint have changed.
func (d *differ) udpRoutersDiffer(old, now *UDPEntrypoint) bool {
	if old == nil || now == nil {
		return old != now
	}
	return old.Options != now.Options || !slices.Equal(old.Routers, now.Routers) || slices.ContainsFunc(now.Routers, d.udpRouterDiffers)
}

func (d *differ) udpRouterDiffers(name string) bool {
	now := d.to.UDPRouters[name]
	return !control.Same(d.from.UDPRouters[name], now) || slices.ContainsFunc(now.Middlewares, func(m string) bool {
		return !control.Same(d.from.Middlewares[UDP.Key(m)], d.to.Middlewares[UDP.Key(m)])
	})
}

// union returns the keys of both maps in order.
func union[V any](a, b map[string]V) []string { return control.SortedKeys(merged(a, b)) }

// keyUnion is union for maps by ServiceKey.
func keyUnion[V any](a, b map[ServiceKey]V) []ServiceKey { return SortedKeys(merged(a, b)) }

func merged[K comparable, V any](a, b map[K]V) map[K]V {
	all := make(map[K]V, len(b))
	maps.Copy(all, a)
	maps.Copy(all, b)
	return all
}

// checkPorts returns the ports that endpoints have for health checks, by address.
func checkPorts(endpoints []upstream.Endpoint) map[netip.AddrPort]uint16 {
	ports := make(map[netip.AddrPort]uint16, len(endpoints))
	for _, e := range endpoints {
		ports[e.Addr] = e.CheckPort
	}
	return ports
}

package plan

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

func (d *differ) http() {
	from, to := d.from.HTTP, d.to.HTTP
	names := union(from.Middlewares, to.Middlewares)
	replaceChanged(names, from.Middlewares, to.Middlewares, d.add, MakeHTTPMiddleware, DropHTTPMiddleware)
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
		if _, was := from.Routers[name]; !was {
			d.add(MakeHTTPRouter, name)
		} else if _, is := to.Routers[name]; !is {
			d.add(DropHTTPRouter, name)
		}
	}
}

// httpDiffers reports whether the HTTP settings of an entrypoint have changed, ignoring changes inside its services.
func (d *differ) httpDiffers(old, now *HTTPEntrypoint) bool {
	if old == nil || now == nil {
		return old != now
	}
	tlsDiffers := func(h HostTLS) bool { return differs(d.from.TLS, d.to.TLS, h.TLSKey) }
	return !control.Same(old.Options, now.Options) || !control.Same(old.Routes, now.Routes) ||
		!control.Same(old.Hosts, now.Hosts) || slices.ContainsFunc(now.Hosts, tlsDiffers) ||
		slices.ContainsFunc(now.Routes, d.httpRouteDiffers)
}

func (d *differ) httpRouteDiffers(r HTTPRoute) bool {
	from, to := d.from.HTTP, d.to.HTTP
	service := to.Routers[r.Router].Service
	_, existed := from.Services[service]
	_, exists := to.Services[service]
	middlewareDiffers := func(name string) bool { return differs(from.Middlewares, to.Middlewares, name) }
	return existed != exists || differs(from.Routers, to.Routers, r.Router) ||
		slices.ContainsFunc(r.Middlewares, middlewareDiffers) || slices.ContainsFunc(r.Below, d.httpRouteDiffers)
}

// union returns the sorted keys of both maps.
func union[V any](a, b map[string]V) []string { return control.SortedKeys(merged(a, b)) }

// keyUnion is union for maps by ServiceKey.
func keyUnion[V any](a, b map[ServiceKey]V) []ServiceKey { return SortedKeys(merged(a, b)) }

func merged[K comparable, V any](a, b map[K]V) map[K]V {
	all := make(map[K]V, len(b))
	maps.Copy(all, a)
	maps.Copy(all, b)
	return all
}

// checkPorts maps the address of each endpoint to its health check port.
func checkPorts(endpoints []upstream.Endpoint) map[netip.AddrPort]uint16 {
	ports := make(map[netip.AddrPort]uint16, len(endpoints))
	for _, e := range endpoints {
		ports[e.Addr] = e.CheckPort
	}
	return ports
}

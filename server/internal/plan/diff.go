package plan

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// Step is one change on the way from one plan to another. The new settings are in the new plan.
type Step struct {
	Kind    StepKind
	Name    string
	Key     ServiceKey   // used instead of Name for pools, and for TCP and UDP services and middlewares
	Backend upstream.Key // only for DrainBackend
}

// StepKind is what a step does. Steps run in the order of these constants.
type StepKind int

// The kinds of steps, in three groups.
const (
	// Create: these steps change nothing that is in use, and are rolled back if a later step fails.
	MakeTLS        StepKind = iota // settings for terminated connections
	MakeResolver                   // for DNS
	MakeMiddleware                 // a new middleware, or a replacement with other options
	MakePool                       // with its backends
	MakeService
	MakeHTTPService    // without its target, because services refer to each other
	MakeHTTPMiddleware // after the services, which some middlewares refer to
	FillHTTPService    // sets the target of a new service
	MakeHTTPRouter     // creates the router's counters
	MakeTable          // the routing table of an entrypoint
	StoreCertificates  // all certificates at once
	SetAccessLog
	BindEntrypoint // can fail because an address is in use
	OpenEntrypoint // starts accepting connections

	// Replace: from here on, no step can fail.
	SetSources // starts and stops the discovery of a pool's backends
	UpdatePool // options or backends
	SetChooser // how a service selects a backend
	SetHTTPService
	SetEntrypoint // options or routing table
	EmptyPool     // like UpdatePool for a pool that loses all backends, which the previous routes may still have needed
	SetChecks     // starts and stops the health checks of a pool
	SetTracing
	SetACME // which certificates weir obtains by ACME

	// Remove: no traffic is routed to these objects any more.
	CloseEntrypoint
	DrainBackend
	DrainPool
	DropService
	DropHTTPService
	DropHTTPRouter // drops the router's counters
	DropMiddleware
	DropHTTPMiddleware
	DropTLS
	DropResolver
	SetLog
	SetAdminAccess

	numStepKinds
)

var verbs = map[StepKind]string{
	MakeTLS:            "make tls",
	MakeResolver:       "make resolver",
	MakeMiddleware:     "make middleware",
	MakePool:           "make pool",
	MakeService:        "make service",
	MakeHTTPService:    "make http service",
	MakeHTTPMiddleware: "make http middleware",
	FillHTTPService:    "set target of new http service",
	MakeHTTPRouter:     "make http router",
	MakeTable:          "make table of entrypoint",
	StoreCertificates:  "store certificates",
	SetAccessLog:       "set access log",
	BindEntrypoint:     "bind entrypoint",
	OpenEntrypoint:     "open entrypoint",
	SetSources:         "set sources of pool",
	UpdatePool:         "update pool",
	SetChooser:         "set chooser of service",
	SetHTTPService:     "set http service",
	SetEntrypoint:      "set entrypoint",
	EmptyPool:          "empty pool",
	SetChecks:          "set health checks of pool",
	SetTracing:         "set tracing",
	SetACME:            "set certificates to order",
	CloseEntrypoint:    "close entrypoint",
	DrainBackend:       "drain backend",
	DrainPool:          "drain pool",
	DropService:        "drop service",
	DropHTTPService:    "drop http service",
	DropHTTPRouter:     "drop http router",
	DropMiddleware:     "drop middleware",
	DropHTTPMiddleware: "drop http middleware",
	DropTLS:            "drop tls",
	DropResolver:       "drop resolver",
	SetLog:             "set log",
	SetAdminAccess:     "set access to admin endpoint, and its metrics",
}

// String describes the step, for errors.
func (s Step) String() string {
	switch {
	case s.Kind == DrainBackend:
		return verbs[s.Kind] + " " + s.Backend.String()
	case s.Key != ServiceKey{}:
		return verbs[s.Kind] + " " + s.Key.String()
	case s.Name != "":
		return verbs[s.Kind] + " " + s.Name
	}
	return verbs[s.Kind]
}

// Diff returns the steps from one plan to another, in order.
func Diff(from, to *Plan) []Step {
	from, to = narrow(from, to)
	d := &differ{from: from, to: to}
	replaceChanged(union(from.TLS, to.TLS), from.TLS, to.TLS, d.add, MakeTLS, DropTLS)
	replaceChanged(union(from.Resolvers, to.Resolvers), from.Resolvers, to.Resolvers, d.add, MakeResolver, DropResolver)
	keys := keyUnion(from.Middlewares, to.Middlewares)
	replaceChanged(keys, from.Middlewares, to.Middlewares, d.addKey, MakeMiddleware, DropMiddleware)
	d.services()
	d.http()
	d.entrypoints()
	acme := !from.ACME.Equal(to.ACME)
	for do, needed := range map[StepKind]bool{
		StoreCertificates: acme || !sameConfigured(from, to) ||
			from.SelfSigned != to.SelfSigned || from.TerminatesTLS() != to.TerminatesTLS(),
		SetACME:        acme,
		SetAccessLog:   !control.Equal(from.AccessLog, to.AccessLog),
		SetTracing:     !control.Equal(from.Tracing, to.Tracing),
		SetLog:         from.Log != to.Log,
		SetAdminAccess: !control.Equal(from.Access, to.Access) || from.Metrics != to.Metrics,
	} {
		if needed {
			d.add(do, "")
		}
	}
	return slices.Concat(d.steps[:]...)
}

type differ struct {
	from, to *Plan
	steps    [numStepKinds][]Step // by kind
}

func (d *differ) addStep(s Step) { d.steps[s.Kind] = append(d.steps[s.Kind], s) }

// expect makes room for n steps of each kind. Growing a long list step by step would copy it many times.
func (d *differ) expect(n int, kinds ...StepKind) {
	for _, kind := range kinds {
		d.steps[kind] = slices.Grow(d.steps[kind], max(n, 0))
	}
}

func (d *differ) add(do StepKind, name string) { d.addStep(Step{Kind: do, Name: name}) }

func (d *differ) addKey(do StepKind, key ServiceKey) { d.addStep(Step{Kind: do, Key: key}) }

// replaceChanged adds a create step for each new or changed object, and a drop step for each removed object.
func replaceChanged[K comparable, V any](keys []K, from, to map[K]V, add func(StepKind, K), create, drop StepKind) {
	for _, key := range keys {
		_, was := from[key]
		if _, is := to[key]; !is {
			add(drop, key)
		} else if !was || differs(from, to, key) {
			add(create, key)
		}
	}
}

// differs reports whether two maps have different values for a key. A missing entry counts as the zero value.
func differs[K comparable, V any](from, to map[K]V, key K) bool {
	return !control.Equal(from[key], to[key])
}

func (d *differ) services() {
	for _, key := range keyUnion(d.from.Services, d.to.Services) {
		old, was := d.from.Services[key]
		now, is := d.to.Services[key]
		d.pool(key, old.Pool, now.Pool)
		switch {
		case !was:
			d.addKey(MakeService, key)
		case !is:
			d.addKey(DropService, key)
		case slices.ContainsFunc(d.to.descendants(key), d.chooserDiffers): // a chooser holds those of its children
			d.addKey(SetChooser, key)
		}
	}
}

// chooserDiffers reports whether a service is new, or selects its backends differently. A pool keeps its chooser.
func (d *differ) chooserDiffers(key ServiceKey) bool {
	old, was := d.from.Services[key]
	now := d.to.Services[key]
	return !was || (old.Pool == nil) != (now.Pool == nil) ||
		!control.Equal(old.Weighted, now.Weighted) || !control.Equal(old.Failover, now.Failover)
}

// pool compares two pools with the same key. Either may be nil.
func (d *differ) pool(key ServiceKey, old, now *Pool) {
	switch {
	case now == nil && old == nil:
		return
	case now == nil:
		d.addKey(DrainPool, key)
		return
	case old == nil:
		d.addKey(MakePool, key)
		if len(now.Sources) > 0 {
			d.addKey(SetSources, key)
		}
		if now.Check != nil {
			d.addKey(SetChecks, key)
		}
		return
	}
	sources := !control.Equal(old.Sources, now.Sources) || slices.ContainsFunc(now.Sources, func(s Source) bool {
		return differs(d.from.Resolvers, d.to.Resolvers, s.Resolver)
	})
	if sources {
		d.addKey(SetSources, key)
	}
	sameEndpoints := slices.Equal(old.Endpoints, now.Endpoints)
	if now.empty() && !old.empty() {
		d.addKey(EmptyPool, key)
	} else if sources || !control.Equal(&old.Options, &now.Options) || !control.Equal(old.TLS, now.TLS) ||
		old.StickTable != now.StickTable || !control.Equal(old.Standby, now.Standby) || !sameEndpoints ||
		old.recognition != now.recognition {
		d.addKey(UpdatePool, key)
	}
	if sameEndpoints && old.Check == nil && now.Check == nil {
		return
	}
	ports := checkPorts(now.Endpoints)
	if !control.Equal(old.Check, now.Check) ||
		(now.Check != nil && (sources || !maps.Equal(checkPorts(old.Endpoints), ports))) {
		d.addKey(SetChecks, key)
	}
	for _, e := range old.Endpoints {
		if _, kept := ports[e.Addr]; !kept {
			backend := upstream.Key{Service: key.String(), Addr: e.Addr}
			d.addStep(Step{Kind: DrainBackend, Key: key, Backend: backend})
		}
	}
}

func (d *differ) entrypoints() {
	for _, name := range union(d.from.Entrypoints, d.to.Entrypoints) {
		old, was := d.from.Entrypoints[name]
		now, is := d.to.Entrypoints[name]
		if was && is && slices.Equal(old.Addrs, now.Addrs) && old.PrivatePort == now.PrivatePort && old.Network() == now.Network() {
			if d.tcpDiffers(old, now) || d.httpDiffers(old.HTTP, now.HTTP) || d.udpDiffers(old.UDP, now.UDP) ||
				!control.Equal(old.Kernel, now.Kernel) {
				d.add(MakeTable, name)
				d.add(SetEntrypoint, name)
			}
			continue
		}
		if is {
			d.add(MakeTable, name)
			d.add(BindEntrypoint, name)
			d.add(OpenEntrypoint, name)
		}
		if was {
			d.add(CloseEntrypoint, name)
		}
	}
}

// tcpDiffers reports whether the TCP options or the TCP routes of an entrypoint have changed.
func (d *differ) tcpDiffers(old, now Entrypoint) bool {
	return !control.Equal(old.Options, now.Options) || !slices.Equal(old.Routers, now.Routers) ||
		slices.ContainsFunc(now.Routers, func(name string) bool {
			r := d.to.Routers[name]
			return differs(d.from.Routers, d.to.Routers, name) || differs(d.from.TLS, d.to.TLS, r.TLSKey) ||
				d.middlewaresDiffer(TCP, r.Middlewares)
		})
}

// udpDiffers reports whether the options or the routes of a UDP entrypoint have changed. Both are nil, or neither is.
func (d *differ) udpDiffers(old, now *UDPEntrypoint) bool {
	return !control.Equal(old, now) || (now != nil && slices.ContainsFunc(now.Routers, func(name string) bool {
		return differs(d.from.UDPRouters, d.to.UDPRouters, name) ||
			d.middlewaresDiffer(UDP, d.to.UDPRouters[name].Middlewares)
	}))
}

func (d *differ) middlewaresDiffer(p Protocol, names []string) bool {
	return slices.ContainsFunc(names, func(m string) bool {
		return differs(d.from.Middlewares, d.to.Middlewares, p.Key(m))
	})
}

func (d *differ) http() {
	from, to := d.from.HTTP, d.to.HTTP
	d.expect(len(to.Services)-len(from.Services), MakePool, MakeHTTPService, FillHTTPService)
	d.expect(len(to.Routers)-len(from.Routers), MakeHTTPRouter)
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
		case (old.Pool == nil) != (now.Pool == nil) || !control.Equal(old.target(), now.target()):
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
	return !control.Equal(old.Options, now.Options) || !control.Equal(old.Routes, now.Routes) ||
		!control.Equal(old.Hosts, now.Hosts) || slices.ContainsFunc(now.Hosts, tlsDiffers) ||
		slices.ContainsFunc(now.Routes, d.httpRouteDiffers)
}

func (d *differ) httpRouteDiffers(r HTTPRoute) bool {
	from, to := d.from.HTTP, d.to.HTTP
	service := to.Routers[r.Router].Service
	old, existed := from.Services[service]
	now, exists := to.Services[service]
	middlewareDiffers := func(name string) bool { return differs(from.Middlewares, to.Middlewares, name) }
	return existed != exists || old.refuses() != now.refuses() || differs(from.Routers, to.Routers, r.Router) ||
		slices.ContainsFunc(r.Middlewares, middlewareDiffers) || slices.ContainsFunc(r.Children, d.httpRouteDiffers)
}

// union returns the sorted keys of both maps.
func union[V any](a, b map[string]V) []string {
	keys := allKeys(a, b)
	slices.Sort(keys)
	return keys
}

// keyUnion is union for maps by ServiceKey.
func keyUnion[V any](a, b map[ServiceKey]V) []ServiceKey {
	keys := allKeys(a, b)
	slices.SortFunc(keys, ServiceKey.Compare)
	return keys
}

func allKeys[K comparable, V any](a, b map[K]V) []K {
	keys := slices.AppendSeq(make([]K, 0, len(b)), maps.Keys(b))
	for key := range a {
		if _, both := b[key]; !both {
			keys = append(keys, key)
		}
	}
	return keys
}

// checkPorts maps the address of each endpoint to its health check port.
func checkPorts(endpoints []upstream.Endpoint) map[netip.AddrPort]uint16 {
	ports := make(map[netip.AddrPort]uint16, len(endpoints))
	for _, e := range endpoints {
		ports[e.Addr] = e.CheckPort
	}
	return ports
}

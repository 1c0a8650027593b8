package plan

import (
	"slices"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// Step is one change on the way from one plan to another. Its details are in the new plan.
type Step struct {
	Do      StepKind
	Name    string
	Key     ServiceKey   // replaces Name for pools, and for TCP and UDP services and middlewares
	Backend upstream.Key // of drainBackend
}

// StepKind is what a step does. Steps run in the order of these constants.
type StepKind int

const (
	// Create: nothing in use is changed, and each step can be undone if a later one fails.
	MakeTLS        StepKind = iota // settings for terminated connections
	MakeResolver                   // for DNS
	MakeMiddleware                 // new, or replacing one with other options
	MakePool                       // with its backends
	MakeService
	MakeHTTPService    // without target, because services refer to each other
	MakeHTTPMiddleware // after the services, which some refer to
	FillHTTPService    // targets of new services
	MakeHTTPRouter     // counters
	MakeTable          // of an entrypoint
	StoreCertificate   // all certificates at once
	SwitchAccessLog
	BindEntrypoint // can fail because an address is in use
	OpenEntrypoint // accept connections

	// Replace: from here on no step can fail.
	SetSources    // start and stop discovery of a pool's backends
	UpdatePool    // options or backends
	ChooseService // how a service selects a backend
	SetHTTPService
	SetEntrypoint // options or routing table
	SetChecks     // start and stop health checks of a pool
	SetTracing
	SetOrders // which certificates weir gets itself

	// Remove: nothing is routed to these any more.
	CloseEntrypoint
	DrainBackend
	DrainPool
	DropService
	DropHTTPService
	DropHTTPRouter // counters
	DropMiddleware
	DropHTTPMiddleware
	DropTLS
	DropResolver
	SetLog
	SetAdminAccess
)

var verbs = map[StepKind]string{
	MakeTLS:        "make tls",
	MakeResolver:   "make resolver",
	SetSources:     "set sources of pool",
	DropResolver:   "drop resolver",
	MakeMiddleware: "make middleware",
	MakePool:       "make pool",
	MakeService:    "make service",

	MakeHTTPMiddleware: "make http middleware",
	MakeHTTPService:    "make http service",
	FillHTTPService:    "set target of new http service",
	MakeHTTPRouter:     "make http router",
	SetHTTPService:     "set http service",
	DropHTTPService:    "drop http service",
	DropHTTPRouter:     "drop http router",
	DropHTTPMiddleware: "drop http middleware",

	MakeTable:        "make table of entrypoint",
	StoreCertificate: "store certificates",
	SwitchAccessLog:  "set access log",
	BindEntrypoint:   "bind entrypoint",
	OpenEntrypoint:   "open entrypoint",
	UpdatePool:       "update pool",
	ChooseService:    "set chooser of service",
	SetEntrypoint:    "set entrypoint",
	SetChecks:        "set health checks of pool",
	CloseEntrypoint:  "close entrypoint",
	DrainBackend:     "drain backend",
	DrainPool:        "drain pool",
	DropService:      "drop service",
	DropMiddleware:   "drop middleware",
	DropTLS:          "drop tls",
	SetTracing:       "set tracing",
	SetOrders:        "set certificates to order",
	SetLog:           "set log",
	SetAdminAccess:   "set access to admin endpoint, and its metrics",
}

// String describes the step, for errors.
func (s Step) String() string {
	switch {
	case s.Do == DrainBackend:
		return verbs[s.Do] + " " + s.Backend.String()
	case s.Key != ServiceKey{}:
		return verbs[s.Do] + " " + s.Key.String()
	case s.Name != "":
		return verbs[s.Do] + " " + s.Name
	}
	return verbs[s.Do]
}

// Diff returns the steps from one plan to another, in order.
func Diff(from, to *Plan) []Step {
	d := &differ{from: from, to: to}
	d.tls()
	d.resolvers()
	d.middlewares()
	d.services()
	d.http()
	orders := !control.Same(from.ACME, to.ACME)
	if orders || !control.Same(from.Certificates, to.Certificates) || from.SelfSigned != to.SelfSigned || from.Terminates() != to.Terminates() {
		d.add(StoreCertificate, "")
	}
	if orders {
		d.add(SetOrders, "")
	}
	if !control.Same(from.AccessLog, to.AccessLog) {
		d.add(SwitchAccessLog, "")
	}
	d.entrypoints()
	if !control.Same(from.Tracing, to.Tracing) {
		d.add(SetTracing, "")
	}
	if from.Log != to.Log {
		d.add(SetLog, "")
	}
	if !control.Same(from.Access, to.Access) || from.Metrics != to.Metrics {
		d.add(SetAdminAccess, "")
	}
	slices.SortStableFunc(d.steps, func(a, b Step) int { return int(a.Do) - int(b.Do) })
	return d.steps
}

type differ struct {
	from, to *Plan
	steps    []Step
}

func (d *differ) add(do StepKind, name string) { d.steps = append(d.steps, Step{Do: do, Name: name}) }

func (d *differ) addKey(do StepKind, key ServiceKey) {
	d.steps = append(d.steps, Step{Do: do, Key: key})
}

func (d *differ) tls() {
	for _, key := range union(d.from.TLS, d.to.TLS) {
		old, was := d.from.TLS[key]
		now, is := d.to.TLS[key]
		switch {
		case is && (!was || !control.Same(old, now)):
			d.add(MakeTLS, key)
		case !is:
			d.add(DropTLS, key)
		}
	}
}

func (d *differ) resolvers() {
	for _, name := range union(d.from.Resolvers, d.to.Resolvers) {
		_, was := d.from.Resolvers[name]
		_, is := d.to.Resolvers[name]
		switch {
		case is && (!was || d.resolverDiffers(name)):
			d.add(MakeResolver, name)
		case !is:
			d.add(DropResolver, name)
		}
	}
}

func (d *differ) resolverDiffers(name string) bool {
	return !control.Same(d.from.Resolvers[name], d.to.Resolvers[name])
}

// sourcesDiffer reports whether a pool's discovery sources, or their resolvers, have changed.
func (d *differ) sourcesDiffer(old, now []Source) bool {
	return !control.Same(old, now) || slices.ContainsFunc(now, func(s Source) bool { return s.Resolver != "" && d.resolverDiffers(s.Resolver) })
}

func (d *differ) middlewares() {
	for _, key := range keyUnion(d.from.Middlewares, d.to.Middlewares) {
		old, was := d.from.Middlewares[key]
		now, is := d.to.Middlewares[key]
		switch {
		case is && (!was || !control.Same(old, now)):
			d.addKey(MakeMiddleware, key)
		case !is:
			d.addKey(DropMiddleware, key)
		}
	}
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
		case d.chooserDiffers(key, map[ServiceKey]bool{}):
			d.addKey(ChooseService, key)
		}
	}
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
	seeks := d.sourcesDiffer(old.Sources, now.Sources)
	if seeks {
		d.addKey(SetSources, key)
	}
	if seeks || !control.Same(old.Options, now.Options) || !control.Same(old.TLS, now.TLS) || !control.Same(old.Endpoints, now.Endpoints) {
		d.addKey(UpdatePool, key)
	}
	if !control.Same(old.Check, now.Check) || now.Check != nil && (seeks || !control.Same(checkPorts(old.Endpoints), checkPorts(now.Endpoints))) {
		d.addKey(SetChecks, key)
	}
	kept := AddrSet(now.Endpoints)
	for _, e := range old.Endpoints {
		if !kept[e.Addr] {
			d.steps = append(d.steps, Step{Do: DrainBackend, Key: key, Backend: upstream.Key{Service: key.String(), Addr: e.Addr}})
		}
	}
}

// chooserDiffers reports whether a service needs a new chooser. A composed service holds the choosers of its children, so it needs
// one if any of them does. Pools keep theirs.
func (d *differ) chooserDiffers(key ServiceKey, seen map[ServiceKey]bool) bool {
	if seen[key] {
		return false
	}
	seen[key] = true
	old, was := d.from.Services[key]
	now := d.to.Services[key]
	if !was || (old.Pool == nil) != (now.Pool == nil) || !control.Same(old.Weighted, now.Weighted) || !control.Same(old.Failover, now.Failover) {
		return true
	}
	return slices.ContainsFunc(d.to.ChildKeys(key), func(child ServiceKey) bool { return d.chooserDiffers(child, seen) })
}

func (d *differ) entrypoints() {
	for _, name := range union(d.from.Entrypoints, d.to.Entrypoints) {
		old, was := d.from.Entrypoints[name]
		now, is := d.to.Entrypoints[name]
		moved := was && is && (!control.Same(old.Addrs, now.Addrs) || (old.UDP == nil) != (now.UDP == nil))
		if is && (!was || moved) {
			d.add(MakeTable, name)
			d.add(BindEntrypoint, name)
			d.add(OpenEntrypoint, name)
		}
		if was && (!is || moved) {
			d.add(CloseEntrypoint, name)
		}
		if was && is && !moved && (!control.Same(old.Options, now.Options) || d.routesDiffer(old.Routers, now.Routers) ||
			d.httpEntrypointsDiffer(old.HTTP, now.HTTP) || d.udpRoutersDiffer(old.UDP, now.UDP)) {
			d.add(MakeTable, name)
			d.add(SetEntrypoint, name)
		}
	}
}

// routesDiffer reports whether the routing table of the named routers has changed.
func (d *differ) routesDiffer(old, now []string) bool {
	return !slices.Equal(old, now) || slices.ContainsFunc(now, d.routeDiffers)
}

func (d *differ) routeDiffers(name string) bool {
	old, now := d.from.Routers[name], d.to.Routers[name]
	if !control.Same(old, now) || now.TLSKey != "" && !control.Same(d.from.TLS[now.TLSKey], d.to.TLS[now.TLSKey]) {
		return true
	}
	return slices.ContainsFunc(now.Middlewares, func(m string) bool {
		return !control.Same(d.from.Middlewares[TCP.Key(m)], d.to.Middlewares[TCP.Key(m)])
	})
}

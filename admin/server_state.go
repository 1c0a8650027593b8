package admin

import "net/http"

// StateSource provides the state of the running load balancer.
type StateSource interface {
	// State returns a snapshot, which nobody may modify. It must be safe for concurrent use and must not block on the
	// event loops.
	State() *State
}

// Readiness is an optional interface of a StateSource. It makes /readyz cheap, which load balancers may request every
// second, because no State must be created.
type Readiness interface {
	// NotReady returns the reasons why weir is not ready, none if it is. It must return immediately and be safe for
	// concurrent use.
	NotReady() []string
}

// Part is a part of a State. Small fields are always set.
type Part uint8

// The parts whose size grows with the configuration.
const (
	Routers Part = 1 << iota
	Services
	Backends // with their health in the cluster
	Sources
	InCluster
	AllParts = Routers | Services | Backends | Sources | InCluster
)

// TraefikPart is State.Traefik. Only /metrics needs it, so AllParts does not include it.
const TraefikPart = InCluster << 1

// Partial is an optional interface of a StateSource that can omit parts. With ten thousand services that saves much
// time.
type Partial interface {
	// StateOf is like State, but sets only these parts.
	StateOf(Part) *State
}

// Filter says which objects of a State a request needs. Empty fields select everything.
type Filter struct {
	Protocol   string
	Router     string   // this router
	Service    string   // this service, its backends and sources, and the routers that use it
	Middleware string   // the routers that use this middleware
	Backends   []string // the backends with these addresses

	ProvidedRouters  bool // only routers whose names contain an @
	ProvidedServices bool // only services whose names contain an @
	NoCounters       bool // counters may be missing or outdated
}

// Filterable is an optional interface of a StateSource. It makes a request for one object cheap in a large
// configuration.
type Filterable interface {
	// FilteredState is like StateOf of Partial, but may omit the objects that the filter does not select. It does not
	// omit the sources that belong to no service.
	FilteredState(Part, Filter) *State
}

// filteredState returns a State with at least the given parts and objects.
func (s *Server) filteredState(parts Part, f Filter) *State {
	if weir, ok := s.o.Weir.(Filterable); ok {
		return weir.FilteredState(parts, f)
	}
	return s.state(parts)
}

// selectedService returns the service that a request selects, or "" unless it selects exactly one.
func selectedService(r *http.Request) string {
	if names := r.URL.Query()["service"]; len(names) == 1 {
		return names[0]
	}
	return ""
}

func (s *Server) findings() (f Findings) {
	if s.o.Findings != nil {
		f = s.o.Findings()
	}
	f.Problems, f.Notices = notNil(f.Problems), notNil(f.Notices)
	return f
}

// state returns a State with the given parts, and all parts if the source does not support that.
func (s *Server) state(parts Part) *State {
	if weir, ok := s.o.Weir.(Partial); ok {
		return weir.StateOf(parts)
	}
	return s.o.Weir.State()
}

func (s *Server) notReady() []string {
	if weir, ok := s.o.Weir.(Readiness); ok {
		return weir.NotReady()
	}
	return s.o.Weir.State().NotReady
}

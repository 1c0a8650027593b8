package admin

import "net/http"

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

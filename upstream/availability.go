package upstream

// availability says whether a chooser has a backend for a new connection, from worst to best.
type availability int

const (
	unavailable    availability = iota // no backend
	waiting                            // no backend, but connections wait for one
	panicOnly                          // only backends of a pool in panic mode, all of which are down
	lastResortOnly                     // only backends with Status.LastResort
	available                          // at least one usable backend
)

// Usable reports whether a chooser has a backend for a new connection. Unlike Choose it does not advance a round robin,
// so it may be called at any time. It takes no lock and allocates nothing.
func Usable(c Chooser) bool { return availabilityOf(c) > unavailable }

// availabilityOf returns the availability of a chooser. For choosers of other packages it must call Choose.
func availabilityOf(c Chooser) availability {
	switch c := c.(type) {
	case *Pool: // the common case; a type switch on a concrete type is faster than on an interface
		return c.availability()
	case interface{ availability() availability }:
		return c.availability()
	}
	return poolAvailability(c.Choose(0))
}

// poolAvailability returns the availability for a result of Choose.
func poolAvailability(p *Pool, ok bool) availability {
	if !ok {
		return unavailable
	}
	return p.availability()
}

// bestAvailability returns the best availability of several choosers.
func bestAvailability(choosers []Chooser) availability {
	best := unavailable
	for _, c := range choosers {
		if best = max(best, availabilityOf(c)); best == available {
			break
		}
	}
	return best
}

// availability returns available while a backend is usable. A pool whose backends are all down may still use them
// (Options.PanicThreshold), but choosers prefer any other pool.
func (p *Pool) availability() availability {
	s := p.snapshot.Load()
	switch {
	case !s.awaitingSince.IsZero(), s.held:
		return available // the first health checks will finish in a moment, or an operator wants it: no reason to choose another pool
	case s.awaitsSilent, s.options.HoldFor > 0 && s.exhausted(nil): // all backends are suspended, or there is none
		return waiting
	case len(s.weighted) == 0:
		return unavailable
	case s.usable == 0:
		return panicOnly
	case s.lastResort > 0:
		return lastResortOnly
	}
	return available
}

func (w *Weighted) availability() availability { return bestAvailability(w.children) }

func (f Failover) availability() availability {
	return max(availabilityOf(f.Service), availabilityOf(f.Fallback))
}

func (h *HighestRandomWeight) availability() availability { return bestAvailability(h.children) }

// HasUsable reports whether the pool has at least one usable backend.
func (p *Pool) HasUsable() bool { return p.availability() >= lastResortOnly }

// HasAlternative reports whether p has no backend while another pool of c has one. A connection that waits in p should
// then choose again. Like Usable, it takes no lock and changes nothing.
func HasAlternative(c Chooser, p *Pool) bool {
	return p.availability() <= waiting && availabilityOf(c) > waiting
}

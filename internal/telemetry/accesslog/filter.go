package accesslog

import (
	"slices"
	"time"
)

// Filter selects records. A record is written if any of the conditions holds. The zero value selects all.
type Filter struct {
	Statuses    StatusSet     // HTTP statuses; if not empty, also selects failed connections and flows
	Retries     bool          // selects records with more than one attempt
	MinDuration time.Duration // selects records that took longer; zero disables the condition
	OmitOwn     bool          // excludes requests to weir's internal services
	OmitEmpty   bool          // excludes connections that were served and had no data from the client
}

var internalServices = []string{
	"api@internal", "dashboard@internal", "ping@internal", "prometheus@internal", "noop@internal",
}

// StatusSet is a set of HTTP statuses from 100 to 599, with a bit for each.
type StatusSet [8]uint64

const firstStatus = 100

// Add adds the statuses from first to last.
func (s *StatusSet) Add(first, last int) {
	for status := max(first, firstStatus); status <= min(last, 599); status++ {
		s[(status-firstStatus)/64] |= 1 << ((status - firstStatus) % 64)
	}
}

// Has reports whether a status is in the set.
func (s *StatusSet) Has(status int) bool {
	return status >= firstStatus && status <= 599 && s[(status-firstStatus)/64]&(1<<((status-firstStatus)%64)) != 0
}

func (f *Filter) selects(r *Record) bool {
	if f.OmitOwn && r.Protocol == HTTP && slices.Contains(internalServices, r.Service) {
		return false
	}
	if f.OmitEmpty && r.Empty && slices.Contains([]Reason{Done, ClientAbort, SniffTimeout, IdleTimeout}, r.Reason) {
		return false
	}
	if *f == (Filter{OmitOwn: f.OmitOwn, OmitEmpty: f.OmitEmpty}) {
		return true
	}
	byStatus := f.Statuses != StatusSet{}
	switch {
	case byStatus && r.Protocol == HTTP && f.Statuses.Has(r.Status),
		byStatus && r.Protocol != HTTP && r.Reason.isFailure(),
		f.Retries && (r.Retries > 0 || r.Moves > 0),
		f.MinDuration > 0 && r.Total > f.MinDuration:
		return true
	}
	return false
}

package flow

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/dnswire"
)

const minRunFailures = 3

// failureRun describes failed queries of a backend since its last answer.
type failureRun struct {
	served      time.Time // ConnResults.Served at the beginning
	first, last time.Duration
	count       int
	name        uint64     // hash of the first query's name
	client      netip.Addr // of the first query

	severalNames, severalClients bool
}

func (r *failureRun) add(p *BackendSocket, e *query, at time.Duration) {
	served, client := p.pool.ConnResults(p.Backend).Served, e.key.Client.Addr()
	if r.count == 0 || !served.Equal(r.served) {
		*r = failureRun{served: served, first: at, name: e.hashName(), client: client}
	}
	r.count++
	r.last = at
	r.severalNames = r.severalNames || e.hashName() != r.name
	r.severalClients = r.severalClients || client != r.client
}

// lasts reports whether the run has lasted for a time, and no answer has ended it.
func (r *failureRun) lasts(p *BackendSocket, d time.Duration) bool {
	return r.count >= minRunFailures && r.last-r.first >= d && p.pool.ConnResults(p.Backend).Served.Equal(r.served)
}

// hashName returns a case-insensitive hash of the query's name, or 0 if the name is unknown. It omits the type,
// because one lookup asks for several types.
func (e *query) hashName() (hash uint64) {
	if e.saved == nil {
		return 0
	}
	const lowerCase, fnvPrime = 0x20, 1099511628211
	msg := e.saved.message()
	end, _, ok := dnswire.SkipName(msg, dnswire.HeaderSize)
	if !ok {
		return 0
	}
	for i := dnswire.HeaderSize; i < end; i++ {
		hash = (hash ^ uint64(msg[i]|lowerCase)) * fnvPrime
	}
	return hash
}

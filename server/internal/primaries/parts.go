package primaries

import (
	"slices"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
)

// Split gives a copy of a running service's record to a new service that takes over some of its clients.
func (r *Registry) Split(from, service plan.ServiceKey) {
	p, _ := r.host.Pool(from)
	if !r.copyEntry(from, service, p) {
		return
	}
	for _, name := range r.Names(from) {
		if !slices.Contains(r.parts[name], service) {
			r.parts[name] = append(r.parts[name], service)
		}
	}
}

// Parts returns the services that were split from a service, and that have the primary of one of its records. A node
// without these services still sends their clients to that primary.
func (r *Registry) Parts(service plan.ServiceKey, record health.PrimaryRecord) (parts []plan.ServiceKey) {
	for _, part := range r.parts[service] {
		if p, _ := r.host.Pool(part); hasServer(p, record.Addr) {
			parts = append(parts, part)
		}
	}
	return parts
}

package l4

import (
	"slices"
	"sync/atomic"

	"github.com/weirlb/weir/upstream"
)

// Service sends connections to backends. It survives reloads; SetChooser replaces the backends.
type Service struct {
	name         atomic.Pointer[string]
	chooser      atomic.Pointer[upstream.Chooser] // writer: the owner of the topology
	loopCounters []counters                       // one for each loop, and a last one for the kernel
	pools        atomic.Pointer[[]*upstream.Pool] // of the chooser
	nested       byPool[[]*Service]

	postgres    atomic.Bool // a client has started a PostgreSQL session
	declinesTLS atomic.Bool // the last PostgreSQL server that weir saw respond to an SSLRequest has declined it
}

// NewService returns a service for the server's loops.
func (s *Server) NewService(name string, c upstream.Chooser) *Service {
	v := &Service{loopCounters: make([]counters, len(s.workers)+1)}
	v.SetName(name)
	v.SetChooser(c)
	return v
}

// Name returns the service's name in the configuration.
func (v *Service) Name() string { return *v.name.Load() }

// SetName renames the service, also for its open connections.
func (v *Service) SetName(name string) { v.name.Store(&name) }

// SetChooser replaces the backends for new connections.
func (v *Service) SetChooser(c upstream.Chooser) {
	v.pools.Store(new(upstream.Pools(c)))
	v.chooser.Store(&c)
}

// hasPostgresPool reports whether some of the service's backends are recognized as PostgreSQL.
func (v *Service) hasPostgresPool() bool {
	return slices.ContainsFunc(*v.pools.Load(), func(p *upstream.Pool) bool { return p.Options().Postgres })
}

// hasPostgres remembers that a client has started a PostgreSQL session.
func (v *Service) hasPostgres() {
	if !v.postgres.Load() {
		v.postgres.Store(true)
	}
}

// Stats returns the service's counters. Safe from any goroutine.
func (v *Service) Stats() Stats { return sum(v.loopCounters) }

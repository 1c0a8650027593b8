package l4

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// Traffic is counted on the router's service, and on the nested services through which it reaches its pool.

// byPool is a map that the owner of the topology replaces, and the loops read.
type byPool[T any] struct {
	current atomic.Pointer[map[*upstream.Pool]T]
}

func (m *byPool[T]) get(pool *upstream.Pool) (value T) {
	if all := m.current.Load(); all != nil {
		value = (*all)[pool]
	}
	return value
}

// SetNested sets the services below v that count the connections to each pool. paths must not be modified afterward.
func (v *Service) SetNested(paths map[*upstream.Pool][]*Service) { v.nested.current.Store(&paths) }

// SetNested sets the services below v that count the datagrams to each pool.
func (v *UDPService) SetNested(paths map[*upstream.Pool][]*UDPService) {
	joined := make(map[*upstream.Pool][]*flow.Counters, len(paths))
	for pool, path := range paths {
		for loop, own := range v.loopCounters {
			all := []*flow.Counters{own}
			for _, service := range path {
				all = append(all, service.loopCounters[loop])
			}
			joined[pool] = append(joined[pool], flow.Join(all...))
		}
	}
	v.nested.current.Store(&joined)
}

// nestedServices returns the services below the router's service that count a connection.
func (c *downstreamConn) nestedServices() []*Service {
	if c.details == nil {
		return nil
	}
	return c.details.nested
}

// countInServices calls count with the counters of each service that a routed connection passes.
func (c *downstreamConn) countInServices(count func(*counters)) {
	count(c.serviceCounters())
	for _, service := range c.nestedServices() {
		count(&service.loopCounters[c.worker.loop.ID()])
	}
}

// enterNested counts a connection in the services that lead to its pool. If a retry has chosen another pool, the
// connection ends in the services that it leaves.
func (c *downstreamConn) enterNested() {
	old, path := c.nestedServices(), c.route.Service.nested.get(c.Pool)
	if len(old)+len(path) == 0 {
		return
	}
	for _, service := range old {
		if !slices.Contains(path, service) {
			service.loopCounters[c.worker.loop.ID()].End(cmp.Or(c.lastFailure, accesslog.NoBackend))
		}
	}
	for _, service := range path {
		if !slices.Contains(old, service) {
			service.loopCounters[c.worker.loop.ID()].Open(1)
		}
	}
	c.ownDetails().nested = path
}

// adoptInServices counts a connection from another process as open.
func (c *downstreamConn) adoptInServices() {
	c.ownDetails().nested = c.route.Service.nested.get(c.Pool)
	c.countInServices(func(s *counters) { s.adopted.Add(1) })
}

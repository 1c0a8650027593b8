package kernel

import (
	"time"

	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// counterIndex finds the counters that a filter selects.
type counterIndex struct {
	byEntrypoint map[string][]*counters
	byBackend    map[*upstream.Backend][]*counters
}

func indexCounters(all map[route]*counters) counterIndex {
	x := counterIndex{make(map[string][]*counters), make(map[*upstream.Backend][]*counters)}
	for r, c := range all {
		x.byEntrypoint[r.entrypoint] = append(x.byEntrypoint[r.entrypoint], c)
		x.byBackend[r.backend] = append(x.byBackend[r.backend], c)
	}
	return x
}

func (x counterIndex) find(match topology.FlowFilter) (all []*counters) {
	if match.Entrypoint != "" {
		return x.byEntrypoint[match.Entrypoint]
	}
	for b := range match.Backends {
		all = append(all, x.byBackend[b]...)
	}
	return all
}

// EndFlows implements topology.Offload.
func (k *Forwarder) EndFlows(match topology.FlowFilter, reason accesslog.Reason, deadline time.Time) (cancel func()) {
	if !deadline.IsZero() {
		drain := func(until time.Time) {
			for _, c := range k.index.find(match) {
				c.ended.Store(uint32(reason))
				k.ending = append(k.ending, func() { k.nat.Load().Drain(c.server.Service, c.server.Addr, until) })
			}
		}
		drain(deadline)
		return func() { drain(time.Time{}) }
	}
	early := k.applied == ruleInputs{} // the rules of a previous process may still send clients to the backends
	end := func() {
		for _, c := range k.index.find(match) {
			if !early || c.backend.Health() == upstream.Down || c.backend.Status().Draining {
				c.ended.Store(uint32(reason))
				k.ending = append(k.ending, func() { k.nat.Load().EndFlows(c.server.Service, c.server.Addr) })
			}
		}
	}
	if early {
		k.early = append(k.early, end)
		k.ending = append(k.ending, func() { k.endInherited(match) })
	} else {
		end()
	}
	return func() {}
}

// endInherited ends the flows to backends that are down while the rules of a previous process apply. Waiting for the
// other health checks would let clients write to a replaced primary.
func (k *Forwarder) endInherited(match topology.FlowFilter) {
	f := k.nat.Load()
	if f == nil || k.applied != (ruleInputs{}) || !k.loop.Phase().Serving() {
		return
	}
	for entrypoint, service := range k.summary.forwarded {
		for b := range match.Backends {
			if b.Key().Service == service.String() && b.Health() == upstream.Down {
				f.EndFlows(entrypoint, b.Addr())
			}
		}
	}
}

// downServers returns the servers of the kernel's entrypoints that are down or ejected.
func (k *Forwarder) downServers() (all []nat.Server) {
	for entrypoint := range k.summary.forwarded {
		pool := k.poolOf(entrypoint)
		if pool == nil {
			continue
		}
		for _, b := range pool.Live().Backends() {
			if status := b.Status(); status.Health == upstream.Down || status.Ejected() {
				all = append(all, nat.Server{Service: entrypoint, Addr: b.Addr()})
			}
		}
	}
	return all
}
